/**
 * How keys were used, in the upper 24 bits of a record's first word (the *stamp*): when last, in seconds modulo 2^24.
 * While uses are counted (an LFU policy) it is, as in Redis, the minute of the last use modulo 2^16, and below it a
 * count of 8 bits that grows ever more rarely and shrinks with time.
 *
 * Neither is logged: each member goes by the uses that it sees. When the policy changes, stamps keep their bits and
 * mean something else, until the keys have been used again.
 */
import { Prng } from '#base/prng.ts';
import { type Arena, CHUNK_SHIFT, UNIT_MASK } from '#node/data/arena.ts';
import { NO_TIME_MASK, TIME_MODULUS, TIME_SHIFT } from '#node/keyspace/record.ts';

/** What a new key counts, so that it is not the first to go. */
const FIRST_COUNT = 5;
const MOST_COUNT = 255;
const COUNT_BITS = 8;
const MINUTE_MODULUS = 2 ** 16;

export class AccessTimes {
  /** `lfu-log-factor`: the higher, the more uses it takes to count one more. */
  logFactor = 10;
  /** `lfu-decay-time`: minutes without a use that take one off the count; 0 for never. */
  decayMinutes = 1;
  readonly #words: readonly Int32Array[];
  readonly #random = new Prng(1);
  #nowSeconds = 0;
  /** What a key that is made now gets. */
  #fresh = 0;
  #counting = false;
  #kept = false;
  /** A use is more, or less, than giving the key the fresh stamp. */
  #isSpecial = false;

  constructor(arena: Arena) {
    this.#words = arena.words;
  }

  /** Since the Unix epoch. */
  get nowSeconds(): number {
    return this.#nowSeconds;
  }

  set nowSeconds(seconds: number) {
    if (seconds === this.#nowSeconds) return;
    this.#nowSeconds = seconds;
    this.#refresh();
  }

  /** Uses are counted. */
  get counting(): boolean {
    return this.#counting;
  }

  set counting(counting: boolean) {
    this.#counting = counting;
    this.#refresh();
    this.kept = this.#kept;
  }

  /** Finding a key, or changing a part of its value, is no use of it (CLIENT NO-TOUCH). */
  get kept(): boolean {
    return this.#kept;
  }

  set kept(kept: boolean) {
    this.#kept = kept;
    this.#isSpecial = kept || this.#counting;
  }

  /** The stamp of a new key, in its place in the word. */
  get fresh(): number {
    return this.#fresh;
  }

  /** The stamp of a key whose whole value is replaced, by its first word: only a count goes on. */
  afterReplacing(head: number): number {
    if (!this.#counting) return this.#fresh;
    return this.#kept ? head & ~NO_TIME_MASK : this.#counted(head);
  }

  /** `next`, which is new, has taken the place of `old` with another value. */
  replacedWhole(old: number, next: number): void {
    if (!this.#counting) return;
    const head = this.#words[old >>> CHUNK_SHIFT][(old & UNIT_MASK) << 1];
    this.#setStamp(next, this.afterReplacing(head));
  }

  /** The record is used. */
  touch(record: number): void {
    const words = this.#words[record >>> CHUNK_SHIFT];
    const at = (record & UNIT_MASK) << 1;
    const old = words[at];
    let stamp = this.#fresh;
    if (this.#isSpecial) {
      if (this.#kept) return;
      stamp = this.#counted(old);
    }
    const head = (old & NO_TIME_MASK) | stamp;
    // most are used again within the second: what is not written need not leave the processor's cache
    if (old !== head) words[at] = head;
  }

  /** `next`, which is new, takes the place of `old` with the same value, of which a part will change. */
  replaced(old: number, next: number): void {
    if (!this.#isSpecial) return;
    const head = this.#words[old >>> CHUNK_SHIFT][(old & UNIT_MASK) << 1];
    this.#setStamp(next, this.#kept ? head & ~NO_TIME_MASK : this.#counted(head));
  }

  /** The record was used so many seconds ago; nothing while uses are counted. */
  setIdle(record: number, seconds: number): void {
    if (this.#counting) return;
    // more than half of the circle would be the future
    const age = Math.min(seconds, this.#nowSeconds, TIME_MODULUS / 2);
    this.#setStamp(record, (this.#nowSeconds - age) << TIME_SHIFT);
  }

  /** The record has this count; nothing while uses are not counted. */
  setCount(record: number, count: number): void {
    if (this.#counting) this.#setStamp(record, this.#stampOf(count));
  }

  /** Seconds since the Unix epoch of the use that a first word says. */
  secondsOf(head: number): number {
    const nowSeconds = this.#nowSeconds;
    const age = (nowSeconds - (head >>> TIME_SHIFT) + TIME_MODULUS) % TIME_MODULUS;
    // half of the circle is the future: a clock that was set back, or another member's
    return age > TIME_MODULUS / 2 ? nowSeconds : nowSeconds - age;
  }

  /** The count that a first word says, without what time has taken off it. */
  countOf(head: number): number {
    const stamp = head >>> TIME_SHIFT;
    const count = stamp & MOST_COUNT;
    if (this.decayMinutes === 0) return count;
    const minutes = (this.#minute - (stamp >>> COUNT_BITS) + MINUTE_MODULUS) % MINUTE_MODULUS;
    return Math.max(0, count - Math.floor(minutes / this.decayMinutes));
  }

  /** How much a record is out of use: the higher, the rather it goes. */
  disuseOf(record: number): number {
    const head = this.#words[record >>> CHUNK_SHIFT][(record & UNIT_MASK) << 1];
    return this.#counting
      ? MOST_COUNT - this.countOf(head)
      : this.#nowSeconds - this.secondsOf(head);
  }

  get #minute(): number {
    return Math.floor(this.#nowSeconds / 60) % MINUTE_MODULUS;
  }

  #refresh(): void {
    this.#fresh = this.#counting ? this.#stampOf(FIRST_COUNT) : this.#nowSeconds << TIME_SHIFT;
  }

  /** The stamp after one more use. */
  #counted(head: number): number {
    let count = this.countOf(head);
    if (count < MOST_COUNT) {
      const uses = Math.max(0, count - FIRST_COUNT) * this.logFactor + 1;
      if (this.#random.chance(1 / uses)) count++;
    }
    return this.#stampOf(count);
  }

  #stampOf(count: number): number {
    return ((this.#minute << COUNT_BITS) | count) << TIME_SHIFT;
  }

  #setStamp(record: number, stamp: number): void {
    const words = this.#words[record >>> CHUNK_SHIFT];
    const at = (record & UNIT_MASK) << 1;
    words[at] = (words[at] & NO_TIME_MASK) | stamp;
  }
}
