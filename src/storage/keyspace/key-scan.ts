/** Iterates over and samples keys, for SCAN, KEYS, RANDOMKEY and CLUSTER GETKEYSINSLOT. */
import type { Prng } from '#base/prng.ts';
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { endOfTables, firstTableOf, clientNameStart } from './databases.ts';
import { HEADER_BYTES } from './record.ts';
import { SLOT_SPAN } from './slot-index.ts';
import type { Store } from './store.ts';

const KEYS_FOR_MEAN = 1000;

type KeyScanStore = Pick<Store, 'arena' | 'expiryOf' | 'index' | 'table'>;

export class KeyScan {
  /** Records that the last step found, and the slots they are in. */
  records = new Int32Array(64);
  slots = new Int32Array(64);
  count = 0;
  readonly #store: KeyScanStore;
  #slot = 0;
  readonly #collect = (record: number): void => {
    if (this.count === this.records.length) this.#grow();
    this.records[this.count] = record;
    this.slots[this.count++] = this.#slot;
  };

  constructor(store: KeyScanStore) {
    this.#store = store;
  }

  /**
   * Finds about `count` records of a physical database, starting at `cursor`. Returns the next cursor, or 0 at the end.
   * @param end the scan ends before this table.
   */
  scan(physicalDb: number, cursor: number, count: number, end = endOfTables(physicalDb)): number {
    const { table, index } = this.#store;
    this.count = 0;
    let slot = Math.floor(cursor / SLOT_SPAN);
    let hash = cursor % SLOT_SPAN;
    const first = firstTableOf(physicalDb);
    if (slot < first) {
      slot = first;
      hash = 0;
    }
    while (slot < end) {
      if (index.counts[slot] > 0) {
        if (this.count >= count) return slot * SLOT_SPAN + hash;
        this.#slot = slot;
        hash = table.scan(index.rootOf(slot), hash, count - this.count, this.#collect);
        if (hash !== 0) {
          if (this.count >= count || this.count > 0) return slot * SLOT_SPAN + hash;
          continue;
        }
      }
      slot++;
      hash = 0;
    }
    return 0;
  }

  /** Returns the number of keys in a physical database. */
  size(physicalDb: number): number {
    const { index } = this.#store;
    if (physicalDb !== 0) return index.counts[firstTableOf(physicalDb)];
    return index.size - sumOfRest(index.counts);
  }

  /** Returns the number of keys with an expiry in a physical database. */
  expiringCount(physicalDb: number): number {
    const { index } = this.#store;
    if (physicalDb !== 0) return index.expiring[firstTableOf(physicalDb)];
    return index.expiringCount - sumOfRest(index.expiring);
  }

  /** Returns a uniformly random record of a database, or 0 if it is empty. The record's slot is in `slots[0]`. */
  random(physicalDb: number, random: Prng): number {
    const { table, index } = this.#store;
    const size = this.size(physicalDb);
    if (size === 0) return 0;
    let left = random.below(size);
    let slot = firstTableOf(physicalDb);
    while (left >= index.counts[slot]) left -= index.counts[slot++];
    this.slots[0] = slot;
    return table.random(index.rootOf(slot), random);
  }

  /** A copy of a record's key. */
  keyOf(record: number): Uint8Array {
    const { arena } = this.#store;
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const start = (at << 2) + HEADER_BYTES;
    return arena.bytes[chunk].slice(start, start + arena.words[chunk][at + 2]);
  }

  /** A copy of a record's key without the database prefix. */
  clientNameOf(record: number): Uint8Array {
    const key = this.keyOf(record);
    return key.subarray(clientNameStart(key, 0, key.length));
  }

  /** Estimates the mean expiry time in a database from the first keys of a scan. Returns 0 if none of them expires. */
  meanExpiry(physicalDb: number): number {
    let sum = 0;
    let count = 0;
    this.scan(physicalDb, 0, KEYS_FOR_MEAN);
    for (let i = 0; i < this.count; i++) {
      const expiresAtMs = this.#store.expiryOf(this.records[i]);
      if (expiresAtMs === 0) continue;
      sum += expiresAtMs;
      count++;
    }
    return count === 0 ? 0 : sum / count;
  }

  /** Copies of at most `limit` keys of the slot. */
  keysInSlot(slot: number, limit: number): Uint8Array[] {
    const { table, index } = this.#store;
    const keys: Uint8Array[] = [];
    if (limit <= 0) return keys;
    table.begin(index.rootOf(slot));
    for (let record = table.next(); record !== 0; record = table.next()) {
      keys.push(this.keyOf(record));
      if (keys.length >= limit) break;
    }
    return keys;
  }

  #grow(): void {
    const records = new Int32Array(this.records.length * 2);
    const slots = new Int32Array(this.records.length * 2);
    records.set(this.records);
    slots.set(this.slots);
    this.records = records;
    this.slots = slots;
  }
}

/** Sums the counts of the tables outside physical database 0. */
function sumOfRest(counts: Int32Array): number {
  let sum = 0;
  for (let table = endOfTables(0); table < counts.length; table++) sum += counts[table];
  return sum;
}
