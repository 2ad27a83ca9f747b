/**
 * A reusable reference to a string that was read from RDB data. It points into the input itself, to decompressed bytes,
 * or to the decimal digits of a string that RDB stored as an integer.
 */
import { ByteRange } from '#base/byte-range.ts';
import { fromLatin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { DOUBLE_BYTES, writeDouble } from '#protocol/resp/double.ts';

/** {@link writeDouble} writes integers of up to this many bits without an exponent. */
const PLAIN_BITS = 52;
/** A decompression buffer larger than this is not reused. */
const KEPT_BYTES = 1024 * 1024;

export class Piece extends ByteRange {
  readonly #digits = new Uint8Array(DOUBLE_BYTES);
  readonly #digitsView = new DataView(this.#digits.buffer);
  #unpacked = new Uint8Array(0);
  #unpackedView = new DataView(this.#unpacked.buffer);

  /** Sets the string to bytes[start, end). */
  bytesAt(bytes: Uint8Array, start: number, end: number): void {
    this.set(bytes, viewOf(bytes), start, end);
  }

  /** Sets the string to the first `length` bytes of the returned array, which the caller fills. */
  allocate(length: number): Uint8Array {
    if (length > KEPT_BYTES) {
      const bytes = new Uint8Array(length);
      this.set(bytes, new DataView(bytes.buffer), 0, length);
      return bytes;
    }
    if (length > this.#unpacked.length) {
      this.#unpacked = new Uint8Array(Math.min(KEPT_BYTES, length * 2));
      this.#unpackedView = new DataView(this.#unpacked.buffer);
    }
    this.set(this.#unpacked, this.#unpackedView, 0, length);
    return this.#unpacked;
  }

  /** Sets the string to the digits of an integer of at most {@link PLAIN_BITS} bits. */
  integer(value: number): void {
    this.set(this.#digits, this.#digitsView, 0, writeDouble(this.#digits, 0, value));
  }

  /** Sets the string to the digits of the signed little-endian 64-bit integer at `at`. */
  integer64(view: DataView, at: number): void {
    const value = view.getBigInt64(at, true);
    if (BigInt.asIntN(PLAIN_BITS, value) === value) {
      this.integer(Number(value));
    } else {
      const digits = fromLatin1(String(value));
      this.bytesAt(digits, 0, digits.length);
    }
  }
}
