/**
 * Accounts for the memory of keys, values and function libraries, for `maxmemory`, INFO and MEMORY USAGE.
 *
 * Deleted or replaced data counts as free immediately, although it stays allocated until its batch is committed, no
 * snapshot in progress needs it, and background freeing (lazy-free.ts) has reached it. The size of a large collection
 * is estimated.
 *
 * With data tiering, `maxmemory` limits {@link MemoryUse.dataBytes}, which counts cold values at their loaded size. All
 * other amounts here are memory that the process really uses.
 */
import { CHUNK_BYTES } from '#storage/data/arena-chunks.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { UndoLog } from '#storage/keyspace/effects/undo-log.ts';
import type { CollectionType } from '#storage/keyspace/record.ts';
import type { Records } from '#storage/keyspace/records.ts';
import type { SlotIndex } from '#storage/keyspace/slot-index.ts';
import type { Stubs } from '#storage/keyspace/tier/stub.ts';
import type { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import type { LazyFree } from './lazy-free.ts';

/** A key's share of the index: an eight-byte entry in tables that are 40 to 80% full. */
export const INDEX_BYTES = 13;
/** Elements that one command frees to get below the limit (about half a millisecond), and the step size. */
const MAX_FREED = 2000;
const FREED_IN_A_STEP = 50;
/** Deleted data may exceed the limit by this fraction. Beyond that, a command frees as much as necessary. */
const DEAD_SHARE = 0.25;
/** Extra allowance for evicted data. Without it, uncommitted evictions alone could exceed a small limit. */
const DEAD_BYTES = 16 * 1024 * 1024;
/**
 * Chunks that are still free when writes are refused, for work in progress: a 1 GiB command may need 256, and a
 * replica's fragmentation differs from its primary's.
 */
const SPARE_CHUNKS = 288;
/** A shard that evicts may use this many of the spare chunks. See {@link MemoryUse.evictionTarget}. */
const EVICTING_CHUNKS = 96;
/** Compaction works harder from this many chunks before the spare ones. */
const CROWDED_CHUNKS = 64;
/** Key counts are signed 32-bit integers. The rest of their range is for the command that crosses this limit. */
export const MAX_KEYS = 2 ** 30;

/**
 * Below this limit all writes are refused. This matches Redis, which uses more even when empty, so a limit of 1 forbids
 * writes.
 */
export const MIN_LIMIT_BYTES = 1024;

/** The most that keys and values may take together with those that are deleted but not freed yet. */
export function maxHeldBytes(limitBytes: number): number {
  return limitBytes * (1 + DEAD_SHARE) + DEAD_BYTES;
}

/** Data and the unused memory between its blocks may reach this multiple of `maxmemory`, as the budget assumes. */
export const MAX_RESIDENT_RATIO = 1.25;

/** The parts of the store that hold memory. */
interface MemoryStore {
  readonly arena: Arena;
  readonly records: Records;
  readonly stubs: Stubs;
  readonly tier: { readonly limitBytes: number; readonly isExhausted: boolean } | null;
  readonly reader: RecordReader;
  readonly index: SlotIndex;
  readonly stagedIndex: SlotIndex | null;
  readonly libraries: { readonly bytes: number };
  readonly lazyFree: Pick<
    LazyFree,
    'deadBytes' | 'freeSlice' | 'hasEstimate' | 'hasParts' | 'pinnedBytes'
  >;
  readonly undo: Pick<UndoLog, 'deadBytes' | 'parts' | 'stashedBytes'>;
  readonly large: { readonly deadBytes: number };
}

export class MemoryUse {
  /** The memory of search indexes, which is outside the arena. */
  searchIndexBytes = 0;
  /** The memory that search indexes hold beyond that. */
  unusedIndexBytes = 0;
  readonly #store: MemoryStore;
  /** The arena bytes of an empty key index. */
  readonly #emptyBytes: number;
  /** Arena bytes that belong to no key, minus the memory that staged keys use outside the arena. */
  #baseBytes: number;

  constructor(store: MemoryStore) {
    this.#store = store;
    this.#emptyBytes = store.arena.usedBytes;
    this.#baseBytes = this.#emptyBytes;
  }

  /** Updates the accounting after the staged keys changed. They count like all other keys. */
  stagedChanged(): void {
    const { arena, stagedIndex } = this.#store;
    this.#baseBytes = this.#emptyBytes;
    if (stagedIndex === null) return;
    this.#baseBytes += arena.capacity(stagedIndex.roots) - stagedIndex.heap.memoryBytes;
  }

  /** Estimates the memory of `count` live keys. */
  ofKeys(count: number): number {
    const { arena, undo } = this.#store;
    return Math.floor(
      (arena.usedBytes - undo.stashedBytes - this.deadBytes) * (count / this.#keyCount),
    );
  }

  /** True if the arena is about to run out of addresses. */
  get isCrowded(): boolean {
    return this.#store.arena.chunksLeft < SPARE_CHUNKS + CROWDED_CHUNKS;
  }

  /**
   * Returns the usage to which eviction must shrink the keyspace. Near the largest `maxmemory` of an address unit,
   * fragmentation uses up the addresses first. Evicting keys returns no chunk, but it frees blocks for new values. The
   * target therefore falls with each spare chunk in use, until the free blocks suffice and the arena stops growing.
   */
  evictionTarget(limitBytes: number): number {
    const { chunksLeft, chunkCount } = this.#store.arena;
    const targetBytes = this.#hasMaxKeys ? Math.min(limitBytes, this.dataBytes - 1) : limitBytes;
    if (chunksLeft >= SPARE_CHUNKS) return targetBytes;
    const share = 1 - (SPARE_CHUNKS - chunksLeft) / (2 * EVICTING_CHUNKS);
    const arenaBytes = (chunkCount - SPARE_CHUNKS) * CHUNK_BYTES * Math.max(0.5, share);
    return Math.min(targetBytes, arenaBytes + this.coldBytes);
  }

  /** The limit besides `maxmemory` that the live data has reached; null for none. */
  get exhaustedLimit(): 'keyCount' | 'addresses' | 'residentLimit' | null {
    const { arena, tier } = this.#store;
    if (this.#hasMaxKeys) return 'keyCount';
    if (arena.chunksLeft < SPARE_CHUNKS) return 'addresses';
    return tier !== null && this.usedBytes > tier.limitBytes ? 'residentLimit' : null;
  }

  get #hasMaxKeys(): boolean {
    return this.#keyCount >= MAX_KEYS;
  }

  get #keyCount(): number {
    const { index, stagedIndex } = this.#store;
    return index.size + (stagedIndex === null ? 0 : stagedIndex.size);
  }

  /** All allocated bytes except undo rows, including deleted data that is not freed yet. */
  get heldBytes(): number {
    const { arena, index, libraries, undo } = this.#store;
    const outsideArena = index.heap.memoryBytes + libraries.bytes + this.searchIndexBytes;
    return arena.usedBytes - undo.stashedBytes + outsideArena - this.#baseBytes;
  }

  /** Bytes of deleted data that is not freed yet. */
  get deadBytes(): number {
    const { lazyFree, undo, large } = this.#store;
    return lazyFree.deadBytes + undo.deadBytes + large.deadBytes;
  }

  /** Bytes of flushed or exported keys that a snapshot in progress keeps in memory. */
  get pinnedBytes(): number {
    return this.#store.lazyFree.pinnedBytes;
  }

  /** True while the size of dropped keys is a guess, so that {@link usedBytes} may include much deleted data. */
  get isEstimate(): boolean {
    const { lazyFree, undo } = this.#store;
    for (const part of undo.parts) if (part.isEstimate) return true;
    return lazyFree.hasEstimate;
  }

  /**
   * True if flushed keys or deleted large values leave no memory for new data until their commit, or the end of a
   * snapshot, frees them.
   */
  awaitsDroppedKeys(residentLimitBytes: number): boolean {
    const { large, lazyFree, undo, tier } = this.#store;
    const hasDropped = lazyFree.hasParts || undo.parts.length > 0 || large.deadBytes > 0;
    if (residentLimitBytes < MIN_LIMIT_BYTES || !hasDropped) return false;
    const limitBytes = tier?.limitBytes ?? residentLimitBytes;
    const maxBytes = limitBytes * (1 + DEAD_SHARE);
    return this.heldBytes > maxBytes && (this.isEstimate || this.usedBytes <= maxBytes);
  }

  /** Bytes of live keys and values. */
  get usedBytes(): number {
    return Math.max(0, this.heldBytes - this.deadBytes);
  }

  /** The memory that cold values would add if they were loaded. */
  get coldBytes(): number {
    const { index, stagedIndex } = this.#store;
    return index.totalColdBytes + (stagedIndex === null ? 0 : stagedIndex.totalColdBytes);
  }

  /** Bytes of live keys and values, hot or cold. */
  get dataBytes(): number {
    return this.usedBytes + this.coldBytes;
  }

  /** True if the data exceeds `limitBytes`, or if the part that cannot spill exceeds the resident limit. */
  exceeds(limitBytes: number): boolean {
    const { tier } = this.#store;
    if (tier === null) return this.usedBytes > limitBytes;
    return this.dataBytes > limitBytes || (tier.isExhausted && this.usedBytes > tier.limitBytes);
  }

  /**
   * True if keys and values use at most `limitBytes`. Called before each command that allocates memory. If too much
   * memory is held, it frees deleted data itself, so that writers cannot outpace the background slices. Regardless of
   * the limit, it returns false if the arena is running out of addresses or the shard has {@link MAX_KEYS} keys.
   */
  isWithin(limitBytes: number): boolean {
    const { tier } = this.#store;
    if (tier === null) return this.#holdsAtMost(limitBytes, limitBytes);
    // Data above the resident limit is about to spill, unless the tier is exhausted.
    const usedLimitBytes = tier.isExhausted ? tier.limitBytes : Infinity;
    return this.#holdsAtMost(tier.limitBytes, usedLimitBytes) && this.dataBytes <= limitBytes;
  }

  #holdsAtMost(limitBytes: number, usedLimitBytes: number): boolean {
    if (limitBytes < MIN_LIMIT_BYTES || this.#hasMaxKeys) return false;
    if (this.#store.arena.chunksLeft < SPARE_CHUNKS) {
      this.#store.lazyFree.freeSlice(MAX_FREED);
      if (this.#store.arena.chunksLeft < SPARE_CHUNKS) return false;
    }
    if (this.heldBytes <= limitBytes) return true;
    const { lazyFree } = this.#store;
    const maxHeld = limitBytes * (1 + DEAD_SHARE);
    for (let freed = 0; freed < MAX_FREED || this.heldBytes > maxHeld; freed += FREED_IN_A_STEP) {
      if (!lazyFree.freeSlice(FREED_IN_A_STEP) || this.heldBytes <= limitBytes) break;
    }
    return this.usedBytes <= usedLimitBytes && this.heldBytes <= maxHeld;
  }

  /** True if a command may allocate after evicting keys. The evicted data may be held until its batch is committed. */
  canAllocateAfterEviction(limitBytes: number): boolean {
    if (this.#store.arena.chunksLeft < SPARE_CHUNKS - EVICTING_CHUNKS) return false;
    return this.heldBytes <= maxHeldBytes(this.#store.tier?.limitBytes ?? limitBytes);
  }

  /** Bytes that a record takes, with its value. */
  ofRecord(record: number): number {
    const { arena, reader, records } = this.#store;
    const own = arena.capacity(record);
    if (!records.isCollection(record)) return own;
    const type = records.typeOf(record) as CollectionType;
    return own + reader.values.memoryBytes(type, records.rootOf(record));
  }

  /** Like {@link ofRecord}, with the key's share of the index. */
  ofHotKey(record: number): number {
    return this.ofRecord(record) + INDEX_BYTES;
  }

  /** Like {@link ofRecord}, but counts a cold value at its loaded size. */
  ofLoaded(record: number): number {
    const { stubs } = this.#store;
    return stubs.isStub(record) ? stubs.loadedBytesOf(record) : this.ofRecord(record);
  }

  /** Bytes that a key takes, with its hot or cold value and its share of the index. */
  ofKey(record: number): number {
    return this.ofLoaded(record) + INDEX_BYTES;
  }
}
