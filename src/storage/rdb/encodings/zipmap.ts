/** Reads a zipmap, the encoding for small hashes before Redis 2.6, in which fields and values alternate. */
import type { ByteRange } from '#base/byte-range.ts';
import { ensure } from '#storage/rdb/damage.ts';
import type { Piece } from '#storage/rdb/piece.ts';
import type { Row } from '#storage/rdb/row.ts';

const END = 0xff;
/** Marks a length that takes four bytes. */
const LONG = 0xfe;

export class Zipmap implements Row {
  readonly size = -1;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** The position of the last byte. */
  readonly #last: number;
  #at: number;
  #isValue = false;

  constructor({ bytes, view, start, end }: ByteRange) {
    ensure(end - start >= 2, 'truncated zipmap header');
    this.#bytes = bytes;
    this.#view = view;
    // The first byte is the pair count, but only for small counts. Redis does not rely on it either.
    this.#at = start + 1;
    this.#last = end - 1;
  }

  next(piece: Piece): boolean {
    const bytes = this.#bytes;
    let at = this.#at;
    if (at === this.#last) {
      ensure(bytes[at] === END && !this.#isValue, 'a zipmap lacks its last value or end marker');
      return false;
    }
    const isLong = bytes[at] === LONG;
    ensure(
      bytes[at] !== END && (!isLong || at + 5 <= this.#last),
      'a zipmap string has an invalid length',
    );
    const length = isLong ? this.#view.getUint32(at + 1, true) : bytes[at];
    at += isLong ? 5 : 1;
    // A value that shrank in place is followed by unused bytes.
    let free = 0;
    if (this.#isValue) {
      ensure(at < this.#last, 'truncated zipmap value');
      free = bytes[at++];
    }
    ensure(at + length + free <= this.#last, 'truncated zipmap string');
    piece.set(bytes, this.#view, at, at + length);
    this.#at = at + length + free;
    this.#isValue = !this.#isValue;
    return true;
  }
}
