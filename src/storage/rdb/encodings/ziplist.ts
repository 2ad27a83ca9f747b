/** Reads a ziplist, the encoding for small collections before Redis 7.0. */
import type { ByteRange } from '#base/byte-range.ts';
import { ensure } from '#storage/rdb/damage.ts';
import type { Piece } from '#storage/rdb/piece.ts';
import { int24, type Row } from '#storage/rdb/row.ts';

const HEADER_BYTES = 10;
const END = 0xff;
/** Marks a previous-entry length that takes four bytes. */
const LONG = 0xfe;
/** The count in the header of a ziplist that has at least this many entries. */
const UNCOUNTED = 0xffff;

export class Ziplist implements Row {
  readonly size: number;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** The position of the last byte. */
  readonly #last: number;
  /** The position of the last entry, according to the header. */
  readonly #tail: number;
  #at: number;
  #before: number;
  #count = 0;

  constructor({ bytes, view, start, end }: ByteRange) {
    ensure(end - start > HEADER_BYTES, 'truncated ziplist header');
    ensure(view.getUint32(start, true) === end - start, 'a ziplist has the wrong length');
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
      ensure(this.#bytes[start] === END, 'a ziplist has no end marker');
      ensure(this.#tail === this.#before, 'a ziplist has the wrong tail offset');
      const counted = this.size < 0 || this.size === this.#count;
      ensure(counted, 'a ziplist has the wrong entry count');
      return false;
    }
    this.#at = this.#read(this.#skipLength(start), piece);
    this.#before = start;
    this.#count++;
    return true;
  }

  /** Validates and skips the previous entry's length, with which each entry starts. Returns the position after it. */
  #skipLength(at: number): number {
    const first = this.#bytes[at];
    const isLong = first === LONG;
    ensure(first !== END && (!isLong || at + 5 < this.#last), 'truncated ziplist entry');
    const length = isLong ? this.#view.getUint32(at + 1, true) : first;
    ensure(length === at - this.#before, 'a ziplist entry has the wrong previous-entry length');
    return at + (isLong ? 5 : 1);
  }

  /** Reads the entry at `at`. Returns the position of the next entry. */
  #read(at: number, piece: Piece): number {
    const bytes = this.#bytes;
    const view = this.#view;
    const bytesLeft = this.#last - at;
    ensure(bytesLeft > 0, 'truncated ziplist entry');
    const first = bytes[at];
    if (first < 0x40) return this.#string(at + 1, first, piece);
    if (first < 0x80) {
      ensure(bytesLeft >= 2, 'truncated ziplist entry');
      return this.#string(at + 2, ((first & 0x3f) << 8) | bytes[at + 1], piece);
    }
    if (first === 0x80) {
      ensure(bytesLeft >= 5, 'truncated ziplist entry');
      return this.#string(at + 5, view.getUint32(at + 1), piece);
    }
    if (first > 0xf0 && first < 0xfe) {
      piece.integer((first & 0x0f) - 1);
      return at + 1;
    }
    const width = WIDTHS.get(first);
    ensure(
      width !== undefined && bytesLeft > width,
      'a ziplist entry is truncated or has an unknown encoding',
    );
    if (width === 1) piece.integer(view.getInt8(at + 1));
    else if (width === 2) piece.integer(view.getInt16(at + 1, true));
    else if (width === 3) piece.integer(int24(view, at + 1));
    else if (width === 4) piece.integer(view.getInt32(at + 1, true));
    else piece.integer64(view, at + 1);
    return at + 1 + width;
  }

  #string(at: number, length: number, piece: Piece): number {
    ensure(at + length <= this.#last, 'truncated ziplist string');
    piece.set(this.#bytes, this.#view, at, at + length);
    return at + length;
  }
}

/** The width of an integer in bytes, by its encoding byte. */
const WIDTHS: ReadonlyMap<number, number> = new Map([
  [0xfe, 1],
  [0xc0, 2],
  [0xf0, 3],
  [0xd0, 4],
  [0xe0, 8],
]);
