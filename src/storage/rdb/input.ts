/** Reads the primitives of the RDB format: encoded lengths, integers and strings. */
import { viewOf } from '#base/copy.ts';
import { EndOfInputError, ensure, TooLargeError } from './damage.ts';
import { decompress, decompressStart } from './lzf.ts';
import type { Piece } from './piece.ts';

/** The special string encodings, which replace the length of an integer or a compressed string. */
const INT8 = 0;
const INT16 = 1;
const INT32 = 2;
const COMPRESSED = 3;
/** Marks a length that takes eight bytes. */
const INTEGER_64 = 0x81;

/** The default limit for the length of a decompressed string. */
const LONGEST_STRING_BYTES = 512 * 1024 * 1024;

export class RdbInput {
  bytes: Uint8Array;
  view: DataView;
  at: number;
  end: number;
  /** True if the last length field held a special string encoding instead of a length. */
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

  /** Returns an independent reader at the same position. */
  fork(): RdbInput {
    return new RdbInput(this.bytes, this.at, this.end, this.#longestStringBytes);
  }

  /**
   * Advances by `count` bytes and returns the previous position. All read methods throw `EndOfInputError` past the
   * end.
   */
  skip(count: number): number {
    const { at } = this;
    if (count > this.end - at) throw new EndOfInputError(count - (this.end - at));
    this.at = at + count;
    return at;
  }

  uint8(): number {
    return this.bytes[this.skip(1)];
  }

  float64(): number {
    return this.view.getFloat64(this.skip(8), true);
  }

  /** Reads a byte count or an element count. */
  length(): number {
    const length = this.#lengthOrEncoding();
    ensure(!this.#isEncoding, 'a string encoding appears instead of a length');
    return length;
  }

  /** Reads an unsigned 64-bit integer in length encoding. */
  integer64(): bigint {
    if (this.bytes[this.at] !== INTEGER_64) return BigInt(this.length());
    this.at++;
    return this.view.getBigUint64(this.skip(8));
  }

  skipIntegers(count: number): void {
    for (let left = count; left > 0; left--) this.length();
  }

  /** Reads the next string into `piece`. */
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
      ensure(length === COMPRESSED, 'unknown string encoding');
      this.#compressed(piece);
    }
  }

  /** Skips the next string. Returns its uncompressed length, or 0 if it is encoded as an integer. */
  skipString(): number {
    const length = this.#lengthOrEncoding();
    if (!this.#isEncoding) {
      this.skip(length);
      return length;
    }
    if (length !== COMPRESSED) {
      ensure(length < COMPRESSED, 'unknown string encoding');
      this.skip(1 << length);
      return 0;
    }
    const packedLength = this.length();
    const unpacked = this.length();
    this.skip(packedLength);
    return unpacked;
  }

  /**
   * Skips the next string, which must not be encoded as an integer, and copies its first bytes to `into`. Returns its
   * length.
   */
  startOfString(into: Uint8Array): number {
    const from = this.at;
    const length = this.skipString();
    const end = this.at;
    this.at = from;
    const encoding = this.#lengthOrEncoding();
    if (this.#isEncoding) {
      ensure(encoding === COMPRESSED, 'a list node is encoded as an integer');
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
    if (length > this.#longestStringBytes)
      throw new TooLargeError('a string exceeds the size limit');
    const start = this.skip(packedLength);
    decompress(this.bytes, start, start + packedLength, length, piece);
  }

  /** Reads a length field. Its first two bits give the size of the field or mark a special string encoding. */
  #lengthOrEncoding(): number {
    const first = this.uint8();
    const kind = first >>> 6;
    this.#isEncoding = kind === 3;
    if (kind === 0 || kind === 3) return first & 0x3f;
    if (kind === 1) return ((first & 0x3f) << 8) | this.uint8();
    if (first === 0x80) return this.view.getUint32(this.skip(4));
    ensure(first === INTEGER_64, 'unknown length encoding');
    return Number(this.view.getBigUint64(this.skip(8)));
  }
}
