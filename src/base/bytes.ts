/**
 * Writes, reads and compares byte arrays without Node's Buffer, for use in modules that do no I/O. Integers are
 * little-endian. Lengths are in bytes.
 */
import { copyBytes, sameBytes, viewOf } from './copy.ts';
import { invariant } from './invariant.ts';
import { writeLeb } from './leb.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The UTF-8 bytes of `text`. */
export function utf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** bytes[start, end) as UTF-8 text; malformed parts become U+FFFD. */
export function text(bytes: Uint8Array, start = 0, end = bytes.length): string {
  return decoder.decode(bytes.subarray(start, end));
}

/** The maximum string length of V8. The longest Redis key (512 MiB) is 24 bytes longer. */
const MAX_STRING_LENGTH = 2 ** 29 - 24;

/** Up to this length, building a string character by character is faster, although V8 copies it at each step. */
const SHORT_STRING = 12;

/**
 * Returns bytes[start, end) as a string with one character per byte, for use as a map key. The conversion is lossless,
 * except that the last 24 bytes of a 512 MiB input are cut off.
 */
export function latin1(bytes: Uint8Array, start = 0, end = bytes.length): string {
  if (end - start <= SHORT_STRING) {
    const last = Math.min(end, bytes.length);
    let short = '';
    for (let at = start; at < last; at++) short += String.fromCharCode(bytes[at]);
    return short;
  }
  const last = Math.min(end, start + MAX_STRING_LENGTH);
  let out = '';
  for (let at = start; at < last; at += 4096) {
    out += String.fromCharCode.apply(
      null,
      bytes.subarray(at, Math.min(at + 4096, last)) as unknown as number[],
    );
  }
  return out;
}

/** The bytes of a {@link latin1} string. */
export function fromLatin1(string: string): Uint8Array {
  return putLatin1(new Uint8Array(string.length), string);
}

const scratch = new Uint8Array(256);

/** Like {@link fromLatin1}, but returns a scratch array that may be longer and that the next call overwrites. */
export function scratchLatin1(string: string): Uint8Array {
  return string.length > scratch.length ? fromLatin1(string) : putLatin1(scratch, string);
}

function putLatin1(out: Uint8Array, string: string): Uint8Array {
  for (let i = 0; i < string.length; i++) out[i] = string.charCodeAt(i);
  return out;
}

/** True when a[aStart, aEnd) and b[bStart, bEnd) hold the same bytes. */
export function equalBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): boolean {
  const length = aEnd - aStart;
  if (bEnd - bStart !== length) return false;
  for (let i = 0; i < length; i++) if (a[aStart + i] !== b[bStart + i]) return false;
  return true;
}

/** Compares two byte ranges like memcmp; a prefix sorts first. Returns a negative number, 0 or a positive number. */
export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const aLength = aEnd - aStart;
  const bLength = bEnd - bStart;
  const shared = aLength < bLength ? aLength : bLength;
  for (let i = 0; i < shared; i++) {
    const difference = a[aStart + i] - b[bStart + i];
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}

/** Lower-case hexadecimal digits of `bytes`. */
export function hex(bytes: Uint8Array): string {
  let out = '';
  for (const byte of bytes) out += byte.toString(16).padStart(2, '0');
  return out;
}

/** A buffer above this size is freed when it is cleared. */
const MAX_RETAINED_BYTES = 8 * 1024 * 1024;

/** The maximum size in bytes of a LEB128 integer. */
const MAX_LEB128_BYTES = 8;

/**
 * Frees the memory of a large array immediately, because an idle process may not collect garbage for hours. The array
 * must span its entire buffer and must not be accessed afterward. Small arrays are left to the garbage collector,
 * because detaching the first buffer makes every typed-array access slightly slower.
 */
export function discardLarge(bytes: ArrayBufferView<ArrayBuffer>): void {
  if (bytes.byteLength >= MAX_RETAINED_BYTES) bytes.buffer.transfer(0);
}

/**
 * An append-only buffer that grows by doubling. `bytes[0, length)` holds the written data. Growing or clearing may
 * replace `bytes`, and detaches the previous array if it was large.
 */
export class ByteWriter {
  bytes: Uint8Array<ArrayBuffer>;
  length = 0;
  #view: DataView;

  constructor(capacity = 256) {
    this.bytes = new Uint8Array(capacity);
    this.#view = new DataView(this.bytes.buffer);
  }

  /** Ensures capacity for `count` more bytes. */
  reserve(count: number): void {
    const need = this.length + count;
    if (need > this.bytes.length) this.#grow(need);
  }

  /** Kept separate from {@link reserve}, which is inlined into every write. */
  #grow(need: number): void {
    let capacity = Math.max(this.bytes.length * 2, 64);
    while (capacity < need) capacity *= 2;
    const grown = new Uint8Array(capacity);
    grown.set(this.bytes.subarray(0, this.length));
    discardLarge(this.bytes);
    this.bytes = grown;
    this.#view = new DataView(grown.buffer);
  }

  uint8(value: number): void {
    this.reserve(1);
    this.bytes[this.length++] = value;
  }

  uint16(value: number): void {
    this.reserve(2);
    this.#view.setUint16(this.length, value, true);
    this.length += 2;
  }

  uint32(value: number): void {
    this.reserve(4);
    this.#view.setUint32(this.length, value, true);
    this.length += 4;
  }

  /** A non-negative integer up to 2^53 - 1 in eight bytes. */
  uint53(value: number): void {
    invariant(Number.isSafeInteger(value) && value >= 0, 'uint53 takes 0 to 2^53 - 1');
    this.reserve(8);
    this.#view.setUint32(this.length, value % 0x1_0000_0000, true);
    this.#view.setUint32(this.length + 4, Math.floor(value / 0x1_0000_0000), true);
    this.length += 8;
  }

  bigInt64(value: bigint): void {
    this.reserve(8);
    this.#view.setBigInt64(this.length, value, true);
    this.length += 8;
  }

  float64(value: number): void {
    this.reserve(8);
    this.#view.setFloat64(this.length, value, true);
    this.length += 8;
  }

  /** Appends source[start, end). */
  raw(source: Uint8Array, start = 0, end = source.length): void {
    const count = end - start;
    if (count >= 16) {
      this.view(viewOf(source), start, end);
      return;
    }
    this.reserve(count);
    const { bytes } = this;
    let to = this.length;
    for (let from = start; from < end; from++) bytes[to++] = source[from];
    this.length = to;
  }

  /** Appends the bytes from `start` to `end` of a view. */
  view(source: DataView, start: number, end: number): void {
    const count = end - start;
    this.reserve(count);
    copyBytes(this.#view, this.length, source, start, count);
    this.length += count;
  }

  /** Writes a length (uint32) followed by source[start, end). */
  block(source: Uint8Array, start = 0, end = source.length): void {
    this.uint32(end - start);
    this.raw(source, start, end);
  }

  /** Writes an integer from 0 to 2^53 - 1 as LEB128: seven bits per byte, least significant first. */
  leb128(value: number): void {
    this.reserve(MAX_LEB128_BYTES);
    this.length = writeLeb(this.bytes, this.length, value);
  }

  /** Writes a length ({@link leb128}) followed by the bytes from `start` to `end` of a view. */
  shortBlock(source: DataView, start: number, end: number): void {
    const count = end - start;
    // Most blocks are short, so reserve space for the length and the bytes in one call.
    this.reserve(MAX_LEB128_BYTES + count);
    if (count < 0x80) this.bytes[this.length++] = count;
    else this.leb128(count);
    copyBytes(this.#view, this.length, source, start, count);
    this.length += count;
  }

  /** Writes a tag byte followed by a {@link shortBlock}. */
  taggedBlock(tag: number, source: DataView, start: number, end: number): void {
    const count = end - start;
    this.reserve(1 + MAX_LEB128_BYTES + count);
    const { bytes } = this;
    let at = this.length;
    bytes[at++] = tag;
    if (count < 0x80) bytes[at++] = count;
    else at = writeLeb(bytes, at, count);
    copyBytes(this.#view, at, source, start, count);
    this.length = at + count;
  }

  /** A {@link block} of the UTF-8 bytes of `value`. */
  string(value: string): void {
    this.block(utf8(value));
  }

  /** Overwrites the uint16 at `at`. */
  setUint16(at: number, value: number): void {
    this.#view.setUint16(at, value, true);
  }

  /** True if the bytes at `at` equal those from `start` to `end` of a view. */
  hasAt(at: number, source: DataView, start: number, end: number): boolean {
    return sameBytes(this.#view, at, source, start, end - start);
  }

  /** Overwrites the uint32 at `at`. */
  setUint32(at: number, value: number): void {
    this.#view.setUint32(at, value, true);
  }

  /** A view of the written bytes, valid until the next write. */
  get written(): Uint8Array {
    return this.bytes.subarray(0, this.length);
  }

  /** Returns a copy of the written bytes. */
  copy(): Uint8Array {
    return this.bytes.slice(0, this.length);
  }

  /** Discards the written bytes, and frees the buffer if it has grown very large. */
  clear(): void {
    this.length = 0;
    if (this.bytes.length <= MAX_RETAINED_BYTES) return;
    discardLarge(this.bytes);
    this.bytes = new Uint8Array(256);
    this.#view = new DataView(this.bytes.buffer);
  }
}

/** Thrown by {@link ByteReader} when the bytes end before the value does. */
export class TruncatedError extends Error {
  readonly code = 'TRUNCATED';
}

/** Reads the encodings of {@link ByteWriter} from bytes[at, end). */
export class ByteReader {
  readonly bytes: Uint8Array;
  at: number;
  readonly end: number;
  readonly #view: DataView;

  constructor(bytes: Uint8Array, start = 0, end = bytes.length) {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /** The number of unread bytes. */
  get left(): number {
    return this.end - this.at;
  }

  /** Advances by `count` bytes and returns their start offset. Throws {@link TruncatedError}. */
  skip(count: number): number {
    const start = this.at;
    if (count > this.end - start)
      throw new TruncatedError(`truncated input: expected ${count} bytes at offset ${start}`);
    this.at = start + count;
    return start;
  }

  uint8(): number {
    return this.bytes[this.skip(1)];
  }

  uint16(): number {
    return this.#view.getUint16(this.skip(2), true);
  }

  uint32(): number {
    return this.#view.getUint32(this.skip(4), true);
  }

  uint53(): number {
    const at = this.skip(8);
    return this.#view.getUint32(at, true) + this.#view.getUint32(at + 4, true) * 0x1_0000_0000;
  }

  bigInt64(): bigint {
    return this.#view.getBigInt64(this.skip(8), true);
  }

  float64(): number {
    return this.#view.getFloat64(this.skip(8), true);
  }

  /** Reads an integer written by {@link ByteWriter.leb128}. */
  leb128(): number {
    let value = 0;
    let scale = 1;
    for (let left = MAX_LEB128_BYTES; left > 0; left--) {
      const byte = this.uint8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
      scale *= 0x80;
    }
    throw new TruncatedError('LEB128 integer is too long');
  }

  /** Skips a {@link ByteWriter.shortBlock} and returns the start offset of its bytes, which end at `at`. */
  skipShortBlock(): number {
    return this.skip(this.leb128());
  }

  /** A view (not a copy) of a {@link ByteWriter.block}. */
  block(): Uint8Array {
    const length = this.uint32();
    const start = this.skip(length);
    return this.bytes.subarray(start, start + length);
  }

  string(): string {
    return text(this.block());
  }
}

/** Bytes that several queues hold without a copy. They must not change. Each holder counts an equal share of them. */
export interface SharedBytes {
  readonly bytes: Uint8Array;
  holders: number;
}
