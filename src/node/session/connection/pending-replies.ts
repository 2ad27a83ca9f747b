/**
 * Tracks which batch each part of a connection's output waits for (W1 to W3).
 *
 * The output is a sequence of ranges in command order, each with a batch number. A range is sent only after all earlier
 * ranges, so the stored numbers never decrease, and adjacent ranges with the same number are merged. The queue length
 * is therefore bounded by the number of uncommitted batches, not by the number of commands.
 */

/** The batch number of a reply that is sent immediately, because its command did not read the keyspace. */
export const LEAVES_AT_ONCE = -1;
/** The batch number of a reply that depends on no uncommitted write and waits only for the lease check. */
export const WAITS_FOR_LEASE = 0;

/** The arrays are compacted when more than this many ranges have been sent. */
const MOST_PASSED = 64;

export class WithheldRanges {
  /**
   * Parallel arrays of end offsets and batch numbers, valid in [#first, #count). They are not truncated when the queue
   * empties, because the next reply would allocate them again.
   */
  readonly #ends: number[] = [];
  readonly #indices: number[] = [];
  #first = 0;
  #count = 0;

  /** Whether an unsent range waits for batch `index` or an earlier one. */
  isDue(index: number): boolean {
    return this.#first < this.#count && this.#indices[this.#first] <= index;
  }

  /** The batch that the last range waits for; {@link LEAVES_AT_ONCE} if there is no range. */
  get lastIndex(): number {
    return this.#first === this.#count ? LEAVES_AT_ONCE : this.#indices[this.#count - 1];
  }

  get empty(): boolean {
    return this.#first === this.#count;
  }

  /** Appends a range that ends at offset `end` and waits for batch `index`. */
  add(end: number, index: number): void {
    const last = this.#count - 1;
    if (last >= this.#first && index <= this.#indices[last]) {
      this.#ends[last] = end;
      return;
    }
    this.#ends[this.#count] = end;
    this.#indices[this.#count++] = index;
  }

  /**
   * Removes the ranges that wait for at most batch `index`. Returns the end offset of the last one, or -1 if there is
   * none.
   */
  take(index: number): number {
    let end = -1;
    const count = this.#count;
    while (this.#first < count && this.#indices[this.#first] <= index) {
      end = this.#ends[this.#first++];
    }
    if (this.#first === count) this.clear();
    else if (this.#first > MOST_PASSED && this.#first * 2 > count) this.#compact();
    return end;
  }

  /** Adjusts the offsets after `bytes` bytes were removed from the front of the output. */
  shift(bytes: number): void {
    for (let i = this.#first; i < this.#count; i++) this.#ends[i] -= bytes;
  }

  clear(): void {
    this.#first = 0;
    this.#count = 0;
  }

  #compact(): void {
    const left = this.#count - this.#first;
    this.#ends.copyWithin(0, this.#first, this.#count);
    this.#indices.copyWithin(0, this.#first, this.#count);
    this.#ends.length = left;
    this.#indices.length = left;
    this.#first = 0;
    this.#count = left;
  }
}
