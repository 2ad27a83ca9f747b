/** Collects the nearest documents of a search, outside the JavaScript heap. */
import type { Steps } from '#base/steps.ts';
import { slabArray } from './slab.ts';

/** Documents and their exact distances, in ascending order of distance. */
export interface Neighbors {
  readonly docs: Uint32Array;
  readonly distances: Float64Array;
}

const INITIAL_CAPACITY = 16;
const STEP_DOCS = 1024;

/** A max-heap of the `limit` nearest documents within `radius`. */
export class NeighborHeap {
  size = 0;
  readonly #limit: number;
  readonly #radius: number;
  #docs = slabArray(Uint32Array, INITIAL_CAPACITY);
  #distances = slabArray(Float64Array, INITIAL_CAPACITY);

  constructor(limit: number, radius: number) {
    this.#limit = limit;
    this.#radius = radius;
  }

  get isFull(): boolean {
    return this.size >= this.#limit;
  }

  accepts(distance: number): boolean {
    return this.isFull ? this.size > 0 && distance < this.#distances[0] : distance <= this.#radius;
  }

  /** Returns whether the document is among the nearest so far. */
  offer(doc: number, distance: number): boolean {
    if (!this.accepts(distance)) return false;
    if (this.isFull) this.#replaceFarthest(doc, distance);
    else this.#push(doc, distance);
    return true;
  }

  /** Empties the heap. */
  *sorted(): Steps<Neighbors> {
    const docs = this.#docs.subarray(0, this.size);
    const distances = this.#distances.subarray(0, this.size);
    while (this.size > 0) {
      const last = --this.size;
      const doc = docs[last];
      const distance = distances[last];
      this.#put(last, docs[0], distances[0]);
      this.#replaceFarthest(doc, distance);
      if ((last + 1) % STEP_DOCS === 0) yield;
    }
    return { docs, distances };
  }

  #put(at: number, doc: number, distance: number): void {
    this.#docs[at] = doc;
    this.#distances[at] = distance;
  }

  #push(doc: number, distance: number): void {
    if (this.size === this.#docs.length) this.#grow();
    let at = this.size++;
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      if (this.#distances[parent] >= distance) break;
      this.#put(at, this.#docs[parent], this.#distances[parent]);
      at = parent;
    }
    this.#put(at, doc, distance);
  }

  #replaceFarthest(doc: number, distance: number): void {
    const distances = this.#distances;
    let at = 0;
    for (let child = 1; child < this.size; child = 2 * at + 1) {
      if (child + 1 < this.size && distances[child + 1] > distances[child]) child++;
      if (distances[child] <= distance) break;
      this.#put(at, this.#docs[child], distances[child]);
      at = child;
    }
    this.#put(at, doc, distance);
  }

  #grow(): void {
    const docs = slabArray(Uint32Array, this.size * 2);
    const distances = slabArray(Float64Array, this.size * 2);
    docs.set(this.#docs);
    distances.set(this.#distances);
    this.#docs = docs;
    this.#distances = distances;
  }
}
