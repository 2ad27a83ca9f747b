/** Holds the search indexes of one data member and passes key changes to them. They cover logical database 0. */
import type { ByteRange } from '#base/byte-range.ts';
import type { Steps } from '#base/steps.ts';
import { MAX_CHUNKS } from '#storage/data/address.ts';
import { Arena } from '#storage/data/arena.ts';
import { fitsBackfill } from '#storage/keyspace/index-catalog.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { MAX_RESIDENT_RATIO, maxHeldBytes } from '#storage/keyspace/memory/memory-use.ts';
import type { ValueType } from '#storage/keyspace/record.ts';
import type { KeyObserver } from '#storage/keyspace/watches.ts';
import type { SearchLimits } from '#engine/search/limits.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import type { IndexDefinition } from './contents.ts';
import { type IndexEnvironment, SearchIndex } from './search-index.ts';
import type { SlotMeasurement } from './slot-sizes.ts';

export class Indexes implements KeyObserver {
  readonly #environment: IndexEnvironment;
  #indexes: readonly SearchIndex[] = [];
  #lastWorked = 0;

  constructor(
    keyspace: Keyspace,
    vectors: VectorStore,
    limits: SearchLimits,
    createArena = (): Arena => new Arena(1, MAX_CHUNKS, true),
  ) {
    this.#environment = { keyspace, vectors, limits, createArena, retiredArenas: [] };
  }

  /** The memory of all indexes, with their vectors. `Keyspace.memoryBytes` includes it. */
  get memoryBytes(): number {
    return this.#indexes.reduce((sum, index) => sum + index.memoryBytes, 0);
  }

  /** True if writes outpace the indexing of any index. */
  get isBacklogged(): boolean {
    return this.#indexes.some((index) => index.isBacklogged);
  }

  /** See {@link SearchIndex.isOverdrawn}. Every command reads this, so it allocates nothing. */
  get isOverdrawn(): boolean {
    const indexes = this.#indexes;
    for (let i = 0; i < indexes.length; i++) if (indexes[i].isOverdrawn) return true;
    return false;
  }

  get isBuilding(): boolean {
    return this.#indexes.some((index) => index.isInFirstBackfill);
  }

  get isBackfilling(): boolean {
    return this.#indexes.some((index) => index.isBackfilling);
  }

  /** See {@link SearchIndex.measureSlots}. */
  *measureSlots(measurement: SlotMeasurement): Steps<boolean> {
    let isComplete = true;
    for (const index of this.#indexes)
      if (!(yield* index.measureSlots(measurement))) isComplete = false;
    return isComplete;
  }

  /** True if a write to this stored name should wait for a backlogged index. */
  throttles(key: Uint8Array, start: number, end: number): boolean {
    return this.#indexes.some((index) => index.covers(key, start, end) && index.isBacklogged);
  }

  get(id: number): SearchIndex | undefined {
    return this.#indexes.find((index) => index.id === id);
  }

  /** Creates the indexes whose ID is new and drops those whose ID is absent. */
  define(definitions: readonly IndexDefinition[]): void {
    for (const index of this.#indexes) {
      if (!definitions.some(({ id }) => id === index.id)) index.drop();
    }
    this.#indexes = definitions.map(
      (definition) => this.get(definition.id) ?? new SearchIndex(definition, this.#environment),
    );
    this.#environment.keyspace.indexSource.observe(definitions.length === 0 ? null : this);
  }

  /** Runs one background step, outside any command. Returns true if more work may remain. */
  work(): boolean {
    const { vectors, retiredArenas } = this.#environment;
    if (retiredArenas.at(-1)?.releaseToSystem() === false) retiredArenas.pop();
    const hasIndexed =
      this.#rebuildIfSparse() || this.#rebuildIfTooLarge() || this.#workOnNextIndex();
    return vectors.work() || hasIndexed || retiredArenas.length > 0;
  }

  keyChanged(key: ByteRange, hash: number, type: ValueType | null): void {
    const indexes = this.#indexes;
    for (let i = 0; i < indexes.length; i++) indexes[i].keyChanged(key, hash, type);
  }

  tablesChanged(first: number, end: number): void {
    for (const index of this.#indexes) index.tablesChanged(first, end);
  }

  /** Rebuilds the index with the most unused memory if other data needs that memory. Returns true if it did. */
  #rebuildIfSparse(): boolean {
    const indexes = this.#indexes;
    const { residentLimitBytes } = this.#environment.limits;
    const { hotBytes, indexSource } = this.#environment.keyspace;
    const unusedBytes = indexes.reduce((sum, index) => sum + index.unusedBytes, 0);
    indexSource.setUnusedMemory(unusedBytes);
    if (residentLimitBytes === 0 || this.isBuilding) return false;
    const heldBytes = hotBytes + unusedBytes;
    if (
      heldBytes <= residentLimitBytes * MAX_RESIDENT_RATIO ||
      !fitsBackfill(hotBytes, residentLimitBytes)
    )
      return false;
    indexes
      .reduce((most, index) => (index.unusedBytes > most.unusedBytes ? index : most))
      .rebuild();
    return true;
  }

  /**
   * One transaction or script can write more documents than fit, and a replica cannot throttle writes. A backfill
   * pauses when memory is full, so it takes over the work.
   */
  #rebuildIfTooLarge(): boolean {
    const { keyspace, limits } = this.#environment;
    if (
      limits.residentLimitBytes === 0 ||
      keyspace.hotBytes <= maxHeldBytes(limits.residentLimitBytes)
    )
      return false;
    const growing = this.#indexes.find((index) => index.isOverdrawn);
    growing?.rebuild();
    return growing !== undefined;
  }

  #workOnNextIndex(): boolean {
    const indexes = this.#indexes;
    // Indexes are built oldest first, so that after a restart one that never fit takes no memory from the others.
    const building = indexes.find((index) => index.isInFirstBackfill);
    for (let left = indexes.length; left > 0; left--) {
      this.#lastWorked = (this.#lastWorked + 1) % indexes.length;
      const index = indexes[this.#lastWorked];
      if (index.work(index === building || !index.isInFirstBackfill)) return true;
    }
    return false;
  }
}
