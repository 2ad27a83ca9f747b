/** Reads the lengths and strings that everything in RDB format consists of. */
import { viewOf } from '#base/copy.ts';
import { EndedError, ensure, TooLargeError } from './damage.ts';
import { decompress, decompressStart } from './lzf.ts';
import type { Piece } from './piece.ts';

/** What stands in place of a length, before an integer or a compressed string. */
const INT8 = 0;
const INT16 = 1;
const INT32 = 2;
const COMPRESSED = 3;
/** Before a length of eight bytes. */
const INTEGER_64 = 0x81;

/** No string is longer. */
const LONGEST_STRING_BYTES = 512 * 1024 * 1024;

export class RdbInput {
  bytes: Uint8Array;
  view: DataView;
  at: number;
  end: number;
  /** The length read last is none: it says what a string is encoded as. */
  #isEncoding = false;
  readonly #longestStringBytes: number;

  /** Reads bytes[start, end). */
  constructor(
    bytes: Uint8Array,
    start: number,
    end: number,
    longestStringBytes = LONGEST_STRING_BYTES,
  ) {
    this.#longestStringBytes = longestStringBytes;
    this.bytes = bytes;
    this.view = viewOf(bytes);
    this.at = start;
    this.end = end;
  }

  /** Moves `count` bytes on; where they begin. Throws EndedError, as all that reads here. */
  skip(count: number): number {
    const { at } = this;
    if (count > this.end - at) throw new EndedError(count - (this.end - at));
    this.at = at + count;
    return at;
  }

  uint8(): number {
    return this.bytes[this.skip(1)];
  }

  float64(): number {
    return this.view.getFloat64(this.skip(8), true);
  }

  /** How many bytes or elements follow. */
  length(): number {
    const length = this.#lengthOrEncoding();
    ensure(!this.#isEncoding, 'a length is a number');
    return length;
  }

  /** An unsigned integer of 64 bits, where a length could stand. */
  integer64(): bigint {
    if (this.bytes[this.at] !== INTEGER_64) return BigInt(this.length());
    this.at++;
    return this.view.getBigUint64(this.skip(8));
  }

  /** The next string. */
  string(piece: Piece): void {
    const length = this.#lengthOrEncoding();
    if (!this.#isEncoding) {
      const start = this.skip(length);
      piece.set(this.bytes, this.view, start, start + length);
    } else if (length === INT8) {
      piece.integer(this.view.getInt8(this.skip(1)));
    } else if (length === INT16) {
      piece.integer(this.view.getInt16(this.skip(2), true));
    } else if (length === INT32) {
      piece.integer(this.view.getInt32(this.skip(4), true));
    } else {
      ensure(length === COMPRESSED, 'a string is encoded in a way that is known');
      this.#compressed(piece);
    }
  }

  /** Passes the next string; its length, or for an integer 0. */
  skipString(): number {
    const length = this.#lengthOrEncoding();
    if (!this.#isEncoding) {
      this.skip(length);
      return length;
    }
    if (length !== COMPRESSED) {
      ensure(length < COMPRESSED, 'a string is encoded in a way that is known');
      this.skip(1 << length);
      return 0;
    }
    const packedLength = this.length();
    const unpacked = this.length();
    this.skip(packedLength);
    return unpacked;
  }

  /** Passes the next string, which is no integer, and copies what it begins with; its length. */
  startOfString(into: Uint8Array): number {
    const from = this.at;
    const length = this.skipString();
    const end = this.at;
    this.at = from;
    const encoding = this.#lengthOrEncoding();
    if (this.#isEncoding) {
      ensure(encoding === COMPRESSED, 'a string that holds others is no integer');
      this.length();
      this.length();
      decompressStart(this.bytes, this.at, end, into);
    } else {
      into.set(this.bytes.subarray(this.at, Math.min(end, this.at + into.length)));
    }
    this.at = end;
    return length;
  }

  #compressed(piece: Piece): void {
    const packedLength = this.length();
    const length = this.length();
    if (length > this.#longestStringBytes) throw new TooLargeError('a string is too long');
    const start = this.skip(packedLength);
    decompress(this.bytes, start, start + packedLength, length, piece);
  }

  /** The first two bits say how long it is, or that it is none. */
  #lengthOrEncoding(): number {
    const first = this.uint8();
    const kind = first >>> 6;
    this.#isEncoding = kind === 3;
    if (kind === 0 || kind === 3) return first & 0x3f;
    if (kind === 1) return ((first & 0x3f) << 8) | this.uint8();
    if (first === 0x80) return this.view.getUint32(this.skip(4));
    ensure(first === INTEGER_64, 'a length is of a form that is known');
    return Number(this.view.getBigUint64(this.skip(8)));
  }
}
