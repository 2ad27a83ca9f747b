/**
 * Streams as commands see them: entries in the order of their ids. Groups are the matter of groups.ts.
 *
 * Reading is about the stream that `Keyspace.find` went to last, or `open` did; `id`, `field` and `value` are a
 * position, valid until the next change of anything. A change takes the key, records the effect, raises the hazard, and
 * leaves the changed stream open. A stream without entries stays.
 *
 * Ids that are given are read before the method returns; ids that are properties are set anew when another stream is
 * opened, or this one is changed: copy what is to stay (`StreamId.copyFrom`).
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { lebBytes, writeLeb } from '#base/leb.ts';
import type { StreamEntries } from '#node/data/stream/entries.ts';
import { HIGHEST, LOWEST, StreamId } from '#node/data/stream/id.ts';
import { writeContent } from '#node/data/stream/parts.ts';
import type { Stream } from '#node/data/stream/stream.ts';
import { EFFECT, UNDO } from '#node/keyspace/effects/effects.ts';
import { TYPE_STREAM } from '#node/keyspace/record.ts';
import type { TypeStore } from '#node/keyspace/types/type-store.ts';
import { streamScanAt } from './scan.ts';

/** Up to where a stream is trimmed. */
export type TrimLimit =
  /** Entries that stay at most. */
  | { readonly maxLength: number }
  /** The lowest id that stays. */
  | { readonly minId: StreamId };

const ID_BYTES = 16;
/** Where an entry that is given begins: its count of fields stands before, as long as it is. */
const CONTENT = 8;
/** When more entries go at once, their batch cannot be undone. */
const MOST_KEPT_ENTRIES = 1000;

export class Streams {
  /** The highest id that an entry of the open stream had, or that was set. */
  readonly lastId: StreamId;
  /** The highest id that was deleted by itself, not by trimming. */
  readonly maxDeletedId: StreamId;
  /** The entry gone to. */
  readonly id: StreamId;
  /** Where {@link nextField} stands. */
  readonly field: ByteRange;
  readonly value: ByteRange;

  readonly #store: TypeStore;
  readonly #stream: Stream;
  readonly #entries: StreamEntries;
  /** The entry that was begun; or one that goes, while it is noted. */
  readonly #content = new ByteWriter(1024);
  #strings = 0;
  readonly #last = new StreamId();
  readonly #deleted = new StreamId();

  constructor(store: TypeStore) {
    const { stream } = store.values;
    this.#store = store;
    this.#stream = stream;
    this.#entries = stream.entries;
    this.lastId = stream.lastId;
    this.maxDeletedId = stream.maxDeletedId;
    this.id = stream.entries.id;
    this.field = stream.entries.field;
    this.value = stream.entries.value;
  }

  /** Reading is about the stream of this record (`Keyspace.found`) from now on. */
  open(record: number): void {
    this.#stream.open(this.#store.records.rootOf(record));
  }

  /** Entries of the open stream. */
  get length(): number {
    return this.#stream.length;
  }

  /** Entries that were ever added to it. */
  get entriesAdded(): number {
    return this.#stream.entriesAdded;
  }

  /** The nodes that hold its entries: what `~` trims whole. */
  get nodeCount(): number {
    return this.#stream.nodeCount;
  }

  /** How many nodes Redis' index of these would have. */
  get radixNodeCount(): number {
    return this.#stream.radixNodeCount;
  }

  // Entries of the open stream.

  /** How many fields the entry gone to has. */
  get fieldCount(): number {
    return this.#entries.fieldCount;
  }

  /** Goes to the entry that has this id; false when there is none. */
  find(id: StreamId): boolean {
    return this.#entries.find(id);
  }

  /** Goes to the first entry that has this id or a higher one; false when there is none. */
  seek(id: StreamId): boolean {
    return this.#entries.seek(id);
  }

  /** Goes to the last entry that has this id or a lower one; false when there is none. */
  seekBack(id: StreamId): boolean {
    return this.#entries.seekBack(id);
  }

  /** Goes to the entry with the next higher id. */
  next(): boolean {
    return this.#entries.next();
  }

  /** Goes to the entry with the next lower id. */
  previous(): boolean {
    return this.#entries.previous();
  }

  /** Goes to the next field of the entry gone to, the first at first; false when it has no more. */
  nextField(): boolean {
    return this.#entries.nextField();
  }

  /** Entries from one id to another, both inclusive, but never more than `most`. It leaves the entry gone to. */
  countBetween(from: StreamId, to: StreamId, most: number): number {
    const entries = this.#entries;
    let count = 0;
    let more = entries.seek(from);
    while (more && count < most && entries.id.compare(to) <= 0) {
      count++;
      more = entries.next();
    }
    return count;
  }

  // Changes.

  /** A new entry begins, of which the fields and values follow in turn; {@link append} adds it. */
  beginEntry(): void {
    this.#content.clear();
    this.#content.float64(0);
    this.#strings = 0;
  }

  addField(bytes: Uint8Array, start: number, end: number): void {
    this.#content.shortBlock(viewOf(bytes), start, end);
    this.#strings++;
  }

  addValue(bytes: Uint8Array, start: number, end: number): void {
    this.addField(bytes, start, end);
  }

  /**
   * Adds the entry that was begun to the key, which is a stream or not there.
   * @param id is higher than {@link lastId}, or than 0-0 when the key is not there.
   */
  append(key: Uint8Array, keyStart: number, keyEnd: number, id: StreamId): void {
    const { bytes, length } = this.#content;
    const fields = this.#strings >> 1;
    const start = CONTENT - lebBytes(fields);
    writeLeb(bytes, start, fields);
    this.add(key, keyStart, keyEnd, id, bytes, start, length);
  }

  /** The same with the entry's content (node/data/stream/entries.ts). */
  add(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    id: StreamId,
    content: Uint8Array,
    start: number,
    end: number,
  ): void {
    const store = this.#store;
    const stream = this.#stream;
    const { limits } = store;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_STREAM);
    stream.open(root);
    if (store.large.any) streamScanAt(store.large, root)?.beforeEntry(id);
    this.#entries.nodeEntries = limits.streamNodeMaxEntries;
    this.#entries.nodeBytes = limits.streamNodeMaxBytes;
    stream.put(id, content, start, end);
    if (store.keeping) {
      store.undo.begin(UNDO.streamUnadd, key, keyStart, keyEnd);
      store.undo.view(stream.lastId.view, 0, ID_BYTES);
      store.undo.end();
    }
    stream.setIds(id, stream.entriesAdded + 1, stream.maxDeletedId);
    if (!store.changed(root)) return;
    store.recorder.begin(EFFECT.streamAdd, key, keyStart, keyEnd);
    store.recorder.view(id.view, 0, ID_BYTES);
    store.recorder.bytes(content, start, end);
  }

  /** Deletes one entry (XDEL) of the key, a stream; false when it is not there. */
  delete(key: Uint8Array, keyStart: number, keyEnd: number, id: StreamId): boolean {
    const store = this.#store;
    const stream = this.#stream;
    const root = store.locateRoot(key, keyStart, keyEnd);
    if (root === 0) return false;
    stream.open(root);
    if (!this.find(id)) return false;
    store.openForChange(key, keyStart, keyEnd, TYPE_STREAM);
    if (store.large.any) streamScanAt(store.large, root)?.beforeEntry(id);
    if (store.keeping) {
      this.#keepIds(key, keyStart, keyEnd);
      this.#keepEntry(key, keyStart, keyEnd);
      this.find(id);
    }
    stream.removeEntry();
    if (id.compare(stream.maxDeletedId) > 0) {
      stream.setIds(stream.lastId, stream.entriesAdded, id);
    }
    if (!store.changed(root)) return true;
    store.recorder.begin(EFFECT.streamDelete, key, keyStart, keyEnd);
    store.recorder.view(id.view, 0, ID_BYTES);
    return true;
  }

  /**
   * Deletes the lowest entries of the key, a stream; returns how many.
   * @param exactly false: only whole nodes, as Redis does for `~`
   * @param mostDeleted what is deleted at most, in whole nodes (LIMIT); 0 for no such limit
   */
  trim(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    limit: TrimLimit,
    exactly: boolean,
    mostDeleted: number,
  ): number {
    const root = this.#store.locateRoot(key, keyStart, keyEnd);
    if (root === 0) return 0;
    const stream = this.#stream;
    stream.open(root);
    const maxLength = 'maxLength' in limit ? limit.maxLength : 0;
    const minId = 'minId' in limit ? limit.minId : null;
    const { length } = stream;
    const count = this.#entries.countToTrim(root, length, maxLength, minId, exactly, mostDeleted);
    if (count > 0) this.removeFirst(key, keyStart, keyEnd, count);
    return count;
  }

  /** Deletes the `count` lowest entries of the key, which are there. */
  removeFirst(key: Uint8Array, keyStart: number, keyEnd: number, count: number): void {
    const store = this.#store;
    const stream = this.#stream;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_STREAM);
    stream.open(root);
    if (store.large.any) streamScanAt(store.large, root)?.beforeFirst(count);
    if (store.keeping) this.#keepFirst(key, keyStart, keyEnd, count);
    stream.removeFirst(count);
    if (!store.changed(root)) return;
    store.recorder.begin(EFFECT.streamTrim, key, keyStart, keyEnd);
    store.recorder.integer(count);
  }

  /** Sets what a stream knows of itself (XSETID); the key becomes an empty stream when it is not there. */
  setIds(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    lastId: StreamId,
    entriesAdded: number,
    maxDeletedId: StreamId,
  ): void {
    const store = this.#store;
    const stream = this.#stream;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_STREAM);
    this.#last.copyFrom(lastId);
    // what is given may be the stream's own, which opening it sets
    this.#deleted.copyFrom(maxDeletedId);
    stream.open(root);
    if (store.keeping) this.#keepIds(key, keyStart, keyEnd);
    stream.setIds(this.#last, entriesAdded, this.#deleted);
    if (!store.changed(root)) return;
    store.recorder.begin(EFFECT.streamSetIds, key, keyStart, keyEnd);
    store.recorder.view(stream.lastId.view, 0, ID_BYTES);
    store.recorder.float64(entriesAdded);
    store.recorder.view(stream.maxDeletedId.view, 0, ID_BYTES);
  }

  // For the undo log: the key is there, and nothing is recorded.

  /** The last entry was not added; the last id was this. */
  unadd(key: Uint8Array, keyStart: number, keyEnd: number, lastId: StreamId): void {
    const store = this.#store;
    const stream = this.#stream;
    stream.open(store.openForChange(key, keyStart, keyEnd, TYPE_STREAM));
    this.#entries.seekBack(HIGHEST);
    stream.removeEntry();
    stream.setIds(lastId, stream.entriesAdded - 1, stream.maxDeletedId);
    store.changedKey();
  }

  /** An entry is there again. */
  putBack(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    id: StreamId,
    content: Uint8Array,
    start: number,
    end: number,
  ): void {
    const store = this.#store;
    this.#stream.open(store.openForChange(key, keyStart, keyEnd, TYPE_STREAM));
    this.#stream.put(id, content, start, end);
    store.changedKey();
  }

  #keepIds(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const { undo } = this.#store;
    const stream = this.#stream;
    undo.begin(EFFECT.streamSetIds, key, keyStart, keyEnd);
    undo.view(stream.lastId.view, 0, ID_BYTES);
    undo.float64(stream.entriesAdded);
    undo.view(stream.maxDeletedId.view, 0, ID_BYTES);
    undo.end();
  }

  /** Notes the entry gone to, which is deleted next. */
  #keepEntry(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const { undo } = this.#store;
    const kept = this.#content;
    kept.clear();
    writeContent(this.#entries, kept);
    undo.begin(UNDO.streamPut, key, keyStart, keyEnd);
    undo.view(this.#entries.id.view, 0, ID_BYTES);
    undo.bytes(kept.bytes, 0, kept.length);
    undo.end();
  }

  /** What is undone last is noted first: the entries are put back from the lowest on. */
  #keepFirst(key: Uint8Array, keyStart: number, keyEnd: number, count: number): void {
    if (count > MOST_KEPT_ENTRIES) {
      this.#store.undo.giveUp();
      return;
    }
    const entries = this.#entries;
    let more = entries.seek(LOWEST);
    for (let i = 1; i < count; i++) more = entries.next();
    for (; more; more = entries.previous()) this.#keepEntry(key, keyStart, keyEnd);
  }
}
