/** A listpack: since Redis 7.0 every small collection. */
import type { ByteRange } from '#base/byte-range.ts';
import { ensure } from '#node/rdb/damage.ts';
import type { Piece } from '#node/rdb/piece.ts';
import { int24, type Row } from '#node/rdb/row.ts';

const HEADER_BYTES = 6;
const END = 0xff;
/** The count of one that has as many entries or more. */
const UNCOUNTED = 0xffff;

export class Listpack implements Row {
  readonly size: number;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** Where its last byte stands. */
  readonly #last: number;
  #at: number;
  #count = 0;

  constructor({ bytes, view, start, end }: ByteRange) {
    ensure(end - start > HEADER_BYTES, 'a listpack has a header and an end');
    ensure(view.getUint32(start, true) === end - start, 'a listpack says its length');
    this.#bytes = bytes;
    this.#view = view;
    const size = view.getUint16(start + 4, true);
    this.size = size === UNCOUNTED ? -1 : size;
    this.#at = start + HEADER_BYTES;
    this.#last = end - 1;
  }

  next(piece: Piece): boolean {
    const start = this.#at;
    if (start === this.#last) {
      ensure(this.#bytes[start] === END, 'a listpack ends with its mark');
      const counted = this.size < 0 || this.size === this.#count;
      ensure(counted, 'a listpack says how many entries it has');
      return false;
    }
    const end = this.#read(start, piece);
    this.#at = this.#skipLength(end, end - start);
    this.#count++;
    return true;
  }

  /** Reads the entry at `at` without its length; where that stands. */
  #read(at: number, piece: Piece): number {
    const view = this.#view;
    const first = this.#bytes[at];
    // the longest of what follows without a string
    const room = this.#last - at;
    if (first < 0x80) {
      piece.integer(first);
      return at + 1;
    }
    if (first < 0xc0) return this.#string(at + 1, first & 0x3f, piece);
    ensure(room >= 2, 'an entry is whole');
    if (first < 0xe0) {
      const value = ((first & 0x1f) << 8) | this.#bytes[at + 1];
      piece.integer(value < 4096 ? value : value - 8192);
      return at + 2;
    }
    if (first < 0xf0) {
      return this.#string(at + 2, ((first & 0x0f) << 8) | this.#bytes[at + 1], piece);
    }
    const width = WIDTHS[first & 0x0f];
    ensure(width !== undefined && room > width, 'an entry is of a form that is known, and whole');
    if (first === 0xf0) return this.#string(at + 5, view.getUint32(at + 1, true), piece);
    if (first === 0xf1) piece.integer(view.getInt16(at + 1, true));
    else if (first === 0xf2) piece.integer(int24(view, at + 1));
    else if (first === 0xf3) piece.integer(view.getInt32(at + 1, true));
    else piece.integer64(view, at + 1);
    return at + 1 + width;
  }

  #string(at: number, length: number, piece: Piece): number {
    ensure(at + length <= this.#last, 'a string is whole');
    piece.set(this.#bytes, this.#view, at, at + length);
    return at + length;
  }

  /** Behind each entry stands its length, seven bits a byte, to be read from its end; where the next begins. */
  #skipLength(at: number, length: number): number {
    let count = 1;
    while (count < 5 && length > MOST_IN[count]) count++;
    ensure(at + count <= this.#last, 'an entry has its length behind it');
    let rest = length;
    for (let i = count - 1; i >= 0; i--) {
      const byte = (rest & 0x7f) | (i === 0 ? 0 : 0x80);
      ensure(this.#bytes[at + i] === byte, 'an entry has its length behind it');
      rest >>>= 7;
    }
    return at + count;
  }
}

/** The longest entry whose length takes so many bytes. Some would have room for one more, but Redis has it so. */
const MOST_IN = [0, 127, 16382, 2097150, 268435454];

/** Bytes behind the first of an entry, by the low half of that: a string's length, or an integer. */
const WIDTHS: readonly (number | undefined)[] = [4, 2, 3, 4, 8];
