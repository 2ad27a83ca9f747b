/**
 * Holds the state of the keyspace and finds, creates, replaces and removes records. It updates everything that depends
 * on a change: expiry, key counts, watched keys, the digest cache, the snapshot in progress, hazards and undo data. The
 * API of each value type (types/<name>/api.ts) writes the effect of the change.
 *
 * The store has a current key: the one that `locate` looked up last, which `record`, `slot` and `hash` identify. A
 * change applies to that key, so reading and then changing a key needs only one lookup. Call `beforeChange` before a
 * record or its collection changes, so that a snapshot in progress can save the old state.
 *
 * Invariants: a record is in the hash table of its key's slot or database (databases.ts); no collection except a stream
 * is empty; every recorded change has undo data as long as its batch is undoable.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { copyBytes, sameBytes, viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import type { ChangeOp } from '#base/capture/limits.ts';
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { Table } from '#storage/data/table.ts';
import { AdmittedKeys } from './admitted-keys.ts';
import { MARK_WORD } from './databases.ts';
import { Digest } from './digest/digest.ts';
import { Conflicts } from './effects/conflicts.ts';
import { EFFECT, EffectWriter } from './effects/effects.ts';
import { Hazards } from './effects/hazards.ts';
import { UndoLog } from './effects/undo-log.ts';
import { defaultLimits } from './encodings.ts';
import { type KeyEvent, KeyEvents } from './key-events.ts';
import {
  FOLLOWING,
  FUNCTIONS,
  INDEX_CATALOG,
  Libraries,
  NO_LIBRARIES,
  SCRIPTS,
} from './libraries.ts';
import { AccessTimes } from './memory/access-times.ts';
import { removeDroppedFromHeap } from './memory/dropped-expiry.ts';
import { moveSchedule, scheduleFields, scheduleKey, unschedule } from './memory/expiry-schedule.ts';
import { LazyFree } from './memory/lazy-free.ts';
import { MemoryUse } from './memory/memory-use.ts';
import { Prefetcher } from './prefetch.ts';
import {
  type CollectionType,
  ENCODING_SHIFT,
  ENCODING_TIMED,
  EPOCH_SHIFT,
  EXTENDED_TAG,
  HEADER_BYTES,
  KEY_TIME_AT,
  PREFIX_BYTES,
  ROOT_BYTES,
  tagOf,
  TIMED_BYTES,
  TYPE_HASH,
  type ValueType,
} from './record.ts';
import { Records } from './records.ts';
import { SlotIndex } from './slot-index.ts';
import { Stubs } from './tier/stub.ts';
import { Tier, type TierOptions } from './tier/tier.ts';
import { LargeValues } from './transfer/large-values.ts';
import { RecordReader } from './transfer/record-reader.ts';
import { SnapshotScan } from './transfer/snapshot-scan.ts';
import { DECLARATIONS } from './types/declarations.ts';
import type { TypeStore } from './types/type-store.ts';
import { Values } from './values.ts';
import type { Watches } from './watches.ts';

/** The lookup of an absent key is cached within a command if the key is at most this long. */
const MAX_CACHED_KEY_BYTES = 64;
const NONE = new Uint8Array(0);

/** The first four bytes of `__changes__:`. */
const CAPTURE_WORD = 0x68635f5f;

/** The calls that change capture needs while keys change (capture/captures.ts). */
export interface CaptureHooks {
  /** The key located last is about to be removed. Its value may be loaded. */
  beforeRemoval(op: ChangeOp, isEmptied: boolean): void;
  /** Both return false if the removal must wait, because there is no room for its event. */
  mayExpire(record: number): boolean;
  mayEvict(record: number): boolean;
  /** Creates the events of the changes so far, unless a unit is running. */
  flushOutsideUnit(): void;
  /** A savepoint has cut the recorded effects. */
  rolledBack(): void;
}

export class Store implements TypeStore {
  readonly hashSeed: readonly [number, number];
  readonly arena: Arena;
  readonly records: Records;
  readonly stubs: Stubs;
  /** Null without data tiering. */
  readonly tier: Tier | null;
  readonly accessTimes: AccessTimes;
  readonly table: Table;
  readonly values: Values;
  /** Reads records without disturbing the cursors that commands use. */
  readonly reader: RecordReader;
  readonly limits = defaultLimits();
  readonly hazards = new Hazards();
  readonly admitted = new AdmittedKeys();
  readonly conflicts = new Conflicts();
  watches: Watches;
  readonly events = new KeyEvents();
  /** The large values that the running snapshot scan is emitting. */
  readonly large: LargeValues = new LargeValues(this);
  readonly lazyFree: LazyFree;
  readonly undo: UndoLog;
  readonly prefetcher: Prefetcher;
  digest: Digest;
  readonly memory: MemoryUse;
  readonly libraries = new Libraries(this, FUNCTIONS);
  readonly scripts = new Libraries(this, SCRIPTS);
  readonly indexCatalog = new Libraries(this, INDEX_CATALOG);
  readonly following = new Libraries(this, FOLLOWING);
  /** All replicated content that belongs to no slot. */
  readonly slotless = [this.libraries, this.scripts, this.indexCatalog, this.following];
  readonly snapshotScan: SnapshotScan;
  /** Encoded effects since the shard last took them. */
  readonly effects = new ByteWriter(4096);
  readonly recorder = new EffectWriter(this.effects);
  index: SlotIndex;
  /**
   * The index of the staged keys (transfer/staged-keys.ts), or null if there are none. While staged keys are being
   * changed, the two indexes are swapped and this is the main one.
   */
  stagedIndex: SlotIndex | null = null;
  /** Whether effects are recorded; true on a primary. */
  recording = true;
  /** Whether changed keys become hazards. False if replies do not wait for commits. */
  notesHazards = true;
  awaitedBatch = 0;
  /** Shard time, in milliseconds since the Unix epoch. */
  nowMs = 0;
  /** The running unit applies the changes of a followed database. */
  isReplicating = false;
  /** Null unless a change capture has reserved key names. */
  captures: CaptureHooks | null = null;
  /** Is called for each new record whose key may belong to a change capture. */
  onUnusualKey: (record: number) => void = () => {};

  // The following fields describe the key located last.
  /** 0 if the key does not exist. */
  record = 0;
  slot = 0;
  hash = 0;
  /** The key's encoding, set by {@link openForChange}. */
  encoding = 0;
  /** Whether the change must record undo data, set by {@link openForChange}. */
  keeping = false;

  #openBatch = 1;
  #keyBytes: Uint8Array = NONE;
  #keyStart = 0;
  #keyEnd = 0;
  /** A reusable range that points to a record's key in the arena. */
  readonly #ownKey = new ByteRange();
  readonly #wokenKey = new ByteRange();
  readonly #absentKey = new DataView(new ArrayBuffer(MAX_CACHED_KEY_BYTES));

  constructor(
    hashSeed: readonly [number, number],
    watches: Watches,
    arena: Arena,
    tier: TierOptions | null = null,
  ) {
    this.hashSeed = hashSeed;
    this.arena = arena;
    this.stubs = new Stubs(arena);
    this.records = new Records(arena);
    this.accessTimes = new AccessTimes(arena);
    this.watches = watches;
    this.table = new Table(arena, PREFIX_BYTES, hashSeed);
    this.values = new Values(arena, hashSeed, DECLARATIONS);
    this.reader = new RecordReader(arena, new Values(arena, hashSeed, DECLARATIONS));
    this.index = new SlotIndex(arena, this.table);
    this.memory = new MemoryUse(this);
    this.lazyFree = new LazyFree(this);
    this.undo = new UndoLog(this.lazyFree, arena);
    this.prefetcher = new Prefetcher(arena, this.table);
    this.digest = new Digest(this);
    this.snapshotScan = new SnapshotScan(this);
    this.tier = tier === null ? null : new Tier(this, tier);
  }

  /** Keys and fields with an earlier expiry time have expired. Replicated changes see none as expired. */
  get expiryCutoffMs(): number {
    return this.isReplicating ? 0 : this.nowMs;
  }

  get openBatch(): number {
    return this.#openBatch;
  }

  set openBatch(batch: number) {
    this.#openBatch = batch;
    this.undo.openBatch(batch);
  }

  /** Invalidates the cached lookup, because the key's bytes or records have moved. */
  forget(): void {
    this.#keyBytes = NONE;
  }

  // Lookups

  /**
   * Locates the key bytes[start, end), expired or not, and returns its record, or 0 if it does not exist. Throws if the
   * key is not admitted for the running command (admitted-keys.ts). A cold value is loaded.
   */
  locate(bytes: Uint8Array, start: number, end: number): number {
    this.admitted.check(bytes, start, end);
    return this.locateUnchecked(bytes, start, end);
  }

  /** As {@link locate}, for a key that the keyspace itself chose. */
  locateUnchecked(bytes: Uint8Array, start: number, end: number): number {
    const record = this.locateKeyUnchecked(bytes, start, end);
    return this.tier === null ? record : this.loadLocated();
  }

  /** Loads the value of the key located last if it is cold, and returns its record. */
  loadLocated(): number {
    const { tier, record } = this;
    if (tier === null || record === 0 || !this.stubs.isStub(record)) return record;
    this.record = tier.load(record, this.index, this.slot, this.hash);
    return this.record;
  }

  /** As {@link locate}, for a caller that needs no value: the record may be a stub. */
  locateKey(bytes: Uint8Array, start: number, end: number): number {
    this.admitted.check(bytes, start, end);
    return this.locateKeyUnchecked(bytes, start, end);
  }

  /** As {@link locateKey}, for a key that the keyspace itself chose, such as a watched, expired or evicted key. */
  locateKeyUnchecked(bytes: Uint8Array, start: number, end: number): number {
    if (bytes === this.#keyBytes && start === this.#keyStart && end === this.#keyEnd) {
      if (this.#isSame(bytes, start, end)) return this.record;
    }
    const slot = this.prefetcher.slotOf(bytes, start, end);
    const hash = this.prefetcher.hashOf(bytes, start, end);
    const record = this.table.find(this.index.rootOf(slot), bytes, start, end, hash);
    this.slot = slot;
    this.hash = hash;
    this.record = record;
    this.#remember(bytes, start, end);
    return record;
  }

  /** Makes a record in this slot's table the key located last. */
  goTo(record: number, slot: number): void {
    const key = this.#ownKey;
    this.records.keyOf(record, key);
    this.#keyBytes = NONE;
    this.record = record;
    this.slot = slot;
    this.hash = this.table.hashOf(key.bytes, key.start, key.end);
  }

  /** Locates the key and returns the root of its collection, or 0 if the key does not exist. */
  locateRoot(bytes: Uint8Array, start: number, end: number): number {
    const record = this.locate(bytes, start, end);
    return record === 0 ? 0 : this.records.rootOf(record);
  }

  /** True if the bytes still hold the key that was located. The buffer may have been overwritten since. */
  #isSame(bytes: Uint8Array, start: number, end: number): boolean {
    const { record } = this;
    const view = viewOf(bytes);
    if (record === 0) return sameBytes(this.#absentKey, 0, view, start, end - start);
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    if (this.arena.words[chunk][at + 2] !== end - start) return false;
    return sameBytes(this.arena.views[chunk], (at << 2) + HEADER_BYTES, view, start, end - start);
  }

  #remember(bytes: Uint8Array, start: number, end: number): void {
    this.#keyBytes = bytes;
    this.#keyStart = start;
    this.#keyEnd = end;
    if (this.record !== 0) return;
    if (end - start > MAX_CACHED_KEY_BYTES) {
      this.#keyBytes = NONE;
      return;
    }
    copyBytes(this.#absentKey, 0, viewOf(bytes), start, end - start);
  }

  /** When a record expires, in milliseconds since the Unix epoch; 0 for never. */
  expiryOf(record: number): number {
    const heapPosition = this.records.heapPositionOf(record);
    if (heapPosition === 0) return 0;
    if (this.records.isTimed(record)) return this.records.timeOf(record, KEY_TIME_AT);
    return this.index.heap.timeAt(heapPosition - 1);
  }

  // Changing collections

  /**
   * Locates the key for a change and returns the root of its collection. Creates an empty one if the key does not
   * exist.
   */
  openForChange(key: Uint8Array, start: number, end: number, type: CollectionType): number {
    const record = this.locate(key, start, end);
    if (record === 0) return this.#makeCollection(key, start, end, type);
    this.beforeChange();
    invariant(this.records.typeOf(record) === type, 'a change fits the type of its key');
    return this.records.rootOf(record);
  }

  /** Must be called before the record located last is changed. */
  beforeChange(): void {
    const { record } = this;
    this.encoding = this.records.encodingOf(record);
    this.keeping = this.recording && this.undo.possible;
    this.undo.encoding = this.encoding;
    if (this.snapshotScan.active) this.snapshotScan.beforeChange(record);
  }

  /** Like {@link changedKey}, after a change to the collection of the key located last. `root` is its new root. */
  changed(root: number): boolean {
    const { record } = this;
    this.records.setRootOf(record, root);
    this.accessTimes.touch(record);
    return this.changedKey();
  }

  /** Like {@link changed}, but does not notify watchers or blocked clients. Used for a stream's consumer groups. */
  changedSilently(root: number): boolean {
    this.records.setRootOf(this.record, root);
    this.accessTimes.touch(this.record);
    this.digest.markKey(this.slot, this.hash);
    return this.note();
  }

  /** Sets the encoding of the record located last. Call {@link beforeChange} first. */
  setEncoding(encoding: number): void {
    if (encoding === this.encoding) return;
    this.records.setEncodingOf(this.record, encoding);
    this.encoding = encoding;
  }

  #makeCollection(key: Uint8Array, start: number, end: number, type: CollectionType): number {
    const root = this.values.create(type);
    this.insert(this.makeCollectionRecord(key, start, end, type, 0, root));
    this.keepAbsence(key, start, end);
    this.encoding = 0;
    this.keeping = false;
    return root;
  }

  // Changing records

  /** Allocates an unlinked record, without expiry, for a new collection. */
  makeCollectionRecord(
    key: Uint8Array,
    start: number,
    end: number,
    type: CollectionType,
    encoding: number,
    root: number,
  ): number {
    const { extraWords } = DECLARATIONS[type];
    const isTimed = type === TYPE_HASH && (encoding & ENCODING_TIMED) !== 0;
    const valueBytes = isTimed ? TIMED_BYTES : ROOT_BYTES * (1 + extraWords.length);
    const typeBytes = tagOf(type) === EXTENDED_TAG ? 1 : 0;
    const record = this.makeRecord(key, start, end, type, encoding, valueBytes + typeBytes, 0);
    if (typeBytes > 0) this.records.setExtendedTypeOf(record, type);
    this.records.setRootOf(record, root);
    if (isTimed) this.records.clearTimes(record);
    for (let i = 0; i < extraWords.length; i++) {
      this.records.setExtraWordOf(record, i, extraWords[i]);
    }
    return record;
  }

  /**
   * Allocates an unlinked record without expiry. Its value is not written yet and has at least `minCapacity` bytes of
   * capacity.
   */
  makeRecord(
    key: Uint8Array,
    start: number,
    end: number,
    type: ValueType,
    encoding: number,
    valueLength: number,
    minCapacity: number,
  ): number {
    const head =
      tagOf(type) |
      (encoding << ENCODING_SHIFT) |
      (this.snapshotScan.epoch << EPOCH_SHIFT) |
      this.accessTimes.fresh;
    return this.records.make(head, key, start, end, valueLength, minCapacity);
  }

  /** Inserts a record into the index under the absent key located last. */
  insert(record: number): void {
    const { index, slot } = this;
    this.table.insert(index.rootOf(slot), this.hash, record);
    index.counts[slot]++;
    index.size++;
    this.record = record;
    const words = this.arena.words[record >>> CHUNK_SHIFT];
    const firstWord = words[((record & UNIT_MASK) << WORD_SHIFT) + (HEADER_BYTES >> 2)];
    if (firstWord === CAPTURE_WORD || firstWord === MARK_WORD) this.onUnusualKey(record);
    if (this.events.classes !== 0 && this.recording) this.#raiseNew();
  }

  /** Replaces the record located last, keeping its expiry. */
  replace(record: number): void {
    const old = this.record;
    if (this.tier !== null) this.#countCold(old, -1);
    this.table.replace(this.index.rootOf(this.slot), this.hash, old, record);
    moveSchedule(this, record);
  }

  /** Accounts for a record that enters (1) or leaves (-1) the table of the key located last. */
  #countCold(record: number, sign: number): void {
    const { stubs } = this;
    if (stubs.isStub(record)) this.index.addColdBytes(this.slot, sign * stubs.savedBytesOf(record));
  }

  /** Sets the expiry of the record located last, in milliseconds since the Unix epoch; 0 for never. */
  setExpiry(expiresAtMs: number): void {
    scheduleKey(this, expiresAtMs);
  }

  /** Like {@link setExpiry}, with undo data and an effect. The key located last is bytes[start, end). */
  changeExpiry(bytes: Uint8Array, start: number, end: number, expiresAtMs: number): void {
    this.beforeChange();
    if (this.keeping) {
      this.undo.begin(EFFECT.setExpiry, bytes, start, end);
      this.undo.float64(this.expiryOf(this.record));
      this.undo.end();
    }
    this.setExpiry(expiresAtMs);
    if (this.changedKey()) this.recorder.setExpiry(bytes, start, end, expiresAtMs);
  }

  scheduleFields(record: number, notBeforeMs: number): void {
    scheduleFields(this, record, notBeforeMs);
  }

  /**
   * Removes the existing key located last. Returns true if the caller must record the effect.
   * @param isEmptied the command removes elements one by one, so the value may be only the rest of an earlier one.
   */
  removeLocated(isEmptied = false): boolean {
    this.beforeRemoval('del', isEmptied);
    return this.#remove();
  }

  /** Must be called before the key located last ceases to exist. */
  beforeRemoval(op: ChangeOp, isEmptied = false): void {
    if (this.captures !== null && this.recording) this.captures.beforeRemoval(op, isEmptied);
  }

  #remove(): boolean {
    this.beforeChange();
    if (this.watches.mayBeWatched(this.hash)) this.#notifyWatches(false);
    const expiresAtMs = this.expiryOf(this.record);
    const record = this.takeOut();
    if (this.keeping) this.undo.keepRecord(record, expiresAtMs, this.memory.ofRecord(record));
    else this.lazyFree.releaseRecord(record);
    return this.note();
  }

  /** Removes the existing key located last because it expired or was evicted. Records `effect` and raises `event`. */
  removeFor(effect: number, event: 'expired' | 'evicted'): void {
    this.beforeRemoval(event);
    const { events, record } = this;
    if (this.recording) this.recordKey(effect);
    if (events.classes === 0) {
      this.#remove();
      return;
    }
    const key = this.#ownKey;
    this.records.keyOf(record, key);
    const name = key.bytes.slice(key.start, key.end);
    this.#remove();
    events.raise(event, name, 0, name.length);
  }

  /** Reinserts an unlinked record with this expiry, replacing any key of the same name. */
  restore(record: number, expiresAtMs: number): void {
    const key = this.#ownKey;
    this.records.keyOf(record, key);
    if (this.locateKey(key.bytes, key.start, key.end) !== 0) this.removeLocated();
    this.insert(record);
    this.snapshotScan.recordRestored(record);
    this.#countCold(record, 1);
    this.setExpiry(expiresAtMs);
    this.forget();
    this.changedKey();
  }

  /** Unlinks the record located last from the index and the heap, and returns it. */
  takeOut(): number {
    const { index, record, slot } = this;
    unschedule(this);
    if (this.tier !== null) this.#countCold(record, -1);
    this.table.remove(index.rootOf(slot), this.hash, record);
    index.counts[slot]--;
    index.size--;
    this.digest.markKey(slot, this.hash);
    this.record = 0;
    this.#keyBytes = NONE;
    return record;
  }

  /**
   * Must be called after the existing key located last has changed. Returns true if the caller must record the effect.
   */
  changedKey(): boolean {
    this.digest.markKey(this.slot, this.hash);
    if (this.watches.mayBeWatched(this.hash)) this.#notifyWatches(true);
    return this.note();
  }

  /** Raises a hazard on the key located last. Returns true if the caller must record the effect. */
  note(): boolean {
    if (!this.recording) return false;
    if (this.notesHazards) this.hazards.raise(this.hash, this.#openBatch);
    this.awaitedBatch = this.#openBatch;
    return true;
  }

  /** Writes an undo row that deletes the key, which did not exist before. */
  keepAbsence(key: Uint8Array, start: number, end: number): void {
    if (!this.recording || !this.undo.possible) return;
    this.undo.encoding = 0;
    this.undo.begin(EFFECT.delete, key, start, end);
    this.undo.end();
  }

  /**
   * Locates the next key that is due, or returns false if there is none. `record` is 0 if the key's slot was dropped.
   */
  goToDue(nowMs: number): boolean {
    const { heap } = this.index;
    if (heap.size === 0 || heap.timeAt(0) >= nowMs) return false;
    const record = heap.recordAt(0);
    this.records.keyOf(record, this.#ownKey);
    const { bytes, start, end } = this.#ownKey;
    this.forget();
    if (this.locateKeyUnchecked(bytes, start, end) === record) return true;
    this.snapshotScan.beforeChangeOfDropped(record, this.#ownKey);
    removeDroppedFromHeap(this, this.#ownKey);
    this.record = 0;
    this.forget();
    return true;
  }

  /** True if the key must not expire or be evicted, because commands that it woke in its lifetime have not run yet. */
  isKeptForWoken(record: number): boolean {
    if (!this.watches.anyChanged) return false;
    this.records.keyOf(record, this.#wokenKey);
    const deferredAtMs = this.watches.deferredAtMs(this.#wokenKey);
    const expiresAtMs = this.expiryOf(record);
    return expiresAtMs === 0 ? deferredAtMs < Infinity : deferredAtMs <= expiresAtMs;
  }

  /** Records an effect whose only operand is the key of the record located last. */
  recordKey(op: number): void {
    this.records.keyOf(this.record, this.#ownKey);
    this.recorder.begin(op, this.#ownKey.bytes, this.#ownKey.start, this.#ownKey.end);
  }

  /** Discards all keys, libraries and scripts, with their undo data. */
  clear(): void {
    this.snapshotScan.forget();
    this.undo.forget();
    for (const content of this.slotless) content.load(NO_LIBRARIES);
    this.watches.allWritten();
    this.resetArena();
    this.digest.forget();
    this.hazards.clear();
    this.effects.clear();
    this.awaitedBatch = 0;
    this.forget();
  }

  /** Releases all arena memory and creates an empty index. Nothing in the arena may be in use. */
  resetArena(): void {
    this.lazyFree.clear();
    this.large.forget();
    this.tier?.forget();
    this.arena.clear();
    this.index = new SlotIndex(this.arena, this.table);
    this.stagedIndex = null;
    this.memory.stagedChanged();
  }

  #raiseNew(): void {
    const { events } = this;
    if (!events.replacing) this.raise('new');
    events.replacing = false;
  }

  /** Raises an event on the key located last. */
  raise(event: KeyEvent): void {
    const key = this.#ownKey;
    this.records.keyOf(this.record, key);
    this.events.raise(event, key.bytes, key.start, key.end);
  }

  #notifyWatches(exists: boolean): void {
    const key = this.#ownKey;
    this.records.keyOf(this.record, key);
    const { observer } = this.watches;
    if (observer !== null) {
      observer.keyChanged(key, this.hash, exists ? this.records.valueTypeOf(this.record) : null);
      if (this.watches.isOnlyObserved(this.hash)) return;
    }
    if (exists) this.watches.written(key.bytes, key.start, key.end);
    else this.watches.removed(key.bytes, key.start, key.end);
  }
}
