/**
 * Reads and writes an integer of up to 64 bits at any bit offset in a string, and handles overflow. Fields of up to 48
 * bits use doubles, which are exact at that size; wider fields use BigInt.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { type Int64, toInt64 } from '#protocol/resp/number.ts';

/** A 64-bit field spans nine bytes if it is not byte-aligned. */
const MAX_BYTES = 9;
/** A double represents an integer of this many bytes exactly, including sums. */
const DOUBLE_SAFE_BYTES = 6;
const DOUBLE_SAFE_BITS = 48;

export type Overflow = 'WRAP' | 'SAT' | 'FAIL';

export class IntegerField {
  isSigned = false;
  bits = 0;
  /** `bytes[0, length)` is a copy of the bytes that the field spans, starting at `firstByte` in the string. */
  readonly bytes = new Uint8Array(MAX_BYTES);
  firstByte = 0;
  length = 0;
  /** The number of bits after the field in its last byte. */
  #trailingBits = 0;

  /** Selects the field's type and bit offset. */
  set(isSigned: boolean, bits: number, offset: number): void {
    this.isSigned = isSigned;
    this.bits = bits;
    this.firstByte = Math.floor(offset / 8);
    const end = (offset % 8) + bits;
    this.length = Math.ceil(end / 8);
    this.#trailingBits = this.length * 8 - end;
  }

  /** Copies the field's bytes from a string. Bytes past the end of the string are zero. */
  load(value: ByteRange | null): void {
    const from = value === null ? 0 : value.start + this.firstByte;
    const end = value === null ? 0 : value.end;
    for (let i = 0; i < this.length; i++) {
      this.bytes[i] = value !== null && from + i < end ? value.bytes[from + i] : 0;
    }
  }

  /** The field's value, decoded from `bytes`. */
  get value(): Int64 {
    if (this.length > DOUBLE_SAFE_BYTES) {
      const raw = this.#bytesAsBigInt() >> BigInt(this.#trailingBits);
      const { bits } = this;
      return toInt64(this.isSigned ? BigInt.asIntN(bits, raw) : BigInt.asUintN(bits, raw)) ?? 0;
    }
    const size = 2 ** this.bits;
    const raw = Math.floor(this.#bytesAsNumber() / 2 ** this.#trailingBits) % size;
    return this.isSigned && raw >= size / 2 ? raw - size : raw;
  }

  /** Encodes a value, which must fit, into `bytes`. Adjacent bits are preserved because the arithmetic is unsigned. */
  set value(value: Int64) {
    if (this.length > DOUBLE_SAFE_BYTES) {
      const { bits } = this;
      const behind = BigInt(this.#trailingBits);
      const whole = this.#bytesAsBigInt();
      const old = BigInt.asUintN(bits, whole >> behind);
      let rest = whole + ((BigInt.asUintN(bits, BigInt(value)) - old) << behind);
      for (let i = this.length - 1; i >= 0; i--, rest >>= 8n) this.bytes[i] = Number(rest & 0xffn);
      return;
    }
    const size = 2 ** this.bits;
    const unit = 2 ** this.#trailingBits;
    const whole = this.#bytesAsNumber();
    const old = Math.floor(whole / unit) % size;
    const raw = Number(value) < 0 ? Number(value) + size : Number(value);
    let rest = whole + (raw - old) * unit;
    for (let i = this.length - 1; i >= 0; i--, rest = Math.floor(rest / 256)) {
      this.bytes[i] = rest % 256;
    }
  }

  #bytesAsNumber(): number {
    let whole = 0;
    for (let i = 0; i < this.length; i++) whole = whole * 256 + this.bytes[i];
    return whole;
  }

  #bytesAsBigInt(): bigint {
    let whole = 0n;
    for (let i = 0; i < this.length; i++) whole = (whole << 8n) | BigInt(this.bytes[i]);
    return whole;
  }

  /** Applies the overflow mode to `value` and returns the value to store. Returns null on overflow in FAIL mode. */
  fit(value: Int64, overflow: Overflow): Int64 | null {
    const { isSigned, bits } = this;
    if (typeof value === 'number' && bits <= DOUBLE_SAFE_BITS) {
      const size = 2 ** bits;
      const least = isSigned ? -size / 2 : 0;
      const most = least + size - 1;
      if (value >= least && value <= most) return value;
      if (overflow === 'FAIL') return null;
      if (overflow === 'SAT') return value > most ? most : least;
    }
    const wide = BigInt(value);
    const wrapped = isSigned ? BigInt.asIntN(bits, wide) : BigInt.asUintN(bits, wide);
    if (wrapped === wide || overflow === 'WRAP') return toInt64(wrapped) ?? 0;
    if (overflow === 'FAIL') return null;
    const size = 1n << BigInt(bits);
    const least = isSigned ? -size / 2n : 0n;
    return toInt64(wide < least ? least : least + size - 1n) ?? 0;
  }
}
