/**
 * Encodes RESP2 or RESP3 replies into one growing buffer. `bytes[0, length)` holds the output that has not been
 * consumed yet. Aggregates are not validated: a caller that writes an array header for n elements must then write n
 * replies.
 *
 * A writer is long-lived, so it frees its buffer when it is emptied after a large reply.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { discardLarge, utf8 } from '#base/bytes.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { DOUBLE_BYTES, writeDouble } from './double.ts';
import type { Int64 } from './number.ts';

const CR = 0x0d;
const LF = 0x0a;
const DOLLAR = 0x24;
const STAR = 0x2a;
const COLON = 0x3a;
const PERCENT = 0x25;
const TILDE = 0x7e;
const GREATER = 0x3e;
const COMMA = 0x2c;

const ZERO = 0x30;
/** Byte sequences packed into big-endian integers. */
const CR_LF = 0x0d0a;
const OK_CR = 0x2b4f4b0d;

const INITIAL_BYTES = 256;
/** A larger buffer is dropped when it has been emptied. */
const KEPT_BYTES = 16 * 1024;
/** The maximum size of the unsent replies of one connection (rule W9 in docs/internals/write-path.md). */
const MAX_BYTES = 1024 * 1024 * 1024;
/** Beyond this the buffer grows in larger steps: untouched pages take no memory, but each copy does. */
const LARGE_BYTES = 4 * 1024 * 1024;
/** Space for a type byte, 20 digits and a CRLF. */
const HEADER_BYTES = 24;

/** Fewer bytes than this are copied one by one. */
const SHORT_BYTES = 16;
/** Numbers below this are printed with 32-bit arithmetic. */
const SMALL_LIMIT = 1_000_000_000;

const PRINTABLE_ASCII = /^[ -~]*$/;

const scratch = new Uint8Array(64);

/** Redis has the same parameters, but no memory budget. */
type Limit = 'budget' | 'capture' | 'parameter';

export class ReplyWriter {
  bytes = new Uint8Array(INITIAL_BYTES);
  length = 0;
  /**
   * A reply exceeded {@link maxBytes}. Nothing more is written, and the buffer may end within a reply, so the owner
   * must discard that reply.
   */
  overflowed = false;
  /** The limit that refused a command. Its reader resets it, or clears the buffer, before the command. */
  exceededLimit: Limit | null = null;
  /** The connection's protocol; HELLO changes it. */
  protocol: 2 | 3 = 2;
  /** The limit of {@link length}. */
  maxBytes: number;
  #view = new DataView(this.bytes.buffer);
  readonly #keptBytes: number;

  /** @param keptBytes a buffer larger than this is dropped when it has been emptied. */
  constructor(maxBytes = MAX_BYTES, keptBytes = KEPT_BYTES) {
    this.maxBytes = maxBytes;
    this.#keptBytes = keptBytes;
  }

  /** A view of {@link bytes}. */
  get view(): DataView {
    return this.#view;
  }

  /** Discards everything written. */
  clear(): void {
    this.length = 0;
    this.overflowed = false;
    this.exceededLimit = null;
    if (this.bytes.length > this.#keptBytes) this.#use(new Uint8Array(INITIAL_BYTES));
  }

  /** Discards everything after the first `length` bytes. */
  truncate(length: number): void {
    invariant(length >= 0 && length <= this.length, 'truncate() cannot extend the buffer');
    this.length = length;
  }

  /** Replaces everything written from `from` on with an error. It does not undo an overflow. */
  replaceWithError(from: number, text: string): void {
    this.truncate(from);
    this.error(text);
  }

  /** Drops the first `count` bytes after they have been sent. */
  discardFront(count: number): void {
    invariant(count >= 0 && count <= this.length, 'discardFront() drops only written bytes');
    if (count === this.length) {
      this.clear();
      return;
    }
    this.bytes.copyWithin(0, count, this.length);
    this.length -= count;
  }

  /** Removes what was written from `from` on and returns it without a copy. The writer gets a new buffer. */
  takeTail(from: number): Uint8Array<ArrayBuffer> {
    const { bytes, length } = this;
    this.bytes = new Uint8Array(Math.max(from, INITIAL_BYTES));
    this.bytes.set(bytes.subarray(0, from));
    this.#view = new DataView(this.bytes.buffer);
    this.length = from;
    return bytes.subarray(from, length);
  }

  /**
   * Removes what `source` has written from `from` on, and appends it here. A large tail takes its buffer along, so that
   * it never exists twice.
   */
  moveTail(source: ReplyWriter, from: number): void {
    const { bytes, length } = source;
    if (length - from <= LARGE_BYTES || this.length > from) {
      this.raw(bytes, from, length);
      source.truncate(from);
      return;
    }
    source.takeTail(from);
    bytes.copyWithin(this.length, from, length);
    bytes.set(this.bytes.subarray(0, this.length));
    this.#use(bytes);
    this.length += length - from;
  }

  /** Returns a copy of the written bytes from `start` to `end`. */
  copy(start = 0, end = this.length): Uint8Array {
    return this.bytes.slice(start, end);
  }

  /** Appends bytes that are already RESP-encoded. */
  raw(source: Uint8Array, start = 0, end = source.length): void {
    const count = end - start;
    if (!this.#reserve(count)) return;
    this.#put(source, start, end);
  }

  /** `+OK` */
  ok(): void {
    if (!this.#reserve(5)) return;
    const { length } = this;
    this.#view.setInt32(length, OK_CR);
    this.bytes[length + 4] = LF;
    this.length = length + 5;
  }

  /** A simple string; `text` is ASCII without line ends. */
  simple(text: string): void {
    this.#ascii(`+${text}\r\n`);
  }

  /** Writes an error, usually from ERRORS. Line breaks in the text become spaces, as in Redis. */
  error(text: string): void {
    // Avoid a temporary buffer, because a flood of rejected commands would create a lot of garbage.
    if (PRINTABLE_ASCII.test(text)) {
      this.#ascii('-');
      this.#ascii(text);
      this.#ascii('\r\n');
      return;
    }
    const clean = /[\r\n]/.test(text)
      ? text.replace(/[\r\n]+$/, '').replaceAll(/[\r\n]/g, ' ')
      : text;
    this.raw(utf8(`-${clean}\r\n`));
  }

  /** The command has failed on a limit that Redis does not have, so its script or transaction must be rolled back. */
  get exceedsBudget(): boolean {
    return this.overflowed || (this.exceededLimit !== null && this.exceededLimit !== 'parameter');
  }

  /** An error that a member with higher limits would not return. A following shard retries such a command. */
  limitError(text: string, limit: Limit = 'budget'): void {
    this.exceededLimit = limit;
    this.error(text);
  }

  /** A 64-bit integer. */
  integer(value: Int64): void {
    if (this.#reserve(HEADER_BYTES)) this.#anyHeader(COLON, value);
  }

  /** source[start, end) as a bulk string. */
  bulk(source: Uint8Array, start = 0, end = source.length): void {
    if (!this.#reserve(HEADER_BYTES + end - start)) return;
    this.#header(DOLLAR, end - start);
    this.#put(source, start, end);
    this.#lineEnd();
  }

  /** Writes a byte range of the keyspace as a bulk string. */
  bulkRange(range: ByteRange): void {
    const { start } = range;
    const count = range.end - start;
    if (!this.#reserve(HEADER_BYTES + count)) return;
    this.#header(DOLLAR, count);
    const view = this.#view;
    const at = this.length;
    copyBytes(view, at, range.view, start, count);
    view.setInt16(at + count, CR_LF);
    this.length = at + count + 2;
  }

  /** The UTF-8 bytes of `text` as a bulk string. */
  bulkText(text: string): void {
    this.bulk(utf8(text));
  }

  /** Writes a string with one character per byte as a bulk string. */
  bulkLatin1(text: string): void {
    if (!this.#reserve(HEADER_BYTES + text.length)) return;
    this.#header(DOLLAR, text.length);
    this.#ascii(text);
    this.#lineEnd();
  }

  /** The decimal digits of `value` as a bulk string. */
  bulkInteger(value: Int64): void {
    this.bulkLatin1(String(value));
  }

  /** Null: `_` or, in RESP2, the null bulk string. */
  null(): void {
    this.#ascii(this.protocol === 3 ? '_\r\n' : '$-1\r\n');
  }

  /** Null where an array was expected: `_` or, in RESP2, the null array. */
  nullArray(): void {
    this.#ascii(this.protocol === 3 ? '_\r\n' : '*-1\r\n');
  }

  /** The header of an array; `count` replies follow. */
  array(count: number): void {
    this.#aggregate(STAR, count);
  }

  /** The header of a map; `count` pairs of replies follow. In RESP2 an array of twice as many. */
  map(count: number): void {
    if (this.protocol === 3) this.#aggregate(PERCENT, count);
    else this.#aggregate(STAR, count * 2);
  }

  /** The header of a set; in RESP2 an array. */
  set(count: number): void {
    this.#aggregate(this.protocol === 3 ? TILDE : STAR, count);
  }

  /** The header of an out-of-band message; in RESP2 an array. */
  push(count: number): void {
    this.#aggregate(this.protocol === 3 ? GREATER : STAR, count);
  }

  /** A double: `,` or, in RESP2, a bulk string. */
  double(value: number): void {
    if (!this.#reserve(HEADER_BYTES + DOUBLE_BYTES)) return;
    const { bytes } = this;
    const at = this.length;
    let end: number;
    if (this.protocol === 3) {
      bytes[at] = COMMA;
      end = writeDouble(bytes, at + 1, value);
    } else {
      // Assume a header with a one-digit length, which is almost always enough.
      end = writeDouble(bytes, at + 4, value);
      const length = end - at - 4;
      let to = at;
      bytes[to++] = DOLLAR;
      if (length > 9) {
        bytes.copyWithin(at + 5, at + 4, end++);
        bytes[to++] = length > 19 ? 0x32 : 0x31;
      }
      bytes[to++] = 0x30 + (length % 10);
      bytes[to++] = CR;
      bytes[to] = LF;
    }
    bytes[end++] = CR;
    bytes[end++] = LF;
    this.length = end;
  }

  /** Writes a double below 10^21 as Redis prints long doubles: 17 decimal places, without trailing zeros. */
  longDouble(value: number): void {
    const text = value.toFixed(17).replace(/\.?0+$/, '');
    this.doubleText(text === '-0' ? '0' : text);
  }

  /** Writes a double that is already formatted. */
  doubleText(text: string): void {
    if (this.protocol === 3) this.#ascii(`,${text}\r\n`);
    else this.bulkLatin1(text);
  }

  /** A boolean: `#t` or `#f`, or 1 or 0 in RESP2. */
  boolean(value: boolean): void {
    if (this.protocol === 3) this.#ascii(value ? '#t\r\n' : '#f\r\n');
    else this.integer(value ? 1 : 0);
  }

  /** An integer of any size: `(` or, in RESP2, a bulk string. */
  bigNumber(value: bigint): void {
    if (this.protocol === 3) this.#ascii(`(${value}\r\n`);
    else this.bulkLatin1(String(value));
  }

  /** A text with its format (three characters, `txt` or `mkd`); in RESP2 a bulk string. */
  verbatim(format: string, text: string): void {
    invariant(format.length === 3, 'a verbatim format has three characters');
    const bytes = utf8(text);
    if (this.protocol === 2) {
      this.bulk(bytes);
      return;
    }
    this.#ascii(`=${bytes.length + 4}\r\n${format}:`);
    this.raw(bytes);
    if (this.#reserve(2)) this.#lineEnd();
  }

  /**
   * Begins an aggregate whose count is not known yet. Write its elements, then call {@link endArray} with the returned
   * position.
   */
  beginArray(): number {
    return this.length;
  }

  /** Inserts an array header for `count` elements before everything written since {@link beginArray}. */
  endArray(at: number, count: number): void {
    this.#insertHeader(at, STAR, count);
  }

  /** Like {@link endArray}, for a map of `count` pairs (in RESP2, an array of twice as many elements). */
  endMap(at: number, count: number): void {
    if (this.protocol === 3) this.#insertHeader(at, PERCENT, count);
    else this.#insertHeader(at, STAR, count * 2);
  }

  /** Inserts `value` as a bulk string before everything written since position `at`. */
  insertBulkInteger(at: number, value: Int64): void {
    const end = this.length;
    this.bulkInteger(value);
    this.moveBefore(at, end);
  }

  #insertHeader(at: number, type: number, count: number): void {
    const end = this.length;
    this.#aggregate(type, count);
    this.moveBefore(at, end);
  }

  /** Moves the bytes written from `end` onward to position `at`, before the bytes that are there. */
  moveBefore(at: number, end: number): void {
    if (this.overflowed) return;
    const count = this.length - end;
    const { bytes } = this;
    // Headers are short, so they fit in the scratch buffer without an allocation.
    const moved = count <= scratch.length ? scratch : new Uint8Array(count);
    for (let i = 0; i < count; i++) moved[i] = bytes[end + i];
    bytes.copyWithin(at + count, at, end);
    for (let i = 0; i < count; i++) bytes[at + i] = moved[i];
  }

  #aggregate(type: number, count: number): void {
    if (this.#reserve(HEADER_BYTES)) this.#header(type, count);
  }

  /** Writes `type`, the digits of a non-negative `value` and a CRLF. {@link HEADER_BYTES} must be reserved. */
  #header(type: number, value: number): void {
    const view = this.#view;
    const at = this.length;
    if (value < 10) {
      view.setInt32(at, (type << 24) | ((ZERO + value) << 16) | CR_LF);
      this.length = at + 4;
    } else if (value < 100) {
      const tens = (value / 10) | 0;
      view.setInt8(at, type);
      view.setInt32(at + 1, ((ZERO + tens) << 24) | ((ZERO + value - tens * 10) << 16) | CR_LF);
      this.length = at + 5;
    } else {
      this.#anyHeader(type, value);
    }
  }

  /** Like `#header`, for any integer. */
  #anyHeader(type: number, value: Int64): void {
    const { bytes } = this;
    let to = this.length;
    bytes[to++] = type;
    if (typeof value === 'number' && value >= 0 && value < SMALL_LIMIT) {
      to = putDigits(bytes, to, value);
    } else {
      const text = String(value);
      for (let i = 0; i < text.length; i++) bytes[to++] = text.charCodeAt(i);
    }
    bytes[to] = CR;
    bytes[to + 1] = LF;
    this.length = to + 2;
  }

  /** Appends source[start, end). The space must be reserved. */
  #put(source: Uint8Array, start: number, end: number): void {
    const to = this.length;
    if (end - start < SHORT_BYTES) {
      const { bytes } = this;
      for (let from = start, at = to; from < end; from++, at++) bytes[at] = source[from];
    } else if (end - start === source.length) {
      // The source is a whole array that is used once, so do not create a view for it.
      this.bytes.set(source, to);
    } else {
      copyBytes(this.#view, to, viewOf(source), start, end - start);
    }
    this.length = to + end - start;
  }

  /** Appends a CRLF. The space must be reserved. */
  #lineEnd(): void {
    const { bytes, length } = this;
    bytes[length] = CR;
    bytes[length + 1] = LF;
    this.length = length + 2;
  }

  /** Appends characters below 256 as bytes. */
  #ascii(text: string): void {
    if (!this.#reserve(text.length)) return;
    const { bytes } = this;
    let to = this.length;
    for (let i = 0; i < text.length; i++) bytes[to++] = text.charCodeAt(i);
    this.length = to;
  }

  /** Ensures capacity for `count` more bytes. Returns false if that would exceed the limit. */
  #reserve(count: number): boolean {
    return this.length + count <= this.bytes.length && !this.overflowed ? true : this.#grow(count);
  }

  #grow(count: number): boolean {
    const need = this.length + count;
    if (need > this.maxBytes || this.overflowed) {
      this.overflowed = true;
      return false;
    }
    let capacity = this.bytes.length * 2;
    while (capacity < need) capacity *= 2;
    // A single large value is usually the whole reply, and many of those can wait for one commit.
    if (capacity > LARGE_BYTES && count <= this.length) {
      // The content exists twice during a copy, so the last one happens at half of the limit.
      const halfBytes = Math.floor(this.maxBytes / 2);
      capacity = need > halfBytes ? this.maxBytes : Math.min(4 * capacity, halfBytes);
    }
    const grown = new Uint8Array(Math.min(capacity, this.maxBytes));
    grown.set(this.bytes.subarray(0, this.length));
    this.#use(grown);
    return true;
  }

  #use(bytes: Uint8Array<ArrayBuffer>): void {
    discardLarge(this.bytes);
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

/** Writes the decimal digits of `value`, which must be below {@link SMALL_LIMIT}, and returns the end offset. */
function putDigits(bytes: Uint8Array, at: number, value: number): number {
  if (value < 10) {
    bytes[at] = ZERO + value;
    return at + 1;
  }
  let count = 2;
  for (let bound = 100; bound <= value; bound *= 10) count++;
  const end = at + count;
  let rest = value | 0;
  for (let to = end - 1; to >= at; to--) {
    const quotient = (rest / 10) | 0;
    bytes[to] = ZERO + rest - quotient * 10;
    rest = quotient;
  }
  return end;
}
