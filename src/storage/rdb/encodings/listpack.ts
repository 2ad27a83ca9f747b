/** Reads a listpack, the encoding for small collections since Redis 7.0. */
import type { ByteRange } from '#base/byte-range.ts';
import { ensure } from '#storage/rdb/damage.ts';
import type { Piece } from '#storage/rdb/piece.ts';
import { int24, type Row } from '#storage/rdb/row.ts';

const HEADER_BYTES = 6;
const END = 0xff;
/** The count in the header of a listpack that has at least this many entries. */
const UNCOUNTED = 0xffff;

export class Listpack implements Row {
  readonly size: number;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** The position of the last byte. */
  readonly #last: number;
  #at: number;
  #count = 0;

  constructor({ bytes, view, start, end }: ByteRange) {
    ensure(end - start > HEADER_BYTES, 'truncated listpack header');
    ensure(view.getUint32(start, true) === end - start, 'a listpack has the wrong length');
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
      ensure(this.#bytes[start] === END, 'a listpack has no end marker');
      const counted = this.size < 0 || this.size === this.#count;
      ensure(counted, 'a listpack has the wrong entry count');
      return false;
    }
    const end = this.#read(start, piece);
    this.#at = this.#skipLength(end, end - start);
    this.#count++;
    return true;
  }

  /** Reads the entry at `at`. Returns the position of its trailing length field. */
  #read(at: number, piece: Piece): number {
    const view = this.#view;
    const first = this.#bytes[at];
    // The number of bytes before the end marker.
    const bytesLeft = this.#last - at;
    if (first < 0x80) {
      piece.integer(first);
      return at + 1;
    }
    if (first < 0xc0) return this.#string(at + 1, first & 0x3f, piece);
    ensure(bytesLeft >= 2, 'truncated listpack entry');
    if (first < 0xe0) {
      const value = ((first & 0x1f) << 8) | this.#bytes[at + 1];
      piece.integer(value < 4096 ? value : value - 8192);
      return at + 2;
    }
    if (first < 0xf0) {
      return this.#string(at + 2, ((first & 0x0f) << 8) | this.#bytes[at + 1], piece);
    }
    const width = WIDTHS[first & 0x0f];
    ensure(
      width !== undefined && bytesLeft > width,
      'a listpack entry is truncated or has an unknown encoding',
    );
    if (first === 0xf0) return this.#string(at + 5, view.getUint32(at + 1, true), piece);
    if (first === 0xf1) piece.integer(view.getInt16(at + 1, true));
    else if (first === 0xf2) piece.integer(int24(view, at + 1));
    else if (first === 0xf3) piece.integer(view.getInt32(at + 1, true));
    else piece.integer64(view, at + 1);
    return at + 1 + width;
  }

  #string(at: number, length: number, piece: Piece): number {
    ensure(at + length <= this.#last, 'truncated listpack string');
    piece.set(this.#bytes, this.#view, at, at + length);
    return at + length;
  }

  /**
   * Validates and skips an entry's trailing length field (seven bits per byte, read backward). Returns the next
   * position.
   */
  #skipLength(at: number, length: number): number {
    let count = 1;
    for (let high = length >>> 7; high > 0; high >>>= 7) count++;
    // Redis up to 7.2 writes a leading zero byte for the highest length that fits two, three or four bytes. Redis 8.8
    // and Valkey 9.1 do not.
    if (count > 1 && this.#bytes[at] === 0) count++;
    ensure(at + count <= this.#last, 'truncated length field in a listpack entry');
    let rest = length;
    for (let i = count - 1; i >= 0; i--) {
      const byte = (rest & 0x7f) | (i === 0 ? 0 : 0x80);
      ensure(this.#bytes[at + i] === byte, 'a listpack entry has the wrong length');
      rest >>>= 7;
    }
    return at + count;
  }
}

/**
 * The size of the string length or integer that follows an entry's first byte, indexed by that byte's low four bits.
 */
const WIDTHS: readonly (number | undefined)[] = [4, 2, 3, 4, 8];
