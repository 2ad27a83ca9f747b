/**
 * A 4-ary min-heap of (expiry time, record). The next key to expire is at the top, so active expiry never searches.
 * Each record stores its heap position (word 1), so its time can be read and changed.
 *
 * The heap is stored in pages of typed arrays, so growing copies nothing. Invariants: no node is later than its
 * children; word 1 of the record at position p is p + 1.
 */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';

const PAGE_SHIFT = 14;
const PAGE_ENTRIES = 1 << PAGE_SHIFT;
const PAGE_MASK = PAGE_ENTRIES - 1;
const MAX_SAMPLES = 1024;
const PAGE_BYTES = PAGE_ENTRIES * 12;

export class ExpiryHeap {
  size = 0;
  /**
   * The state of the heap's key index: in use (`live`), flushed but restorable by an undo (`kept`), or waiting to be
   * freed (`dead`). Records of a dead index are freed without being removed from the heap.
   */
  use: 'live' | 'kept' | 'dead' = 'live';
  readonly #words: readonly Int32Array[];
  #times: Float64Array[] = [];
  #records: Int32Array[] = [];

  constructor(arena: Arena) {
    this.#words = arena.words;
  }

  get memoryBytes(): number {
    return this.#times.length * PAGE_BYTES;
  }

  /** The time at a position, in milliseconds since the Unix epoch. */
  timeAt(position: number): number {
    return this.#times[position >>> PAGE_SHIFT][position & PAGE_MASK];
  }

  /** Estimates the mean expiry time of the keys from a sample. Skips hashes in which only fields expire. */
  meanExpiry(keys: { expiryOf(record: number): number }): number {
    let sum = 0;
    let count = 0;
    const samples = Math.min(this.size, MAX_SAMPLES);
    for (let i = 0; i < samples; i++) {
      const expiresAtMs = keys.expiryOf(this.recordAt(Math.floor((i * this.size) / samples)));
      sum += expiresAtMs;
      if (expiresAtMs !== 0) count++;
    }
    return count === 0 ? 0 : sum / count;
  }

  recordAt(position: number): number {
    return this.#records[position >>> PAGE_SHIFT][position & PAGE_MASK];
  }

  /** Updates the address of a record that moved in the arena. The new record must already store its position. */
  moved(position: number, record: number): void {
    this.#records[position >>> PAGE_SHIFT][position & PAGE_MASK] = record;
  }

  /** Adds a record that is not in the heap yet. */
  insert(record: number, time: number): void {
    const position = this.size++;
    if (position >>> PAGE_SHIFT === this.#times.length) {
      this.#times.push(new Float64Array(PAGE_ENTRIES));
      this.#records.push(new Int32Array(PAGE_ENTRIES));
    }
    this.#up(position, record, time);
  }

  /** Moves all entries of another heap into this one. The smaller heap is inserted into the larger. */
  takeAll(other: ExpiryHeap): void {
    if (other.size > this.size) {
      [this.size, other.size] = [other.size, this.size];
      [this.#times, other.#times] = [other.#times, this.#times];
      [this.#records, other.#records] = [other.#records, this.#records];
    }
    for (let position = 0; position < other.size; position++) {
      this.insert(other.recordAt(position), other.timeAt(position));
    }
    other.size = 0;
    other.#times = [];
    other.#records = [];
  }

  /** Changes the time at a position. */
  change(position: number, time: number): void {
    const record = this.recordAt(position);
    if (time < this.timeAt(position)) this.#up(position, record, time);
    else this.#down(position, record, time);
  }

  /** Removes the record at a position, which then has no expiry. */
  remove(position: number): void {
    this.#setPosition(this.recordAt(position), 0);
    const last = --this.size;
    if (position !== last) {
      const record = this.recordAt(last);
      const time = this.timeAt(last);
      if (time < this.timeAt(position)) this.#up(position, record, time);
      else this.#down(position, record, time);
    }
    // Keep one spare page, so that growing and shrinking across a page boundary allocates nothing.
    const pages = ((last + PAGE_MASK) >>> PAGE_SHIFT) + 1;
    if (this.#times.length > pages) {
      this.#times.length = pages;
      this.#records.length = pages;
    }
  }

  #up(from: number, record: number, time: number): void {
    let position = from;
    while (position > 0) {
      const parent = (position - 1) >>> 2;
      const parentTime = this.timeAt(parent);
      if (parentTime <= time) break;
      this.#put(position, this.recordAt(parent), parentTime);
      position = parent;
    }
    this.#put(position, record, time);
  }

  #down(from: number, record: number, time: number): void {
    const { size } = this;
    let position = from;
    for (;;) {
      const first = position * 4 + 1;
      if (first >= size) break;
      const end = first + 4 < size ? first + 4 : size;
      let least = first;
      let leastTime = this.timeAt(first);
      for (let child = first + 1; child < end; child++) {
        const childTime = this.timeAt(child);
        if (childTime < leastTime) {
          least = child;
          leastTime = childTime;
        }
      }
      if (leastTime >= time) break;
      this.#put(position, this.recordAt(least), leastTime);
      position = least;
    }
    this.#put(position, record, time);
  }

  #put(position: number, record: number, time: number): void {
    const page = position >>> PAGE_SHIFT;
    const at = position & PAGE_MASK;
    this.#times[page][at] = time;
    this.#records[page][at] = record;
    this.#setPosition(record, position + 1);
  }

  #setPosition(record: number, value: number): void {
    this.#words[record >>> CHUNK_SHIFT][((record & UNIT_MASK) << WORD_SHIFT) + 1] = value;
  }
}
