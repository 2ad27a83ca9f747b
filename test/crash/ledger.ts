/**
 * Records the replies that clients received and checks that they are consistent. One process runs all clients, so calls
 * arrive here in real-time order, as linearizability requires. The rules are:
 *
 * - Counters: an acknowledged INCR returns more than any value acknowledged or read before it was sent. No two return
 *   the same value, as they would with two primaries.
 * - Reads: a read returns at least the highest value acknowledged or read before it was sent.
 * - Unique keys: each is written once. If the write was acknowledged, the key exists at the end.
 *
 * A failed write may have been applied once, or several times if the client library retried it. It raises no lower
 * bound and proves nothing.
 */
export class Ledger {
  /** Descriptions of the violations. Empty if all rules held. */
  readonly violations: string[] = [];
  acknowledgedWrites = 0;
  reads = 0;
  /** The highest value of each counter that a completed read or write returned. */
  readonly #floor = new Map<string, number>();
  readonly #returned = new Map<string, Set<number>>();
  readonly #unique = new Map<string, string>();

  /** Returns the lower bound for a counter. Call it before sending a command for that counter. */
  floor(key: string): number {
    return this.#floor.get(key) ?? 0;
  }

  /** Records that an INCR of `key`, sent when the lower bound was `floor`, returned `value`. */
  incremented(key: string, floor: number, value: number): void {
    this.acknowledgedWrites++;
    if (value <= floor) {
      this.violations.push(`INCR ${key} returned ${value} after ${floor} had been seen`);
    }
    const returned = this.#returned.get(key) ?? new Set<number>();
    if (returned.has(value)) this.violations.push(`two INCR ${key} returned ${value}`);
    this.#returned.set(key, returned.add(value));
    this.#raise(key, value);
  }

  /**
   * Records that a GET of the counter `key`, sent when the lower bound was `floor`, returned `value` (0 for a missing
   * key).
   */
  read(key: string, floor: number, value: number): void {
    this.reads++;
    if (value < floor) {
      this.violations.push(`GET ${key} returned ${value} after ${floor} had been seen`);
    }
    this.#raise(key, value);
  }

  /** Records an atomic read of two counters that are only incremented together. */
  readPair(keys: string, first: number, second: number): void {
    this.reads++;
    if (first !== second) {
      this.violations.push(
        `${keys} were read as ${first} and ${second}: an EXEC was partly applied`,
      );
    }
  }

  /** Records that the write of a unique key was acknowledged. */
  wrote(key: string, value: string): void {
    this.acknowledgedWrites++;
    this.#unique.set(key, value);
  }

  /** Every acknowledged unique key with its value. */
  get unique(): ReadonlyMap<string, string> {
    return this.#unique;
  }

  /** The counters that were seen, with the highest value seen. */
  get counters(): ReadonlyMap<string, number> {
    return this.#floor;
  }

  /** Records the value that a unique key had at the end of the run. */
  found(key: string, value: string | null): void {
    const expected = this.#unique.get(key);
    if (value !== expected) {
      this.violations.push(`${key} was acknowledged as ${expected}; at the end it is ${value}`);
    }
  }

  #raise(key: string, value: number): void {
    if (value > this.floor(key)) this.#floor.set(key, value);
  }
}
