/**
 * Keeps slot imports within the target's memory. The size of a slice is unknown until its keys have arrived, so an
 * import that exceeds the limit is dropped, and the source retries later.
 *
 * A scale-in never evicts keys, and leaves some memory for client writes. The imports of a scale-out follow the applied
 * eviction policy, like client writes.
 *
 * Search indexes grow only after the target owns the keys, when it can no longer drop them. The source therefore
 * reports their index memory, and the target counts it until its indexes have caught up. That amount is unknown during
 * a backfill. Only a scale-out continues then, because it is the remedy for an index that does not fit.
 *
 * With data tiering, only spills reveal how much memory they can free. The target therefore frees the memory for the
 * indexes and for client writes before it accepts the keys.
 */
import type { Offer } from './frames.ts';
import type { MigrationHost } from './host.ts';

/** Offers are refused for this multiple of the time that the dropped import took, because a retry logs its keys again. */
const PAUSE_FACTOR = 4;
const LONGEST_PAUSE_MS = 60_000;
/** The control plane plans a scale-in for at most 90% of the limit. The difference allows for measurement errors. */
const SCALE_IN_SHARE = 0.95;
/** Reserved resident memory stays free for this long after an import, for the next one. */
const RESERVE_MS = 10_000;

export const NO_MEMORY =
  'the target shard has no free memory for more keys; add memory, delete data or raise numShards';
const SPILLING = 'the target shard is spilling values to free memory for more keys';
const INDEXING = 'the target shard is still indexing its keys, so its free memory is unknown';

type MemoryHost = Pick<
  MigrationHost,
  | 'canEvict'
  | 'exceeds'
  | 'fitsIndexGrowth'
  | 'hasCapacity'
  | 'indexState'
  | 'releaseResident'
  | 'reserveResident'
>;

export class ImportMemory {
  readonly #host: MemoryHost;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** From the last offer. An import that an earlier primary accepted gets the stricter limit. */
  #isScaleIn = true;
  /** The index memory of the imports since the indexes were last current. A new primary does not know it. */
  #unindexedBytes = Number.POSITIVE_INFINITY;
  /** The last time at which the reserved resident memory was needed; null if none is reserved. */
  #reservedMs: number | null = null;

  constructor(host: MemoryHost) {
    this.#host = host;
  }

  /** True if the imports that are still copying keys must be dropped. */
  get overflows(): boolean {
    return this.#host.exceeds(this.#share) && !this.#mayEvict;
  }

  get hasReservation(): boolean {
    return this.#reservedMs !== null;
  }

  /** Returns why an offered import may not start, or '' if it may. A source repeats a refused offer every second. */
  whyRefused({ indexBytes, isScaleIn }: Offer, nowMs: number): string {
    this.#isScaleIn = isScaleIn;
    this.#updateUnindexed();
    if (!this.#host.hasCapacity || nowMs < this.#pausedUntilMs) return NO_MEMORY;
    if (this.reserve(indexBytes, nowMs)) return SPILLING;
    return indexBytes === 0 ? '' : this.whyDoesNotFit(indexBytes, 0);
  }

  /** Reserves resident memory for an import. Returns true while spills are still freeing it. */
  reserve(indexBytes: number, nowMs: number): boolean {
    if (indexBytes === 0 && !this.#isScaleIn) return false;
    this.#reservedMs = nowMs;
    return this.#host.reserveResident(indexBytes, this.#share);
  }

  /** Releases the reserved resident memory some time after the last import. */
  expireReservation(isImporting: boolean, nowMs: number): void {
    if (this.#reservedMs === null) return;
    if (isImporting) this.#reservedMs = nowMs;
    if (nowMs - this.#reservedMs < RESERVE_MS) return;
    this.#reservedMs = null;
    this.#host.releaseResident();
  }

  /**
   * Returns why the shard cannot take the staged keys of an import with their index entries, or '' if it can.
   * @param preparedBytes the index memory of the other imports that can no longer be dropped; infinite if unknown.
   */
  whyDoesNotFit(indexBytes: number, preparedBytes: number): string {
    const host = this.#host;
    if (this.#mayEvict) return '';
    const share = this.#share;
    if ((indexBytes > 0 || this.#isScaleIn) && !host.fitsIndexGrowth(indexBytes, share))
      return NO_MEMORY;
    if (indexBytes === 0 && host.indexState === 'none') return '';
    this.#updateUnindexed();
    const earlierBytes = this.#unindexedBytes + preparedBytes;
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

  get #mayEvict(): boolean {
    return !this.#isScaleIn && this.#host.canEvict;
  }

  get #share(): number {
    return this.#isScaleIn ? SCALE_IN_SHARE : 1;
  }

  #updateUnindexed(): void {
    const { indexState } = this.#host;
    if (indexState === 'building') this.#unindexedBytes = Number.POSITIVE_INFINITY;
    else if (indexState !== 'behind') this.#unindexedBytes = 0;
  }
}
