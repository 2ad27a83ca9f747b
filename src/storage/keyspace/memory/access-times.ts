/**
 * Tracks key accesses for LRU and LFU eviction, in the upper 24 bits of a record's first word (the *stamp*). Normally
 * the stamp is the last access time in seconds modulo 2^24. Under an LFU policy it is, as in Redis, the minute of the
 * last access modulo 2^16, followed by an 8-bit logarithmic counter that decays over time.
 *
 * Stamps are not logged: each member tracks the accesses that it sees. After a policy change, existing stamps are
 * misinterpreted until their keys are accessed again.
 */
import { Prng } from '#base/prng.ts';
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { NO_TIME_MASK, TIME_MODULUS, TIME_SHIFT } from '#storage/keyspace/record.ts';

/** The initial count of a new key, so that it is not evicted first. */
const FIRST_COUNT = 5;
const MAX_COUNT = 255;
const COUNT_BITS = 8;
const MINUTE_MODULUS = 2 ** 16;

export class AccessTimes {
  /** `lfu-log-factor`: the higher it is, the more accesses are needed to increment the count. */
  logFactor = 10;
  /** `lfu-decay-time`: the idle minutes after which the count is decremented; 0 for never. */
  decayMinutes = 1;
  readonly #words: readonly Int32Array[];
  readonly #random = new Prng(1);
  #nowSeconds = 0;
  /** The stamp for a key that is created now. */
  #fresh = 0;
  #counting = false;
  #noTouch = false;
  /** True if an access does not simply assign the fresh stamp (LFU or no-touch). */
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

  /** True under an LFU policy, where accesses are counted. */
  get counting(): boolean {
    return this.#counting;
  }

  set counting(counting: boolean) {
    this.#counting = counting;
    this.#refresh();
    this.noTouch = this.#noTouch;
  }

  /** If true, finding a key or changing part of its value is not an access (CLIENT NO-TOUCH). */
  get noTouch(): boolean {
    return this.#noTouch;
  }

  set noTouch(noTouch: boolean) {
    this.#noTouch = noTouch;
    this.#isSpecial = noTouch || this.#counting;
  }

  /** The stamp of a new key, shifted to its position in the word. */
  get fresh(): number {
    return this.#fresh;
  }

  /**
   * Returns the stamp for a key whose whole value is replaced, given its first word. Only an LFU count carries over.
   */
  afterReplacing(head: number): number {
    if (!this.#counting) return this.#fresh;
    return this.#noTouch ? head & ~NO_TIME_MASK : this.#counted(head);
  }

  /** Sets the stamp of the new record `next`, which replaces `old` with a different value. */
  replacedWhole(old: number, next: number): void {
    if (!this.#counting) return;
    const head = this.#words[old >>> CHUNK_SHIFT][(old & UNIT_MASK) << WORD_SHIFT];
    this.#setStamp(next, this.afterReplacing(head));
  }

  /** Records an access to the record. */
  touch(record: number): void {
    const words = this.#words[record >>> CHUNK_SHIFT];
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const old = words[at];
    let stamp = this.#fresh;
    if (this.#isSpecial) {
      if (this.#noTouch) return;
      stamp = this.#counted(old);
    }
    const head = (old & NO_TIME_MASK) | stamp;
    // Hot keys are accessed repeatedly within a second. Skipping the write keeps the cache line clean.
    if (old !== head) words[at] = head;
  }

  /** Sets the stamp of the new record `next`, which replaces `old` with the same value before a partial change. */
  replaced(old: number, next: number): void {
    if (!this.#isSpecial) return;
    const head = this.#words[old >>> CHUNK_SHIFT][(old & UNIT_MASK) << WORD_SHIFT];
    this.#setStamp(next, this.#noTouch ? head & ~NO_TIME_MASK : this.#counted(head));
  }

  /** Sets the record's idle time. Does nothing under an LFU policy. */
  setIdle(record: number, seconds: number): void {
    if (this.#counting) return;
    // An age above half of the modulus would be read as a future time.
    const age = Math.min(seconds, this.#nowSeconds, TIME_MODULUS / 2);
    this.#setStamp(record, (this.#nowSeconds - age) << TIME_SHIFT);
  }

  /** Sets the record's access count. Does nothing unless an LFU policy is active. */
  setCount(record: number, count: number): void {
    if (this.#counting) this.#setStamp(record, this.#stampOf(count));
  }

  /** Returns the last access time in a record's first word, in seconds since the Unix epoch. */
  secondsOf(head: number): number {
    const nowSeconds = this.#nowSeconds;
    const age = (nowSeconds - (head >>> TIME_SHIFT) + TIME_MODULUS) % TIME_MODULUS;
    // An age above half of the modulus is a future time, from a clock that was set back or from another member.
    return age > TIME_MODULUS / 2 ? nowSeconds : nowSeconds - age;
  }

  /** Returns the access count in a record's first word, after decay. */
  countOf(head: number): number {
    const stamp = head >>> TIME_SHIFT;
    const count = stamp & MAX_COUNT;
    if (this.decayMinutes === 0) return count;
    const minutes = (this.#minute - (stamp >>> COUNT_BITS) + MINUTE_MODULUS) % MINUTE_MODULUS;
    return Math.max(0, count - Math.floor(minutes / this.decayMinutes));
  }

  /** Returns the record's eviction score. Records with a higher score are evicted first. */
  evictionScoreOf(record: number): number {
    const head = this.#words[record >>> CHUNK_SHIFT][(record & UNIT_MASK) << WORD_SHIFT];
    return this.#counting
      ? MAX_COUNT - this.countOf(head)
      : this.#nowSeconds - this.secondsOf(head);
  }

  get #minute(): number {
    return Math.floor(this.#nowSeconds / 60) % MINUTE_MODULUS;
  }

  #refresh(): void {
    this.#fresh = this.#counting ? this.#stampOf(FIRST_COUNT) : this.#nowSeconds << TIME_SHIFT;
  }

  /** Returns the stamp after one more access. */
  #counted(head: number): number {
    let count = this.countOf(head);
    if (count < MAX_COUNT) {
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
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    words[at] = (words[at] & NO_TIME_MASK) | stamp;
  }
}
