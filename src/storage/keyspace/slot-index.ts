/**
 * The key index: one hash table of keys for each slot of database 0 and one for each other database, with their key
 * counts and the heap of expiry times. Counting, listing or deleting a slot or database therefore touches only its own
 * tables. FLUSHALL replaces the whole index.
 *
 * Invariants: `size` is the sum of `counts`, and `expiringCount` is the sum of `expiring`. A record in the index is in
 * the heap if and only if it has an expiry or is a hash that is scheduled for field expiry. The heap may also hold
 * records of deleted slots and databases that are not freed yet.
 */
import { UNIT_BYTES } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { ROOT_BYTES, type Table } from '#storage/data/table.ts';
import { TABLE_COUNT } from './databases.ts';
import { ExpiryHeap } from './memory/expiry-heap.ts';

/** The roots of many tables share a block. Each needs an address, so it is padded to whole address units. */
export const TABLE_ROOT_BYTES = Math.max(ROOT_BYTES, UNIT_BYTES);
export const TABLE_ROOT_UNITS = (TABLE_ROOT_BYTES / UNIT_BYTES) | 0;

/** A scan cursor is slot * 2^32 + hash. All keys below it have been visited. */
export const SLOT_SPAN = 2 ** 32;

export class SlotIndex {
  /** The block of all roots. */
  readonly roots: number;
  readonly counts = new Int32Array(TABLE_COUNT);
  readonly expiring = new Int32Array(TABLE_COUNT);
  /** The memory that the stubs of each table save (tier/stub.ts), and the sum. */
  readonly coldBytes = new Float64Array(TABLE_COUNT);
  totalColdBytes = 0;
  readonly heap: ExpiryHeap;
  size = 0;
  expiringCount = 0;

  constructor(arena: Arena, table: Table) {
    this.roots = arena.alloc(TABLE_COUNT * TABLE_ROOT_BYTES);
    this.heap = new ExpiryHeap(arena);
    for (let slot = 0; slot < TABLE_COUNT; slot++) table.initialize(this.rootOf(slot));
  }

  addColdBytes(table: number, bytes: number): void {
    if (bytes === 0) return;
    this.coldBytes[table] += bytes;
    this.totalColdBytes += bytes;
  }

  /** Sets a table's number of keys, number of keys with an expiry, and cold bytes. */
  setCounts(table: number, count: number, expiring: number, coldBytes: number): void {
    this.addColdBytes(table, coldBytes - this.coldBytes[table]);
    this.size += count - this.counts[table];
    this.counts[table] = count;
    this.expiringCount += expiring - this.expiring[table];
    this.expiring[table] = expiring;
  }

  /** The root of a slot's table. */
  rootOf(slot: number): number {
    return this.roots + slot * TABLE_ROOT_UNITS;
  }
}
