/**
 * Frees deleted data. Small values are freed immediately. Large collections, the hash tables of deleted slots and
 * databases, and whole key indexes (FLUSHALL) are queued and freed in short steps ("slices"), so that they do not stall
 * commands.
 *
 * Queued tables are not freed while a snapshot is being written, because the snapshot may still need their keys. A
 * large value that the snapshot has partly written is freed only after the rest is written.
 */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { Table } from '#storage/data/table.ts';
import type { DroppedPart, KeptReceiver } from '#storage/keyspace/effects/undo-log.ts';
import {
  type CollectionType,
  HEADER_BYTES,
  STUB_TAG,
  TYPE_STRING,
} from '#storage/keyspace/record.ts';
import { typeOfRecord } from '#storage/keyspace/records.ts';
import { TABLE_ROOT_UNITS } from '#storage/keyspace/slot-index.ts';
import type { LargeValues } from '#storage/keyspace/transfer/large-values.ts';
import type { Values } from '#storage/keyspace/values.ts';
import type { ExpiryHeap } from './expiry-heap.ts';
import { EMPTY_SLOTS_PER_UNIT, PartMeter } from './part-meter.ts';

/** A collection with at most this many elements is freed immediately. */
const FREED_AT_ONCE = 64;
/** Opening a table costs about as much as this many entries. */
const TABLE_COST = 4;

interface DeadCollection {
  readonly type: CollectionType;
  root: number;
  /** Estimated memory size. */
  bytes: number;
  /** 1, or 0 if the collection was already counted as a key of a dropped part. */
  readonly objects: number;
}

interface LazyFreeStore {
  readonly arena: Arena;
  readonly table: Table;
  readonly values: Values;
  /** It has separate cursors for measuring, which iterates over collections. */
  readonly reader: { readonly values: Values };
  readonly large: LargeValues;
  readonly memory: { ofHotKey(record: number): number };
  readonly tier: { release(stub: number): void } | null;
}

export class LazyFree implements KeptReceiver {
  /** True while a snapshot scan runs. */
  scanning = false;
  /** The number of queued values, and of those that were queued and are now freed. */
  readonly counts = { pending: 0, freed: 0 };
  readonly #store: LazyFreeStore;
  readonly #arena: Arena;
  readonly #table: Table;
  readonly #values: Values;
  readonly #measured: Values;
  readonly #large: LargeValues;
  /** Large collections to free, last in first out. */
  readonly #collections: DeadCollection[] = [];
  /** The sum of their estimated sizes. */
  #collectionBytes = 0;
  readonly #parts: DroppedPart[] = [];
  /** Those of the parts whose size is an estimate. They are measured before any part is freed further. */
  readonly #unmeasured: DroppedPart[] = [];
  readonly #meter: PartMeter;
  /** The number of keys that each part had when it was queued. */
  readonly #partKeys: number[] = [];
  /** Progress in the first part: the slot, and the cursor of the pass that frees the values. */
  #slot = 0;
  #cursor = 0;
  #valuesFreed = false;
  #heap: ExpiryHeap | null = null;
  readonly #visit = (record: number): void => this.#freeValueOf(record, 0);

  constructor(store: LazyFreeStore) {
    this.#store = store;
    this.#measured = store.reader.values;
    this.#large = store.large;
    this.#arena = store.arena;
    this.#table = store.table;
    this.#values = store.values;
    this.#meter = new PartMeter(store.table, (record) => store.memory.ofHotKey(record));
  }

  get hasParts(): boolean {
    return this.#parts.length > 0;
  }

  get hasEstimate(): boolean {
    return this.#unmeasured.length > 0;
  }

  get empty(): boolean {
    return this.#collections.length === 0 && this.#parts.length === 0;
  }

  /** Arena bytes that are waiting to be freed. */
  get deadBytes(): number {
    let bytes = this.#collectionBytes;
    for (const part of this.#parts) bytes += part.deadBytes;
    return bytes;
  }

  /** The part of {@link deadBytes} that cannot be freed before the running snapshot scan ends. */
  get pinnedBytes(): number {
    return this.scanning ? this.deadBytes - this.#collectionBytes : 0;
  }

  /** Frees a record that is in no index, and its value. */
  releaseRecord(record: number): void {
    this.#freeValueOf(record, 1);
    this.releaseBlock(record);
  }

  /** Frees the block of a record, but not its collection. */
  releaseBlock(record: number): void {
    if (!this.#large.defersFree(record)) this.#arena.free(record);
  }

  releasePart(part: DroppedPart): void {
    if (part.index !== null) part.heap.use = 'dead';
    const keys = part.counts.reduce((sum, count) => sum + count, 0);
    this.#parts.push(part);
    if (part.isEstimate) this.#unmeasured.push(part);
    this.#partKeys.push(keys);
    this.counts.pending += keys;
  }

  /** Updates the queued parts after all entries of one heap were moved to another. */
  heapTaken(from: ExpiryHeap, to: ExpiryHeap): void {
    for (const part of this.#parts) if (part.heap === from) part.heap = to;
  }

  /** Frees a collection that no record refers to. */
  releaseCollection(type: CollectionType, root: number, objects = 1): void {
    if (this.#large.defersFree(root)) return;
    const rest = this.#values.freeSlice(type, root, FREED_AT_ONCE);
    if (rest === 0) return;
    const bytes = this.#measured.memoryBytes(type, rest);
    this.#collections.push({ type, root: rest, bytes, objects });
    this.counts.pending += objects;
    this.#collectionBytes += bytes;
  }

  /** Empties the queues after the arena was cleared. */
  clear(): void {
    this.#collections.length = 0;
    this.#collectionBytes = 0;
    this.#parts.length = 0;
    this.#unmeasured.length = 0;
    this.#partKeys.length = 0;
    this.#countFreed(this.counts.pending);
    this.#startPart();
  }

  /** Frees about `budget` elements or records. Returns true if more can be freed. */
  freeSlice(budget: number): boolean {
    let left = budget;
    while (this.hasEstimate) {
      left = this.#meter.measure(this.#unmeasured[0], left);
      if (this.#unmeasured[0].isEstimate) return true;
      this.#unmeasured.shift();
    }
    const collections = this.#collections;
    while (left > 0 && collections.length > 0) {
      const last = collections[collections.length - 1];
      const before = this.#arena.usedBytes;
      const rest = this.#values.freeSlice(last.type, last.root, left);
      const bytes = rest === 0 ? 0 : Math.max(0, last.bytes - before + this.#arena.usedBytes);
      this.#collectionBytes -= last.bytes - bytes;
      if (rest !== 0) {
        last.root = rest;
        last.bytes = bytes;
        return true;
      }
      collections.pop();
      this.#countFreed(last.objects);
      left -= FREED_AT_ONCE;
    }
    while (left > 0 && this.#mayFreeParts) left = this.#freePart(left);
    return collections.length > 0 || this.#mayFreeParts;
  }

  #countFreed(objects: number): void {
    this.counts.pending -= objects;
    this.counts.freed += objects;
  }

  get #mayFreeParts(): boolean {
    return !this.scanning && this.#parts.length > 0 && this.#parts[0].heap.use !== 'kept';
  }

  #freePart(budget: number): number {
    const part = this.#parts[0];
    const before = this.#arena.usedBytes - this.#collectionBytes;
    let left = budget;
    this.#heap = part.heap.use === 'live' ? part.heap : null;
    const slots = part.counts.length;
    while (left > 0 && this.#slot < slots) {
      const root = part.root + this.#slot * TABLE_ROOT_UNITS;
      const count = this.#table.size(root);
      if (count === 0 && this.#cursor === 0) {
        left -= 1 / EMPTY_SLOTS_PER_UNIT;
        this.#nextSlot();
      } else {
        left = this.#freeTable(root, left);
      }
    }
    const done = this.#slot >= slots;
    if (done) this.#arena.free(part.root);
    // The bytes of queued large collections now count in `#collectionBytes`, not in the part.
    const after = this.#arena.usedBytes - this.#collectionBytes;
    part.deadBytes = Math.max(0, part.deadBytes - before + after);
    if (done) {
      this.#parts.shift();
      this.#countFreed(this.#partKeys.shift() ?? 0);
      this.#startPart();
    }
    return left;
  }

  #freeTable(root: number, budget: number): number {
    const table = this.#table;
    const before = table.size(root);
    if (!this.#valuesFreed) {
      this.#cursor = table.scan(root, this.#cursor, budget, this.#visit);
      this.#valuesFreed = this.#cursor === 0;
      return budget - Math.min(budget, before) - TABLE_COST;
    }
    table.freeSlice(root, budget);
    if (table.size(root) === 0) this.#nextSlot();
    return budget - Math.min(budget, before) - TABLE_COST;
  }

  #nextSlot(): void {
    this.#slot++;
    this.#cursor = 0;
    this.#valuesFreed = false;
  }

  #startPart(): void {
    this.#slot = -1;
    this.#nextSlot();
  }

  /** Frees the value of a record, but not the record, and takes it out of the heap. */
  #freeValueOf(record: number, objects: number): void {
    const chunk = record >>> CHUNK_SHIFT;
    const words = this.#arena.words[chunk];
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const heapPosition = words[at + 1];
    if (heapPosition !== 0 && this.#heap !== null) this.#heap.remove(heapPosition - 1);
    const type = typeOfRecord(this.#arena, record, words[at]);
    if (type === TYPE_STRING) return;
    if ((type as number) === STUB_TAG) {
      this.#store.tier?.release(record);
      return;
    }
    const valueAt = (at << 2) + HEADER_BYTES + words[at + 2];
    this.releaseCollection(type, this.#arena.views[chunk].getInt32(valueAt, true), objects);
  }
}
