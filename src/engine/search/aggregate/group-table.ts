/** Numbers the distinct value lists of a GROUPBY. It stores them in encoded form, outside the JavaScript heap. */
import { ByteReader, ByteWriter, equalBytes, scratchLatin1 } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import { BYTES_PER_UNIT, type MemoryShare, type StepBudget } from '#engine/search/limits.ts';
import { decodeCell, encodeCell } from '#engine/search/results/part.ts';
import { compareValues, type Value } from '#engine/search/results/values.ts';
import { PagedArray } from '#engine/vectors/paged-array.ts';

/** The memory of a group in the buckets, the chains, the offsets and the sorted order. */
const GROUP_BYTES = 24;
const INITIAL_BUCKETS = 16;

/**
 * FNV-1a with a final mix. Collisions only slow down the query that causes them, because each comparison is charged.
 */
function hashBytes(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ bytes[at], 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

export function hashOf(text: string): number {
  return hashBytes(scratchLatin1(text), 0, text.length);
}

/** Equal values must have equal bytes. */
function canonical(value: Value): Value {
  if (typeof value !== 'number') return value;
  return Number.isNaN(value) ? Number.NaN : value + 0;
}

export class GroupTable {
  size = 0;
  readonly #memory: MemoryShare;
  readonly #budget: StepBudget;
  readonly #pool = new ByteWriter();
  readonly #key = new ByteWriter();
  /** Group `g` has the bytes from offset `g` to offset `g + 1`. */
  readonly #offsets = new PagedArray();
  readonly #hashes = new PagedArray();
  /** The buckets and the chains store a group plus 1. */
  readonly #next = new PagedArray();
  #buckets = new Int32Array(INITIAL_BUCKETS);

  constructor(memory: MemoryShare, budget: StepBudget) {
    this.#memory = memory;
    this.#budget = budget;
  }

  /** Returns the number of the group, which is added if it is new. */
  numberOf(values: readonly Value[]): number {
    this.#key.clear();
    encodeCell(this.#key, values.map(canonical));
    const { bytes, length } = this.#key;
    const hash = hashBytes(bytes, 0, length);
    const units = 1 + length / BYTES_PER_UNIT;
    this.#budget.chargeBounded(units);
    for (
      let group = this.#buckets[hash & (this.#buckets.length - 1)] - 1;
      group >= 0;
      group = this.#next.get(group) - 1
    ) {
      const isCandidate = this.#hashes.get(group) === hash;
      this.#budget.chargeBounded(isCandidate ? units : 0.1);
      if (
        isCandidate &&
        equalBytes(
          this.#pool.bytes,
          this.#offsets.get(group),
          this.#offsets.get(group + 1),
          bytes,
          0,
          length,
        )
      )
        return group;
    }
    this.#memory.reserve(GROUP_BYTES + length);
    const group = this.size++;
    this.#pool.raw(bytes, 0, length);
    this.#offsets.set(group + 1, this.#pool.length);
    this.#hashes.set(group, hash);
    if (this.size <= this.#buckets.length) this.#link(group);
    else this.#rehash();
    return group;
  }

  valuesOf(group: number): readonly Value[] {
    return decodeCell(
      new ByteReader(this.#pool.bytes, this.#offsets.get(group)),
    ) as readonly Value[];
  }

  /** Returns the groups in the order of their values, by a merge sort that decodes each group once in each round. */
  *sorted(): Steps<Int32Array> {
    let from = Int32Array.from({ length: this.size }, (_, group) => group);
    let to = new Int32Array(this.size);
    for (let width = 1; width < this.size; width *= 2) {
      for (let start = 0; start < this.size; start += 2 * width)
        yield* this.#merge(from, to, start, width);
      [from, to] = [to, from];
    }
    return from;
  }

  *#merge(from: Int32Array, to: Int32Array, start: number, width: number): Steps<void> {
    const middle = Math.min(start + width, this.size);
    const end = Math.min(middle + width, this.size);
    let left: readonly Value[] | null = null;
    let right: readonly Value[] | null = null;
    let [i, j, at] = [start, middle, start];
    while (i < middle && j < end) {
      left ??= this.valuesOf(from[i]);
      right ??= this.valuesOf(from[j]);
      const takesLeft = compareLists(left, right) <= 0;
      const group = from[takesLeft ? i++ : j++];
      to[at++] = group;
      if (takesLeft) left = null;
      else right = null;
      if (
        this.#budget.spend(
          1 + (this.#offsets.get(group + 1) - this.#offsets.get(group)) / BYTES_PER_UNIT,
        )
      )
        yield;
    }
    to.set(i < middle ? from.subarray(i, middle) : from.subarray(j, end), at);
  }

  #link(group: number): void {
    const bucket = this.#hashes.get(group) & (this.#buckets.length - 1);
    this.#next.set(group, this.#buckets[bucket]);
    this.#buckets[bucket] = group + 1;
  }

  #rehash(): void {
    this.#buckets = new Int32Array(2 * this.#buckets.length);
    for (let group = 0; group < this.size; group++) this.#link(group);
  }
}

function compareLists(a: readonly Value[], b: readonly Value[]): number {
  for (let i = 0; i < a.length; i++) {
    const order = compareValues(a[i], b[i]);
    if (order !== 0) return order;
  }
  return 0;
}
