/** A ziplist: what listpacks were before Redis 7.0. */
import type { ByteRange } from '#base/byte-range.ts';
import { ensure } from '#node/rdb/damage.ts';
import type { Piece } from '#node/rdb/piece.ts';
import { int24, type Row } from '#node/rdb/row.ts';

const HEADER_BYTES = 10;
const END = 0xff;
/** Before the length of a longer entry. */
const LONG = 0xfe;
/** The count of one that has as many entries or more. */
const UNCOUNTED = 0xffff;

export class Ziplist implements Row {
  readonly size: number;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** Where its last byte stands. */
  readonly #last: number;
  /** Where the last entry begins, as the header says. */
  readonly #tail: number;
  #at: number;
  #before: number;
  #count = 0;

  constructor({ bytes, view, start, end }: ByteRange) {
    ensure(end - start > HEADER_BYTES, 'a ziplist has a header and an end');
    ensure(view.getUint32(start, true) === end - start, 'a ziplist says its length');
    this.#bytes = bytes;
    this.#view = view;
    this.#tail = start + view.getUint32(start + 4, true);
    const size = view.getUint16(start + 8, true);
    this.size = size === UNCOUNTED ? -1 : size;
    this.#at = start + HEADER_BYTES;
    this.#before = this.#at;
    this.#last = end - 1;
  }

  next(piece: Piece): boolean {
    const start = this.#at;
    if (start === this.#last) {
      ensure(this.#bytes[start] === END, 'a ziplist ends with its mark');
      ensure(this.#tail === this.#before, 'a ziplist says where its last entry is');
      const counted = this.size < 0 || this.size === this.#count;
      ensure(counted, 'a ziplist says how many entries it has');
      return false;
    }
    this.#at = this.#read(this.#skipLength(start), piece);
    this.#before = start;
    this.#count++;
    return true;
  }

  /** Each entry begins with the length of the one before it; where the rest begins. */
  #skipLength(at: number): number {
    const first = this.#bytes[at];
    const isLong = first === LONG;
    ensure(first !== END && (!isLong || at + 5 < this.#last), 'an entry is whole');
    const length = isLong ? this.#view.getUint32(at + 1, true) : first;
    ensure(length === at - this.#before, 'an entry says how long the one before it is');
    return at + (isLong ? 5 : 1);
  }

  /** Reads the entry at `at`; where the next begins. */
  #read(at: number, piece: Piece): number {
    const bytes = this.#bytes;
    const view = this.#view;
    const room = this.#last - at;
    ensure(room > 0, 'an entry is whole');
    const first = bytes[at];
    if (first < 0x40) return this.#string(at + 1, first, piece);
    if (first < 0x80) {
      ensure(room >= 2, 'an entry is whole');
      return this.#string(at + 2, ((first & 0x3f) << 8) | bytes[at + 1], piece);
    }
    if (first === 0x80) {
      ensure(room >= 5, 'an entry is whole');
      return this.#string(at + 5, view.getUint32(at + 1), piece);
    }
    if (first > 0xf0 && first < 0xfe) {
      piece.integer((first & 0x0f) - 1);
      return at + 1;
    }
    const width = WIDTHS.get(first);
    ensure(width !== undefined && room > width, 'an entry is of a form that is known, and whole');
    if (width === 1) piece.integer(view.getInt8(at + 1));
    else if (width === 2) piece.integer(view.getInt16(at + 1, true));
    else if (width === 3) piece.integer(int24(view, at + 1));
    else if (width === 4) piece.integer(view.getInt32(at + 1, true));
    else piece.integer64(view, at + 1);
    return at + 1 + width;
  }

  #string(at: number, length: number, piece: Piece): number {
    ensure(at + length <= this.#last, 'a string is whole');
    piece.set(this.#bytes, this.#view, at, at + length);
    return at + length;
  }
}

/** Bytes of an integer, by what stands before it. */
const WIDTHS: ReadonlyMap<number, number> = new Map([
  [0xfe, 1],
  [0xc0, 2],
  [0xf0, 3],
  [0xd0, 4],
  [0xe0, 8],
]);
