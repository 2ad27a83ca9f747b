/**
 * The id of a stream entry: two unsigned 64-bit integers, milliseconds and a sequence number. They are stored as 16
 * big-endian bytes, so ids sort bytewise. Instances are mutable and meant to be reused.
 */
const WORD = 2 ** 32;
const LARGEST_WORD = WORD - 1;
/** Values below this are small integers in V8. */
const BILLION = 1e9;
const PLUS = 0x2b;
const MINUS = 0x2d;
const MAX_DIGITS = 20;
/** The maximum length of an id as text: two integers and a hyphen. */
export const LONGEST_ID_TEXT = 2 * MAX_DIGITS + 1;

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

  /** Both arguments must be at most 2^53 - 1. */
  set(ms: number, sequence: number): void {
    const { view } = this;
    view.setUint32(0, Math.floor(ms / WORD));
    // setUint32 keeps the lowest 32 bits.
    view.setUint32(4, ms);
    view.setUint32(8, Math.floor(sequence / WORD));
    view.setUint32(12, sequence);
  }

  /** Like {@link set}, with the two numbers in an array. */
  setFrom(numbers: Float64Array): void {
    this.set(numbers[0], numbers[1]);
  }

  setLowest(): void {
    this.bytes.fill(0);
  }

  setHighest(): void {
    this.bytes.fill(0xff);
  }

  /** Sets the sequence number to its lowest (0) or highest value, and keeps the milliseconds. */
  setSequence(which: 'lowest' | 'highest'): void {
    const word = which === 'lowest' ? 0 : LARGEST_WORD;
    this.view.setUint32(8, word);
    this.view.setUint32(12, word);
  }

  copyFrom(other: StreamId): void {
    this.readFrom(other.view, 0);
  }

  /** Reads the id from the 16 bytes at offset `at` of a view. */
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

  /** Returns -1, 0 or 1 if this id is lower than, equal to or higher than `other`. */
  compare(other: StreamId): number {
    return this.compareTo(other.view, 0);
  }

  /** Like {@link compare}, for the id at offset `at` of a view. */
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

  /** Increments the id. Returns false and changes nothing if it is already the highest. */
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

  /** Decrements the id. Returns false and changes nothing if it is already the lowest. */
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
   * Parses bytes[start, end) as `ms-sequence` or `ms`; `missing` selects the default sequence number. If the text is
   * invalid, returns false and leaves the id undefined.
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

  /** Writes the id as text at offset `at` of `to`. Returns the end offset. */
  write(to: Uint8Array, at: number): number {
    const minus = this.#writeHalf(0, to, at);
    to[minus] = MINUS;
    return this.#writeHalf(8, to, minus + 1);
  }

  toString(): string {
    return `${this.view.getBigUint64(0)}-${this.view.getBigUint64(8)}`;
  }

  /** Parses an unsigned 64-bit integer into the words at `at`. Leading spaces, a plus sign and zeros are allowed. */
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

/** Returns the 64-bit half of an id at offset `at`, rounded if it is above 2^53. */
export function halfAt(view: DataView, at: number): number {
  return view.getUint32(at) * WORD + view.getUint32(at + 4);
}

/** The lowest and highest possible ids. Do not modify them. */
export const LOWEST = new StreamId();
export const HIGHEST = new StreamId();
HIGHEST.setHighest();

/** Writes `count` digits of a small integer. Small integers divide much faster than other numbers. */
function putDigits(to: Uint8Array, start: number, count: number, value: number): void {
  let rest = value;
  for (let at = start + count - 1; at >= start; at--) {
    const next = (rest / 10) | 0;
    to[at] = 0x30 + (rest - next * 10);
    rest = next;
  }
}

/** Whether strtoull treats the byte as whitespace. */
function isSpace(byte: number): boolean {
  return byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
}
