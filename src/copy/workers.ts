/** Processes keys in parallel, in bounded memory. */
import { type Key, retrying, type Sides } from './client/client.ts';
import { orNull } from '#clients/redis/errors.ts';

/** The total size of the values that are in progress, unless a single one is larger. */
const BUDGET_BYTES = 32 * 1024 * 1024;
/** The assumed size of a value if the source forbids MEMORY USAGE. */
const UNKNOWN_BYTES = 1024 * 1024;

export class Workers {
  readonly sides: Sides;
  readonly #count: number;
  readonly #waiting: (() => void)[] = [];
  #usedBytes = 0;

  constructor(sides: Sides, count: number) {
    this.sides = sides;
    this.#count = count;
  }

  /** Runs idempotent `work` for each key. After a failure, it waits for the other workers and rejects. */
  async map<T>(keys: readonly Key[], work: (key: Key) => Promise<T>): Promise<T[]> {
    const results: T[] = [];
    const errors: unknown[] = [];
    const queue = keys.entries();
    const run = async (): Promise<void> => {
      for (const [index, key] of queue) {
        if (errors.length > 0) return;
        results[index] = await retrying(this.sides, () => work(key));
      }
    };
    const length = Math.min(this.#count, keys.length);
    await Promise.all(Array.from({ length }, () => run().catch((error) => errors.push(error))));
    if (errors.length > 0) throw errors[0];
    return results;
  }

  /** Runs idempotent `select` for one batch of keys at a time, and returns all keys that it selects. */
  async inBatches(
    keys: readonly Key[],
    select: (batch: readonly Key[]) => Promise<Key[]>,
  ): Promise<Key[]> {
    const selected: Key[] = [];
    for (let first = 0; first < keys.length; first += this.#count) {
      const batch = keys.slice(first, first + this.#count);
      selected.push(...(await retrying(this.sides, () => select(batch))));
    }
    return selected;
  }

  /** Like `map`, for work that holds the source's value in memory. */
  mapValues<T>(
    keys: readonly Key[],
    work: (key: Key, sizeBytes: number) => Promise<T>,
  ): Promise<T[]> {
    return this.map(keys, async (key) => {
      const usage = this.sides.source.key(key)('MEMORY USAGE').then(Number);
      const sizeBytes = (await orNull(usage)) ?? UNKNOWN_BYTES;
      while (this.#usedBytes > 0 && this.#usedBytes + sizeBytes > BUDGET_BYTES) {
        await new Promise<void>((resolve) => {
          this.#waiting.push(resolve);
        });
      }
      this.#usedBytes += sizeBytes;
      try {
        return await work(key, sizeBytes);
      } finally {
        this.#usedBytes -= sizeBytes;
        for (const resume of this.#waiting.splice(0)) resume();
      }
    });
  }
}
