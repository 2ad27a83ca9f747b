/**
 * Turns the changes of a primary's keyspace into the events of its captures (docs/internals/change-capture.md). It
 * finds changed keys in the recorded effects, so no command can bypass it.
 *
 * Invariants: {@link Captures.flush} runs before a batch closes and after any rollback, so a change and its event are
 * committed together. Events are never rolled back, except at a step-down, which ends all captures on this member.
 */
import { ByteRange } from '#base/byte-range.ts';
import { slotOfKey } from '#base/slot.ts';
import type { ChangeOp } from '#base/capture/limits.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import { clientNameStart, endOfTables, firstTableOf } from '#storage/keyspace/databases.ts';
import { EFFECT, isKeyEffect } from '#storage/keyspace/effects/effects.ts';
import { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { TYPE_STREAM } from '#storage/keyspace/record.ts';
import type { CaptureHooks } from '#storage/keyspace/store.ts';
import { Capture } from './capture.ts';
import { Changes, EVENT_BYTES } from './changes.ts';
import { PartitionKeys } from './keys.ts';
import type { CaptureShard, KeyspaceParts } from './parts.ts';
import { ReservedNames } from './reserved-names.ts';
import type { CaptureStream } from './stream.ts';

/** The events of one unit may take this share of its log record, apart from their values. */
const RECORD_SHARE = 1 / 4;

type KeyVisitor = (bytes: Uint8Array, start: number, end: number, op: number) => void;

export class Captures implements CaptureHooks {
  readonly reserved: ReservedNames;
  definitions: readonly CaptureDefinition[] = [];
  /** Empty unless this member is a primary that accepts writes. */
  all: readonly Capture[] = [];
  /** Those without a name collision. A bit mask of captures refers to this order. */
  active: readonly Capture[] = [];
  /** The part of `maxmemory` that the captures have reserved and do not use yet. */
  unusedBytes = 0;
  /** Keys of a removed capture may need {@link cleanUp}. */
  needsCleanUp = false;
  /** A colliding key may be gone, so the captures should be configured again. */
  needsReload = false;
  /** The running command has room for the events of its keys. */
  isAdmitted = false;
  isInUnit = false;
  readonly #parts: KeyspaceParts;
  readonly #changes: Changes;
  readonly #effects = new EffectReader();
  readonly #key = new ByteRange();
  /** The streams whose groups the unit has changed. */
  readonly #acknowledged: CaptureStream[] = [];
  #shard: CaptureShard | null = null;
  /** The mask of the captures with `whenFull: Refuse`. */
  #refusing = 0;
  #maxUnitBytes = 0;
  /** An upper bound for the events that the unit's commands cause in these captures, and the last key in it. */
  #admittedBytes = 0;
  #admittedHash = 0;
  /** The effects of this batch have their events up to this offset. */
  #batch = 0;
  #flushedBytes = 0;

  constructor(parts: KeyspaceParts) {
    this.#parts = parts;
    this.reserved = new ReservedNames(parts);
    this.#changes = new Changes(parts);
    parts.store.onUnusualKey = (record) => {
      const { bytes, start, end } = this.#clientKeyOf(record);
      if (!this.reserved.noteKey(bytes, start, end)) return;
      // No offset was kept up to date while no name was reserved.
      if (!this.isInUse) this.#batch = 0;
      this.needsCleanUp = true;
      this.#namesChanged();
    };
  }

  /** Some names are reserved. Otherwise no other member of this class needs to be used. */
  get isInUse(): boolean {
    return this.#parts.store.captures !== null;
  }

  /** Replaces the definitions. Events are created only with a `shard`. Call it between units. */
  configure(definitions: readonly CaptureDefinition[], shard: CaptureShard | null): void {
    const parts = this.#parts;
    const names = definitions.map(({ name }) => this.reserved.add(name));
    this.definitions = definitions;
    this.#shard = shard;
    this.all =
      shard === null ? [] : definitions.map((one, at) => new Capture(parts, shard, names[at], one));
    this.active = this.all.filter(({ collidingKey }) => collidingKey === '');
    this.#refusing = this.active.reduce(
      (mask, { refusesWhenFull }, at) => mask | (Number(refusesWhenFull) << at),
      0,
    );
    this.#maxUnitBytes = ((shard?.writeBytes ?? 0) * RECORD_SHARE) / (this.active.length || 1);
    this.needsCleanUp = true;
    this.needsReload = false;
    this.#namesChanged();
    this.#endUnit();
  }

  /** Predicts {@link unusedBytes} for captures that have not started. Events in outboxes make it too high. */
  predictUnusedBytes(): number {
    const { databaseMap, store, streams } = this.#parts;
    const db = databaseMap.physicalDbOf(0);
    return this.definitions.reduce((sum, { name, maxBytes, partitions }) => {
      let bytes = maxBytes;
      for (let partition = 0; partition < partitions; partition++) {
        const record = new PartitionKeys(db, name, partition).stream.locate(store);
        if (record === 0 || store.records.typeOf(record) !== TYPE_STREAM) continue;
        streams.open(record);
        bytes -= streams.entryBytes;
      }
      return sum + Math.max(0, bytes);
    }, 0);
  }

  slotsChanged(): void {
    for (const capture of this.all) capture.loadSlots();
    this.needsReload ||= this.all.some(({ collidingKey }) => collidingKey !== '');
    this.needsCleanUp = true;
    this.#measure();
  }

  /**
   * Ends the streams and deletes the internal keys of captures that are no longer defined. Call it in {@link write}.
   */
  cleanUp(): void {
    const shard = this.#shard;
    if (shard === null) return;
    for (const name of this.reserved.all) {
      const definition = this.definitions.find((one) => one.name === name.text);
      this.reserved.cleanUp(name, definition?.partitions ?? 0, shard);
    }
    this.needsCleanUp = false;
    this.#namesChanged();
  }

  /** Runs changes to the captures' own keys, which cause neither events nor keyspace notifications. */
  write<T>(change: () => T): T {
    const { store } = this.#parts;
    const { classes } = store.events;
    this.flush(false);
    store.admitted.end();
    store.events.classes = 0;
    const result = change();
    store.events.classes = classes;
    this.#endUnit();
    return result;
  }

  /** Returns a capture with `whenFull: Refuse` that has no room for a change of the client's key, or null. */
  findFull(bytes: Uint8Array, start: number, end: number): Capture | null {
    const mask = this.#refusing === 0 ? 0 : this.#maskOf(bytes, start, end) & this.#refusing;
    if (mask === 0) return null;
    const slot = slotOfKey(bytes, start, end);
    for (let at = 0; at < this.active.length; at++)
      if ((mask & (1 << at)) !== 0 && !this.active[at].hasRoom(slot)) return this.active[at];
    return null;
  }

  /** Counts a key that a command may change. Returns false if the unit has too many for a capture that refuses. */
  admit(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#refusing === 0 || (this.#maskOf(bytes, start, end) & this.#refusing) === 0)
      return true;
    const hash = this.#parts.store.prefetcher.hashOf(bytes, start, end);
    if (hash !== this.#admittedHash) this.#admittedBytes += EVENT_BYTES + end - start;
    this.#admittedHash = hash;
    return this.#admittedBytes <= this.#maxUnitBytes;
  }

  /** Returns true if the database has the streams of a capture, or a captured key. It may visit all of its keys. */
  usesDatabase(physicalDb: number): boolean {
    const { databaseMap, store } = this.#parts;
    if (this.definitions.length === 0) return false;
    if (physicalDb === databaseMap.physicalDbOf(0)) return true;
    for (let table = firstTableOf(physicalDb); table < endOfTables(physicalDb); table++) {
      store.table.begin(store.index.rootOf(table));
      for (let record = store.table.next(); record !== 0; record = store.table.next()) {
        const { bytes, start, end } = this.#clientKeyOf(record);
        if (this.#maskOf(bytes, start, end) !== 0) return true;
      }
    }
    return false;
  }

  mayExpire(record: number): boolean {
    if (this.isAdmitted) return true;
    const { bytes, start, end } = this.#clientKeyOf(record);
    const isLarge = this.#changes.bytes + EVENT_BYTES + end - start > this.#maxUnitBytes;
    if (isLarge && this.#changes.count > 0) return this.#maskOf(bytes, start, end) === 0;
    return this.findFull(bytes, start, end) === null;
  }

  mayEvict(record: number): boolean {
    const { bytes, start, end } = this.#clientKeyOf(record);
    return this.reserved.find(bytes, start, end) === null && this.mayExpire(record);
  }

  beforeRemoval(op: ChangeOp, isEmptied: boolean): void {
    const { bytes, start, end } = this.#clientKeyOf(this.#parts.store.record);
    this.#add(op, this.#maskOf(bytes, start, end), isEmptied);
  }

  rolledBack(): void {
    this.#changes.rollBack(this.#parts.store.effects.length);
  }

  /** Adds a `read` event for the existing key located last. */
  addRead(capture: Capture): void {
    this.#changes.add('read', 1 << this.active.indexOf(capture), capture.maxNewBytes);
  }

  flushOutsideUnit(): void {
    if (!this.isInUnit) this.flush(false);
  }

  /**
   * Creates the events of all changes since the last call, and ends the unit.
   * @param isUnit false if each change stands alone.
   */
  flush(isUnit: boolean): void {
    const { store } = this.#parts;
    const changes = this.#changes;
    const start = this.#batch === store.openBatch ? this.#flushedBytes : 0;
    const end = store.effects.length;
    this.isInUnit = false;
    this.isAdmitted = false;
    this.#admittedBytes = 0;
    if (start === end && changes.count === 0) return;
    if (store.recording) {
      const { classes } = store.events;
      store.events.classes = 0;
      changes.endRemovals();
      this.#forEachKey(start, end, this.#addChanged);
      if (this.#acknowledged.length > 0) this.#trimAcknowledged();
      const skipped = changes.bytes > this.#maxUnitBytes ? ~this.#refusing : 0;
      if (skipped !== 0) this.#skip(start, end, skipped);
      for (let at = 0; at < this.active.length && changes.count > 0; at++)
        if ((skipped & (1 << at)) === 0) this.active[at].emit(changes, 1 << at, isUnit);
      store.events.classes = classes;
    }
    this.#endUnit();
  }

  #forEachKey(start: number, end: number, visit: KeyVisitor): void {
    const effect = this.#effects;
    const { bytes } = this.#parts.store.effects;
    effect.open(bytes, start, end);
    while (effect.next()) {
      const { op } = effect;
      this.needsCleanUp ||= op === EFFECT.flushAll || op === EFFECT.dropSlot;
      if (!isKeyEffect(op)) continue;
      if (op !== EFFECT.copy) visit(bytes, effect.keyStart, effect.keyEnd, op);
      if (op !== EFFECT.copy && op !== EFFECT.rename) continue;
      effect.openOperands();
      effect.readBytes();
      visit(bytes, effect.valueStart, effect.valueEnd, op);
    }
  }

  readonly #addChanged: KeyVisitor = (bytes, start, end, op) => {
    const nameStart = clientNameStart(bytes, start, end);
    const mask = this.#maskOf(bytes, nameStart, end);
    if (mask === 0) this.#noteReserved(bytes, nameStart, end, op);
    else if (this.#parts.store.locateKeyUnchecked(bytes, start, end) !== 0) this.#add('set', mask);
  };

  /** Reacts to a client's change of a reserved key: an acknowledgment, or the removal of a key that no capture uses. */
  #noteReserved(bytes: Uint8Array, start: number, end: number, op: number): void {
    const name = this.reserved.find(bytes, start, end);
    if (name === null) return;
    const { kind } = this.reserved;
    for (let at = 0; at < this.active.length; at++) {
      const { streams } = this.active[at];
      const isStream = this.active[at].name === name && kind >= 0 && kind < streams.length;
      if (isStream && !this.#acknowledged.includes(streams[kind]))
        this.#acknowledged.push(streams[kind]);
    }
    if (op !== EFFECT.delete && op !== EFFECT.expired && op !== EFFECT.rename) return;
    this.needsCleanUp = true;
    this.needsReload = true;
  }

  /** Whether these streams are full must be known before the next command. */
  #trimAcknowledged(): void {
    for (let stream = this.#acknowledged.pop(); stream; stream = this.#acknowledged.pop()) {
      stream.mayTrim = true;
      if (stream.isCurrent && stream.needsTrim) stream.trim();
    }
  }

  #add(op: ChangeOp, captures: number, isEmptied = false): void {
    const isLarge = this.#changes.bytes > this.#maxUnitBytes;
    const mask = isLarge ? captures & this.#refusing : captures;
    if (mask === 0) return;
    let maxBytes = -1;
    for (let at = 0; at < this.active.length; at++) {
      const { maxNewBytes, maxOldBytes } = this.active[at];
      if ((mask & (1 << at)) !== 0)
        maxBytes = Math.max(maxBytes, op === 'set' ? maxNewBytes : maxOldBytes);
    }
    this.#changes.add(op, mask, maxBytes, isEmptied);
  }

  /** Records gaps instead of events. It collects the slots first, because new effects may move the old ones. */
  #skip(start: number, end: number, captures: number): void {
    const bySlot = new Map<number, number>();
    this.#forEachKey(start, end, (bytes, keyStart, keyEnd) => {
      const nameStart = clientNameStart(bytes, keyStart, keyEnd);
      const slot = slotOfKey(bytes, nameStart, keyEnd);
      bySlot.set(slot, (bySlot.get(slot) ?? 0) | this.#maskOf(bytes, nameStart, keyEnd));
    });
    for (const [at, capture] of this.active.entries())
      for (const [slot, mask] of bySlot)
        if ((mask & captures & (1 << at)) !== 0) capture.skip(slot);
  }

  /** Returns the captures that select a client's key. */
  #maskOf(bytes: Uint8Array, start: number, end: number): number {
    let mask = 0;
    for (let at = 0; at < this.active.length; at++)
      if (this.active[at].matches(bytes, start, end)) mask |= 1 << at;
    return mask === 0 || this.reserved.find(bytes, start, end) !== null ? 0 : mask;
  }

  #clientKeyOf(record: number): ByteRange {
    const key = this.#key;
    this.#parts.store.records.keyOf(record, key);
    key.start = clientNameStart(key.bytes, key.start, key.end);
    return key;
  }

  #endUnit(): void {
    const { store } = this.#parts;
    this.#changes.clear();
    this.#batch = store.openBatch;
    this.#flushedBytes = store.effects.length;
    this.#measure();
    store.forget();
  }

  #measure(): void {
    this.unusedBytes = 0;
    for (let at = 0; at < this.active.length; at++) this.unusedBytes += this.active[at].unusedBytes;
  }

  #namesChanged(): void {
    this.#parts.store.captures = this.reserved.all.length > 0 ? this : null;
  }
}
