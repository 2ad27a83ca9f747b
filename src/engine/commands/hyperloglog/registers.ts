/**
 * Reads and modifies the string representation of a HyperLogLog, which is byte-for-byte the same as in Redis: `HYLL`,
 * an encoding byte, three zero bytes, the cached count (64 bits; the highest bit marks it as stale) and 16384
 * registers.
 *
 * The dense encoding has six bits per register, starting at the lowest bit of the first byte. The sparse encoding has
 * runs of registers: `00nnnnnn` is n + 1 zeros, `01nnnnnn nnnnnnnn` is the same for longer runs, and `1vvvvvnn` is n +
 * 1 registers with the value v + 1.
 */
import { ByteRange } from '#base/byte-range.ts';
import { copyBytes, viewOf } from '#base/copy.ts';

export const REGISTERS = 16384;
export const HEADER_BYTES = 16;
export const DENSE_BYTES = HEADER_BYTES + (REGISTERS * 6) / 8;
export const ENCODING_AT = 4;
export const COUNT_AT = 8;
/** The offset of the byte whose highest bit marks the cached count as stale. */
export const STALE_AT = 15;
export const STALE = 0x80;
const DENSE = 0;
const SPARSE = 1;

const LONG_ZEROS = 0x40;
const VALUE = 0x80;
const MAX_SPARSE_VALUE = 32;
const MAX_SHORT_ZERO_RUN = 64;
const MAX_VALUE_RUN = 4;
/** Spare capacity, because a run may be added before the string is found to be too long. */
const SPARE_BYTES = 8;
/** The number of runs after a change that are checked for merging with an equal adjacent run. */
const RUNS_MERGED = 5;

/** Returns true if the string has the header and length of a HyperLogLog. */
export function isHyperLogLog({ bytes, start, length }: ByteRange): boolean {
  if (length < HEADER_BYTES) return false;
  const isMagic =
    bytes[start] === 0x48 &&
    bytes[start + 1] === 0x59 &&
    bytes[start + 2] === 0x4c &&
    bytes[start + 3] === 0x4c;
  const encoding = bytes[start + ENCODING_AT];
  return isMagic && (encoding === SPARSE || (encoding === DENSE && length === DENSE_BYTES));
}

export function isDense({ bytes, start }: ByteRange): boolean {
  return bytes[start + ENCODING_AT] === DENSE;
}

/** Returns the value of a dense register. `from` is the offset of the first register. */
export function denseRegister(bytes: Uint8Array, from: number, register: number): number {
  const bit = register * 6;
  const at = from + (bit >>> 3);
  // For the last register, the second byte is out of range but its bits are masked off.
  return ((bytes[at] | (bytes[at + 1] << 8)) >>> (bit & 7)) & 63;
}

/** Adds the number of registers with value v to histogram[v]. Returns false if the string is corrupted. */
export function countValues({ bytes, start, end }: ByteRange, histogram: Int32Array): boolean {
  if (bytes[start + ENCODING_AT] === DENSE) {
    // Three bytes hold four registers.
    for (let at = start + HEADER_BYTES; at < end; at += 3) {
      const word = bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16);
      histogram[word & 63]++;
      histogram[(word >>> 6) & 63]++;
      histogram[(word >>> 12) & 63]++;
      histogram[word >>> 18]++;
    }
    return true;
  }
  let register = 0;
  for (let at = start + HEADER_BYTES; at < end; at += sizeOfRun(bytes[at])) {
    const count = lengthOfRun(bytes, at, end);
    histogram[valueOfRun(bytes[at])] += count;
    register += count;
  }
  return register === REGISTERS;
}

/**
 * Merges the string's registers into `highest` (one byte per register), keeping the maximum. Returns false if the
 * string is corrupted.
 */
export function mergeInto(highest: Uint8Array, { bytes, start, end }: ByteRange): boolean {
  let register = 0;
  if (bytes[start + ENCODING_AT] === DENSE) {
    for (let at = start + HEADER_BYTES; at < end; at += 3, register += 4) {
      const word = bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16);
      raiseTo(highest, register, word & 63);
      raiseTo(highest, register + 1, (word >>> 6) & 63);
      raiseTo(highest, register + 2, (word >>> 12) & 63);
      raiseTo(highest, register + 3, word >>> 18);
    }
    return true;
  }
  for (let at = start + HEADER_BYTES; at < end; at += sizeOfRun(bytes[at])) {
    const value = valueOfRun(bytes[at]);
    const next = register + lengthOfRun(bytes, at, end);
    if (next > REGISTERS) return false;
    if (value > 0) for (; register < next; register++) raiseTo(highest, register, value);
    register = next;
  }
  return register === REGISTERS;
}

function raiseTo(highest: Uint8Array, register: number, value: number): void {
  if (value > highest[register]) highest[register] = value;
}

/** Formats the runs of a sparse string: `z:n` and `Z:n` for zeros, `v:value,n` for other values. */
export function describeRuns({ bytes, start, end }: ByteRange): string {
  const runs: string[] = [];
  for (let at = start + HEADER_BYTES; at < end; at += sizeOfRun(bytes[at])) {
    const count = lengthOfRun(bytes, at, end);
    const value = valueOfRun(bytes[at]);
    if (value > 0) runs.push(`v:${value},${count}`);
    else runs.push(`${sizeOfRun(bytes[at]) === 2 ? 'Z' : 'z'}:${count}`);
  }
  return runs.join(' ');
}

function sizeOfRun(first: number): number {
  return (first & (VALUE | LONG_ZEROS)) === LONG_ZEROS ? 2 : 1;
}

function valueOfRun(first: number): number {
  return (first & VALUE) === 0 ? 0 : ((first >>> 2) & 31) + 1;
}

function lengthOfRun(bytes: Uint8Array, at: number, end: number): number {
  const first = bytes[at];
  if ((first & VALUE) !== 0) return (first & 3) + 1;
  if ((first & LONG_ZEROS) === 0) return (first & 63) + 1;
  return (((first & 63) << 8) | (at + 1 < end ? bytes[at + 1] : 0)) + 1;
}

/** The length of a run, indexed by its first byte. A second byte adds to this length. */
const LENGTHS = Int32Array.from({ length: 256 }, (_, first) =>
  lengthOfRun(Uint8Array.of(first), 0, 1),
);

/** An empty HyperLogLog: `HYLL`, sparse encoding, a valid cached count of 0, and one run of zeros. */
const EMPTY = new Uint8Array(HEADER_BYTES + 2);
EMPTY.set([0x48, 0x59, 0x4c, 0x4c, SPARSE]);
EMPTY.set([LONG_ZEROS | 0x3f, 0xff], HEADER_BYTES);

/** A copy-on-write HyperLogLog. It is read in place in the keyspace and copied before the first change. */
export class Registers {
  /** `bytes[start, start + length)` is the string. */
  bytes: Uint8Array = new Uint8Array(DENSE_BYTES + SPARE_BYTES);
  start = 0;
  length = 0;
  /** True if the string was loaded from a key, false if it is new. */
  isFromKey = false;
  /** The registers before this byte offset are unchanged. */
  changedFrom = 0;
  /** A sparse string that would exceed this length is converted to dense. */
  maxSparseBytes = 0;
  /** The private, writable buffer. */
  #own = this.bytes;
  /** A view of `bytes` while `bytes` is not the private buffer. */
  #found: DataView = viewOf(this.#own);

  /** Resets to an empty HyperLogLog. */
  clear(): void {
    this.bytes = this.#own;
    this.start = 0;
    this.bytes.set(EMPTY);
    this.length = EMPTY.length;
    this.isFromKey = false;
    this.changedFrom = HEADER_BYTES;
  }

  /** Refers to an existing string, which must not change until it is copied or no longer used. */
  load({ bytes, view, start, end }: ByteRange): void {
    this.#found = view;
    const length = end - start;
    this.bytes = bytes;
    this.start = start;
    this.length = length;
    this.isFromKey = true;
    this.changedFrom = length;
  }

  /** Copies the string to the private buffer and shifts the bytes after the first `from` by `by` bytes. */
  #copy(from: number, by: number): void {
    const { bytes, start, length } = this;
    if (bytes === this.#own) {
      if (by !== 0) bytes.copyWithin(from + by, from, length);
      return;
    }
    const capacity = Math.max(DENSE_BYTES, length) + SPARE_BYTES;
    const has = this.#own.length;
    if (capacity > has || has > 4 * capacity) this.#own = new Uint8Array(capacity);
    const view = viewOf(this.#own);
    copyBytes(view, 0, this.#found, start, from);
    copyBytes(view, from + by, this.#found, start + from, length - from);
    this.bytes = this.#own;
    this.start = 0;
  }

  get isDense(): boolean {
    return this.bytes[this.start + ENCODING_AT] === DENSE;
  }

  /** The current location of the string. */
  get range(): ByteRange {
    const { bytes, start, length } = this;
    const range = new ByteRange();
    range.set(bytes, viewOf(bytes), start, start + length);
    return range;
  }

  markStale(): void {
    this.#copy(this.length, 0);
    this.bytes[STALE_AT] |= STALE;
  }

  /** Sets a register to `value` if that is higher. Returns whether it changed, or null if the string is corrupted. */
  raise(register: number, value: number): boolean | null {
    if (this.isDense) return this.#raiseDense(register, value);
    if (value > MAX_SPARSE_VALUE) return this.#raiseAsDense(register, value);
    const { bytes, start } = this;
    const end = start + this.length;
    let at = start + HEADER_BYTES;
    let previous = at;
    let first = 0;
    let count = 0;
    while (at < end) {
      // Avoid a branch on the kind of run, which the CPU cannot predict.
      const byte = bytes[at];
      // Also avoid a table lookup, whose latency would delay the next iteration.
      const isLong = (((byte >> 6) ^ 1) - 1) >>> 31;
      count = LENGTHS[byte] + ((at + 1 < end ? bytes[at + 1] : 0) & -isLong);
      if (register < first + count) break;
      previous = at;
      first += count;
      at += 1 + isLong;
    }
    if (at >= end) return null;
    const old = valueOfRun(bytes[at]);
    if (old >= value) return false;
    const before = register - first;
    const isSplit = this.#split(at - start, old, before, value, count - 1 - before);
    if (!isSplit) return this.#raiseAsDense(register, value);
    this.#mergeFrom(previous - start);
    this.markStale();
    return true;
  }

  /**
   * Replaces the run at `at` with three runs: `before` registers with the old value, one with `value`, and `after` with
   * the old value. Returns false if the string would become too long.
   */
  #split(at: number, old: number, before: number, value: number, after: number): boolean {
    const oldSize = sizeOfRun(this.bytes[this.start + at]);
    const size = sizeFor(old, before) + 1 + sizeFor(old, after);
    const more = size - oldSize;
    if (more > 0 && this.length + more > this.maxSparseBytes) return false;
    this.#copy(at + oldSize, more);
    this.length += more;
    const middle = this.#putRun(at, old, before);
    this.#putRun(this.#putRun(middle, value, 1), old, after);
    return true;
  }

  /** Writes a run unless it is empty. Returns the offset after it. */
  #putRun(at: number, value: number, count: number): number {
    if (count === 0) return at;
    const rest = count - 1;
    if (value > 0) this.bytes[at] = VALUE | ((value - 1) << 2) | rest;
    else if (count <= MAX_SHORT_ZERO_RUN) this.bytes[at] = rest;
    else {
      this.bytes[at] = LONG_ZEROS | (rest >>> 8);
      this.bytes[at + 1] = rest & 0xff;
      return at + 2;
    }
    return at + 1;
  }

  /** Merges adjacent runs with the same value if they fit in one run. */
  #mergeFrom(from: number): void {
    const { bytes } = this;
    if (from < this.changedFrom) this.changedFrom = from;
    let at = from;
    for (let runs = 0; runs < RUNS_MERGED && at < this.length; runs++) {
      const value = valueOfRun(bytes[at]);
      const next = at + 1;
      const isPair = value > 0 && next < this.length && valueOfRun(bytes[next]) === value;
      const count = isPair ? (bytes[at] & 3) + (bytes[next] & 3) + 2 : MAX_VALUE_RUN + 1;
      if (count > MAX_VALUE_RUN) {
        at += sizeOfRun(bytes[at]);
        continue;
      }
      this.#putRun(next, value, count);
      bytes.copyWithin(at, next, this.length);
      this.length--;
    }
  }

  #raiseDense(register: number, value: number): boolean {
    if (denseRegister(this.bytes, this.start + HEADER_BYTES, register) >= value) return false;
    this.#copy(this.length, 0);
    const { bytes } = this;
    const bit = register * 6;
    const at = HEADER_BYTES + (bit >>> 3);
    if (at < this.changedFrom) this.changedFrom = at;
    const pair = bytes[at] | (bytes[at + 1] << 8);
    const changed = (pair & ~(63 << (bit & 7))) | (value << (bit & 7));
    bytes[at] = changed & 0xff;
    bytes[at + 1] = changed >>> 8;
    return true;
  }

  #raiseAsDense(register: number, value: number): boolean | null {
    return this.toDense() ? this.#raiseDense(register, value) : null;
  }

  /** Converts to the dense encoding. Returns false if the string is corrupted. */
  toDense(): boolean {
    if (this.isDense) return true;
    const { bytes, start, length } = this;
    const end = start + length;
    const dense = new Uint8Array(DENSE_BYTES + SPARE_BYTES);
    dense.set(bytes.subarray(start, start + HEADER_BYTES));
    dense[ENCODING_AT] = DENSE;
    const own = this.#own;
    this.#own = dense;
    this.bytes = dense;
    this.start = 0;
    let register = 0;
    let isIntact = true;
    for (let at = start + HEADER_BYTES; at < end && isIntact; at += sizeOfRun(bytes[at])) {
      const value = valueOfRun(bytes[at]);
      const next = register + lengthOfRun(bytes, at, end);
      isIntact = next <= REGISTERS;
      if (value > 0 && isIntact)
        for (; register < next; register++) this.#raiseDense(register, value);
      register = next;
    }
    if (isIntact && register === REGISTERS) {
      this.length = DENSE_BYTES;
      this.changedFrom = HEADER_BYTES;
      return true;
    }
    this.#own = own;
    this.bytes = bytes;
    this.start = start;
    return false;
  }
}

function sizeFor(value: number, count: number): number {
  if (count === 0) return 0;
  return value === 0 && count > MAX_SHORT_ZERO_RUN ? 2 : 1;
}
