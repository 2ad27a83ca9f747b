/**
 * Chooses the keys to evict when memory is full (`maxmemory-policy`). The primary deletes them and logs ordinary delete
 * effects, so replicas never choose.
 *
 * Under the LRU and LFU policies, random samples feed a small pool of the best candidates, as in Redis. The best
 * candidate is evicted unless an access since the sampling has lowered its score. A few samples per eviction thus
 * approximate the order of all keys. The pool identifies keys by slot and hash, because records can move. The random
 * policies need no pool, and `volatile-ttl` normally takes the first key of the expiry heap. Choosing a key allocates
 * nothing.
 *
 * With data tiering, a shard can be below its capacity but above its resident limit. Evicting a cold key then frees
 * only its stub, so a cold key is a candidate only if its stub is not much smaller than the average key. The other
 * keys may be too rare for sampling, so a cursor finds them.
 */
import { ByteRange } from '#base/byte-range.ts';
import { Prng } from '#base/prng.ts';
import { DATABASE_MAP_TABLE, TABLE_COUNT, tableOf } from '#storage/keyspace/databases.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import type { SlotIndex } from '#storage/keyspace/slot-index.ts';
import type { Store } from '#storage/keyspace/store.ts';
import { INDEX_BYTES } from './memory-use.ts';

export const EVICTION_POLICIES = [
  'volatile-lru',
  'volatile-lfu',
  'volatile-random',
  'volatile-ttl',
  'allkeys-lru',
  'allkeys-lfu',
  'allkeys-random',
  'noeviction',
] as const;

export type EvictionPolicy = (typeof EVICTION_POLICIES)[number];

/** Size of the candidate pool. */
const POOL_SIZE = 16;
/** The key counts of the slots are refreshed after this many samples. */
const SAMPLES_PER_RECOUNT = 4096;
/** Limit on retries, which skip slots that have become empty and records of dropped slots. */
const MAX_ATTEMPTS = 64;
/** At the resident limit, a stub must take this share of the average key's memory to be evicted. */
const MIN_STUB_SHARE = 1 / 3;
/** The cursor visits at most this many keys and tables for one eviction, which takes a few milliseconds. */
const MAX_SCANNED = 65_536;
/** Enough for the largest ordinary segment of a table. */
const MAX_FOUND = 2048;

export interface EvictionRules {
  readonly policy: EvictionPolicy;
  /** Number of keys that are sampled for each eviction. */
  readonly samples: number;
  /** `lfu-log-factor` and `lfu-decay-time`: see access-times.ts. */
  readonly logFactor: number;
  readonly decayMinutes: number;
}

/** True if `name` is a valid eviction policy. */
export function isEvictionPolicy(name: string): name is EvictionPolicy {
  return (EVICTION_POLICIES as readonly string[]).includes(name);
}

type EvictionStore = Pick<
  Store,
  | 'accessTimes'
  | 'arena'
  | 'captures'
  | 'expiryOf'
  | 'forget'
  | 'goToDue'
  | 'index'
  | 'isKeptForWoken'
  | 'locateKeyUnchecked'
  | 'memory'
  | 'record'
  | 'records'
  | 'removeFor'
  | 'stubs'
  | 'table'
>;

export class Eviction {
  readonly #store: EvictionStore;
  readonly #statistics: { evicted: number };
  #samples = 5;
  readonly #random: Prng;
  #policy: EvictionPolicy = 'noeviction';
  /** If true, only keys with an expiry are evicted. */
  #onlyVolatile = false;

  // The candidate pool, sorted by eviction score. The last entry is evicted first.
  readonly #scores = new Float64Array(POOL_SIZE);
  readonly #slots = new Int32Array(POOL_SIZE);
  readonly #hashes = new Int32Array(POOL_SIZE);
  #count = 0;

  /** Cumulative key counts by slot, as of the last refresh. */
  readonly #sums = new Int32Array(TABLE_COUNT);
  #index: SlotIndex | null = null;
  #samplesLeft = 0;

  /** Cold keys that take less memory stay; 0 unless only the resident limit is exceeded. */
  #minStubBytes = 0;
  #cursorSlot = 0;
  #cursorHash = 0;
  /** The keys and tables that the cursor has visited in vain, and the memory in use meanwhile. */
  #scanned = 0;
  #scannedAtBytes = 0;
  readonly #found = new Int32Array(MAX_FOUND);

  /** The slot of the record that was sampled. */
  #slot = 0;
  readonly #key = new ByteRange();
  readonly #address = new Int32Array(1);
  readonly #hash = new Int32Array(1);

  /** @param statistics counts the evicted keys. */
  constructor(store: EvictionStore, statistics: { evicted: number }, seed: number) {
    this.#store = store;
    this.#statistics = statistics;
    this.#random = new Prng(seed);
  }

  /** True under the `noeviction` policy. */
  get isOff(): boolean {
    return this.#policy === 'noeviction';
  }

  /** True if the policy permits evicting some key. */
  get hasCandidates(): boolean {
    const { index } = this.#store;
    const keyCount = index.size - index.counts[DATABASE_MAP_TABLE];
    return !this.isOff && (this.#onlyVolatile ? index.expiringCount : keyCount) > 0;
  }

  set rules({ policy, samples, logFactor, decayMinutes }: EvictionRules) {
    const { accessTimes } = this.#store;
    accessTimes.logFactor = logFactor;
    accessTimes.decayMinutes = decayMinutes;
    this.#samples = Math.max(1, samples);
    if (policy === this.#policy) return;
    this.#policy = policy;
    this.#onlyVolatile = policy.startsWith('volatile');
    this.#count = 0;
    accessTimes.counting = policy.endsWith('lfu');
  }

  /** Evicts up to `maxKeys` keys, until usage is at most `limitBytes`. Returns false if no key is evictable. */
  slice(limitBytes: number, maxKeys: number): boolean {
    const { memory, index } = this.#store;
    if (this.isDeferred) return this.hasCandidates;
    for (let left = maxKeys; left > 0 && memory.exceeds(limitBytes); left--) {
      this.#minStubBytes =
        memory.dataBytes > limitBytes
          ? 0
          : Math.ceil(
              ((memory.usedBytes - memory.searchIndexBytes) / (index.size || 1)) * MIN_STUB_SHARE,
            );
      if (!this.#evictOne()) return false;
    }
    return true;
  }

  /** Only live data may cause an eviction, and its size is unknown until dropped keys have been measured. */
  get isDeferred(): boolean {
    return this.#store.memory.isEstimate;
  }

  #evictOne(): boolean {
    if (this.#choose() === 0) return false;
    this.#statistics.evicted++;
    this.#store.removeFor(EFFECT.delete, 'evicted');
    this.#store.captures?.flushOutsideUnit();
    return true;
  }

  /** Locates and returns the record to evict; 0 if there is none. */
  #choose(): number {
    if (!this.hasCandidates) return 0;
    if (this.#minStubBytes > 0) return this.#goToWorst();
    switch (this.#policy) {
      case 'volatile-ttl':
        return this.#goToFirstDue();
      case 'allkeys-random':
      case 'volatile-random':
        return this.#goToAny();
      default:
        return this.#goToWorst();
    }
  }

  #goToAny(): number {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const record = this.#sample();
      if (record !== 0 && this.#goTo(record)) return record;
    }
    return 0;
  }

  #goToFirstDue(): number {
    const store = this.#store;
    while (store.goToDue(Infinity)) {
      if (store.record === 0) continue;
      if (store.expiryOf(store.record) !== 0 && this.#mayEvict(store.record)) return store.record;
      // This key, such as a hash with only field expiry, would stay at the top of the heap.
      break;
    }
    return this.#goToWorst();
  }

  #mayEvict(record: number): boolean {
    const store = this.#store;
    if (this.#minStubBytes > 0 && this.#freesTooLittle(record)) return false;
    return !store.isKeptForWoken(record) && (store.captures?.mayEvict(record) ?? true);
  }

  #freesTooLittle(record: number): boolean {
    const { arena, stubs } = this.#store;
    return stubs.isStub(record) && arena.capacity(record) + INDEX_BYTES < this.#minStubBytes;
  }

  /** Locates a record. Returns false if it must stay, or if its slot was dropped, so that it is only in the heap. */
  #goTo(record: number): boolean {
    const store = this.#store;
    const key = this.#key;
    store.records.keyOf(record, key);
    store.forget();
    return (
      store.locateKeyUnchecked(key.bytes, key.start, key.end) === record && this.#mayEvict(record)
    );
  }

  #goToWorst(): number {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      for (let i = 0; i < this.#samples; i++) this.#addCandidate(this.#sample());
      if (this.#minStubBytes > 0 && attempt === 0) this.#scanForCandidates();
      while (this.#count > 0) {
        const at = --this.#count;
        const record = this.#find(this.#slots[at], this.#hashes[at]);
        if (record === 0 || this.#scoreOf(record) < this.#scores[at]) continue;
        if (this.#goTo(record)) return record;
      }
    }
    return 0;
  }

  /** Fills the pool up to the sample size. After a round without a candidate, it waits until the memory in use changes. */
  #scanForCandidates(): void {
    const { index, memory, table } = this.#store;
    const found = this.#found;
    if (memory.usedBytes !== this.#scannedAtBytes) this.#scanned = 0;
    this.#scannedAtBytes = memory.usedBytes;
    const end = Math.min(this.#scanned + MAX_SCANNED, index.size + TABLE_COUNT);
    while (this.#count < Math.min(this.#samples, POOL_SIZE) && this.#scanned < end) {
      const slot = this.#cursorSlot;
      const isEmpty = index.counts[slot] === 0 || slot === DATABASE_MAP_TABLE;
      this.#cursorHash = isEmpty ? 0 : table.collect(index.rootOf(slot), this.#cursorHash, found);
      const count = isEmpty ? 0 : found.indexOf(0);
      this.#slot = slot;
      for (let i = 0; i < count; i++)
        if (!this.#onlyVolatile || this.#store.expiryOf(found[i]) !== 0)
          this.#addCandidate(found[i]);
      this.#scanned += count;
      if (this.#cursorHash !== 0) continue;
      this.#cursorSlot = (slot + 1) % TABLE_COUNT;
      this.#scanned++;
    }
    if (this.#count > 0) this.#scanned = 0;
  }

  /** Returns the evictable record with this key hash in the slot, or 0. */
  #find(slot: number, hash: number): number {
    const { table, index } = this.#store;
    this.#address[0] = index.rootOf(slot);
    this.#hash[0] = hash;
    table.prefetch(this.#address, this.#hash, 1);
    const [record] = this.#address;
    const isEvictable = record !== 0 && (!this.#onlyVolatile || this.#store.expiryOf(record) !== 0);
    return isEvictable ? record : 0;
  }

  #scoreOf(record: number): number {
    if (this.#policy === 'volatile-ttl') return -this.#store.expiryOf(record);
    return this.#store.accessTimes.evictionScoreOf(record);
  }

  /**
   * Adds the record to the pool unless it is already there. In a full pool it replaces a candidate with a lower score.
   */
  #addCandidate(record: number): void {
    if (record === 0 || !this.#mayEvict(record)) return;
    const score = this.#scoreOf(record);
    const scores = this.#scores;
    const slots = this.#slots;
    const hashes = this.#hashes;
    if (this.#count === POOL_SIZE && score <= scores[0]) return;
    const hash = this.#store.table.entryHash(record);
    const slot = this.#slot;
    for (let i = 0; i < this.#count; i++) if (hashes[i] === hash && slots[i] === slot) return;
    let at: number;
    if (this.#count < POOL_SIZE) {
      for (at = this.#count++; at > 0 && scores[at - 1] > score; at--) this.#move(at - 1, at);
    } else {
      for (at = 0; at + 1 < POOL_SIZE && scores[at + 1] < score; at++) this.#move(at + 1, at);
    }
    scores[at] = score;
    slots[at] = slot;
    hashes[at] = hash;
  }

  #move(from: number, to: number): void {
    this.#scores[to] = this.#scores[from];
    this.#slots[to] = this.#slots[from];
    this.#hashes[to] = this.#hashes[from];
  }

  /** Returns an approximately uniform random evictable record, or 0. Sets `#slot` to its slot. */
  #sample(): number {
    const { table, index, records } = this.#store;
    const random = this.#random;
    if (this.#onlyVolatile) {
      const { heap } = index;
      if (heap.size === 0) return 0;
      const record = heap.recordAt(random.below(heap.size));
      if (this.#store.expiryOf(record) === 0) return 0;
      const key = this.#key;
      records.keyOf(record, key);
      this.#slot = tableOf(key.bytes, key.start, key.end);
      return record;
    }
    if (this.#samplesLeft === 0 || this.#index !== index) this.#countKeys();
    this.#samplesLeft--;
    const sums = this.#sums;
    const wanted = random.below(Math.max(1, sums[TABLE_COUNT - 1]));
    let low = 0;
    let high = TABLE_COUNT - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (sums[middle] > wanted) high = middle;
      else low = middle + 1;
    }
    this.#slot = low;
    const record = table.random(index.rootOf(low), random);
    if (record === 0) this.#samplesLeft = 0;
    return record;
  }

  #countKeys(): void {
    const { index } = this.#store;
    this.#index = index;
    this.#samplesLeft = SAMPLES_PER_RECOUNT;
    let sum = 0;
    for (let slot = 0; slot < TABLE_COUNT; slot++) {
      // The database map is not a client key and is never evicted.
      if (slot !== DATABASE_MAP_TABLE) sum += index.counts[slot];
      this.#sums[slot] = sum;
    }
  }
}
