/**
 * The API through which commands read and change the entries of streams, which are ordered by ID. Consumer groups
 * are in groups.ts.
 *
 * Reads apply to the open stream, which `Keyspace.find` or `open` selected last. `id`, `field` and `value` describe the
 * current entry and are valid until the next change to any value. A method that changes a stream takes its key,
 * records the effect, marks the key as uncommitted (so that replies that depend on it wait), and leaves that stream
 * open. A stream without entries is not deleted.
 *
 * IDs that are passed as arguments are not retained. ID properties are overwritten when another stream is opened or
 * this one changes, so copy an ID to keep it (`StreamId.copyFrom`).
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { lebBytes, writeLeb } from '#base/leb.ts';
import type { StreamEntries } from '#storage/data/stream/entries.ts';
import { HIGHEST, LOWEST, StreamId } from '#storage/data/stream/id.ts';
import { writeContent } from '#storage/data/stream/parts.ts';
import type { Stream } from '#storage/data/stream/stream.ts';
import { EFFECT, UNDO } from '#storage/keyspace/effects/effects.ts';
import { TYPE_STREAM } from '#storage/keyspace/record.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import { streamScanAt } from './scan.ts';

/** The threshold to which a stream is trimmed. */
export type TrimLimit =
  /** The maximum number of entries to keep. */
  | { readonly maxLength: number }
  /** The lowest ID to keep. */
  | { readonly minId: StreamId };

const ID_BYTES = 16;
/** Offset of a new entry's fields in the buffer. The variable-length field count is written directly before it. */
const CONTENT = 8;
/** A trim of more entries than this is recorded for undo only if a savepoint is set. */
const MAX_KEPT_ENTRIES = 1000;
const STEP_BYTES = 1024 * 1024;

export class Streams {
  /** The highest ID that was ever added to the open stream, or the one that XSETID set. */
  readonly lastId: StreamId;
  /** The highest ID that was deleted with XDEL, as opposed to trimming. */
  readonly maxDeletedId: StreamId;
  /** The ID of the current entry. */
  readonly id: StreamId;
  /** The current field and value; see {@link nextField}. */
  readonly field: ByteRange;
  readonly value: ByteRange;

  readonly #store: TypeStore;
  readonly #stream: Stream;
  readonly #entries: StreamEntries;
  /** A buffer for the entry that is being built, or for a deleted entry while its undo row is written. */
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

  /** Opens the stream of this record (`Keyspace.found`) for reading. */
  open(record: number): void {
    this.#stream.open(this.#store.records.rootOf(record));
  }

  /** Number of entries in the open stream. */
  get length(): number {
    return this.#stream.length;
  }

  /** Number of entries that were ever added to it. */
  get entriesAdded(): number {
    return this.#stream.entriesAdded;
  }

  /** Number of nodes that hold its entries. Approximate trimming (`~`) removes only whole nodes. */
  get nodeCount(): number {
    return this.#stream.nodeCount;
  }

  /** Number of nodes that Redis' radix tree would have for this stream. */
  get radixNodeCount(): number {
    return this.#stream.radixNodeCount;
  }

  /** See `Stream.entryBytes`. */
  get entryBytes(): number {
    return this.#stream.entryBytes;
  }

  // Entries of the open stream.

  /** Number of fields in the current entry. */
  get fieldCount(): number {
    return this.#entries.fieldCount;
  }

  /** Number of entries in the node of the current entry. */
  get entriesInNode(): number {
    return this.#entries.countInNode;
  }

  /** Moves to the entry with this ID. Returns false if there is none. */
  find(id: StreamId): boolean {
    return this.#entries.find(id);
  }

  /** Moves to the first entry with this ID or a higher one. Returns false if there is none. */
  seek(id: StreamId): boolean {
    return this.#entries.seek(id);
  }

  /** Moves to the last entry with this ID or a lower one. Returns false if there is none. */
  seekBack(id: StreamId): boolean {
    return this.#entries.seekBack(id);
  }

  /** Moves to the entry with the next higher ID. */
  next(): boolean {
    return this.#entries.next();
  }

  /** Moves to the entry with the next lower ID. */
  previous(): boolean {
    return this.#entries.previous();
  }

  /** Moves to the next field of the current entry, starting with the first. Returns false after the last. */
  nextField(): boolean {
    return this.#entries.nextField();
  }

  /** Counts the entries with a lower ID, by whole nodes. This moves the cursor. */
  countBelow(id: StreamId): number {
    const { root, length } = this.#stream;
    return this.#entries.countToTrim(root, length, 0, id, true, 0);
  }

  // Changes.

  /** Starts a new entry. Add its fields and values alternately, and then call {@link append}. */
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
   * Adds the entry that was built to the key, which must be a stream or absent.
   * @param id must be higher than {@link lastId}, or than 0-0 if the key does not exist.
   */
  append(key: Uint8Array, keyStart: number, keyEnd: number, id: StreamId): void {
    const { bytes, length } = this.#content;
    const fields = this.#strings >> 1;
    const start = CONTENT - lebBytes(fields);
    writeLeb(bytes, start, fields);
    this.add(key, keyStart, keyEnd, id, bytes, start, length);
  }

  /** Like {@link append}, with the entry's encoded content (storage/data/stream/entries.ts). */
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

  /** Deletes one entry of a stream (XDEL). Returns false if the entry does not exist. */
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
   * Deletes the entries with the lowest IDs from a stream, and returns their number.
   * @param exactly if false, deletes only whole nodes, as Redis does for `~`.
   * @param maxDeleted the maximum number of entries to delete, in whole nodes (LIMIT); 0 for no limit.
   */
  trim(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    limit: TrimLimit,
    exactly: boolean,
    maxDeleted: number,
  ): number {
    const root = this.#store.locateRoot(key, keyStart, keyEnd);
    if (root === 0) return 0;
    const stream = this.#stream;
    stream.open(root);
    const maxLength = 'maxLength' in limit ? limit.maxLength : 0;
    const minId = 'minId' in limit ? limit.minId : null;
    const { length } = stream;
    const count = this.#entries.countToTrim(root, length, maxLength, minId, exactly, maxDeleted);
    if (count > 0) this.removeFirst(key, keyStart, keyEnd, count);
    return count;
  }

  /** Deletes the `count` entries with the lowest IDs, which must exist. */
  removeFirst(key: Uint8Array, keyStart: number, keyEnd: number, count: number): void {
    const store = this.#store;
    const stream = this.#stream;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_STREAM);
    stream.open(root);
    if (store.large.any) streamScanAt(store.large, root)?.beforeFirst(count);
    if (store.keeping) this.#removeKeeping(key, keyStart, keyEnd, count);
    else stream.removeFirst(count);
    if (!store.changed(root)) return;
    store.recorder.begin(EFFECT.streamTrim, key, keyStart, keyEnd);
    store.recorder.integer(count);
  }

  /** Sets the stream's metadata (XSETID). Creates an empty stream if the key does not exist. */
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
    // The arguments may be the stream's own ID objects, which opening it overwrites.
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

  // The following methods apply undo rows: the key exists, and no effect is recorded.

  /** Removes the entry that was added last and restores the previous last ID. */
  unadd(key: Uint8Array, keyStart: number, keyEnd: number, lastId: StreamId): void {
    const store = this.#store;
    const stream = this.#stream;
    stream.open(store.openForChange(key, keyStart, keyEnd, TYPE_STREAM));
    this.#entries.seekBack(HIGHEST);
    stream.removeEntry();
    stream.setIds(lastId, stream.entriesAdded - 1, stream.maxDeletedId);
    store.changedKey();
  }

  /** Restores a deleted entry. */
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

  /** Writes the undo row for the current entry, which is about to be deleted. */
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

  /** Removes the first entries in steps, so that the undo rows can reuse the memory of the entries. */
  #removeKeeping(key: Uint8Array, keyStart: number, keyEnd: number, count: number): void {
    const { undo, memory, record } = this.#store;
    const stream = this.#stream;
    if (count > MAX_KEPT_ENTRIES) undo.noteExpensive();
    const isStepwise = count > 1 && undo.hasSavepoint;
    const step = isStepwise
      ? Math.ceil((STEP_BYTES * stream.length) / memory.ofRecord(record))
      : count;
    for (let left = count; left > 0;) {
      const removed = undo.possible ? Math.min(left, step) : left;
      if (undo.possible) this.#keepFirst(key, keyStart, keyEnd, removed);
      stream.removeFirst(removed);
      left -= removed;
    }
  }

  /**
   * Writes the undo rows for the first `count` entries, highest ID first. Undo runs in reverse, so it restores the
   * lowest first.
   */
  #keepFirst(key: Uint8Array, keyStart: number, keyEnd: number, count: number): void {
    const entries = this.#entries;
    let more = entries.seek(LOWEST);
    for (let i = 1; i < count; i++) more = entries.next();
    for (; more; more = entries.previous()) this.#keepEntry(key, keyStart, keyEnd);
  }
}
