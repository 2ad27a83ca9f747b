/**
 * The part of the keyspace interface that the shard's replication and maintenance code uses: setting the shard time,
 * collecting recorded effects, committing and undoing batches, and background work such as freeing memory, which runs
 * in short steps ("slices") between commands. keyspace.ts extends this class with the interface for commands.
 */
import type { ByteWriter } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { Arena } from '#storage/data/arena.ts';
import type { AdmittedKeys } from './admitted-keys.ts';
import { DATABASE_MAP_TABLE, TABLE_COUNT } from './databases.ts';
import { DigestPass } from './digest/digest-pass.ts';
import { EffectApplier } from './effects/applier.ts';
import type { Conflict, Conflicts } from './effects/conflicts.ts';
import { Savepoint } from './effects/savepoint.ts';
import type { EncodingLimits } from './encodings.ts';
import type { KeyEvents } from './key-events.ts';
import type { Libraries } from './libraries.ts';
import { Compaction } from './memory/compaction.ts';
import { Eviction } from './memory/eviction.ts';
import { countOf, dropExportedSlots } from './memory/flush.ts';
import { SlotSizes } from './memory/slot-sizes.ts';
import { NewValue } from './new-value.ts';
import { Store } from './store.ts';
import type { Tier, TierOptions } from './tier/tier.ts';
import { Loader } from './transfer/loader.ts';
import { SlotCopy } from './transfer/slot-copy.ts';
import type { SnapshotScan } from './transfer/snapshot-scan.ts';
import { StagedKeys } from './transfer/staged-keys.ts';
import type { ValueDeclaration } from './types/declaration.ts';
import type { Hashes } from './types/hash/api.ts';
import { hashType } from './types/hash/declaration.ts';
import { TypeInstances } from './types/instances.ts';
import type { Lists } from './types/list/api.ts';
import { listType } from './types/list/declaration.ts';
import type { Sets } from './types/set/api.ts';
import { setType } from './types/set/declaration.ts';
import type { SortedSets } from './types/sorted-set/api.ts';
import { sortedSetType } from './types/sorted-set/declaration.ts';
import type { Streams } from './types/stream/api.ts';
import { streamType } from './types/stream/declaration.ts';
import type { StreamGroups } from './types/stream/groups.ts';
import type { Strings } from './types/string/api.ts';
import { stringType } from './types/string/declaration.ts';
import { type ChangeListener, Watches } from './watches.ts';

/**
 * Maximum keys that one command evicts, which takes a fraction of a millisecond. Later commands and slices evict the
 * rest.
 */
const MAX_EVICTED = 200;
/** The maximum when memory is far over the limit, as when new values are much larger than the evicted ones. */
const MAX_EVICTED_FAR_OVER = 2000;
const FAR_OVER = 1.0625;

export interface KeyspaceOptions {
  /** Two 32-bit integers that clients cannot know; the same on all members. */
  readonly hashSeed: readonly [number, number];
  /** The most data that the keyspace may have to hold; 0 for no limit. Omit it for a small keyspace. */
  readonly maxmemoryBytes?: number;
  /** An empty arena. Tests use it to choose the range of addresses. */
  readonly arena?: Arena;
  /** Enables data tiering. */
  readonly tier?: TierOptions | null | undefined;
}

export class KeyspaceCore {
  role: 'primary' | 'replica' = 'primary';
  /** Lookups hide expired keys without deleting them, as on a replica. No command may write while this is true. */
  keepsExpired = false;
  /** Counters since start: lookup hits and misses, expired keys and evicted keys. */
  readonly statistics = { hits: 0, misses: 0, expired: 0, evicted: 0 };
  /** Number of times that changes were undone or the keyspace was cleared for a rebuild. */
  rewinds = 0;
  readonly hashes: Hashes;
  readonly lists: Lists;
  readonly sets: Sets;
  readonly sortedSets: SortedSets;
  readonly streams: Streams;
  readonly streamGroups: StreamGroups;
  /** Chooses the keys to evict at `maxmemory`. */
  readonly eviction: Eviction;
  /** Builds a complete value from its elements. */
  readonly newValue: NewValue;
  /** Keys that a slot migration is importing from another shard. */
  readonly staged: StagedKeys;
  /** Null without data tiering. */
  readonly tier: Tier | null;
  protected readonly strings: Strings;
  protected readonly watches = new Watches();
  protected readonly store: Store;
  readonly #types: TypeInstances;
  readonly #applier: EffectApplier;
  readonly #compaction: Compaction;

  constructor({ hashSeed, maxmemoryBytes, arena = new Arena(), tier }: KeyspaceOptions) {
    if (maxmemoryBytes !== undefined)
      arena.expect(tier?.residentBytes ?? (maxmemoryBytes || Infinity));
    const store = new Store(hashSeed, this.watches, arena, tier ?? null);
    this.store = store;
    this.tier = store.tier;
    this.#types = new TypeInstances(store);
    this.strings = this.apiOf(stringType);
    this.hashes = this.apiOf(hashType);
    this.lists = this.apiOf(listType);
    this.sets = this.apiOf(setType);
    this.sortedSets = this.apiOf(sortedSetType);
    this.streams = this.apiOf(streamType).streams;
    this.streamGroups = this.apiOf(streamType).groups;
    this.eviction = new Eviction(store, this.statistics, hashSeed[1]);
    this.newValue = new NewValue(store, this.strings);
    this.#compaction = new Compaction(store);
    this.#applier = new EffectApplier(store, this.#types);
    this.staged = new StagedKeys(store, this.#applier);
  }

  /** The API of a value type. The APIs of the Redis types are also fields, which saves their commands this lookup. */
  apiOf<Api>(declaration: ValueDeclaration<Api>): Api {
    return this.#types.apiOf(declaration);
  }

  /** Shard time in milliseconds since the epoch. It is set before commands run and never decreases. */
  get nowMs(): number {
    return this.store.nowMs;
  }

  set nowMs(value: number) {
    this.store.nowMs = value;
    this.store.accessTimes.nowSeconds = Math.floor(value / 1000);
  }

  /** See `Store.expiryCutoffMs`. */
  get expiryCutoffMs(): number {
    return this.store.expiryCutoffMs;
  }

  /** The running unit applies the changes of a followed database. */
  get isReplicating(): boolean {
    return this.store.isReplicating;
  }

  set isReplicating(value: boolean) {
    this.store.isReplicating = value;
  }

  /** Whether effects are recorded; true on a primary. */
  get recording(): boolean {
    return this.store.recording;
  }

  set recording(value: boolean) {
    this.store.recording = value;
  }

  /**
   * Whether changed keys become hazards, so that {@link awaitedBatch} covers what other commands have changed (rule W2
   * in docs/internals/write-path.md).
   */
  set notesHazards(value: boolean) {
    this.store.notesHazards = value;
  }

  /** Reports every key change to the listener until it is removed. */
  addChangeListener(listener: ChangeListener): void {
    this.watches.addChangeListener(listener);
  }

  removeChangeListener(listener: ChangeListener): void {
    this.watches.removeChangeListener(listener);
  }

  /** The function libraries. */
  get libraries(): Libraries {
    return this.store.libraries;
  }

  /** The scripts that SCRIPT LOAD has stored, by SHA-1. */
  get scripts(): Libraries {
    return this.store.scripts;
  }

  /** The definitions of the search indexes (index-catalog.ts). */
  get indexCatalog(): Libraries {
    return this.store.indexCatalog;
  }

  /** The records of the following state (`#storage/following/records.ts`). */
  get following(): Libraries {
    return this.store.following;
  }

  /** Keyspace events (`notify-keyspace-events`). */
  get events(): KeyEvents {
    return this.store.events;
  }

  /** Encoded effects since the shard last took them; the shard clears it. */
  get effects(): ByteWriter {
    return this.store.effects;
  }

  /**
   * Lets one command log a key once for all its elements, and a range of a sorted set as its bounds. Turn it off
   * afterward (`EffectWriter.setCompact`).
   */
  setCompactEffects(isCompact: boolean): void {
    this.store.recorder.setCompact(isCompact);
  }

  /** A batch with more undo data than this cannot be undone. */
  set maxUndoBytes(bytes: number) {
    this.store.undo.maxOpenBytes = bytes;
  }

  /** The number of the batch to which new effects belong. */
  get openBatch(): number {
    return this.store.openBatch;
  }

  set openBatch(batch: number) {
    this.store.openBatch = batch;
  }

  /** The highest batch on which the reads and changes since {@link beginCommand} depend; 0 for none. */
  get awaitedBatch(): number {
    return this.store.awaitedBatch;
  }

  set awaitedBatch(batch: number) {
    this.store.awaitedBatch = batch;
  }

  /** Number of keys, including expired keys that are not deleted yet (as DBSIZE counts). */
  get size(): number {
    const { index } = this.store;
    return index.size - index.counts[DATABASE_MAP_TABLE];
  }

  /** Number of keys that have an expiry. */
  get expiringCount(): number {
    return this.store.index.expiringCount;
  }

  /** The average TTL of keys with an expiry, estimated from a sample. */
  get averageTtlMs(): number {
    return Math.max(0, Math.round(this.store.index.heap.meanExpiry(this.store) - this.nowMs));
  }

  /** Bytes that keys and values use, with cold values at their loaded size. `maxmemory` limits this number. */
  get memoryBytes(): number {
    return this.store.memory.dataBytes;
  }

  /** The part of {@link memoryBytes} that is in memory. */
  get hotBytes(): number {
    return this.store.memory.usedBytes;
  }

  /** The part of {@link hotBytes} that search indexes take. */
  get searchIndexBytes(): number {
    return this.store.memory.searchIndexBytes;
  }

  /** Like {@link hotBytes}, but includes deleted data that is not freed yet. */
  get heldBytes(): number {
    return this.store.memory.heldBytes;
  }

  /** The allocated bytes of the arena. It is cheaper to read than {@link heldBytes}. */
  get arenaBytes(): number {
    return this.store.arena.usedBytes;
  }

  /** The limit on {@link hotBytes}, less what connections have borrowed; 0 for no limit. */
  get limitBytes(): number {
    return this.#compaction.limitBytes;
  }

  set limitBytes(bytes: number) {
    this.#compaction.limitBytes = bytes;
    this.tier?.setAvailableBytes(bytes - this.strandedBytes);
  }

  /** Fragmentation exceeds the memory budget. Keys should not change until {@link compactSlice} has reduced it. */
  get needsCompaction(): boolean {
    return this.#compaction.isUrgent;
  }

  /** See `MemoryUse.awaitsDroppedKeys`. */
  get awaitsDroppedKeys(): boolean {
    return this.store.memory.awaitsDroppedKeys(this.limitBytes);
  }

  /** See `LazyFree.counts`. */
  get lazyFreeCounts(): { readonly pending: number; freed: number } {
    return this.store.lazyFree.counts;
  }

  /** See `Compaction.strandedBytes`. */
  get strandedBytes(): number {
    return this.#compaction.strandedBytes;
  }

  /** The part of {@link limitBytes} that nothing holds. A command may borrow it for its buffers. */
  get unusedBytes(): number {
    return Math.max(0, this.limitBytes - this.heldBytes);
  }

  /** Number of records that compaction has moved. */
  get compactionMoves(): number {
    return this.#compaction.moves;
  }

  /**
   * True if keys and values use at most `limitBytes`. May free deleted data, so do not call it while a command runs.
   */
  isWithin(limitBytes: number): boolean {
    return this.store.memory.isWithin(limitBytes);
  }

  /** See `MemoryUse.exhaustedLimit`. */
  get exhaustedLimit() {
    return this.store.memory.exhaustedLimit;
  }

  /** True if eviction would delete keys to reach `limitBytes`. Unlike {@link isWithin}, it frees nothing. */
  exceeds(limitBytes: number): boolean {
    const { memory } = this.store;
    return memory.exceeds(limitBytes) && !memory.isEstimate;
  }

  /**
   * Evicts just enough keys for a command that allocates memory, when {@link isWithin} is false. Returns false if the
   * command must be refused.
   */
  evictFor(limitBytes: number): boolean {
    if (this.eviction.isOff) return false;
    const { memory } = this.store;
    const isFarOver = memory.dataBytes > limitBytes * FAR_OVER;
    const maxKeys = isFarOver ? MAX_EVICTED_FAR_OVER : MAX_EVICTED;
    const targetBytes = memory.evictionTarget(limitBytes);
    return this.evictSlice(targetBytes, maxKeys) && memory.canAllocateAfterEviction(limitBytes);
  }

  /** Evicts up to `maxKeys` keys while usage exceeds `limitBytes`. Returns false if no evictable key is left. */
  evictSlice(limitBytes: number, maxKeys: number): boolean {
    return this.eviction.slice(limitBytes, maxKeys);
  }

  /** Memory held from the system for keys and values, in bytes. */
  get reservedBytes(): number {
    return this.store.arena.reservedBytes;
  }

  /** The part of {@link reservedBytes} that was ever used, and therefore takes physical memory. */
  get residentBytes(): number {
    return this.store.arena.residentBytes;
  }

  /** These limits affect only OBJECT ENCODING and may be changed at any time. */
  get limits(): EncodingLimits {
    return this.store.limits;
  }

  /** Returns a loader that fills the keyspace from a snapshot. The keyspace must be empty and belong to a replica. */
  load(): Loader {
    invariant(!this.recording && this.size === 0, 'a snapshot is loaded into an empty replica');
    this.store.forget();
    return new Loader(this.store);
  }

  /** The point-in-time scan that snapshots use. */
  get snapshotScan(): SnapshotScan {
    return this.store.snapshotScan;
  }

  /** Starts a command or execution unit: resets the awaited batch and the cached key lookup. */
  beginCommand(): void {
    this.store.awaitedBatch = 0;
    this.store.forget();
  }

  /** The keys that the running command may touch. */
  get admitted(): AdmittedKeys {
    return this.store.admitted;
  }

  /** Commits the batches up to and including `batch`: ends their hazards and frees their undo data. */
  committed(batch: number): void {
    this.store.hazards.committed(batch);
    this.store.undo.committed(batch);
    for (const content of this.store.slotless) content.committed(batch);
  }

  /** Where {@link apply} and {@link load} report data that does not fit. */
  get conflicts(): Conflicts {
    return this.store.conflicts;
  }

  /**
   * Applies the committed effects in bytes[start, end). An effect that does not fit is skipped and reported. Returns
   * `end`, or with `mayPause` the position of the next effect after one slice of loads from the tier.
   */
  apply(bytes: Uint8Array, start: number, end: number, mayPause = false): number {
    invariant(!this.recording, 'effects are applied only while recording is off');
    this.store.accessTimes.noTouch = false;
    const at = this.#applier.apply(bytes, start, end, mayPause);
    this.store.forget();
    return at;
  }

  /** Like {@link apply}, for the effects of another cluster on a primary. `refuse` throws at the first conflict. */
  applyAndRecord(
    bytes: Uint8Array,
    start: number,
    end: number,
    refuse: (conflict: Conflict) => never,
  ): void {
    const { conflicts } = this.store;
    const { listener } = conflicts;
    conflicts.listener = refuse;
    try {
      this.#applier.apply(bytes, start, end);
    } finally {
      conflicts.listener = listener;
      this.store.forget();
    }
  }

  /**
   * Reverts all batches after `afterBatch` and removes their hazards. Only the order of hash fields may differ from the
   * earlier state. Returns false, and changes nothing, if one of the batches is not undoable.
   */
  undo(afterBatch: number): boolean {
    const store = this.store;
    if (!store.undo.canUndo(afterBatch)) return false;
    this.rewinds++;
    store.snapshotScan.abandon();
    const { recording } = store;
    store.recording = false;
    store.undo.takeRows(afterBatch, this.#undoRow);
    store.recording = recording;
    for (const content of store.slotless) content.undo(afterBatch);
    store.hazards.undone(afterBatch);
    store.forget();
    return true;
  }

  /** Returns a savepoint that its owner can set in any execution unit. */
  newSavepoint(): Savepoint {
    return new Savepoint(this.store, this.#undoRow, () => this.rewinds++);
  }

  /** Memory that the open batch uses outside the arena, for its effects and undo rows. */
  get openBatchBytes(): number {
    return this.store.effects.length + this.store.undo.chargedBytes;
  }

  readonly #undoRow = (bytes: Uint8Array, start: number, end: number): void => {
    this.#applier.undoRow(bytes, start, end);
    this.tier?.stubsRestored();
    this.tier?.relieve();
  };

  /**
   * Discards all keys, libraries, scripts, hazards and recorded effects without logging anything, for a rebuild from
   * the log.
   */
  clear(): void {
    this.rewinds++;
    this.store.clear();
    this.#compaction.stop();
  }

  /** Returns 32 hexadecimal digits that depend only on names, types, expiry times and contents. */
  digest(): string {
    return this.store.digest.text();
  }

  /** Like {@link digest}, but only for the keys in the slots from `first` to `last`. */
  digestOf(first: number, last: number): string {
    return this.store.digest.textOf(first, last);
  }

  /** Returns a pass that precomputes {@link digestOf} for these slots in steps. */
  startDigestPass(first = 0, last = TABLE_COUNT - 1): DigestPass {
    return new DigestPass(this.store, first, last);
  }

  /** Returns the number of keys in these slots. */
  countOf(first: number, last: number): number {
    return countOf(this.store.index, first, last + 1);
  }

  /** Starts measuring the size of each slot. The caller runs the steps between commands. */
  measureSlots(): SlotSizes {
    return new SlotSizes(this.store);
  }

  /** Copies the keys of these slots in steps, by appending effects that recreate them to `out`. */
  copySlots(first: number, last: number, out: ByteWriter): SlotCopy {
    return new SlotCopy(this.store, first, last, out);
  }

  /**
   * Deletes the keys of slots that another shard now owns, and returns their number. The deletion records no effect and
   * cannot be undone. The slots must have no uncommitted changes.
   */
  dropSlots(first: number, last: number): number {
    this.tier?.slotsDropped();
    const count = dropExportedSlots(this.store, first, last);
    this.#compaction.postpone();
    return count;
  }

  /** Frees about `maxElements` deleted elements and returns memory to the system. Returns true if work remains. */
  freeSlice(maxElements: number): boolean {
    const { store } = this;
    const more = store.arena.releaseToSystem() || store.snapshotScan.settle(maxElements);
    if (store.lazyFree.empty) return more;
    // If the arena holds nothing else, release all of it at once.
    const isEmpty = store.index.size === 0 && store.stagedIndex === null;
    if (isEmpty && store.undo.empty && !store.snapshotScan.active) {
      store.resetArena();
      this.#compaction.stop();
      return store.arena.releaseToSystem();
    }
    return store.lazyFree.freeSlice(maxElements) || more;
  }

  /** The next expiry time of a key or hash field, in milliseconds since the epoch; Infinity if there is none. */
  get nextExpiryMs(): number {
    const { heap } = this.store.index;
    return heap.size === 0 ? Infinity : heap.timeAt(0);
  }

  /** Moves about `maxElements` keys and elements out of sparse slabs. Returns true if work remains. */
  compactSlice(maxElements: number): boolean {
    return this.#compaction.slice(maxElements);
  }
}
