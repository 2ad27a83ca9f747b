/**
 * The keyspace as its shard sees it: time, what is recorded, what is committed, what is undone, and the work that
 * is done in slices. What commands see is added by `keyspace.ts`.
 */
import type { ByteWriter } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { AdmittedKeys } from './admitted-keys.ts';
import { PLACES_TABLE } from './databases.ts';
import { DigestPass } from './digest/digest-pass.ts';
import { EffectApplier } from './effects/applier.ts';
import type { Conflicts } from './effects/conflicts.ts';
import { Savepoint } from './effects/savepoint.ts';
import type { EncodingLimits } from './encodings.ts';
import type { KeyEvents } from './key-events.ts';
import type { Libraries } from './libraries.ts';
import { Compaction } from './memory/compaction.ts';
import { Eviction } from './memory/eviction.ts';
import { countOf, dropGivenAway } from './memory/flush.ts';
import { SlotSizes } from './memory/slot-sizes.ts';
import { NewValue } from './new-value.ts';
import { Store } from './store.ts';
import { Loader } from './transfer/loader.ts';
import { SlotCopy } from './transfer/slot-copy.ts';
import type { Walk } from './transfer/snapshot-scan.ts';
import { Aside } from './transfer/staged-keys.ts';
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

/** Keys that one command evicts: a fraction of a millisecond. What it leaves, the next commands and slices evict. */
const MOST_EVICTED = 200;
/** The same when values come that are much larger than those that go. */
const MOST_EVICTED_FAR_OVER = 2000;
const FAR_OVER = 1.0625;

export class KeyspaceCore {
  role: 'primary' | 'replica' = 'primary';
  /** Counts since start: accesses that found their key or did not, keys deleted for their expiry, or for room. */
  readonly statistics = { hits: 0, misses: 0, expired: 0, evicted: 0 };
  /** How often it has gone back: changes were undone, or all was forgotten to be read anew. */
  rewinds = 0;
  readonly hashes: Hashes;
  readonly lists: Lists;
  readonly sets: Sets;
  readonly sortedSets: SortedSets;
  readonly streams: Streams;
  readonly streamGroups: StreamGroups;
  /** Which keys go at `maxmemory`. */
  readonly eviction: Eviction;
  /** For a value that comes as a whole. */
  readonly newValue: NewValue;
  /** Keys that another shard is handing over to this one. */
  readonly staged: Aside;
  readonly #savepoint: Savepoint;
  protected readonly strings: Strings;
  protected readonly watches = new Watches();
  protected readonly store: Store;
  readonly #types: TypeInstances;
  readonly #applier: EffectApplier;
  readonly #compaction: Compaction;

  /** @param hashSeed two 32-bit integers that clients cannot know; the same on all members. */
  constructor(hashSeed: readonly [number, number]) {
    const store = new Store(hashSeed, this.watches);
    this.store = store;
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
    this.staged = new Aside(store, this.#applier);
    this.#savepoint = new Savepoint(store, this.#undoRow);
  }

  /** The API of a value type. The APIs of the Redis types are also fields, which saves their commands this lookup. */
  apiOf<Api>(declaration: ValueDeclaration<Api>): Api {
    return this.#types.apiOf(declaration);
  }

  /** Shard time in milliseconds since the epoch, set before each run; never goes back. */
  get nowMs(): number {
    return this.store.nowMs;
  }

  set nowMs(value: number) {
    this.store.nowMs = value;
    this.store.accessTimes.nowSeconds = Math.floor(value / 1000);
  }

  /** Effects are recorded; true on a primary. */
  get recording(): boolean {
    return this.store.recording;
  }

  set recording(value: boolean) {
    this.store.recording = value;
  }

  /** Whether changed keys become hazards, so that {@link awaitedBatch} covers what others have changed (rule W2). */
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

  /** Libraries of functions. */
  get libraries(): Libraries {
    return this.store.libraries;
  }

  /** What happens to keys, for whoever listens. */
  get events(): KeyEvents {
    return this.store.events;
  }

  /** Encoded effects since the shard last took them; the shard clears it. */
  get effects(): ByteWriter {
    return this.store.effects;
  }

  /** The log index that effects made now will have. */
  get openBatch(): number {
    return this.store.openBatch;
  }

  set openBatch(index: number) {
    this.store.openBatch = index;
  }

  /** The highest index that what was read or changed since {@link beginCommand} depends on; 0 for none. */
  get awaitedBatch(): number {
    return this.store.awaitedBatch;
  }

  set awaitedBatch(index: number) {
    this.store.awaitedBatch = index;
  }

  /** Keys, those past their time but not deleted yet included (as DBSIZE counts). */
  get size(): number {
    const { index } = this.store;
    return index.size - index.counts[PLACES_TABLE];
  }

  /** Keys that have an expiry. */
  get expiringCount(): number {
    return this.store.index.expiringCount;
  }

  /** How long keys with an expiry will live on average, estimated from some. */
  get averageTtlMs(): number {
    return Math.max(0, Math.round(this.store.index.heap.meanTime() - this.nowMs));
  }

  /** The memory that keys and values take, in bytes: what `maxmemory` is about. */
  get memoryBytes(): number {
    return this.store.memory.usedBytes;
  }

  /** With what is deleted and not freed yet. */
  get heldBytes(): number {
    return this.store.memory.heldBytes;
  }

  /** Records that were moved to give memory back. */
  get compactionMoves(): number {
    return this.#compaction.moves;
  }

  /** Do keys and values take no more than `limitBytes`? May free what is out of use; not while a command runs. */
  isWithin(limitBytes: number): boolean {
    return this.store.memory.isWithin(limitBytes);
  }

  /**
   * Evicts keys for a command that takes memory, when {@link isWithin} is false: what is missing, and no more. False
   * when the command must be refused.
   */
  evictFor(limitBytes: number): boolean {
    if (this.eviction.isOff) return false;
    const { memory } = this.store;
    const isFarOver = memory.usedBytes > limitBytes * FAR_OVER;
    const most = isFarOver ? MOST_EVICTED_FAR_OVER : MOST_EVICTED;
    return this.evictSlice(limitBytes, most) && memory.mayGoOn(limitBytes);
  }

  /** Evicts up to `most` keys while all take more than `limitBytes`; false when none is left that may go. */
  evictSlice(limitBytes: number, most: number): boolean {
    return this.eviction.slice(limitBytes, most);
  }

  /** Memory held from the system for keys and values, in bytes. */
  get reservedBytes(): number {
    return this.store.arena.reservedBytes;
  }

  /** Decide about OBJECT ENCODING, and nothing else; may be changed at any time. */
  get limits(): EncodingLimits {
    return this.store.limits;
  }

  /** To fill the keyspace, which is empty and belongs to a replica, with records from a snapshot. */
  load(): Loader {
    invariant(!this.recording && this.size === 0, 'what is loaded into is an empty replica');
    this.store.forget();
    return new Loader(this.store);
  }

  /** Hands out the keyspace as it is at one moment, in slices (snapshots). */
  get walk(): Walk {
    return this.store.walk;
  }

  /** A command or unit starts: nothing has been noted. */
  beginCommand(): void {
    this.store.awaitedBatch = 0;
    this.store.forget();
  }

  /** The keys that the running command may touch. */
  get admitted(): AdmittedKeys {
    return this.store.admitted;
  }

  /** Everything at or below `index` is committed: its hazards are over, and what was kept for it is freed. */
  committed(index: number): void {
    this.store.hazards.committed(index);
    this.store.undo.committed(index);
    this.store.libraries.committed(index);
  }

  /** Where {@link apply} and {@link load} report data that does not fit. */
  get conflicts(): Conflicts {
    return this.store.conflicts;
  }

  /** Applies the committed effects in bytes[start, end). An effect that does not fit is skipped and reported. */
  apply(bytes: Uint8Array, start: number, end: number): void {
    invariant(!this.recording, 'effects are applied where none are recorded');
    this.store.accessTimes.kept = false;
    this.#applier.apply(bytes, start, end);
    this.store.forget();
  }

  /**
   * Takes back everything that was executed with an index after this, and its hazards; the keyspace is what it was,
   * but for the order of fields in hashes. False, and nothing has changed, when too much went on for that.
   */
  undo(afterIndex: number): boolean {
    const store = this.store;
    if (!store.undo.canUndo(afterIndex)) return false;
    this.rewinds++;
    store.walk.abandon();
    const { recording } = store;
    store.recording = false;
    store.undo.takeRows(afterIndex, this.#undoRow);
    store.recording = recording;
    store.libraries.undo(afterIndex);
    store.hazards.undone(afterIndex);
    store.forget();
    return true;
  }

  /** What the running unit does from now on can be taken back, until {@link forgetSavepoint}. */
  setSavepoint(): void {
    this.#savepoint.set();
  }

  forgetSavepoint(): void {
    this.#savepoint.forget();
  }

  /** Memory that the open batch takes outside the arena: its effects and how to undo them. */
  get openBatchBytes(): number {
    return this.store.effects.length + this.store.undo.openRowBytes;
  }

  /** False when too much went on since {@link setSavepoint} for {@link goBack}. */
  get mayGoBack(): boolean {
    return this.#savepoint.reachable;
  }

  /** Takes back what the running unit has done since {@link setSavepoint}; its batch is to be logged all the same. */
  goBack(): void {
    if (this.#savepoint.goBack()) this.rewinds++;
  }

  readonly #undoRow = (bytes: Uint8Array, start: number, end: number): void => {
    this.#applier.undoRow(bytes, start, end);
  };

  /** Forgets all keys, libraries, hazards and recorded effects; nothing is logged. For a rebuild from the log. */
  clear(): void {
    this.rewinds++;
    this.store.clear();
    this.#compaction.stop();
  }

  /** 32 hexadecimal digits that depend on names, types, expiries and contents alone. */
  digest(): string {
    return this.store.digest.text();
  }

  /** As {@link digest}, of the keys in the slots from `first` to `last` alone. */
  digestOf(first: number, last: number): string {
    return this.store.digest.textOf(first, last);
  }

  /** Does in steps what {@link digestOf} these slots would have to do at once. */
  digestAhead(first: number, last: number): DigestPass {
    return new DigestPass(this.store, first, last);
  }

  /** How many keys these slots have. */
  countOf(first: number, last: number): number {
    return countOf(this.store.index, first, last + 1);
  }

  /** To be looked at in steps, between commands. */
  measureSlots(): SlotSizes {
    return new SlotSizes(this.store);
  }

  /** Copies the keys of these slots in steps: effects that make them are appended to `out`. */
  copySlots(first: number, last: number, out: ByteWriter): SlotCopy {
    return new SlotCopy(this.store, first, last, out);
  }

  /**
   * The keys in these slots belong to another shard now, and are deleted here: that is no change, and nobody can undo
   * it. Nothing uncommitted concerns them; returns how many there were.
   */
  dropSlots(first: number, last: number): number {
    return dropGivenAway(this.store, first, last);
  }

  /** Frees about so many elements of what was deleted, and gives memory back; true when there is more to do. */
  freeSlice(maxElements: number): boolean {
    const { store } = this;
    const more = store.arena.giveBack() || store.walk.settle(maxElements);
    if (store.discards.empty) return more;
    // when nothing else is in the arena, all of it can go at once
    const isEmpty = store.index.size === 0 && store.beside === null;
    if (isEmpty && store.undo.empty && !store.walk.active) {
      store.startAnew();
      this.#compaction.stop();
      return store.arena.giveBack();
    }
    return store.discards.freeSlice(maxElements) || more;
  }

  /** When the next key, or field of a hash, is past its time, in milliseconds since the epoch; Infinity for never. */
  get nextExpiryMs(): number {
    const { heap } = this.store.index;
    return heap.size === 0 ? Infinity : heap.timeAt(0);
  }

  /** Moves about so many keys and elements out of half-empty memory; true when there is more to do now. */
  compactSlice(maxElements: number): boolean {
    return this.#compaction.slice(maxElements);
  }
}
