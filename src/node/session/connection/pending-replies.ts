/**
 * Tracks which batch must be committed before each part of a connection's output may be sent. A reply waits for the
 * writes that it made or read, and replies stay in order (rules W1 to W3 in docs/internals/write-path.md).
 *
 * The output is a sequence of byte ranges in command order, each with a batch number. A range is sent only after all
 * earlier ranges, so the stored numbers never decrease, and adjacent ranges with the same number are merged. The queue
 * length is therefore bounded by the number of uncommitted batches, not by the number of commands.
 */

/** The batch number of a reply that is sent immediately, because its command did not read the keyspace. */
export const LEAVES_AT_ONCE = -1;
/** The batch number of a reply that depends on no uncommitted write and waits only for the lease check. */
export const WAITS_FOR_LEASE = 0;

/** The arrays are compacted when more than this many ranges have been sent. */
const COMPACT_THRESHOLD = 64;

export class PendingReplies {
  /**
   * Parallel arrays of end offsets and batch numbers, valid in [#first, #count). They are not truncated when the queue
   * empties, because the next reply would allocate them again.
   */
  readonly #ends: number[] = [];
  readonly #batches: number[] = [];
  #first = 0;
  #count = 0;

  /** Whether an unsent range waits for batch `batch` or an earlier one. */
  isDue(batch: number): boolean {
    return this.#first < this.#count && this.#batches[this.#first] <= batch;
  }

  /** The batch that the last range waits for; {@link LEAVES_AT_ONCE} if there is no range. */
  get lastBatch(): number {
    return this.#first === this.#count ? LEAVES_AT_ONCE : this.#batches[this.#count - 1];
  }

  get empty(): boolean {
    return this.#first === this.#count;
  }

  /** Appends a range that ends at offset `end` and waits for batch `batch`. */
  add(end: number, batch: number): void {
    const last = this.#count - 1;
    if (last >= this.#first && batch <= this.#batches[last]) {
      this.#ends[last] = end;
      return;
    }
    this.#ends[this.#count] = end;
    this.#batches[this.#count++] = batch;
  }

  /**
   * Removes the ranges that wait for at most batch `batch`. Returns the end offset of the last one, or -1 if there is
   * none.
   */
  take(batch: number): number {
    let end = -1;
    const count = this.#count;
    while (this.#first < count && this.#batches[this.#first] <= batch) {
      end = this.#ends[this.#first++];
    }
    if (this.#first === count) this.clear();
    else if (this.#first > COMPACT_THRESHOLD && this.#first * 2 > count) this.#compact();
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
    this.#batches.copyWithin(0, this.#first, this.#count);
    this.#ends.length = left;
    this.#batches.length = left;
    this.#first = 0;
    this.#count = left;
  }
}
