/**
 * The API through which commands read and change hashes. Reads apply to the open hash, which `Keyspace.find` or
 * `open` selected last. `field` and `value` point into the arena and are valid until the next change to any value. A
 * method that changes a hash takes its key, records the effect, marks the key as uncommitted (so that replies that
 * depend on it wait), and leaves that hash open.
 *
 * Fields can expire. With its first field expiry, a hash permanently gets the `ENCODING_TIMED` bit, and each of its
 * values then starts with the expiry time. Code that copies, digests or stores hashes therefore includes the times
 * automatically, and other hashes have no overhead. Reads skip expired fields; the primary soon deletes them and logs
 * the deletion (`expireFields`).
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { Prng } from '#base/prng.ts';
import type { Hash } from '#storage/data/hash/hash.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import {
  ENCODING_LARGE,
  ENCODING_TIMED,
  FIELD_PREFIX_BYTES,
  FIELD_TIME_AT,
  NEXT_TIME_AT,
  TYPE_HASH,
} from '#storage/keyspace/record.ts';
import type { Records } from '#storage/keyspace/records.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';

/** Limit on random draws when searching for an unexpired field. */
const MAX_TRIES = 100;
/** Number of fields that one step checks for expiry. */
const MAX_FIELDS_PER_STEP = 256;
/** For a hash with more fields than this, full expiry scans are at least 1 ms apart for every 100 fields. */
const MANY_FIELDS = 10_000;
const FIELDS_PER_MS = 100;
/** Bytes of key names in the effects of one step that expires fields. */
const MAX_KEY_BYTES_PER_STEP = 256 * 1024;

export class Hashes {
  /** The name of the current field. */
  readonly field: ByteRange;
  /** The value of the current field. */
  readonly value: ByteRange;
  /** The expiry time of the current field, in milliseconds since the epoch; 0 for never. */
  expiresAtMs = 0;
  /** The record of the open hash if its fields may expire, else 0. */
  #timed = 0;
  /** A buffer for a value prefixed with its expiry time. */
  readonly #prefixed = new ByteWriter();
  readonly #store: TypeStore;
  readonly #hash: Hash;

  constructor(store: TypeStore) {
    this.#store = store;
    this.#hash = store.values.hash;
    this.field = this.#hash.field;
    this.value = this.#hash.value;
  }

  /** Opens the hash of this record (`Keyspace.found`) for reading. */
  open(record: number): void {
    const { records } = this.#store;
    this.#hash.open(records.rootOf(record));
    this.opened(records.isTimed(record) ? record : 0);
  }

  /** Called after a hash was opened. `timedRecord` is its record if it has field expiry, and 0 otherwise. */
  opened(timedRecord: number): void {
    this.#timed = timedRecord;
    this.expiresAtMs = 0;
  }

  /** True if the open hash has field expiry. */
  get fieldsExpire(): boolean {
    return this.#timed !== 0;
  }

  /** Number of unexpired fields in the open hash. If any field may have expired, this scans all fields. */
  get size(): number {
    const { records, expiryCutoffMs } = this.#store;
    if (this.#timed === 0) return this.#hash.size;
    const first = records.timeOf(this.#timed, FIELD_TIME_AT);
    if (first === 0 || first >= expiryCutoffMs) return this.#hash.size;
    let size = 0;
    for (let more = this.first(); more; more = this.next()) size++;
    return size;
  }

  /** Like {@link size}, but for a large hash it may include expired fields that are not deleted yet. */
  get length(): number {
    return this.#hash.size > MANY_FIELDS ? this.#hash.size : this.size;
  }

  /** Moves to the field bytes[start, end). Returns false if it does not exist. */
  find(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#hash.find(bytes, start, end) && (this.#timed === 0 || this.#readTime())) return true;
    this.expiresAtMs = 0;
    return false;
  }

  /** Moves to the first field. Returns false if there is none. */
  first(): boolean {
    return this.#hash.first() && (this.#timed === 0 || this.#readTime() || this.next());
  }

  /** Moves to the next field, after `first` or `next`. */
  next(): boolean {
    while (this.#hash.next()) if (this.#timed === 0 || this.#readTime()) return true;
    return false;
  }

  /** Moves to a random field, chosen almost uniformly. */
  random(random: Prng): boolean {
    for (let tries = MAX_TRIES; tries > 0; tries--) {
      if (!this.#hash.random(random)) return false;
      if (this.#timed === 0 || this.#readTime()) return true;
    }
    return this.first();
  }

  /** Runs one HSCAN step: moves to about `count` fields, calls `visit` at each, and returns the next cursor. */
  scan(cursor: number, count: number, visit: () => void): number {
    if (this.#timed === 0) return this.#hash.scan(cursor, count, visit);
    return this.#hash.scan(cursor, count, () => {
      if (this.#readTime()) visit();
    });
  }

  /** Strips the expiry time from the current value. Returns false if the field has expired. */
  #readTime(): boolean {
    const { value } = this;
    this.expiresAtMs = value.view.getFloat64(value.start, true);
    value.start += FIELD_PREFIX_BYTES;
    return this.expiresAtMs === 0 || this.expiresAtMs >= this.#store.expiryCutoffMs;
  }

  /** Sets a field of the key, which must be a hash or absent. Returns true if the field is new. */
  set(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    field: Uint8Array,
    fieldStart: number,
    fieldEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): boolean {
    const store = this.#store;
    const hash = this.#hash;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_HASH);
    if ((store.encoding & ENCODING_TIMED) !== 0) {
      return this.setUntil(
        key,
        keyStart,
        keyEnd,
        field,
        fieldStart,
        fieldEnd,
        0,
        value,
        valueStart,
        valueEnd,
      );
    }
    this.opened(0);
    const isNew = !hash.seek(root, field, fieldStart, fieldEnd);
    if (store.keeping) this.#keep(key, keyStart, keyEnd, field, fieldStart, fieldEnd, isNew);
    if (store.large.any) store.large.beforeElement(root, field, fieldStart, fieldEnd);
    hash.put(field, fieldStart, fieldEnd, value, valueStart, valueEnd);
    this.#setEncoding(fieldEnd - fieldStart, valueEnd - valueStart);
    if (store.changed(hash.root)) {
      const { recorder } = store;
      recorder.begin(EFFECT.hashSet, key, keyStart, keyEnd);
      recorder.bytes(field, fieldStart, fieldEnd);
      recorder.bytes(value, valueStart, valueEnd);
    }
    return isNew;
  }

  /** Updates the OBJECT ENCODING, which depends on the longest field or value and on the number of fields. */
  #setEncoding(fieldLength: number, valueLength: number): void {
    const store = this.#store;
    if ((store.encoding & ENCODING_LARGE) !== 0) return;
    const { hashMaxListpackValue: limit, hashMaxListpackEntries } = store.limits;
    if (fieldLength > limit || valueLength > limit || this.#hash.size > hashMaxListpackEntries) {
      store.setEncoding(store.encoding | ENCODING_LARGE);
    }
  }

  /** Like {@link set}, with an expiry time for the field (0 for none). Enables field expiry for the hash. */
  setUntil(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    field: Uint8Array,
    fieldStart: number,
    fieldEnd: number,
    expiresAtMs: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): boolean {
    const store = this.#store;
    const hash = this.#hash;
    const isNewKey = store.locate(key, keyStart, keyEnd) === 0;
    this.makeTimed(key, keyStart, keyEnd);
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_HASH);
    // Undoing the first field would delete the key before its creation is undone.
    if (isNewKey) store.keeping = false;
    const isThere = hash.seek(root, field, fieldStart, fieldEnd);
    let isNew = true;
    if (isThere) {
      hash.goToSought();
      isNew = !this.#readTime();
    }
    if (store.keeping) this.#keep(key, keyStart, keyEnd, field, fieldStart, fieldEnd, !isThere);
    if (store.large.any) store.large.beforeElement(root, field, fieldStart, fieldEnd);
    const prefixed = this.#prefixed;
    prefixed.clear();
    prefixed.float64(expiresAtMs);
    prefixed.raw(value, valueStart, valueEnd);
    hash.put(field, fieldStart, fieldEnd, prefixed.bytes, 0, prefixed.length);
    this.#setEncoding(fieldEnd - fieldStart, valueEnd - valueStart);
    this.#noteTime(expiresAtMs);
    this.opened(store.record);
    if (!store.changed(hash.root)) return isNew;
    const { recorder } = store;
    recorder.begin(expiresAtMs === 0 ? EFFECT.hashSet : EFFECT.hashSetUntil, key, keyStart, keyEnd);
    recorder.bytes(field, fieldStart, fieldEnd);
    if (expiresAtMs !== 0) recorder.float64(expiresAtMs);
    recorder.bytes(value, valueStart, valueEnd);
    return isNew;
  }

  /** Sets the expiry of an existing field; 0 removes it. */
  expire(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    field: Uint8Array,
    fieldStart: number,
    fieldEnd: number,
    expiresAtMs: number,
  ): void {
    const store = this.#store;
    const hash = this.#hash;
    this.makeTimed(key, keyStart, keyEnd);
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_HASH);
    const isThere = hash.seek(root, field, fieldStart, fieldEnd);
    invariant(isThere, 'a field whose expiry is set exists');
    if (store.large.any) store.large.beforeElement(root, field, fieldStart, fieldEnd);
    hash.goToSought();
    const { view, start } = hash.value;
    if (store.keeping) {
      store.undo.begin(EFFECT.hashExpire, key, keyStart, keyEnd);
      store.undo.bytes(field, fieldStart, fieldEnd);
      store.undo.float64(view.getFloat64(start, true));
      store.undo.end();
    }
    view.setFloat64(start, expiresAtMs, true);
    this.#noteTime(expiresAtMs);
    this.opened(store.record);
    if (!store.changed(root)) return;
    store.recorder.begin(EFFECT.hashExpire, key, keyStart, keyEnd);
    store.recorder.bytes(field, fieldStart, fieldEnd);
    store.recorder.float64(expiresAtMs);
  }

  /** Enables field expiry for the key, which must be a hash or absent. The first call copies the hash. */
  makeTimed(key: Uint8Array, start: number, end: number): void {
    const store = this.#store;
    const { records, reader } = store;
    const old = store.locate(key, start, end);
    if (old !== 0 && records.isTimed(old)) return;
    if (old === 0) {
      const root = store.values.create(TYPE_HASH);
      const encoding = ENCODING_TIMED;
      store.insert(store.makeCollectionRecord(key, start, end, TYPE_HASH, encoding, root));
      store.keepAbsence(key, start, end);
      return;
    }
    store.beforeChange();
    const root = this.#copyWithTimes(reader.values.hash, records.rootOf(old));
    const encoding = store.encoding | ENCODING_TIMED;
    const record = store.makeCollectionRecord(key, start, end, TYPE_HASH, encoding, root);
    const expiresAtMs = store.expiryOf(old);
    store.replace(record);
    if (store.keeping) store.undo.keepRecord(old, expiresAtMs, store.memory.ofRecord(old));
    else store.lazyFree.releaseRecord(old);
    store.changedKey();
  }

  /** Copies a hash, prefixing each value with the time 0 (never). Returns the root of the copy. */
  #copyWithTimes(from: Hash, fromRoot: number): number {
    const { hash } = this.#store.values;
    const prefixed = this.#prefixed;
    let root = hash.create();
    from.open(fromRoot);
    try {
      for (let more = from.first(); more; more = from.next()) {
        const { bytes, start, end } = from.field;
        prefixed.clear();
        prefixed.float64(0);
        prefixed.view(from.value.view, from.value.start, from.value.end);
        hash.seek(root, bytes, start, end);
        hash.put(bytes, start, end, prefixed.bytes, 0, prefixed.length);
        ({ root } = hash);
      }
    } catch (error) {
      this.#store.lazyFree.releaseCollection(TYPE_HASH, root);
      throw error;
    }
    return root;
  }

  /** Reschedules the hash located last after one of its fields got this expiry time. */
  #noteTime(expiresAtMs: number): void {
    if (expiresAtMs === 0) return;
    const store = this.#store;
    const { record, records } = store;
    // The running expiry scan may have passed the field already.
    if (records.cursorOf(record) !== 0) lowerTime(records, record, NEXT_TIME_AT, expiresAtMs);
    if (lowerTime(records, record, FIELD_TIME_AT, expiresAtMs)) store.scheduleFields(record, 0);
  }

  /**
   * Checks some fields of the hash located last and deletes the expired ones, and the key with its last field. `key` is
   * a copy of the hash's key. Returns the number of deleted fields.
   */
  expireFields(key: Uint8Array): number {
    const store = this.#store;
    const { records, nowMs } = store;
    const { hash } = store.reader.values;
    const { record } = store;
    const cursor = records.cursorOf(record);
    if (cursor === 0) records.setTimeOf(record, NEXT_TIME_AT, 0);
    const due = new ByteWriter();
    const ends: number[] = [];
    hash.open(records.rootOf(record));
    const next = hash.scan(cursor, MAX_FIELDS_PER_STEP, () => {
      const { field, value } = hash;
      const time = value.view.getFloat64(value.start, true);
      if (time === 0) return;
      if (time >= nowMs) {
        lowerTime(records, record, NEXT_TIME_AT, time);
        return;
      }
      due.view(field.view, field.start, field.end);
      ends.push(due.length);
    });
    // Each effect repeats the key, so limit their number. The next step finds the remaining fields at the same cursor.
    const limit = Math.ceil(MAX_KEY_BYTES_PER_STEP / (key.length + 1));
    const isCut = ends.length > limit;
    if (isCut) ends.length = limit;
    else records.setCursorOf(record, next);
    const { size } = hash;
    for (const [i, end] of ends.entries()) {
      this.delete(key, 0, key.length, due.bytes, i === 0 ? 0 : ends[i - 1], end);
    }
    if (store.locate(key, 0, key.length) === 0 || next !== 0 || isCut) return ends.length;
    const left = store.record;
    records.setTimeOf(left, FIELD_TIME_AT, records.timeOf(left, NEXT_TIME_AT));
    // Avoid scanning a large hash continuously.
    store.scheduleFields(left, size > MANY_FIELDS ? nowMs + size / FIELDS_PER_MS : 0);
    return ends.length;
  }

  /** Removes a field, and the key with its last field. Returns false if the field does not exist. */
  delete(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    field: Uint8Array,
    fieldStart: number,
    fieldEnd: number,
  ): boolean {
    const store = this.#store;
    const hash = this.#hash;
    const root = store.locateRoot(key, keyStart, keyEnd);
    if (root === 0) return false;
    if (!hash.seek(root, field, fieldStart, fieldEnd)) return false;
    store.beforeChange();
    let wasThere = true;
    if (store.recording && (store.encoding & ENCODING_TIMED) !== 0) {
      hash.goToSought();
      wasThere = this.#readTime();
    }
    if (hash.size === 1) {
      if (!store.removeLocated(true)) return wasThere;
    } else {
      if (store.keeping) this.#keep(key, keyStart, keyEnd, field, fieldStart, fieldEnd, false);
      if (store.large.any) store.large.beforeElement(root, field, fieldStart, fieldEnd);
      hash.removeSought();
      if (!store.changed(hash.root)) return wasThere;
    }
    store.recorder.begin(EFFECT.hashDelete, key, keyStart, keyEnd);
    store.recorder.bytes(field, fieldStart, fieldEnd);
    return wasThere;
  }

  /** Writes the undo row for a change to the field that was sought last. */
  #keep(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    field: Uint8Array,
    fieldStart: number,
    fieldEnd: number,
    isNew: boolean,
  ): void {
    const { undo, encoding } = this.#store;
    const isTimed = (encoding & ENCODING_TIMED) !== 0;
    const set = isTimed ? EFFECT.hashSetUntil : EFFECT.hashSet;
    undo.begin(isNew ? EFFECT.hashDelete : set, key, keyStart, keyEnd);
    undo.bytes(field, fieldStart, fieldEnd);
    if (!isNew) {
      this.#hash.goToSought();
      const { view, start, end } = this.#hash.value;
      if (isTimed) undo.float64(view.getFloat64(start, true));
      undo.view(view, isTimed ? start + FIELD_PREFIX_BYTES : start, end);
    }
    undo.end();
  }
}

/** Sets a time in the record to `time` if it is unset or later. Returns true if it changed. */
function lowerTime(records: Records, record: number, at: number, time: number): boolean {
  const old = records.timeOf(record, at);
  if (old !== 0 && old <= time) return false;
  records.setTimeOf(record, at, time);
  return true;
}
