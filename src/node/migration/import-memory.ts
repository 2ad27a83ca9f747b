/**
 * Keeps slot imports within the target's memory. The size of a slice is unknown until its keys have arrived, so an
 * import that exceeds the limit is dropped, and the source retries later.
 *
 * A scale-in never evicts keys, and leaves some memory for client writes. A scale-out is the remedy for a full cache,
 * which would never accept a slice under that rule. Its imports may therefore evict keys if the shard has stayed full
 * between two evictions that are at least ten seconds apart.
 *
 * Search indexes grow only after the target owns the keys, when it can no longer drop them. The source therefore
 * reports their index memory, and the target counts it until its indexes have caught up.
 */
import type { MigrationHost } from './host.ts';

/** Offers are refused for this multiple of the time that the dropped import took, because a retry logs its keys again. */
const PAUSE_FACTOR = 4;
const LONGEST_PAUSE_MS = 60_000;
/** The control plane plans a scale-in for at most 90% of the limit. The difference allows for measurement errors. */
const SCALE_IN_SHARE = 0.95;
/** A shorter burst of evictions does not make a shard a full cache. */
const EVICTING_MS = 10_000;
/** An offer after this long belongs to another resharding. */
const FORGET_MS = 60_000;

export const NO_MEMORY =
  'the target shard has no free memory for more keys; add memory, delete data or raise numShards';
const INDEXING = 'the target shard is still indexing its keys, so its free memory is unknown';

type MemoryHost = Pick<
  MigrationHost,
  'evictedKeys' | 'exceeds' | 'fitsIndexGrowth' | 'hasCapacity' | 'indexState' | 'isFullCache'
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
  /** From the last offer. An import that an earlier primary accepted gets the stricter limit. */
  #isScaleIn = true;
  /** The index memory of the imports since the indexes were last current. A new primary does not know it. */
  #unindexedBytes = Number.POSITIVE_INFINITY;

  constructor(host: MemoryHost) {
    this.#host = host;
  }

  /** True if the imports that are still copying keys must be dropped. */
  get overflows(): boolean {
    if (this.#isScaleIn) return this.#host.exceeds(SCALE_IN_SHARE);
    return this.#host.exceeds(1) && !(this.#mayEvict && this.#host.isFullCache);
  }

  /** Returns true if an offered import may start. A source repeats a refused offer every second. */
  admits(isScaleIn: boolean, nowMs: number): boolean {
    const { evictedKeys, hasCapacity, isFullCache } = this.#host;
    this.#isScaleIn = isScaleIn;
    this.#updateUnindexed();
    if (isScaleIn || !isFullCache || nowMs - this.#offeredMs > FORGET_MS) {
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

  /**
   * Returns why the search indexes cannot take the staged keys of an import, or '' if they can.
   * @param preparedBytes the index memory of the other imports that can no longer be dropped; infinite if unknown.
   */
  whyIndexesDoNotFit(indexBytes: number, preparedBytes: number): string {
    const host = this.#host;
    if (this.#mayEvict && host.isFullCache) return '';
    if (indexBytes === 0 && host.indexState === 'none') return '';
    const share = this.#isScaleIn ? SCALE_IN_SHARE : 1;
    if (indexBytes > 0 && !host.fitsIndexGrowth(indexBytes, share)) return NO_MEMORY;
    this.#updateUnindexed();
    const earlierBytes = this.#unindexedBytes + preparedBytes;
    // A scale-out does not wait for a backfill, which can take long.
    if (earlierBytes === 0 || (earlierBytes === Infinity && !this.#isScaleIn)) return '';
    return host.fitsIndexGrowth(indexBytes + earlierBytes, share) ? '' : INDEXING;
  }

  /** Call after an import's last entry was applied. */
  ended(indexBytes: number): void {
    this.#unindexedBytes += indexBytes;
    this.#updateUnindexed();
  }

  dropped(startedMs: number, nowMs: number): void {
    this.#pausedUntilMs = nowMs + Math.min((nowMs - startedMs) * PAUSE_FACTOR, LONGEST_PAUSE_MS);
  }

  #updateUnindexed(): void {
    const { indexState } = this.#host;
    if (indexState === 'building') this.#unindexedBytes = Number.POSITIVE_INFINITY;
    else if (indexState !== 'behind') this.#unindexedBytes = 0;
  }
}
