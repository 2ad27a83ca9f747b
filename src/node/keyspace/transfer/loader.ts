/**
 * Fills an empty keyspace with whole records, as a snapshot has them: no effect is recorded, nothing becomes a hazard
 * or can be undone, and no clock is asked.
 *
 * When something was there already, the caller gives the whole keyspace up (`KeyspaceCore.clear`). The exception is a
 * member that finds a key twice, which version d464de7 could write: it keeps the second value under another name.
 *
 * Invariant: while a keyspace is loaded nothing else is done with it but that, so records stay where they are. No
 * given bytes lie in the keyspace.
 */
import { ByteRange } from '#base/byte-range.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { CHUNK_SHIFT, UNIT_MASK } from '#node/data/arena.ts';
import { invariant } from '#base/invariant.ts';
import { listpackEntryBytes } from '#node/data/list/listpack-bytes.ts';
import { readPart } from '#node/data/stream/parts.ts';
import { ownNameStart, tableOf } from '#node/keyspace/databases.ts';
import {
  FIELD_PREFIX_BYTES,
  FIELD_TIME_AT,
  HEADER_BYTES,
  NO_TIME_MASK,
  TIME_SHIFT,
  TYPE_LIST,
  TYPE_STRING,
} from '#node/keyspace/record.ts';
import type { PartTaker, RecordHead } from './record-visitor.ts';
import type { Store } from '#node/keyspace/store.ts';

export class Loader implements PartTaker {
  readonly #store: Store;
  /** The collection that is filled, and where it is now. */
  #record = 0;
  #root = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  addString(head: RecordHead, key: ByteRange, value: ByteRange): boolean {
    const length = value.end - value.start;
    const record = this.beginString(head, key, length);
    if (record === 0) return false;
    this.writeString(record, 0, value);
    return true;
  }

  beginString(head: RecordHead, key: ByteRange, length: number): number {
    const name = this.#freeName(key);
    if (name === null) return 0;
    const { bytes, start, end } = name;
    const store = this.#store;
    return this.#insert(
      store.makeRecord(bytes, start, end, TYPE_STRING, head.encoding, length, 0),
      head,
    );
  }

  writeString(record: number, offset: number, part: ByteRange): void {
    const { arena } = this.#store;
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << 1;
    const to = (at << 2) + HEADER_BYTES + arena.words[chunk][at + 2] + offset;
    copyBytes(arena.views[chunk], to, part.view, part.start, part.end - part.start);
  }

  /** It must get an element before the loading is over. */
  begin(head: RecordHead, key: ByteRange): number {
    const name = this.#freeName(key);
    if (name === null) return 0;
    const { bytes, start, end } = name;
    const { type, encoding } = head;
    const store = this.#store;
    invariant(type !== TYPE_STRING, 'a string is no collection');
    this.#root = store.values.create(type);
    this.#record = this.#insert(
      store.makeCollectionRecord(bytes, start, end, type, encoding, this.#root),
      head,
    );
    return this.#record;
  }

  resume(record: number): void {
    this.#record = record;
    this.#root = this.#store.records.rootOf(record);
  }

  end(): void {
    const { records } = this.#store;
    records.setRootOf(this.#record, this.#root);
    if (records.isTimed(this.#record)) this.#store.scheduleFields(this.#record, 0);
    this.#record = 0;
  }

  addField(field: ByteRange, value: ByteRange): boolean {
    const { values, records } = this.#store;
    const { hash } = values;
    if (records.isTimed(this.#record) && !this.#noteTime(value)) return false;
    if (hash.seek(this.#root, field.bytes, field.start, field.end)) return false;
    hash.put(field.bytes, field.start, field.end, value.bytes, value.start, value.end);
    this.#root = hash.root;
    return true;
  }

  /** A value of a hash whose fields may expire begins with when; false when it is too short for that. */
  #noteTime({ view, start, length }: ByteRange): boolean {
    if (length < FIELD_PREFIX_BYTES) return false;
    const { records } = this.#store;
    const time = view.getFloat64(start, true);
    const first = records.timeOf(this.#record, FIELD_TIME_AT);
    if (time !== 0 && (first === 0 || time < first)) {
      records.setTimeOf(this.#record, FIELD_TIME_AT, time);
    }
    return true;
  }

  addMember(member: ByteRange): boolean {
    const { set } = this.#store.values;
    if (!set.add(this.#root, member.bytes, member.start, member.end)) return false;
    this.#root = set.root;
    return true;
  }

  addScored(score: number, member: ByteRange): boolean {
    const { sortedSet } = this.#store.values;
    const { bytes, start, end } = member;
    if (sortedSet.add(this.#root, score, bytes, start, end) !== 'added') return false;
    this.#root = sortedSet.root;
    return true;
  }

  addPart(part: ByteRange): boolean {
    const { stream } = this.#store.values;
    stream.open(this.#root);
    return readPart(stream, part);
  }

  addElement(element: ByteRange): void {
    const { list } = this.#store.values;
    const { bytes, start, end } = element;
    list.push(this.#root, false, bytes, start, end);
    this.#root = list.root;
    const { records } = this.#store;
    const listpackBytes = records.extraWordOf(this.#record, 0);
    const added = listpackEntryBytes(bytes, start, end);
    records.setExtraWordOf(this.#record, 0, listpackBytes + added);
  }

  beginAside(): number {
    return this.#store.values.list.create();
  }

  addAside(root: number, { bytes, start, end }: ByteRange): number {
    const { list } = this.#store.values;
    list.push(root, false, bytes, start, end);
    return list.root;
  }

  takeAside(root: number): void {
    const store = this.#store;
    const { list } = store.reader.values;
    list.open(root);
    // what is added to one list moves nothing of another
    for (let more = list.seek(0); more; more = list.next()) this.addElement(list.element);
    store.discards.releaseCollection(TYPE_LIST, root);
  }

  /** Locates the name under which the key is loaded and returns it; null if a duplicate is not tolerated. */
  #freeName(key: ByteRange): ByteRange | null {
    const { bytes, start, end } = key;
    const store = this.#store;
    if (store.locate(bytes, start, end) === 0) return key;
    if (store.conflicts.listener === null) return null;
    const ownStart = ownNameStart(bytes, start, end);
    const own = latin1(bytes, ownStart, end);
    const table = store.slot;
    const stem = latin1(bytes, start, ownStart) + (/[{}]/.test(own) ? own : `{${own}}`);
    for (let number = 1; ; number++) {
      const name = fromLatin1(`${stem}:duplicate:${number}`);
      // a name with braces but no hash tag reaches its slot only with some numbers
      if (tableOf(name, 0, name.length) !== table) continue;
      if (store.locate(name, 0, name.length) !== 0) continue;
      const reason = `the snapshot has the key twice; one value is kept with the suffix :duplicate:${number}`;
      store.conflicts.report(bytes.subarray(start, end), reason);
      const range = new ByteRange();
      range.set(name, viewOf(name), 0, name.length);
      return range;
    }
  }

  /** Puts a record into the index under the key located last, which is not there; the record. */
  #insert(record: number, { accessedAt24, expiresAtMs }: RecordHead): number {
    const store = this.#store;
    const words = store.arena.words[record >>> CHUNK_SHIFT];
    const at = (record & UNIT_MASK) << 1;
    words[at] = (words[at] & NO_TIME_MASK) | (accessedAt24 << TIME_SHIFT);
    store.insert(record);
    store.setExpiry(expiresAtMs);
    store.digest.markKey(store.slot, store.hash);
    store.forget();
    return record;
  }
}
