/**
 * The keyspace as search indexes use it. Its reads have no side effects: they delete no expired key, note no hazard and
 * change no statistics or access times. They do load cold values.
 */
import { ByteRange } from '#base/byte-range.ts';
import type { DatabaseMap } from './database-map.ts';
import { tableOf } from './databases.ts';
import type { ValueType } from './record.ts';
import type { Store } from './store.ts';
import type { KeyObserver } from './watches.ts';

export class IndexSource {
  readonly hashSeed: readonly [number, number];
  readonly #store: Store;
  readonly #databaseMap: DatabaseMap;
  readonly #key = new ByteRange();
  #reportedLoads = 0;

  constructor(store: Store, databaseMap: DatabaseMap, hashSeed: readonly [number, number]) {
    this.#store = store;
    this.#databaseMap = databaseMap;
    this.hashSeed = hashSeed;
  }

  /** The physical database that stores logical database 0. */
  get physicalDb(): number {
    const { awaitedBatch } = this.#store;
    const physicalDb = this.#databaseMap.physicalDbOf(0);
    this.#store.awaitedBatch = awaitedBatch;
    return physicalDb;
  }

  observe(observer: KeyObserver | null): void {
    this.#store.watches.setObserver(observer);
  }

  /** Adds to the index memory that counts toward `maxmemory`. The number may be negative. */
  addMemory(bytes: number): void {
    this.#store.memory.searchIndexBytes += bytes;
  }

  /** Sets the memory that indexes hold and that does not count toward `maxmemory`. */
  setUnusedMemory(bytes: number): void {
    this.#store.memory.unusedIndexBytes = bytes;
  }

  /** The memory of the existing key whose change the observer is receiving. */
  get changedBytes(): number {
    return this.#store.memory.ofLoaded(this.#store.record);
  }

  /**
   * Returns the record of a key, or 0 if the key is absent, has expired or has another type. Other values may spill, so
   * earlier results become invalid.
   */
  find({ bytes, start, end }: ByteRange, hash: number, type: ValueType): number {
    const { table, index, records, stubs, tier, nowMs } = this.#store;
    tier?.relieve();
    const slot = tableOf(bytes, start, end);
    const record = table.find(index.rootOf(slot), bytes, start, end, hash);
    if (record === 0 || records.valueTypeOf(record) !== type || this.expiryOf(record) < nowMs)
      return 0;
    return tier !== null && stubs.isStub(record) ? tier.load(record, index, slot, hash) : record;
  }

  /** Returns how many loads have waited for the disk since the last call. */
  takeBlockingLoads(): number {
    const loads = (this.#store.tier?.blockingLoads ?? 0) - this.#reportedLoads;
    this.#reportedLoads += loads;
    return loads;
  }

  /** Returns when a record expires, in milliseconds since the epoch; Infinity for never. */
  expiryOf(record: number): number {
    return this.#store.expiryOf(record) || Infinity;
  }

  /** Returns the number of keys in a table (databases.ts). */
  sizeOf(table: number): number {
    return this.#store.index.counts[table];
  }

  /** Visits about `count` keys of a table. Returns the next cursor; a scan starts and ends with 0. */
  scan(number: number, cursor: number, count: number, visit: KeyObserver['keyChanged']): number {
    const { table, index, records } = this.#store;
    return table.scan(index.rootOf(number), cursor, count, (record) => {
      records.keyOf(record, this.#key);
      visit(this.#key, table.entryHash(record), records.valueTypeOf(record));
    });
  }
}
