/**
 * Which place holds which database: each its own, until SWAPDB. Then it stands in a record of its own, which no client
 * can name: so it is logged, undone and in snapshots like any other. It stays for good, through FLUSHALL too: what
 * waits and watches goes by the names of keys.
 *
 * Looking here never goes to another key: events ask in the middle of a change.
 */
import { CHUNK_SHIFT, UNIT_MASK } from '#node/data/arena.ts';
import { DATABASE_COUNT, PLACES_TABLE, prefixOf } from './databases.ts';
import { HEADER_BYTES, STRING_RAW } from './record.ts';
import type { Store } from './store.ts';
import type { Strings } from './types/string/api.ts';

const NAME = prefixOf(0);

type DatabaseMapStore = Pick<
  Store,
  'admitted' | 'arena' | 'awaitedBatch' | 'events' | 'hazards' | 'index' | 'table' | 'watches'
>;

export class Places {
  readonly #store: DatabaseMapStore;
  readonly #strings: Strings;
  readonly #hash: number;

  constructor(store: DatabaseMapStore, strings: Strings) {
    this.#store = store;
    this.#strings = strings;
    this.#hash = store.table.hashOf(NAME, 0, NAME.length);
  }

  /** Databases have changed places. */
  get known(): boolean {
    return this.#store.index.counts[PLACES_TABLE] !== 0;
  }

  /** Where a database is. What is read there depends on that: it is noted (rule W2). */
  of(database: number): number {
    const record = this.#find();
    return record === 0 ? database : this.#placeIn(record, database);
  }

  /** Which database is in this place. */
  databaseIn(place: number): number {
    const record = this.#find();
    let database = place;
    if (record !== 0) for (database = 0; this.#placeIn(record, database) !== place; database++);
    return database;
  }

  swap(one: number, other: number): void {
    const places = this.all();
    [places[one], places[other]] = [places[other], places[one]];
    this.set(places);
  }

  /** By database. */
  all(): Uint8Array {
    return Uint8Array.from({ length: DATABASE_COUNT }, (_, database) => this.of(database));
  }

  set(places: Uint8Array): void {
    const { events } = this.#store;
    // it is no new key to anybody
    events.replacing = events.classes !== 0 && !this.known;
    this.#store.admitted.addName(NAME);
    this.#strings.set(NAME, 0, NAME.length, places, 0, places.length, STRING_RAW, 0);
    this.#store.watches.manyChanged();
  }

  #find(): number {
    const { table, index, hazards } = this.#store;
    if (index.counts[PLACES_TABLE] === 0) return 0;
    const hazard = hazards.ofKey(this.#hash);
    if (hazard > this.#store.awaitedBatch) this.#store.awaitedBatch = hazard;
    return table.find(index.rootOf(PLACES_TABLE), NAME, 0, NAME.length, this.#hash);
  }

  #placeIn(record: number, database: number): number {
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << 3;
    return this.#store.arena.bytes[chunk][at + HEADER_BYTES + NAME.length + database];
  }
}
