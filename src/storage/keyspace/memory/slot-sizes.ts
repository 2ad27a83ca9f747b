/**
 * Measures how many bytes the keys of each slot use. Commands do not track this, so a measurement scans all keys, in
 * steps between commands. Concurrent changes may or may not be counted, and large collections are estimated from a
 * sample. The sizes should add up to about the keyspace's `memoryBytes`.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { CollectionType } from '#storage/keyspace/record.ts';
import type { Store } from '#storage/keyspace/store.ts';

/** Number of keys that one table scan call visits. */
const KEYS_AT_A_TIME = 32;
/** Measuring a large collection takes as long as measuring this many small keys. */
const LARGE_COST = 60;

type SlotSizeStore = Pick<Store, 'index' | 'memory' | 'reader' | 'records' | 'table'>;

export class SlotSizes {
  readonly bytes = new Float64Array(SLOT_COUNT);
  readonly #store: SlotSizeStore;
  #slot = 0;
  #cursor = 0;
  /** The cost of the current step, in small keys. */
  #cost = 0;
  readonly #add = (record: number): void => {
    const { memory, reader, records } = this.#store;
    this.bytes[this.#slot] += memory.ofKey(record);
    const type = records.typeOf(record) as CollectionType;
    const isSmall =
      !records.isCollection(record) || reader.values.isPacked(type, records.rootOf(record));
    this.#cost += isSmall ? 1 : LARGE_COST;
  };

  constructor(store: SlotSizeStore) {
    this.#store = store;
  }

  /** The percentage of slots that are measured. */
  get measuredPercentage(): number {
    return Math.floor((this.#slot / SLOT_COUNT) * 100);
  }

  /** Measures about `maxKeys` keys. Returns true when all slots are measured. */
  step(maxKeys: number): boolean {
    const { table, index } = this.#store;
    this.#cost = 0;
    while (this.#slot < SLOT_COUNT) {
      if (this.#cost >= maxKeys) return false;
      if (index.counts[this.#slot] > 0) {
        const root = index.rootOf(this.#slot);
        this.#cursor = table.scan(root, this.#cursor, KEYS_AT_A_TIME, this.#add);
      } else {
        this.#cursor = 0;
      }
      if (this.#cursor === 0) this.#slot++;
    }
    return true;
  }
}
