/** An intset: small sets of integers, all of the same width. */
import type { ByteRange } from '#base/byte-range.ts';
import { ensure } from '#node/rdb/damage.ts';
import type { Piece } from '#node/rdb/piece.ts';
import type { Row } from '#node/rdb/row.ts';

const HEADER_BYTES = 8;

export class Intset implements Row {
  readonly size: number;
  readonly #view: DataView;
  readonly #width: number;
  readonly #end: number;
  #at: number;

  constructor({ view, start, end }: ByteRange) {
    ensure(end - start >= HEADER_BYTES, 'an intset has a header');
    this.#view = view;
    this.#width = view.getUint32(start, true);
    ensure([2, 4, 8].includes(this.#width), 'an intset has integers of 2, 4 or 8 bytes');
    this.size = view.getUint32(start + 4, true);
    this.#at = start + HEADER_BYTES;
    this.#end = this.#at + this.size * this.#width;
    ensure(this.#end === end, 'an intset says how many members it has');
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
