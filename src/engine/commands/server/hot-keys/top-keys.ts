/**
 * Finds the keys with the largest total weight in fixed memory, with the Space-Saving algorithm. A new key replaces the
 * key with the smallest count and inherits that count. Any key with more than 1/CAPACITY of the total weight is
 * therefore present. Adding a weight allocates nothing.
 */
import { crc32c } from '#base/crc32c.ts';

export const CAPACITY = 1024;
/** A longer name is identified by these first bytes, its length and its checksum. */
export const MAX_NAME_BYTES = 512;
const BUCKETS = 2 * CAPACITY;
const NONE = -1;

export interface WeightedKey {
  /** The start of the name. It is valid until the next `add`. */
  readonly name: Uint8Array;
  readonly omittedBytes: number;
  /** The weight since the key got its counter. It never exceeds the key's true weight. */
  readonly weight: number;
}

export class TopKeys {
  /** These are indexed by counter. An unused counter has the count 0 and the length NONE. */
  readonly #counts = new Float64Array(CAPACITY);
  readonly #inherited = new Float64Array(CAPACITY);
  readonly #hashes = new Int32Array(CAPACITY);
  readonly #lengths = new Int32Array(CAPACITY).fill(NONE);
  readonly #names = new Uint8Array(CAPACITY * MAX_NAME_BYTES);
  /** A hash table with chaining: the first counter of each bucket, and the successor of each counter. */
  readonly #buckets = new Int16Array(BUCKETS).fill(NONE);
  readonly #next = new Int16Array(CAPACITY);
  /** A min-heap of the counters by count, and the position of each counter in it. */
  readonly #heap = Int16Array.from({ length: CAPACITY }, (_, counter) => counter);
  readonly #positions = this.#heap.slice();

  add(bytes: Uint8Array, start: number, end: number, weight: number): void {
    const hash = crc32c(bytes, start, end) | 0;
    let counter = this.#buckets[hash & (BUCKETS - 1)];
    while (
      counter !== NONE &&
      !(this.#hashes[counter] === hash && this.#hasName(counter, bytes, start, end))
    )
      counter = this.#next[counter];
    if (counter === NONE) counter = this.#replaceSmallest(hash, bytes, start, end);
    this.#counts[counter] += weight;
    this.#siftDown(counter);
  }

  /** Returns all counted keys, the heaviest first. */
  ranked(): WeightedKey[] {
    return Array.from(this.#lengths)
      .flatMap((length, counter) => {
        if (length === NONE) return [];
        const [at, kept] = [counter * MAX_NAME_BYTES, Math.min(length, MAX_NAME_BYTES)];
        const weight = this.#counts[counter] - this.#inherited[counter];
        return [{ name: this.#names.subarray(at, at + kept), omittedBytes: length - kept, weight }];
      })
      .sort((a, b) => b.weight - a.weight);
  }

  #hasName(counter: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#lengths[counter] !== end - start) return false;
    const at = counter * MAX_NAME_BYTES;
    const kept = Math.min(end - start, MAX_NAME_BYTES);
    for (let i = 0; i < kept; i++) if (this.#names[at + i] !== bytes[start + i]) return false;
    return true;
  }

  #replaceSmallest(hash: number, bytes: Uint8Array, start: number, end: number): number {
    const counter = this.#heap[0];
    if (this.#lengths[counter] !== NONE) this.#unlink(counter);
    const at = counter * MAX_NAME_BYTES;
    const kept = Math.min(end - start, MAX_NAME_BYTES);
    for (let i = 0; i < kept; i++) this.#names[at + i] = bytes[start + i];
    this.#lengths[counter] = end - start;
    this.#hashes[counter] = hash;
    this.#inherited[counter] = this.#counts[counter];
    this.#next[counter] = this.#buckets[hash & (BUCKETS - 1)];
    this.#buckets[hash & (BUCKETS - 1)] = counter;
    return counter;
  }

  #unlink(counter: number): void {
    const bucket = this.#hashes[counter] & (BUCKETS - 1);
    let previous = this.#buckets[bucket];
    if (previous === counter) {
      this.#buckets[bucket] = this.#next[counter];
      return;
    }
    while (this.#next[previous] !== counter) previous = this.#next[previous];
    this.#next[previous] = this.#next[counter];
  }

  #siftDown(counter: number): void {
    const heap = this.#heap;
    const counts = this.#counts;
    let at = this.#positions[counter];
    for (let child = 2 * at + 1; child < CAPACITY; child = 2 * at + 1) {
      if (child + 1 < CAPACITY && counts[heap[child + 1]] < counts[heap[child]]) child++;
      if (counts[heap[child]] >= counts[counter]) break;
      heap[at] = heap[child];
      this.#positions[heap[at]] = at;
      at = child;
    }
    heap[at] = counter;
    this.#positions[counter] = at;
  }
}
