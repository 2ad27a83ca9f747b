/**
 * Chooses the values to spill. Under memory pressure, a cursor runs through the main and the staged key index, and
 * spills the least recently or least frequently used of every few eligible values. One run over all keys is a *round*.
 *
 * The spiller is *exhausted* if a whole round under pressure has found almost nothing to spill. Only then is a lack of
 * memory an error or a reason to evict: a slow disk merely delays the spills.
 */
import { Table } from '#storage/data/table.ts';
import { TABLE_COUNT } from '#storage/keyspace/databases.ts';
import { INDEX_BYTES } from '#storage/keyspace/memory/memory-use.ts';
import { PREFIX_BYTES } from '#storage/keyspace/record.ts';
import type { SlotIndex } from '#storage/keyspace/slot-index.ts';
import type { ColdRecords } from './cold-records.ts';
import type { TierStore } from './tier-store.ts';

const SAMPLES = 5;
/** Enough for the largest ordinary segment of a table. */
const MAX_FOUND = 2048;
const STUBS_PER_UNIT = 4;
/** Shares of the limit: a round that finds less spills every value next time, or counts as having found nothing. */
const FEW_SHARE = 0.1;
const NEGLIGIBLE_SHARE = 0.01;
/** In units of scanning one record: the cost of a spill, and the bytes that cost one more. */
const SPILL_COST = 16;
const BYTES_PER_UNIT = 16;
const MAX_MEASURING_COST = 256;
const EMPTY_TABLES_PER_UNIT = 32;

export class Spiller {
  isExhausted = false;
  /** The memory of keys, stubs and values that cannot spill, as of the last round; 0 if it is unknown. */
  ineligibleBytes = 0;
  /** The last spill found no space in the tier. */
  isRefused = false;
  /** Accumulates the prefetched words, so that the compiler cannot eliminate the reads. */
  prefetched = 0;
  readonly #store: TierStore;
  readonly #records: ColdRecords;
  /** The store's own table may be in the middle of a scan. */
  readonly #table: Table;
  /** The cursor. Tables from {@link TABLE_COUNT} on are those of the staged index. */
  #position = 0;
  #hash = 0;
  #samples = SAMPLES;
  /** The best candidate of the current sample. It is identified by position and hash, because records move. */
  #sampled = 0;
  #bestPosition = 0;
  #bestHash = 0;
  #bestScore = 0;
  /** The findings of the current round, and the memory in use at its start; -1 if the pressure paused since. */
  #eligibleBytes = 0;
  #fixedBytes = 0;
  #startBytes = -1;
  #spillsAtStart = 0;
  /** The least memory in use since the spiller became exhausted. */
  #exhaustedAtBytes = 0;
  #isRetrying = false;
  #cost = 0;
  /** The position and hash of each value that is to spill next. */
  readonly #chosen: number[] = [];
  #chosenCount = 0;
  readonly #found = new Int32Array(MAX_FOUND);
  readonly #address = new Int32Array(1);
  readonly #sought = new Int32Array(1);

  constructor(store: TierStore, records: ColdRecords) {
    this.#store = store;
    this.#records = records;
    this.#table = new Table(store.arena, PREFIX_BYTES, store.hashSeed);
  }

  /** Records that memory is below the level at which spills start. */
  relax(): void {
    if (this.#usedBytes < this.ineligibleBytes) this.ineligibleBytes = 0;
    this.isExhausted = false;
    this.isRefused = false;
    this.#isRetrying = false;
    this.#startBytes = -1;
  }

  /** Starts again, after the keyspace was cleared. */
  forget(): void {
    this.relax();
    this.ineligibleBytes = 0;
    this.#chosenCount = 0;
  }

  /** Makes an exhausted spiller run another round, if the data has changed. */
  retry(): void {
    this.#isRetrying ||= this.isExhausted && this.#usedBytes !== this.#exhaustedAtBytes;
  }

  /** Spills until `targetBytes` are in use, for about `budget` cost units. Returns false if it could do nothing. */
  run(targetBytes: number, limitBytes: number, budget: number, mayBlock: boolean): boolean {
    if (this.isExhausted && !this.#resumes(limitBytes)) return false;
    this.isRefused = false;
    this.#cost = 0;
    const { spills } = this.#records;
    for (;;) {
      this.#spillChosen(targetBytes, budget, mayBlock);
      if (this.isRefused) return this.#records.spills > spills;
      if (this.#isStopped(targetBytes, budget)) return true;
      if (this.#position < 2 * TABLE_COUNT) this.#scanSome();
      else if (!this.#endRound(limitBytes)) return true;
    }
  }

  /** For tests: spills every eligible value among about `maxKeys` keys, whatever the memory in use. */
  spillAll(maxKeys: number): void {
    this.#samples = 1;
    this.#cost = 0;
    this.isRefused = false;
    const budget = maxKeys * SPILL_COST + TABLE_COUNT / EMPTY_TABLES_PER_UNIT;
    while (this.#position < 2 * TABLE_COUNT && this.#cost < budget && !this.isRefused) {
      this.#scanSome();
      this.#spillChosen(-Infinity, Infinity, true);
    }
    if (this.#position >= 2 * TABLE_COUNT) this.#restart();
  }

  /** Spills the key with this hash in a table of the main index, if it is eligible. */
  spillKey(slot: number, hash: number): void {
    this.#spillAt(slot, hash, false);
  }

  get #usedBytes(): number {
    return this.#store.memory.usedBytes;
  }

  #isStopped(targetBytes: number, budget: number): boolean {
    return this.isRefused || this.#cost >= budget || this.#usedBytes <= targetBytes;
  }

  /** A round is expensive, so it waits until half of the remaining memory is used. */
  #resumes(limitBytes: number): boolean {
    const usedBytes = this.#usedBytes;
    const fromBytes = Math.min(this.#exhaustedAtBytes, usedBytes);
    const growthBytes = Math.max(limitBytes * NEGLIGIBLE_SHARE, (limitBytes - fromBytes) / 2);
    this.#exhaustedAtBytes = fromBytes;
    if (usedBytes < fromBytes + growthBytes) return this.#isRetrying;
    this.isExhausted = false;
    this.#startBytes = usedBytes;
    return true;
  }

  #indexAt(position: number): SlotIndex | null {
    return position < TABLE_COUNT ? this.#store.index : this.#store.stagedIndex;
  }

  #scanSome(): void {
    const position = this.#position;
    const index = this.#indexAt(position);
    const first = position % TABLE_COUNT;
    if (index === null) {
      this.#position = 2 * TABLE_COUNT;
      return;
    }
    let slot = first;
    while (slot < TABLE_COUNT && index.counts[slot] === 0) slot++;
    if (slot > first) {
      this.#cost += Math.ceil((slot - first) / EMPTY_TABLES_PER_UNIT);
      this.#position += slot - first;
      this.#hash = 0;
      return;
    }
    this.#hash = this.#table.collect(index.rootOf(slot), this.#hash, this.#found);
    this.#considerFound();
    if (this.#hash === 0) this.#position++;
  }

  /** Most records are stubs, so their cost determines that of a spill. */
  #considerFound(): void {
    const { arena, stubs } = this.#store;
    const found = this.#found;
    const count = found.indexOf(0);
    this.prefetched = arena.touch(found, count);
    let stubBytes = 0;
    for (let i = 0; i < count; i++) {
      if (stubs.isStub(found[i])) stubBytes += arena.capacity(found[i]);
      else this.#consider(found[i]);
    }
    this.#fixedBytes += stubBytes + count * INDEX_BYTES;
    this.#cost += 1 + Math.floor(count / STUBS_PER_UNIT);
  }

  /** Measures a record and adds it to the sample if it is eligible. */
  #consider(record: number): void {
    const position = this.#position;
    const { memory, accessTimes, records } = this.#store;
    const bytes = memory.ofRecord(record);
    this.#cost++;
    if (records.isCollection(record)) this.#cost += Math.min(MAX_MEASURING_COST, bytes >> 6);
    if (!this.#records.isEligible(record, position % TABLE_COUNT, bytes)) {
      this.#fixedBytes += bytes;
      return;
    }
    this.#eligibleBytes += bytes;
    const score = accessTimes.evictionScoreOf(record);
    if (this.#sampled++ === 0 || score > this.#bestScore) {
      this.#bestScore = score;
      this.#bestPosition = position;
      this.#bestHash = this.#table.entryHash(record);
    }
    if (this.#sampled >= this.#samples) this.#chooseBest();
  }

  #chooseBest(): void {
    this.#chosen[this.#chosenCount++] = this.#bestPosition;
    this.#chosen[this.#chosenCount++] = this.#bestHash;
    this.#sampled = 0;
  }

  #spillChosen(targetBytes: number, budget: number, mayBlock: boolean): void {
    const chosen = this.#chosen;
    while (this.#chosenCount > 0 && !this.#isStopped(targetBytes, budget)) {
      this.#spillAt(chosen[this.#chosenCount - 2], chosen[this.#chosenCount - 1], mayBlock);
      if (!this.isRefused) this.#chosenCount -= 2;
    }
  }

  #recordAt(position: number, hash: number): number {
    const index = this.#indexAt(position);
    if (index === null) return 0;
    this.#address[0] = index.rootOf(position % TABLE_COUNT);
    this.#sought[0] = hash;
    this.#table.prefetch(this.#address, this.#sought, 1);
    return this.#address[0];
  }

  #spillAt(position: number, hash: number, mayBlock: boolean): void {
    const record = this.#recordAt(position, hash);
    const index = this.#indexAt(position);
    if (record === 0 || index === null) return;
    const slot = position % TABLE_COUNT;
    const bytes = this.#store.memory.ofRecord(record);
    if (!this.#records.isEligible(record, slot, bytes)) return;
    const result = this.#records.spill(record, index, slot, bytes, mayBlock);
    this.#cost += SPILL_COST + Math.floor(bytes / BYTES_PER_UNIT);
    this.isRefused = result === 'noSpace';
    if (result === 'tooLong') this.#eligibleBytes -= bytes;
  }

  #restart(): void {
    this.#position = 0;
    this.#hash = 0;
    this.#eligibleBytes = 0;
    this.#fixedBytes = 0;
  }

  /** Returns false if the spiller is exhausted. */
  #endRound(limitBytes: number): boolean {
    if (this.#sampled > 0) this.#chooseBest();
    const usedBytes = this.#usedBytes;
    const negligibleBytes = limitBytes * NEGLIGIBLE_SHARE;
    // Writes behind the cursor may have added eligible values.
    const isSteady = this.#startBytes >= 0 && usedBytes <= this.#startBytes + negligibleBytes;
    this.isExhausted = isSteady && this.#eligibleBytes < negligibleBytes;
    // The first amount omits unused space in the key index, and the second is too low by the spills of this round.
    const fixedBytes = this.#fixedBytes + this.#store.memory.searchIndexBytes;
    this.ineligibleBytes = Math.max(fixedBytes, isSteady ? usedBytes - this.#eligibleBytes : 0);
    // Only an attempt shows that an item is too long, so a round without a spill is followed by one that tries all.
    const { spills } = this.#records;
    const isScarce = this.#eligibleBytes < limitBytes * FEW_SHARE || spills === this.#spillsAtStart;
    this.#samples = isScarce && isSteady ? 1 : SAMPLES;
    this.#spillsAtStart = spills;
    this.#exhaustedAtBytes = usedBytes;
    this.#isRetrying = false;
    this.#restart();
    this.#startBytes = usedBytes;
    this.#cost++;
    return !this.isExhausted;
  }
}
