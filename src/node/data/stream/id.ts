/**
 * The id of a stream's entry: two unsigned 64-bit integers, milliseconds and a sequence number, as 16 bytes from the
 * highest to the lowest, so that ids are in the order of their bytes. One is made once and set again and again.
 */
const WORD = 2 ** 32;
const LARGEST_WORD = WORD - 1;
/** What is below it is a small integer. */
const BILLION = 1e9;
const PLUS = 0x2b;
const MINUS = 0x2d;
const MOST_DIGITS = 20;
/** An id in text: two integers and what stands between. */
export const LONGEST_ID_TEXT = 2 * MOST_DIGITS + 1;

export class StreamId {
  readonly bytes: Uint8Array = new Uint8Array(16);
  readonly view: DataView = new DataView(this.bytes.buffer);

  /** Milliseconds; rounded when they are above 2^53. */
  get ms(): number {
    return halfAt(this.view, 0);
  }

  /** The sequence number; rounded when it is above 2^53. */
  get sequence(): number {
    return halfAt(this.view, 8);
  }

  /** Both are at most 2^53 - 1. */
  set(ms: number, sequence: number): void {
    const { view } = this;
    view.setUint32(0, Math.floor(ms / WORD));
    // a word takes the lowest 32 bits
    view.setUint32(4, ms);
    view.setUint32(8, Math.floor(sequence / WORD));
    view.setUint32(12, sequence);
  }

  /** As {@link set}, of the two numbers in an array. */
  setFrom(numbers: Float64Array): void {
    this.set(numbers[0], numbers[1]);
  }

  setLowest(): void {
    this.bytes.fill(0);
  }

  setHighest(): void {
    this.bytes.fill(0xff);
  }

  /** The lowest (0), or the highest, sequence number with the same milliseconds. */
  setSequence(which: 'lowest' | 'highest'): void {
    const word = which === 'lowest' ? 0 : LARGEST_WORD;
    this.view.setUint32(8, word);
    this.view.setUint32(12, word);
  }

  copyFrom(other: StreamId): void {
    this.readFrom(other.view, 0);
  }

  /** The 16 bytes at `at` of a view. */
  readFrom(from: DataView, at: number): void {
    const { view } = this;
    view.setBigUint64(0, from.getBigUint64(at, true), true);
    view.setBigUint64(8, from.getBigUint64(at + 8, true), true);
  }

  writeTo(to: DataView, at: number): void {
    const { view } = this;
    to.setBigUint64(at, view.getBigUint64(0, true), true);
    to.setBigUint64(at + 8, view.getBigUint64(8, true), true);
  }

  /** Below, at or above 0 as this one is lower than, equal to or higher than the other. */
  compare(other: StreamId): number {
    return this.compareTo(other.view, 0);
  }

  /** The same for the id at `at` of a view. */
  compareTo(other: DataView, at: number): number {
    const { view } = this;
    for (let i = 0; i < 16; i += 4) {
      const own = view.getUint32(i);
      const theirs = other.getUint32(at + i);
      if (own !== theirs) return own < theirs ? -1 : 1;
    }
    return 0;
  }

  get isLowest(): boolean {
    const { view } = this;
    return (view.getInt32(0) | view.getInt32(4) | view.getInt32(8) | view.getInt32(12)) === 0;
  }

  /** Becomes the next higher id; false, and it stays, when it is the highest. */
  increment(): boolean {
    const { view } = this;
    for (let at = 12; at >= 0; at -= 4) {
      const word = view.getUint32(at);
      if (word === LARGEST_WORD) continue;
      view.setUint32(at, word + 1);
      for (let below = at + 4; below < 16; below += 4) view.setUint32(below, 0);
      return true;
    }
    return false;
  }

  /** Becomes the next lower id; false, and it stays, when it is the lowest. */
  decrement(): boolean {
    const { view } = this;
    for (let at = 12; at >= 0; at -= 4) {
      const word = view.getUint32(at);
      if (word === 0) continue;
      view.setUint32(at, word - 1);
      for (let below = at + 4; below < 16; below += 4) view.setUint32(below, LARGEST_WORD);
      return true;
    }
    return false;
  }

  /**
   * Reads bytes[start, end): `ms-sequence`, or `ms` alone, whose sequence number is then the lowest or the highest.
   * False, and it is undefined, when that is no id.
   */
  read(
    bytes: Uint8Array,
    start: number,
    end: number,
    missing: 'lowest' | 'highest' = 'lowest',
  ): boolean {
    let minus = start;
    while (minus < end && bytes[minus] !== MINUS) minus++;
    if (!this.#readHalf(0, bytes, start, minus)) return false;
    if (minus < end) return this.#readHalf(8, bytes, minus + 1, end);
    this.setSequence(missing);
    return true;
  }

  /** Reads bytes[start, end) as the milliseconds alone; the sequence number becomes 0. */
  readMs(bytes: Uint8Array, start: number, end: number): boolean {
    this.setSequence('lowest');
    return this.#readHalf(0, bytes, start, end);
  }

  /** Writes it in text to `to` from `at` on; returns where it ends. */
  write(to: Uint8Array, at: number): number {
    const minus = this.#writeHalf(0, to, at);
    to[minus] = MINUS;
    return this.#writeHalf(8, to, minus + 1);
  }

  toString(): string {
    return `${this.view.getBigUint64(0)}-${this.view.getBigUint64(8)}`;
  }

  /** An unsigned 64-bit integer, which may begin with spaces, a plus or zeros, into the words at `at`. */
  #readHalf(at: number, bytes: Uint8Array, start: number, end: number): boolean {
    let first = start;
    while (first < end && isSpace(bytes[first])) first++;
    if (first < end && bytes[first] === PLUS) first++;
    if (first === end) return false;
    let high = 0;
    let low = 0;
    for (let i = first; i < end; i++) {
      const digit = bytes[i] - 0x30;
      if (digit < 0 || digit > 9) return false;
      low = low * 10 + digit;
      const carry = Math.floor(low / WORD);
      low -= carry * WORD;
      high = high * 10 + carry;
      if (high > LARGEST_WORD) return false;
    }
    this.view.setUint32(at, high);
    this.view.setUint32(at + 4, low);
    return true;
  }

  #writeHalf(at: number, to: Uint8Array, start: number): number {
    const high = this.view.getUint32(at);
    if (high >= 2 ** 21) {
      const text = this.view.getBigUint64(at).toString();
      for (let i = 0; i < text.length; i++) to[start + i] = text.charCodeAt(i);
      return start + text.length;
    }
    let rest = high * WORD + this.view.getUint32(at + 4);
    let digits = 1;
    for (let limit = 10; rest >= limit; limit *= 10) digits++;
    let end = start + digits;
    if (rest >= BILLION) {
      const above = Math.floor(rest / BILLION);
      end -= 9;
      putDigits(to, end, 9, (rest - above * BILLION) | 0);
      rest = above;
    }
    putDigits(to, start, end - start, rest | 0);
    return start + digits;
  }
}

/** The half of an id that stands at `at`; rounded when it is above 2^53. */
export function halfAt(view: DataView, at: number): number {
  return view.getUint32(at) * WORD + view.getUint32(at + 4);
}

/** The ends of all ids; nobody changes them. */
export const LOWEST = new StreamId();
export const HIGHEST = new StreamId();
HIGHEST.setHighest();

/** Writes so many digits of a small integer: those are divided much faster than others. */
function putDigits(to: Uint8Array, start: number, count: number, value: number): void {
  let rest = value;
  for (let at = start + count - 1; at >= start; at--) {
    const next = (rest / 10) | 0;
    to[at] = 0x30 + (rest - next * 10);
    rest = next;
  }
}

/** As strtoull sees it. */
function isSpace(byte: number): boolean {
  return byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
}
