/**
 * How many bytes the keys of each slot take. Nothing is kept of that while commands run: who wants to know has all keys
 * looked at, in steps between them. What changes meanwhile is counted or not, and large collections are estimated by a
 * part of them; `memoryBytes` of the keyspace is what all of it should come to.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import { TYPE_STRING } from '#node/keyspace/record.ts';
import type { Store } from '#node/keyspace/store.ts';

/** The hashes of a slot are gone through in steps of so many keys. */
const KEYS_AT_A_TIME = 32;
/** Looking at a large collection takes as long as at so many small keys. */
const LARGE_COST = 60;

type SlotSizeStore = Pick<Store, 'index' | 'memory' | 'reader' | 'records' | 'table'>;

export class SlotSizes {
  readonly bytes = new Float64Array(SLOT_COUNT);
  readonly #store: SlotSizeStore;
  #slot = 0;
  #cursor = 0;
  /** In small keys, of the step under way. */
  #cost = 0;
  readonly #add = (record: number): void => {
    const { memory, reader, records } = this.#store;
    this.bytes[this.#slot] += memory.ofKey(record);
    const type = records.typeOf(record);
    const isSmall = type === TYPE_STRING || reader.values.isPacked(type, records.rootOf(record));
    this.#cost += isSmall ? 1 : LARGE_COST;
  };

  constructor(store: SlotSizeStore) {
    this.#store = store;
  }

  /** The slots that are through, in percent. */
  get measuredPercentage(): number {
    return Math.floor((this.#slot / SLOT_COUNT) * 100);
  }

  /** Looks at about so many keys; true when all have been looked at. */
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
