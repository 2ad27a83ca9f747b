/**
 * The memory that keys and values take, as `maxmemory`, INFO and MEMORY USAGE see it; libraries of functions too.
 *
 * What is deleted or replaced counts as free at once, though its blocks stay in use until its batch is committed, a
 * walk has passed it, and the slices that free have come to it. How much that is of a large collection is estimated.
 */
import type { Arena } from '#node/data/arena.ts';
import { TYPE_STRING } from '#node/keyspace/record.ts';
import type { Records } from '#node/keyspace/records.ts';
import type { SlotIndex } from '#node/keyspace/slot-index.ts';
import type { RecordReader } from '#node/keyspace/transfer/record-reader.ts';
import type { Discards } from './lazy-free.ts';

/** Share of the index: a slot of eight bytes in tables that are 40 to 80 % full. */
const INDEX_BYTES = 13;
/** Elements that one command frees to get below the limit, in steps of so many: half a millisecond. */
const MOST_FREED = 2000;
const FREED_IN_A_STEP = 50;
/** What is out of use may take this part of the limit on top of it; beyond that a command frees as much as it must. */
const DEAD_SHARE = 0.25;
/** Besides, what was evicted: a small limit would be reached by what is on its way to the disks alone. */
const DEAD_BYTES = 16 * 1024 * 1024;
/**
 * Chunks that stay free for what is under way when writes are refused: a command of 1 GiB may take 256 of them, and a
 * replica is fragmented otherwise than its primary.
 */
const SPARE_CHUNKS = 288;

/** Below this nothing fits, as in Redis, which takes more when it is empty: a limit of 1 forbids to write. */
const LEAST_LIMIT_BYTES = 1024;

/** The most that keys and values may take together with those that are deleted but not freed yet. */
export function mostHeldBytes(limitBytes: number): number {
  return limitBytes * (1 + DEAD_SHARE) + DEAD_BYTES;
}

/** The parts of the store that hold memory. */
interface MemoryStore {
  readonly arena: Arena;
  readonly records: Records;
  readonly reader: RecordReader;
  readonly index: SlotIndex;
  readonly beside: SlotIndex | null;
  readonly libraries: { readonly bytes: number };
  readonly discards: Pick<Discards, 'deadBytes' | 'freeSlice'>;
  readonly undo: { readonly deadBytes: number };
  readonly large: { readonly deadBytes: number };
}

export class MemoryUse {
  readonly #store: MemoryStore;
  /** What an empty index takes. */
  readonly #emptyBytes: number;
  /** What is counted in the arena and belongs to no key, less what keys aside take outside of it. */
  #baseBytes: number;

  constructor(store: MemoryStore) {
    this.#store = store;
    this.#emptyBytes = store.arena.usedBytes;
    this.#baseBytes = this.#emptyBytes;
  }

  /** Keys aside, which count as all others do, have changed. */
  besideChanged(): void {
    const { arena, beside } = this.#store;
    this.#baseBytes = this.#emptyBytes;
    if (beside === null) return;
    this.#baseBytes += arena.capacity(beside.roots) - beside.heap.memoryBytes;
  }

  /** What so many keys in use take, about. */
  ofKeys(count: number): number {
    const { arena, index, beside } = this.#store;
    const all = index.size + (beside === null ? 0 : beside.size);
    return Math.floor((arena.usedBytes - this.deadBytes) * (count / all));
  }

  /** All that is not free, in bytes. */
  get heldBytes(): number {
    const { arena, index, libraries } = this.#store;
    return arena.usedBytes + index.heap.memoryBytes + libraries.bytes - this.#baseBytes;
  }

  /** What of it is out of use. */
  get deadBytes(): number {
    const { discards, undo, large } = this.#store;
    return discards.deadBytes + undo.deadBytes + large.deadBytes;
  }

  /** What keys and values take, in bytes. */
  get usedBytes(): number {
    return Math.max(0, this.heldBytes - this.deadBytes);
  }

  /**
   * Do keys and values take no more than `limitBytes`? Asked before each command that takes memory: what is out of
   * use is freed here when no more may be held, so that writers cannot outrun the slices. Whatever the limit, they must
   * leave room in what the arena can address.
   */
  isWithin(limitBytes: number): boolean {
    if (limitBytes < LEAST_LIMIT_BYTES) return false;
    if (this.#store.arena.chunksLeft < SPARE_CHUNKS) {
      this.#store.discards.freeSlice(MOST_FREED);
      if (this.#store.arena.chunksLeft < SPARE_CHUNKS) return false;
    }
    if (this.heldBytes <= limitBytes) return true;
    const { discards } = this.#store;
    const mostHeld = limitBytes * (1 + DEAD_SHARE);
    for (let freed = 0; freed < MOST_FREED || this.heldBytes > mostHeld; freed += FREED_IN_A_STEP) {
      if (!discards.freeSlice(FREED_IN_A_STEP) || this.heldBytes <= limitBytes) break;
    }
    return this.usedBytes <= limitBytes && this.heldBytes <= mostHeld;
  }

  /**
   * May more be taken though keys had to be evicted for it? What those took may still be held until their batch is
   * committed.
   */
  mayGoOn(limitBytes: number): boolean {
    if (this.#store.arena.chunksLeft < SPARE_CHUNKS) return false;
    return this.heldBytes <= mostHeldBytes(limitBytes);
  }

  /** Bytes that a record takes, with its value. */
  ofRecord(record: number): number {
    const { arena, reader } = this.#store;
    const own = arena.capacity(record);
    const type = this.#store.records.typeOf(record);
    if (type === TYPE_STRING) return own;
    return own + reader.values.memoryBytes(type, this.#store.records.rootOf(record));
  }

  /** Bytes that a key takes, with its value and its share of the index. */
  ofKey(record: number): number {
    return this.ofRecord(record) + INDEX_BYTES;
  }
}
