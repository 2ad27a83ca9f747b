/**
 * Collects the changes of one execution unit, once for all captures. Removals are noted as they happen, while the old
 * value exists. The keys that remain are added at the end of the unit, with their final state.
 *
 * Invariants: removals precede all other changes; a key has at most one removal and one other change.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { type ChangeOp, MAX_UNIT_VALUE_BYTES } from '#base/capture/limits.ts';
import { clientNameStart, physicalDbOfKey } from '#storage/keyspace/databases.ts';
import { TYPE_STRING, type ValueType } from '#storage/keyspace/record.ts';
import type { KeyspaceParts } from './parts.ts';
import { type ValueForm, ValueText } from './value-text.ts';

export type EventOp = ChangeOp | 'read';

/** The size of an event without its key and value. */
export const EVENT_BYTES = 112;
/** Up to this many changes are searched in sequence, and kept for the next unit. */
const FEW = 32;

export class Change {
  op: EventOp = 'set';
  /** A bit for each capture that the key belongs to. */
  captures = 0;
  hash = 0;
  /** The slot of the client's name, in any database. */
  slot = 0;
  database = 0;
  type: ValueType = TYPE_STRING;
  expiresAtMs = 0;
  form: ValueForm = 'plain';
  /** The offsets in {@link Changes.texts}. The value follows the key. */
  keyStart = 0;
  keyEnd = 0;
  valueEnd = 0;
  /** The length of the recorded effects before the change. */
  effectsAt = 0;
  /** No later event of the unit goes to the same stream or outbox. */
  isLast = false;

  get isRemoval(): boolean {
    return this.op !== 'set' && this.op !== 'read';
  }
}

export class Changes {
  readonly texts = new ByteWriter(4096);
  /** Only the first {@link count} are in use. */
  readonly all: Change[] = [];
  count = 0;
  /** The size of the events without their values. */
  bytes = 0;
  readonly #parts: KeyspaceParts;
  readonly #valueText: ValueText;
  readonly #key = new ByteRange();
  /** The first change that may repeat the next one. */
  #first = 0;
  /** The changes from {@link #first} on by hash, if there are many. Of two keys with one hash, only one is found. */
  #byHash: Map<number, Change> | null = null;

  constructor(parts: KeyspaceParts) {
    this.#parts = parts;
    this.#valueText = new ValueText(parts, this.texts);
  }

  /**
   * Adds a change of the existing key located last, unless it repeats one.
   * @param maxValueBytes -1 if no capture needs the value.
   */
  add(op: EventOp, captures: number, maxValueBytes: number, isEmptied = false): void {
    const { store, databaseMap } = this.#parts;
    const { texts } = this;
    const key = this.#key;
    store.records.keyOf(store.record, key);
    const database = databaseMap.logicalDbOf(physicalDbOfKey(key.bytes, key.start, key.end));
    key.start = clientNameStart(key.bytes, key.start, key.end);
    if (this.count > this.#first && this.#has(store.hash, database)) return;
    const valueBytes = texts.length - (this.bytes - this.count * EVENT_BYTES);
    if (this.count === this.all.length) this.all.push(new Change());
    const change = this.all[this.count++];
    change.op = op;
    change.captures = captures;
    change.hash = store.hash;
    change.slot = store.slot < SLOT_COUNT ? store.slot : slotOfKey(key.bytes, key.start, key.end);
    change.database = database;
    change.type = store.records.valueTypeOf(store.record);
    change.expiresAtMs = store.expiryOf(store.record);
    change.effectsAt = store.effects.length;
    change.keyStart = texts.length;
    texts.view(key.view, key.start, key.end);
    change.keyEnd = texts.length;
    this.bytes += EVENT_BYTES + key.length;
    const maxBytes = Math.min(maxValueBytes, MAX_UNIT_VALUE_BYTES - valueBytes);
    if (isEmptied) change.form = 'emptied';
    else change.form = maxValueBytes < 0 ? 'size' : this.#valueText.write(change.type, maxBytes);
    change.valueEnd = texts.length;
    this.#byHash?.set(change.hash, change);
  }

  /** Ends the removals, so that a key that was removed can be added again. */
  endRemovals(): void {
    this.#first = this.count;
    this.#byHash = null;
  }

  /** Drops the removals whose effects were rolled back. */
  rollBack(effectBytes: number): void {
    while (this.count > 0 && this.all[this.count - 1].effectsAt >= effectBytes) {
      const change = this.all[--this.count];
      this.texts.length = change.keyStart;
      this.bytes -= EVENT_BYTES + change.keyEnd - change.keyStart;
      if (this.#byHash?.get(change.hash) === change) this.#byHash.delete(change.hash);
    }
  }

  clear(): void {
    this.texts.clear();
    this.count = 0;
    this.bytes = 0;
    this.endRemovals();
    if (this.all.length > FEW) this.all.length = FEW;
  }

  #has(hash: number, database: number): boolean {
    const { all, count } = this;
    if (count - this.#first <= FEW) {
      for (let at = this.#first; at < count; at++)
        if (all[at].hash === hash && this.#isKey(all[at], database)) return true;
      return false;
    }
    this.#byHash ??= new Map(all.slice(this.#first, count).map((one) => [one.hash, one]));
    const change = this.#byHash.get(hash);
    return change !== undefined && this.#isKey(change, database);
  }

  #isKey({ keyStart, keyEnd, database }: Change, wantedDatabase: number): boolean {
    const { view, start, end } = this.#key;
    if (database !== wantedDatabase || keyEnd - keyStart !== end - start) return false;
    return this.texts.hasAt(keyStart, view, start, end);
  }
}
