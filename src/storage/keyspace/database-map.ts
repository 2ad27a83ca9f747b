/**
 * Maps each logical database (the number that a client selects) to the physical database that stores its keys
 * (databases.ts). SWAPDB changes only this mapping, which is the identity until then. After the first SWAPDB, the
 * mapping is stored under an internal key that no client can name, so it is logged, undone and included in snapshots
 * like any other key.
 *
 * FLUSHALL recreates that key instead of resetting the mapping. Blocked and watching clients refer to keys by names
 * that contain the physical database, and a reset would point them at another logical database.
 *
 * Reading the map does not change the current key of store.ts, because keyspace events read the map in the middle of a
 * change to that key.
 */
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from '#storage/data/address.ts';
import { DATABASE_COUNT, DATABASE_MAP_TABLE, prefixOf } from './databases.ts';
import { HEADER_BYTES, STRING_RAW } from './record.ts';
import type { Store } from './store.ts';
import type { Strings } from './types/string/api.ts';

const NAME = prefixOf(0);

type DatabaseMapStore = Pick<
  Store,
  'admitted' | 'arena' | 'awaitedBatch' | 'events' | 'hazards' | 'index' | 'table' | 'watches'
>;

export class DatabaseMap {
  readonly #store: DatabaseMapStore;
  readonly #strings: Strings;
  readonly #hash: number;

  constructor(store: DatabaseMapStore, strings: Strings) {
    this.#store = store;
    this.#strings = strings;
    this.#hash = store.table.hashOf(NAME, 0, NAME.length);
  }

  /** True if SWAPDB has created the map record. */
  get isStored(): boolean {
    return this.#store.index.counts[DATABASE_MAP_TABLE] !== 0;
  }

  /**
   * Returns the physical database of a logical one. The reply then waits for an uncommitted change of the map (rule W2
   * in docs/internals/write-path.md).
   */
  physicalDbOf(database: number): number {
    const record = this.#find();
    return record === 0 ? database : this.#readPhysicalDb(record, database);
  }

  /** Returns the logical database that is stored in this physical database. */
  logicalDbOf(physicalDb: number): number {
    const record = this.#find();
    let database = physicalDb;
    if (record !== 0)
      for (database = 0; this.#readPhysicalDb(record, database) !== physicalDb; database++);
    return database;
  }

  swap(one: number, other: number): void {
    const physicalDbs = this.all();
    [physicalDbs[one], physicalDbs[other]] = [physicalDbs[other], physicalDbs[one]];
    this.set(physicalDbs);
  }

  /** Returns the physical databases, indexed by logical database. */
  all(): Uint8Array {
    return Uint8Array.from({ length: DATABASE_COUNT }, (_, database) =>
      this.physicalDbOf(database),
    );
  }

  set(physicalDbs: Uint8Array): void {
    const { events } = this.#store;
    // Creating the map record must not raise the `new` event.
    events.replacing = events.classes !== 0 && !this.isStored;
    this.#store.admitted.addName(NAME);
    this.#strings.set(NAME, 0, NAME.length, physicalDbs, 0, physicalDbs.length, STRING_RAW, 0);
    this.#store.watches.manyChanged();
  }

  #find(): number {
    const { table, index, hazards } = this.#store;
    if (index.counts[DATABASE_MAP_TABLE] === 0) return 0;
    const hazard = hazards.ofKey(this.#hash);
    if (hazard > this.#store.awaitedBatch) this.#store.awaitedBatch = hazard;
    return table.find(index.rootOf(DATABASE_MAP_TABLE), NAME, 0, NAME.length, this.#hash);
  }

  #readPhysicalDb(record: number, database: number): number {
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << BYTE_SHIFT;
    return this.#store.arena.bytes[chunk][at + HEADER_BYTES + NAME.length + database];
  }
}
