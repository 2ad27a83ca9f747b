/**
 * Estimates the work of loads, in bytes of log that take as long to replay. A replay repeats a load only if an effect
 * needs the value. The cost of a load is therefore kept under the key's hash until such an effect is committed, whether
 * that write or an earlier read caused the load.
 */

/** The cost of one read from the file. */
const READ_BYTES = 4096;
/** A collection is rebuilt element by element, and another one spills in its place. */
const COLLECTION_FACTOR = 4;
/** A collision discards the earlier load. */
const RECENT_LOADS = 1 << 15;

export class LoadCosts {
  /** The cost of all loads since the start. */
  totalBytes = 0;
  /** The part of `totalBytes` that a replay of the log would repeat. */
  replayBytes = 0;
  readonly #hashes = new Int32Array(RECENT_LOADS);
  readonly #costs = new Int32Array(RECENT_LOADS);

  add(hash: number, valueBytes: number, isString: boolean): void {
    const costBytes = READ_BYTES + valueBytes * (isString ? 1 : COLLECTION_FACTOR);
    this.totalBytes += costBytes;
    this.#hashes[hash & (RECENT_LOADS - 1)] = hash;
    this.#costs[hash & (RECENT_LOADS - 1)] = costBytes;
  }

  /** Returns the cost of the key's last load, and 0 from then on. */
  take(hash: number): number {
    const at = hash & (RECENT_LOADS - 1);
    if (this.#hashes[at] !== (hash | 0)) return 0;
    const costBytes = this.#costs[at];
    this.#costs[at] = 0;
    return costBytes;
  }
}
