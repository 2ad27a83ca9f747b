/**
 * Defragments the arena. The arena can release a slab (a region of equal-sized blocks) only when it is empty, so
 * compaction moves records, hash tables and collection blocks out of mostly empty slabs. It runs in short steps between
 * commands, and one scan over all keys is a *round*.
 *
 * Compaction starts when the arena holds much more memory than is used. It stops when that is no longer true, or when
 * several rounds in a row make no progress. If the unused memory would take the process beyond its memory budget,
 * compaction is *urgent*, and the member changes no keys until it has caught up.
 */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { LARGEST_ORDINARY_BYTES } from '#storage/data/arena.ts';
import { TABLE_COUNT } from '#storage/keyspace/databases.ts';
import { TYPE_STRING } from '#storage/keyspace/record.ts';
import type { Store } from '#storage/keyspace/store.ts';
import { MAX_RESIDENT_RATIO } from './memory-use.ts';

/** The ratios of wasted to used memory at which compaction starts and stops. */
const STARTS_ABOVE = 0.3;
const STOPS_BELOW = 0.15;
/** Replaces both ratios when addresses are short, because a replica cannot refuse what its primary has accepted. */
const CROWDED_RATIO = 0.02;
/** Less waste than this is ignored: the slabs of rarely used size classes account for it. */
const MIN_WASTE_BYTES = 32 * 1024 * 1024;
/** Each of the three kinds of slabs can leave a chunk almost empty. Evicting keys would not return that memory. */
const UNAVOIDABLE_BYTES = 48 * 1024 * 1024;
/** After compaction gives up, the waste must grow by this many bytes before it is retried. */
const RETRY_AFTER_BYTES = 64 * 1024 * 1024;
/** The same if the budget is exceeded, as a fraction of the limit. */
const URGENT_RETRY_AFTER = 0.04;
/** A round made progress if less than this fraction of the waste remains. */
const PROGRESS_RATIO = 0.9;
/** A round may only prepare for the next one, for example when the last block of a chunk is not moved yet. */
const MAX_ROUNDS_WITHOUT_PROGRESS = 4;
/** The number of slices that {@link Compaction.postpone} skips. A busy member runs them in two seconds. */
const POSTPONED_SLICES = 200;
/** Waste that urgent compaction could not reduce is tried again in the background after this many slices. */
const STUCK_SLICES = 500;
const BLOCKED_SLICES = 20;
const EMPTY_SLOTS_PER_UNIT = 32;
const SCANNED_RECORDS = 256;

type CompactionStore = Pick<
  Store,
  'arena' | 'forget' | 'index' | 'large' | 'memory' | 'records' | 'table' | 'values'
>;

export class Compaction {
  /** True while a round is in progress. */
  active = false;
  /** Records moved since the start. */
  moves = 0;
  /** The limit on keys and values; 0 for none. */
  limitBytes = 0;
  readonly #store: CompactionStore;
  #slot = 0;
  /** Records of the slot before this hash have been processed. */
  #cursor = 0;
  /** The second phase of a slot: the hash of the next collection to process, and the cursor within that collection. */
  #valueCursor = -1;
  #partCursor = 0;
  readonly #records: number[] = [];
  #wasteAtStart = 0;
  #roundsWithoutProgress = 0;
  #wasteGivenUp = 0;
  /** Compaction was urgent in all rounds since the last progress, so no writes have hidden its effect. */
  #wasUrgent = false;
  /** The waste that urgent compaction could not reduce, or the lowest since then; 0 for none. */
  #wasteStuck = 0;
  /** No deleted data waited to be freed at that time. Such data cannot move, but it blocks compaction only briefly. */
  #isStranded = false;
  /** The slice has moved a record of a large class. That takes milliseconds, so it ends the slice. */
  #hasMovedLarge = false;
  #idleSlices = 0;
  #postponedSlices = 0;
  /** The size of the arena when the postponement began. */
  #postponedAtBytes = 0;
  readonly #moved = (old: number, next: number): void => this.#recordMoved(old, next);
  readonly #collect = (record: number): void => {
    if (this.#store.records.isCollection(record)) this.#records.push(record);
  };

  constructor(store: CompactionStore) {
    this.#store = store;
  }

  get isUrgent(): boolean {
    const { limitBytes } = this;
    const waste = this.#waste;
    if (waste < MIN_WASTE_BYTES || limitBytes === 0) return false;
    const { arena, memory } = this.#store;
    const residentBytes = memory.heldBytes + memory.unusedIndexBytes + waste;
    if (residentBytes <= limitBytes * MAX_RESIDENT_RATIO) return false;
    if (waste < arena.usedBytes * STOPS_BELOW) return false;
    const retryBytes = Math.max(limitBytes, MIN_WASTE_BYTES) * URGENT_RETRY_AFTER;
    return this.#wasteStuck === 0 || waste >= this.#wasteStuck + retryBytes;
  }

  /** The unused memory beyond the budget that compaction has failed to return. Keys must leave that much free. */
  get strandedBytes(): number {
    return this.#isStranded ? this.#excessBytes : 0;
  }

  get #excessBytes(): number {
    const { limitBytes } = this;
    const allowedBytes = Math.max(UNAVOIDABLE_BYTES, limitBytes * (MAX_RESIDENT_RATIO - 1));
    const excessBytes = this.#wasteStuck - allowedBytes;
    return Math.max(0, Math.min(excessBytes, limitBytes / 2));
  }

  /** Processes about `budget` records and elements. Returns true if work remains. */
  slice(budget: number): boolean {
    if (this.#postponedSlices > 0) this.#postponedSlices--;
    const waste = this.#waste;
    this.#wasteStuck = waste < MIN_WASTE_BYTES ? 0 : Math.min(this.#wasteStuck, waste);
    if (!this.active && !this.#startIfNeeded()) return false;
    const { isUrgent } = this;
    this.#wasUrgent &&= isUrgent;
    this.#store.arena.isThorough = isUrgent || this.#wasteStuck > 0 || this.#store.memory.isCrowded;
    const hasGrown = this.#store.arena.reservedBytes > this.#postponedAtBytes;
    if (this.#postponedSlices > 0 && !hasGrown && !isUrgent) return true;
    this.#store.forget();
    let left = budget;
    this.#hasMovedLarge = false;
    while (left > 0 && this.active && !this.#hasMovedLarge) left -= this.#step(left);
    return this.active;
  }

  /**
   * Delays compaction after slots were exported, because it would move keys that are likely to leave next. The delay
   * applies only while the arena does not grow.
   */
  postpone(): void {
    if (this.#postponedSlices === 0) this.#postponedAtBytes = this.#store.arena.reservedBytes;
    this.#postponedSlices = POSTPONED_SLICES;
  }

  /** Stops compaction after the keyspace was emptied. */
  stop(): void {
    this.active = false;
    this.#wasteGivenUp = 0;
    this.#wasteStuck = 0;
  }

  get #waste(): number {
    const { arena } = this.#store;
    return arena.residentBytes - arena.usedBytes;
  }

  /** True if the waste is negligible, or below `ratio` times the used memory. */
  #isWasteBelow(ratio: number): boolean {
    const { arena, memory } = this.#store;
    const allowedBytes = arena.usedBytes * (memory.isCrowded ? CROWDED_RATIO : ratio);
    return this.#waste < Math.max(MIN_WASTE_BYTES, allowedBytes);
  }

  #startIfNeeded(): boolean {
    const waste = this.#waste;
    if (this.#isWasteBelow(STOPS_BELOW)) {
      this.#wasteGivenUp = 0;
      return false;
    }
    const isTooEarly = this.#wasteGivenUp > 0 && waste < this.#wasteGivenUp + RETRY_AFTER_BYTES;
    const pauseSlices = this.#isStranded ? STUCK_SLICES : BLOCKED_SLICES;
    const isDue = this.#excessBytes > 0 && ++this.#idleSlices >= pauseSlices;
    if ((isTooEarly || this.#isWasteBelow(STARTS_ABOVE)) && !isDue && !this.isUrgent) return false;
    this.active = true;
    this.#idleSlices = 0;
    this.#wasUrgent = true;
    this.#roundsWithoutProgress = 0;
    this.#beginRound();
    return true;
  }

  #beginRound(): void {
    this.#store.arena.beginRound();
    this.#slot = -1;
    this.#nextSlot();
    this.#wasteAtStart = this.#waste;
  }

  #step(maxElements: number): number {
    if (this.#slot >= TABLE_COUNT) {
      this.#endRound();
      return 1;
    }
    const { table, index } = this.#store;
    const count = index.counts[this.#slot];
    if (count === 0) {
      this.#nextSlot();
      return 1 / EMPTY_SLOTS_PER_UNIT;
    }
    if (this.#valueCursor >= 0) return this.#compactValues(maxElements);
    const root = index.rootOf(this.#slot);
    this.#cursor = table.compactSlice(root, this.#cursor, maxElements, this.#moved);
    if (this.#cursor === 0) this.#valueCursor = 0;
    return Math.min(count, maxElements) + 1;
  }

  /** Continues with the collections of the slot. An unfinished collection is found again by its hash. */
  #compactValues(maxElements: number): number {
    const { table, index } = this.#store;
    const records = this.#records;
    records.length = 0;
    const root = index.rootOf(this.#slot);
    const next = table.scan(root, this.#valueCursor, SCANNED_RECORDS, this.#collect);
    let left = maxElements - SCANNED_RECORDS / EMPTY_SLOTS_PER_UNIT;
    for (const record of records) {
      if (left <= 0) {
        this.#valueCursor = table.entryHash(record) >>> 0;
        return maxElements;
      }
      left -= this.#compactCollection(record, left);
      if (this.#partCursor === 0) continue;
      this.#valueCursor = table.entryHash(record) >>> 0;
      return maxElements;
    }
    if (next === 0) this.#nextSlot();
    else this.#valueCursor = next;
    return maxElements - left;
  }

  #compactCollection(record: number, maxElements: number): number {
    const store = this.#store;
    const { values } = store;
    const type = store.records.typeOf(record);
    if (type === TYPE_STRING) return 0;
    const root = store.records.rootOf(record);
    if (store.large.holds(root)) {
      this.#partCursor = 0;
      return 1;
    }
    const isPacked = values.isPacked(type, root);
    this.#partCursor = values.compactSlice(type, root, this.#partCursor, maxElements);
    const changed = values.rootOf(type);
    store.records.setRootOf(record, changed);
    if (isPacked) return 1;
    return this.#partCursor === 0 ? Math.min(maxElements, values.size(type, changed)) : maxElements;
  }

  #nextSlot(): void {
    this.#slot++;
    this.#cursor = 0;
    this.#valueCursor = -1;
    this.#partCursor = 0;
  }

  #endRound(): void {
    this.#store.arena.releaseSpare();
    const waste = this.#waste;
    const hasProgress = waste < this.#wasteAtStart * PROGRESS_RATIO;
    this.#roundsWithoutProgress = hasProgress ? 0 : this.#roundsWithoutProgress + 1;
    this.#wasUrgent ||= hasProgress;
    const isStalled = this.#roundsWithoutProgress >= MAX_ROUNDS_WITHOUT_PROGRESS;
    if (this.#isWasteBelow(STOPS_BELOW) || isStalled) {
      this.active = false;
      this.#wasteGivenUp = isStalled ? waste : 0;
      if (!isStalled || !this.#wasUrgent) return;
      this.#wasteStuck = waste;
      this.#isStranded = this.#store.memory.deadBytes === 0;
      return;
    }
    this.#beginRound();
  }

  #recordMoved(old: number, next: number): void {
    const { arena, index, large } = this.#store;
    large.recordMoved(old, next);
    this.moves++;
    this.#hasMovedLarge ||= arena.capacity(next) > LARGEST_ORDINARY_BYTES;
    const heapPosition = arena.words[next >>> CHUNK_SHIFT][((next & UNIT_MASK) << WORD_SHIFT) + 1];
    if (heapPosition !== 0) index.heap.moved(heapPosition - 1, next);
  }
}
