/**
 * Keeps slot imports within the target's memory. The size of a slice is unknown until its keys have arrived, so an
 * import that exceeds the limit is dropped, and the source retries later.
 *
 * A cache that its clients keep full would never accept a slice. Imports may therefore evict keys once the shard
 * has stayed full and kept evicting for ten seconds.
 */
import type { MigrationHost } from './host.ts';

/** Offers are refused for this multiple of the time that the dropped import took, because a retry logs its keys again. */
const PAUSE_FACTOR = 4;
const LONGEST_PAUSE_MS = 60_000;
/** A shorter burst of evictions does not make a shard a full cache. */
const EVICTING_MS = 10_000;
/** An offer after this long belongs to another resharding. */
const FORGET_MS = 60_000;

type MemoryHost = Pick<
  MigrationHost,
  'evictedKeys' | 'hasCapacity' | 'isFullCache' | 'isOverLimit'
>;

export class ImportMemory {
  readonly #host: MemoryHost;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** The time of the last offer, and the number of evicted keys then. */
  #offeredMs = Number.NEGATIVE_INFINITY;
  #evictedKeys = 0;
  /** The first offer that found new evictions since the shard became full; infinite for none. */
  #evictingSinceMs = Number.POSITIVE_INFINITY;
  #mayEvict = false;

  constructor(host: MemoryHost) {
    this.#host = host;
  }

  /** True if the imports that are still copying keys must be dropped. */
  get overflows(): boolean {
    return this.#host.isOverLimit && !(this.#mayEvict && this.#host.isFullCache);
  }

  /** Returns true if an offered import may start. A source repeats a refused offer every second. */
  admits(nowMs: number): boolean {
    const { evictedKeys, hasCapacity, isFullCache } = this.#host;
    if (!isFullCache || nowMs - this.#offeredMs > FORGET_MS) {
      this.#evictingSinceMs = Number.POSITIVE_INFINITY;
      this.#mayEvict = false;
    } else if (evictedKeys > this.#evictedKeys) {
      this.#evictingSinceMs = Math.min(this.#evictingSinceMs, nowMs);
      this.#mayEvict = nowMs - this.#evictingSinceMs >= EVICTING_MS;
    }
    this.#offeredMs = nowMs;
    this.#evictedKeys = evictedKeys;
    return hasCapacity && (nowMs >= this.#pausedUntilMs || this.#mayEvict);
  }

  dropped(startedMs: number, nowMs: number): void {
    this.#pausedUntilMs = nowMs + Math.min((nowMs - startedMs) * PAUSE_FACTOR, LONGEST_PAUSE_MS);
  }
}
