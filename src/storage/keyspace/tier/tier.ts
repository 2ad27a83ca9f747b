/**
 * Keeps the data in memory within the *resident limit* by moving cold values to a file. The file is private to this
 * process and is never synced: the log and the snapshots remain the only durable state. docs/internals/data-tiering.md
 * has the design.
 *
 * Correctness needs only two things from the owner: `Store.locate` loads a cold value synchronously, and
 * {@link Tier.relieve} is called between commands and effects. {@link Tier.work} and the requests to load ahead move
 * the waiting off the command thread.
 */
import { SLOT_SPAN, type SlotIndex } from '#storage/keyspace/slot-index.ts';
import { ColdRecords, MIN_VALUE_BYTES } from './cold-records.ts';
import type { TierFile } from './file.ts';
import { emitItem } from './item-emitter.ts';
import type { LoadCosts } from './load-costs.ts';
import { type LoadWaiter, ReadAhead } from './read-ahead.ts';
import { Segments, WRITE_BUFFERS } from './segments.ts';
import { Spiller } from './spiller.ts';
import { Sweeper } from './sweeper.ts';
import type { TierStore } from './tier-store.ts';

/** Shares of the limit. Above the first, values spill in the background; above the second, commands do it and block. */
const SPILLS_ABOVE = 0.98;
const BLOCKS_ABOVE = 1.03;
/** Dropped keys that a snapshot pins may exceed the limit by this share. Beyond it, other values spill for them. */
const PINNED_SHARE = 1 / 8;
/** Together, they are less than the overshoot in the memory budget, which only a primary's commands use otherwise. */
const REPLICA_MARGIN_SHARE = 1 / 16;
const REPLICA_MARGIN_SEGMENTS = 3;
/** The cost units of one slice of spills and of compaction: about half a millisecond each. */
const SPILL_BUDGET = 8000;
const COMPACTION_BUDGET = 1500;
/** One call of {@link Tier.relieve} ends after this many slices, and the next one continues. */
const MAX_BLOCKING_SLICES = 64;
const TOLERATED_GARBAGE_SEGMENTS = 16;
/** The write buffers, the sweeper's buffer, and about as much for single items and the file's own buffers. */
const BUFFER_SEGMENTS = WRITE_BUFFERS + 2;
/** One request for a range ends at this many keys, or at this share of the limit. More would spill again unused. */
const RANGE_KEYS = 512;
const RANGE_SHARE = 0.01;
const KEYS_PER_SCAN = 16;
const EAGER_KEYS = 256;
const EAGER_CALLS_PER_SEGMENT = 8;

export interface TierOptions {
  readonly file: TierFile;
  /** The limit on the memory of keys, stubs, values, indexes and the tier's buffers. */
  readonly residentBytes: number;
  /** Called after each asynchronous read or write. The owner should call {@link Tier.work} soon. */
  readonly onProgress?: () => void;
  /** For tests: spills values of any size at every opportunity, and writes and compacts segments early. */
  readonly isEager?: boolean;
}

export interface TierStatistics {
  readonly limitBytes: number;
  /** The live data in memory, including stubs. */
  readonly hotBytes: number;
  /** The memory that the cold values would take. */
  readonly coldBytes: number;
  readonly coldKeys: number;
  /** The part of `hotBytes` that cannot spill, as last measured under memory pressure. */
  readonly ineligibleBytes: number;
  readonly fileBytes: number;
  readonly isFull: boolean;
  readonly spills: number;
  readonly loads: number;
  /** The loads that held the command thread while they read the file. */
  readonly blockingLoads: number;
  readonly readBytes: number;
  readonly writtenBytes: number;
}

/** A command needs more cold values than fit into memory. It has changed nothing. */
export class LoadRefusedError extends Error {
  readonly code = 'LOAD_REFUSED';
}

export class Tier {
  readonly onProgress: () => void;
  /** Background spills keep this much more memory free, if they can. */
  reservedBytes = 0;
  readonly #store: TierStore;
  readonly #file: TierFile;
  readonly #residentBytes: number;
  readonly #isEager: boolean;
  readonly #segments: Segments;
  readonly #records: ColdRecords;
  readonly #readAhead: ReadAhead;
  readonly #sweeper: Sweeper;
  readonly #spiller: Spiller;
  #isFrozen = false;
  #limitBytes = 0;
  #reportedBlockedMs = 0;
  #undeclaredBytesLeft = Infinity;
  #costBeforeBytes = 0;
  #eagerCalls = 0;
  /** The memory that lookups have loaded since the last {@link work}. */
  #recentlyLoadedBytes = 0;

  constructor(store: TierStore, { file, residentBytes, onProgress, isEager = false }: TierOptions) {
    this.#store = store;
    this.#file = file;
    this.#residentBytes = residentBytes;
    this.#isEager = isEager;
    this.onProgress = onProgress ?? ((): void => undefined);
    const segments = new Segments(file, this.onProgress);
    const records = new ColdRecords(store, segments, file, isEager ? 0 : MIN_VALUE_BYTES);
    this.#segments = segments;
    this.#records = records;
    this.#readAhead = new ReadAhead(file, segments, store.stubs, records, this);
    this.#spiller = new Spiller(store, records);
    this.#sweeper = new Sweeper({
      file,
      segments,
      stubs: store.stubs,
      records,
      toleratedGarbageBytes: isEager ? 0 : TOLERATED_GARBAGE_SEGMENTS * file.segmentBytes,
      emit: (item) => {
        const { visitor } = store.snapshotScan;
        if (visitor !== null) emitItem(item, visitor, store.large);
      },
      onProgress: this.onProgress,
    });
    this.setAvailableBytes(residentBytes);
    store.values.orderTables();
  }

  // Memory pressure

  /** The limit on the data in memory. */
  get limitBytes(): number {
    return this.#limitBytes;
  }

  /** Sets the part of the resident limit that nothing else has borrowed. */
  setAvailableBytes(bytes: number): void {
    const buffersBytes = BUFFER_SEGMENTS * this.#file.segmentBytes;
    const availableBytes = Math.min(bytes, this.#residentBytes) - buffersBytes;
    this.#limitBytes = Math.floor(Math.max(availableBytes, this.#residentBytes / 2));
  }

  /** The file cannot take more values, because it or its disk is full. */
  get isFull(): boolean {
    const segments = this.#segments;
    return segments.lacksSlots && !segments.isWriting && !this.#sweeper.mayCompact;
  }

  /** Spills cannot free memory, so the resident limit acts like `maxmemory`. */
  get isExhausted(): boolean {
    return this.#spiller.isExhausted;
  }

  /** Memory is full and spills will free some. Nothing that needs memory should start until then. */
  get mustWait(): boolean {
    return this.#isAbove(1) && !this.#spiller.isExhausted && !this.isFull;
  }

  /** Memory and the file are both full, so no value may be added or loaded. */
  get refusesLoads(): boolean {
    return this.#isAbove(1) && this.isFull;
  }

  /**
   * Like {@link refusesLoads}, for a replica. Its file never fills at exactly the same entry as the primary's. If it
   * stopped first, it would never reach the deletes that free its space.
   */
  get refusesEntries(): boolean {
    const marginBytes = REPLICA_MARGIN_SEGMENTS * this.#file.segmentBytes;
    return this.#isAbove(1 + REPLICA_MARGIN_SHARE + marginBytes / this.#limitBytes) && this.isFull;
  }

  /** Later calls of {@link work} have something to do. */
  get isBusy(): boolean {
    return this.#segments.isWriting || this.#readAhead.isBusy || this.#sweeper.isWaiting;
  }

  /** No further slots may be exported until the snapshot ends, because their values would be loaded and pinned too. */
  get pinsTooMuch(): boolean {
    return this.#liveLimitBytes < this.#limitBytes;
  }

  /** The part of the limit that pinned keys leave for the others. */
  get #liveLimitBytes(): number {
    const limitBytes = this.#limitBytes;
    const { pinnedBytes } = this.#store.memory;
    if (pinnedBytes <= limitBytes * PINNED_SHARE) return limitBytes;
    return Math.floor(limitBytes * PINNED_SHARE) + Math.max(0, limitBytes - pinnedBytes);
  }

  get #reservedShare(): number {
    return this.reservedBytes / this.#limitBytes;
  }

  #isAbove(share: number): boolean {
    const { memory } = this.#store;
    const bytes = this.#liveLimitBytes * share;
    return memory.heldBytes > bytes && memory.usedBytes > bytes;
  }

  /** Runs one slice of spills and compaction without blocking. Returns false if it could do nothing. */
  work(): boolean {
    this.#recentlyLoadedBytes = 0;
    if (this.#isFrozen) return false;
    const hasCompacted = this.#sweeper.compact(COMPACTION_BUDGET, false);
    const hasSpilled = this.#spillSlice(SPILLS_ABOVE - this.#reservedShare, false);
    this.#readAhead.start();
    return hasCompacted || hasSpilled;
  }

  /** While the tier is frozen, nothing spills or moves, so that two scans yield the same bytes. */
  setFrozen(isFrozen: boolean): void {
    this.#isFrozen = isFrozen;
    if (isFrozen) this.#sweeper.stopCompaction();
  }

  /** Call it about once a second. */
  retryGrowth(): void {
    this.#segments.retryGrowth();
  }

  /** Call it rarely, because it may start a scan of all keys. */
  retrySpills(): void {
    if (this.#isAbove(1 - this.#reservedShare)) this.#spiller.retry();
  }

  /**
   * Spills values if the background work has fallen behind, and blocks if it must. Call it after each command, effect
   * and undo row. No address in the arena may be in use.
   */
  relieve(): void {
    if (this.#isEager) this.#spillEagerly();
    if (this.#store.memory.heldBytes > this.#limitBytes) this.#relieve();
  }

  /** Like {@link relieve}, after the snapshot loader has completed the key located last. */
  relieveLoader(): void {
    if (this.#isAbove(SPILLS_ABOVE)) this.#spillLocated();
    this.relieve();
  }

  #relieve(): void {
    if (this.#isFrozen || !this.#isAbove(1)) return;
    // A transaction or log entry that uses one key many times would otherwise spill and load its value each time.
    if (this.#recentlyLoadedBytes < this.#file.segmentBytes) this.#spillLocated();
    // Clients load the values in the write buffers without waiting, which alone must not block the thread.
    const bufferedShare = ((WRITE_BUFFERS + 1) * this.#file.segmentBytes) / this.#limitBytes;
    if (!this.#isAbove(Math.max(BLOCKS_ABOVE, 1 + bufferedShare))) return;
    this.#spillLocated();
    for (let slices = MAX_BLOCKING_SLICES; slices > 0 && this.#isAbove(1); slices--) {
      const hasCompacted =
        this.#segments.lacksSlots && this.#sweeper.compact(COMPACTION_BUDGET, true);
      if (!hasCompacted && !this.#spillSlice(1, true)) return;
    }
  }

  /** The cursor finds this value late if few others are eligible. */
  #spillLocated(): void {
    this.#spiller.spillKey(this.#store.slot, this.#store.hash);
  }

  #spillSlice(share: number, mayBlock: boolean): boolean {
    if (!this.#isAbove(share)) {
      this.#spiller.relax();
      return false;
    }
    const limitBytes = this.#liveLimitBytes;
    return this.#spiller.run(limitBytes * share, limitBytes, SPILL_BUDGET, mayBlock);
  }

  #spillEagerly(): void {
    if (this.#isFrozen) return;
    this.#spillLocated();
    this.#spiller.spillAll(EAGER_KEYS);
    if (++this.#eagerCalls % EAGER_CALLS_PER_SEGMENT !== 0) return;
    this.#segments.close();
    this.#sweeper.compact(EAGER_CALLS_PER_SEGMENT, this.#eagerCalls % 3 === 0);
  }

  // Loads

  /** Replaces a stub with its record, reading the file synchronously if necessary. Returns the record. */
  load(stub: number, index: SlotIndex, slot: number, hash: number): number {
    this.#recentlyLoadedBytes += this.#store.stubs.loadedBytesOf(stub);
    return this.#records.load(stub, index, slot, hash);
  }

  /** Returns the memory that the key's value needs if it is cold, and otherwise 0. */
  coldBytesOf(bytes: Uint8Array, start: number, end: number): number {
    const store = this.#store;
    if (this.#records.stubCount === 0) return 0;
    store.forget();
    const record = store.locateKeyUnchecked(bytes, start, end);
    return record !== 0 && store.stubs.isStub(record) ? store.stubs.loadedBytesOf(record) : 0;
  }

  /** Identifies the cold key that {@link coldBytesOf} found last, until the keyspace changes. */
  get lastStub(): number {
    return this.#store.record;
  }

  /** Like {@link coldBytesOf}, and starts to load a cold value. */
  request(bytes: Uint8Array, start: number, end: number, waiter: LoadWaiter | null): number {
    const coldBytes = this.coldBytesOf(bytes, start, end);
    if (coldBytes > 0) this.#readAhead.request(this.#store.record, waiter);
    return coldBytes;
  }

  /**
   * Starts to load the cold values among the next keys, up to the end of `lastSlot`.
   * @param from a cursor as in SCAN.
   * @returns the cursor after those keys.
   */
  requestRange(from: number, lastSlot: number, waiter: LoadWaiter): number {
    const { table, index, stubs } = this.#store;
    let slot = Math.floor(from / SLOT_SPAN);
    let hash = from % SLOT_SPAN;
    const left = { keys: RANGE_KEYS, bytes: this.#limitBytes * RANGE_SHARE };
    const visit = (record: number): void => {
      left.keys--;
      if (!stubs.isStub(record)) return;
      left.bytes -= stubs.loadedBytesOf(record);
      this.#readAhead.request(record, waiter);
    };
    while (slot <= lastSlot && left.keys > 0 && left.bytes > 0) {
      hash = table.scan(index.rootOf(slot), hash, KEYS_PER_SCAN, visit);
      if (hash === 0) slot++;
    }
    return slot * SLOT_SPAN + hash;
  }

  /** Throws unless the running command may load the value of this stub, whose key is none of its arguments. */
  admitUndeclared(stub: number): void {
    this.#undeclaredBytesLeft -= this.#store.stubs.loadedBytesOf(stub);
    if (this.#undeclaredBytesLeft < 0 || this.refusesLoads) throw new LoadRefusedError();
  }

  /** The number of loads since the start that blocked the thread. */
  get blockingLoads(): number {
    return this.#records.blockingReads;
  }

  get costs(): Readonly<Pick<LoadCosts, 'replayBytes' | 'totalBytes'>> {
    return this.#records.costs;
  }

  /** The total cost of loads at which a slice of work that starts now should end. */
  get sliceEndBytes(): number {
    return this.costs.totalBytes + this.#file.segmentBytes / 2;
  }

  /** Records that a committed effect needs the value of this key. */
  countForReplay(bytes: Uint8Array, start: number, end: number): void {
    const { costs } = this.#records;
    costs.replayBytes += costs.take(this.#store.table.hashOf(bytes, start, end));
  }

  /** @param maxUndeclaredBytes the memory that the command may load for keys that it finds by a pattern. */
  beginCommand(maxUndeclaredBytes: number): void {
    this.#undeclaredBytesLeft = maxUndeclaredBytes;
    this.#costBeforeBytes = this.costs.totalBytes;
  }

  /** Calls {@link relieve}. Returns the whole milliseconds for which the file has blocked since the last command. */
  endCommand(isWrite: boolean): number {
    const { costs } = this.#records;
    if (isWrite && costs.totalBytes > this.#costBeforeBytes) {
      // These loads count at once, because a script may load any number of values before its entry is committed.
      costs.replayBytes += costs.totalBytes - this.#costBeforeBytes;
      costs.take(this.#store.hash);
    }
    this.relieve();
    const blockedMs = Math.floor(this.#file.blockedMs) - this.#reportedBlockedMs;
    this.#reportedBlockedMs += blockedMs;
    return blockedMs;
  }

  // Calls from the store

  /** Releases the item of a stub that is being freed. */
  release(stub: number): void {
    this.#records.release(stub);
  }

  /** Records that an undo may have put stubs back into the key index. */
  stubsRestored(): void {
    this.#sweeper.stubsRestored();
  }

  /** Discards the measurement of the memory that cannot spill, because slots have left. */
  slotsDropped(): void {
    this.#spiller.ineligibleBytes = 0;
  }

  /** Releases all items, after the arena was cleared. */
  forget(): void {
    this.#sweeper.clearMarks();
    this.#segments.releaseAll();
    this.#records.stubCount = 0;
    this.#spiller.forget();
  }

  /** The part of the tier that a snapshot scan uses. */
  get marks(): Pick<Sweeper, 'clearMarks' | 'emitMarked' | 'hasMarks' | 'mark'> {
    return this.#sweeper;
  }

  get statistics(): TierStatistics {
    const { memory } = this.#store;
    const records = this.#records;
    const hotBytes = memory.usedBytes;
    return {
      limitBytes: this.#limitBytes,
      hotBytes,
      coldBytes: memory.coldBytes,
      coldKeys: records.stubCount,
      ineligibleBytes: Math.min(hotBytes, this.#spiller.ineligibleBytes),
      fileBytes: this.#segments.slots.allocated * this.#file.segmentBytes,
      isFull: this.isFull,
      spills: records.spills,
      loads: records.loads,
      blockingLoads: records.blockingReads,
      readBytes: records.blockingReadBytes + this.#readAhead.readBytes + this.#sweeper.readBytes,
      writtenBytes: this.#segments.writtenBytes,
    };
  }
}
