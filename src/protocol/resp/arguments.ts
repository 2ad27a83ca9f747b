/**
 * Holds the arguments of one command as byte ranges, without copying them or creating strings. Argument 0 is the
 * command's name. The ranges point into `bytes`, which is the socket's read buffer, a buffer that holds a partial
 * request, or a copy. They are valid until the decoder advances.
 */
import { latin1, text } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { parseShortDecimal } from './double.ts';
import { type Int64, parseDouble, parseInt64 } from './number.ts';

const NONE = new Uint8Array(0);
const INITIAL_CAPACITY = 16;
/** {@link Arguments.reset} frees a range table larger than this. */
const KEPT_CAPACITY = 4096;
/** Up to this many bytes, a byte-by-byte copy is faster than creating a view. */
const SHORT_BYTES = 32;

/** Longest text that is read as a float (Redis: MAX_LONG_DOUBLE_CHARS). */
const MAX_FLOAT_LENGTH = 5 * 1024;
/**
 * The maximum number of bytes converted to a string. Names and options are shorter, and V8 cannot create a 512 MiB
 * string.
 */
const MAX_TEXT_BYTES = 1024 * 1024;

export class Arguments {
  /** The buffer that the ranges point into. */
  bytes: Uint8Array = NONE;
  /** Number of arguments, the name included. */
  count = 0;
  /** The start and end offset of each argument, interleaved. */
  #ranges = new Int32Array(INITIAL_CAPACITY * 2);

  /** The total length of all arguments. */
  get byteLength(): number {
    let bytes = 0;
    for (let i = 0; i < this.count; i++) bytes += this.end(i) - this.start(i);
    return bytes;
  }

  /** Memory of the table of ranges, in bytes. */
  get rangeBytes(): number {
    return this.#ranges.length * 4;
  }

  /** Removes all arguments and makes `bytes` the backing buffer. */
  reset(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.count = 0;
    if (this.#ranges.length > KEPT_CAPACITY * 2) {
      this.#ranges = new Int32Array(INITIAL_CAPACITY * 2);
    }
  }

  /**
   * Sets up a small number (`count`) of arguments in `bytes` and returns the range table. The caller writes each start
   * and end to ranges[2i] and ranges[2i + 1]. This saves the decoder one call per argument.
   */
  prepare(bytes: Uint8Array, count: number): Int32Array {
    this.bytes = bytes;
    this.count = count;
    if (count * 2 > this.#ranges.length) this.#grow(count);
    return this.#ranges;
  }

  /** Appends the argument bytes[start, end). */
  push(start: number, end: number): void {
    const { count } = this;
    if (count * 2 === this.#ranges.length) this.#grow(count + 1);
    this.#ranges[count * 2] = start;
    this.#ranges[count * 2 + 1] = end;
    this.count = count + 1;
  }

  /** Shifts all ranges by `offset` and makes `bytes` the backing buffer. */
  rebase(bytes: Uint8Array, offset: number): void {
    this.bytes = bytes;
    for (let i = 0; i < this.count * 2; i++) this.#ranges[i] += offset;
  }

  /** Returns the start offset of argument `i` in `bytes`. */
  start(i: number): number {
    return this.#ranges[i * 2];
  }

  /** Returns the exclusive end offset of argument `i` in `bytes`. */
  end(i: number): number {
    return this.#ranges[i * 2 + 1];
  }

  /** Returns the length of argument `i` in bytes. */
  length(i: number): number {
    return this.#ranges[i * 2 + 1] - this.#ranges[i * 2];
  }

  /** Parses argument `i` like Redis' string2ll. Returns undefined if it is not a 64-bit integer. */
  integer(i: number): Int64 | undefined {
    return parseInt64(this.bytes, this.start(i), this.end(i));
  }

  /**
   * Like {@link integer}, but clamps the result to ±(2^53 - 1). Use it for offsets, counts and times, for which all
   * larger values have the same effect.
   */
  clampedInteger(i: number): number | undefined {
    const value = this.integer(i);
    if (typeof value !== 'bigint') return value;
    return value > 0n ? Number.MAX_SAFE_INTEGER : -Number.MAX_SAFE_INTEGER;
  }

  /**
   * Parses argument `i` like Redis' string2d, which accepts `inf` and hexadecimal but not NaN. Returns undefined if it
   * is invalid.
   */
  float(i: number): number | undefined {
    const quick = parseShortDecimal(this.bytes, this.start(i), this.end(i));
    if (quick === quick) return quick;
    const length = this.length(i);
    if (length === 0 || length >= MAX_FLOAT_LENGTH) return undefined;
    return parseDouble(this.latin1(i));
  }

  /** Returns true if argument `i` equals this ASCII word, ignoring case. `word` must be uppercase. */
  equalsIgnoreCase(i: number, word: string): boolean {
    const start = this.start(i);
    const length = word.length;
    if (this.end(i) - start !== length) return false;
    for (let k = 0; k < length; k++) {
      let byte = this.bytes[start + k];
      if (byte >= 0x61 && byte <= 0x7a) byte -= 0x20;
      if (byte !== word.charCodeAt(k)) return false;
    }
    return true;
  }

  /** Argument `i`, or its first MiB, as text (UTF-8; malformed parts become U+FFFD). */
  text(i: number): string {
    return text(this.bytes, this.start(i), this.#textEnd(i));
  }

  /** Argument `i`, or its first MiB, as a string with one character per byte. */
  latin1(i: number): string {
    return latin1(this.bytes, this.start(i), this.#textEnd(i));
  }

  #textEnd(i: number): number {
    return Math.min(this.end(i), this.start(i) + MAX_TEXT_BYTES);
  }

  /** A view (not a copy) of argument `i`. */
  view(i: number): Uint8Array {
    return this.bytes.subarray(this.start(i), this.end(i));
  }

  /** A copy of argument `i`. */
  slice(i: number): Uint8Array {
    return this.bytes.slice(this.start(i), this.end(i));
  }

  /** Sum of the lengths of all arguments, in bytes. */
  get totalBytes(): number {
    let total = 0;
    for (let i = 0; i < this.count; i++) total += this.length(i);
    return total;
  }

  /**
   * Returns a copy that owns its bytes, for commands that run later (queued in MULTI, parked or blocked).
   * @param copy an earlier copy that is no longer used. It is overwritten, and its buffer is reused if it is large
   *   enough.
   */
  copy(copy = new Arguments()): Arguments {
    const { totalBytes, bytes: source } = this;
    const bytes = copy.bytes.length >= totalBytes ? copy.bytes : new Uint8Array(totalBytes);
    copy.reset(bytes);
    let at = 0;
    for (let i = 0; i < this.count; i++) {
      const start = this.start(i);
      const length = this.length(i);
      if (length > SHORT_BYTES) bytes.set(this.view(i), at);
      else for (let k = 0; k < length; k++) bytes[at + k] = source[start + k];
      copy.push(at, at + length);
      at += length;
    }
    return copy;
  }

  /** Builds arguments from `parts`, for tests and for commands that the server runs itself. */
  static of(...parts: readonly (string | Uint8Array)[]): Arguments {
    const made = new Arguments();
    const encoder = new TextEncoder();
    const list = parts.map((part) => (typeof part === 'string' ? encoder.encode(part) : part));
    let length = 0;
    for (const part of list) length += part.length;
    const bytes = new Uint8Array(length);
    made.reset(bytes);
    let at = 0;
    for (const part of list) {
      bytes.set(part, at);
      made.push(at, at + part.length);
      at += part.length;
    }
    invariant(at === length, 'all parts were copied');
    return made;
  }

  /** Grows the range table to hold at least `count` arguments. */
  #grow(count: number): void {
    let capacity = this.#ranges.length;
    while (capacity < count * 2) capacity *= 2;
    const grown = new Int32Array(capacity);
    grown.set(this.#ranges);
    this.#ranges = grown;
  }
}
