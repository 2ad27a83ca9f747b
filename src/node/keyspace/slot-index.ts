/**
 * Which keys there are: a table for each slot and each further database, so that counting, listing and dropping one
 * are plain walks, with the counts and the expiry heap that belong to them. FLUSHALL puts a new one in its place.
 *
 * Invariants: `size` is the sum of `counts`, `expiringCount` that of `expiring`; a record is in the heap if and
 * only if it has an expiry, or is a hash of which a field has one. The heap may also hold records of slots that were
 * dropped and not freed yet.
 */
import { TABLE_COUNT } from './databases.ts';
import type { Arena } from '#node/data/arena.ts';
import type { Table } from '#node/data/table.ts';
import { ExpiryHeap } from './memory/expiry-heap.ts';

/** Bytes of the root of a table. */
export const TABLE_ROOT_BYTES = 16;

export class SlotIndex {
  /** The block of all roots. */
  readonly roots: number;
  readonly counts = new Int32Array(TABLE_COUNT);
  readonly expiring = new Int32Array(TABLE_COUNT);
  readonly heap: ExpiryHeap;
  size = 0;
  expiringCount = 0;

  constructor(arena: Arena, table: Table) {
    this.roots = arena.alloc(TABLE_COUNT * TABLE_ROOT_BYTES);
    this.heap = new ExpiryHeap(arena);
    for (let slot = 0; slot < TABLE_COUNT; slot++) table.initialize(this.rootOf(slot));
  }

  /** A table has so many keys now, of which so many expire. */
  setCounts(table: number, count: number, expiring: number): void {
    this.size += count - this.counts[table];
    this.counts[table] = count;
    this.expiringCount += expiring - this.expiring[table];
    this.expiring[table] = expiring;
  }

  /** The root of a slot's table. */
  rootOf(slot: number): number {
    return this.roots + slot * (TABLE_ROOT_BYTES / 8);
  }
}
