/**
 * Keeps slot imports within the target's memory. The size of a slice is unknown until its keys have arrived, so an
 * import that exceeds the limit is dropped, and the source retries later.
 *
 * A cache that its clients keep full would never accept a slice. Imports may therefore evict keys if the shard has
 * evicted others since it dropped one.
 */
import type { MigrationHost } from './host.ts';

/** Offers are refused for this multiple of the time that the dropped import took, because a retry logs its keys again. */
const PAUSE_FACTOR = 4;
const LONGEST_PAUSE_MS = 60_000;
/** An offer after this long belongs to another resharding. */
const FORGET_MS = 60_000;

type MemoryHost = Pick<MigrationHost, 'canEvict' | 'evictedKeys' | 'hasCapacity' | 'isOverLimit'>;

export class ImportMemory {
  readonly #host: MemoryHost;
  /** The number of evicted keys when the last import was dropped; infinite if none was. */
  #evictedAtDrop = Number.POSITIVE_INFINITY;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #offeredMs = Number.NEGATIVE_INFINITY;

  constructor(host: MemoryHost) {
    this.#host = host;
  }

  /** True if the imports that are still copying keys must be dropped. */
  get overflows(): boolean {
    return this.#host.isOverLimit && !this.#mayEvict;
  }

  /** Returns true if an offered import may start. */
  admits(nowMs: number): boolean {
    if (nowMs - this.#offeredMs > FORGET_MS) this.#evictedAtDrop = Number.POSITIVE_INFINITY;
    this.#offeredMs = nowMs;
    return this.#host.hasCapacity && (nowMs >= this.#pausedUntilMs || this.#mayEvict);
  }

  dropped(startedMs: number, nowMs: number): void {
    this.#evictedAtDrop = this.#host.evictedKeys;
    this.#offeredMs = nowMs;
    this.#pausedUntilMs = nowMs + Math.min((nowMs - startedMs) * PAUSE_FACTOR, LONGEST_PAUSE_MS);
  }

  get #mayEvict(): boolean {
    return this.#host.canEvict && this.#host.evictedKeys > this.#evictedAtDrop;
  }
}
