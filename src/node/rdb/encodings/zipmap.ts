/** A zipmap: small hashes before Redis 2.6, fields and values in turns. */
import type { ByteRange } from '#base/byte-range.ts';
import { ensure } from '#node/rdb/damage.ts';
import type { Piece } from '#node/rdb/piece.ts';
import type { Row } from '#node/rdb/row.ts';

const END = 0xff;
/** Before a length that takes four bytes. */
const LONG = 0xfe;

export class Zipmap implements Row {
  readonly size = -1;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** Where its last byte stands. */
  readonly #last: number;
  #at: number;
  #isValue = false;

  constructor({ bytes, view, start, end }: ByteRange) {
    ensure(end - start >= 2, 'a zipmap has a header and an end');
    this.#bytes = bytes;
    this.#view = view;
    // the first byte says how many pairs there are, if they are few; Redis does not rely on it either
    this.#at = start + 1;
    this.#last = end - 1;
  }

  next(piece: Piece): boolean {
    const bytes = this.#bytes;
    let at = this.#at;
    if (at === this.#last) {
      ensure(bytes[at] === END && !this.#isValue, 'a zipmap ends with its mark');
      return false;
    }
    const isLong = bytes[at] === LONG;
    ensure(bytes[at] !== END && (!isLong || at + 5 <= this.#last), 'a string says its length');
    const length = isLong ? this.#view.getUint32(at + 1, true) : bytes[at];
    at += isLong ? 5 : 1;
    // a value may have shrunk in its place
    let free = 0;
    if (this.#isValue) {
      ensure(at < this.#last, 'a value says what is free behind it');
      free = bytes[at++];
    }
    ensure(at + length + free <= this.#last, 'a string is whole');
    piece.set(bytes, this.#view, at, at + length);
    this.#at = at + length + free;
    this.#isValue = !this.#isValue;
    return true;
  }
}
