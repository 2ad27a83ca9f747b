/** Reads an intset, the Redis encoding for a small set of integers that all have the same width. */
import type { ByteRange } from '#base/byte-range.ts';
import { ensure } from '#storage/rdb/damage.ts';
import type { Piece } from '#storage/rdb/piece.ts';
import type { Row } from '#storage/rdb/row.ts';

const HEADER_BYTES = 8;

export class Intset implements Row {
  readonly size: number;
  readonly #view: DataView;
  readonly #width: number;
  readonly #end: number;
  #at: number;

  constructor({ view, start, end }: ByteRange) {
    ensure(end - start >= HEADER_BYTES, 'truncated intset header');
    this.#view = view;
    this.#width = view.getUint32(start, true);
    ensure(
      [2, 4, 8].includes(this.#width),
      'the integer width of an intset is not 2, 4 or 8 bytes',
    );
    this.size = view.getUint32(start + 4, true);
    this.#at = start + HEADER_BYTES;
    this.#end = this.#at + this.size * this.#width;
    ensure(this.#end === end, 'an intset has the wrong member count');
  }

  next(piece: Piece): boolean {
    const at = this.#at;
    if (at === this.#end) return false;
    if (this.#width === 2) piece.integer(this.#view.getInt16(at, true));
    else if (this.#width === 4) piece.integer(this.#view.getInt32(at, true));
    else piece.integer64(this.#view, at);
    this.#at = at + this.#width;
    return true;
  }
}
