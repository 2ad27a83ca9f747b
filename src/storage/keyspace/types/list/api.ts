/**
 * The API through which commands read and change lists. Reads apply to the open list, which `Keyspace.find` or
 * `open` selected last. `element` points into the arena and is valid until the next change to any value. Indexes count
 * from 0 at the head. A method that changes a list takes its key, records the effect, marks the key as uncommitted (so
 * that replies that depend on it wait), and leaves that list open.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { equalBytes } from '#base/bytes.ts';
import type { List } from '#storage/data/list/list.ts';
import { EMPTY_LISTPACK_BYTES, listpackEntryBytes } from '#storage/data/list/listpack-bytes.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import {
  listEncodingAfterGrowing,
  listEncodingAfterShrinking,
} from '#storage/keyspace/encodings.ts';
import { TYPE_LIST } from '#storage/keyspace/record.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import { beforeChange, beforeInsert, beforeRemove } from './scan.ts';

/** A change that removes more elements than this is recorded for undo only if a savepoint is set. */
const MAX_KEPT_ELEMENTS = 256;
const MAX_FOUND = 2 ** 15;
/** Undoing LREM seeks once for each removed element. This limits their number multiplied by the size of the list. */
const MAX_SEEK_COST = MAX_FOUND ** 2;
const NOTHING_WANTED = -(2 ** 30);

export class Lists {
  /** The current element. */
  readonly element: ByteRange;
  readonly #store: TypeStore;
  readonly #list: List;
  /** Indexes of the matching elements, in the order in which they were found. */
  readonly #found = new Int32Array(MAX_FOUND);

  constructor(store: TypeStore) {
    this.#store = store;
    this.#list = store.values.list;
    this.element = this.#list.element;
  }

  /** Opens the list of this record (`Keyspace.found`) for reading. */
  open(record: number): void {
    this.#list.open(this.#store.records.rootOf(record));
  }

  /** Number of elements in the open list. */
  get size(): number {
    return this.#list.size;
  }

  /** Moves to the element at this zero-based index. Returns false if there is none. */
  seek(index: number): boolean {
    return this.#list.seek(index);
  }

  /** Moves to the next element toward the tail. */
  next(): boolean {
    return this.#list.next();
  }

  /** Moves to the next element toward the head. */
  previous(): boolean {
    return this.#list.previous();
  }

  /**
   * Adds an element at the head or tail of the key, which must be a list or absent. Returns the new size.
   * @param overheadBytes the listpack overhead of the elements that the same command has already added. Redis chooses
   *   the encoding once per command, from the lengths of the elements alone.
   */
  push(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    atHead: boolean,
    element: Uint8Array,
    elementStart: number,
    elementEnd: number,
    overheadBytes = 0,
  ): number {
    const store = this.#store;
    const list = this.#list;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_LIST);
    if (store.keeping) {
      store.undo.begin(EFFECT.listPop, key, keyStart, keyEnd);
      store.undo.uint8(atHead ? 1 : 0);
      store.undo.end();
    }
    if (atHead && store.large.any) beforeInsert(store.large, root, 0);
    list.push(root, atHead, element, elementStart, elementEnd);
    if (
      this.#changed(
        listpackEntryBytes(element, elementStart, elementEnd),
        elementEnd - elementStart - overheadBytes,
      )
    ) {
      store.recorder.begin(EFFECT.listPush, key, keyStart, keyEnd);
      store.recorder.uint8(atHead ? 1 : 0);
      store.recorder.bytes(element, elementStart, elementEnd);
    }
    return list.size;
  }

  /** Removes the head or tail element of a list, and the key with its last element. Read the element first. */
  pop(key: Uint8Array, keyStart: number, keyEnd: number, atHead: boolean): void {
    const store = this.#store;
    const list = this.#list;
    if (store.locate(key, keyStart, keyEnd) === 0) return;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_LIST);
    list.open(root);
    if (list.size === 1) {
      if (!store.removeLocated()) return;
    } else {
      list.seek(atHead ? 0 : list.size - 1);
      const { element } = list;
      const bytes = listpackEntryBytes(element.bytes, element.start, element.end);
      if (store.keeping) {
        store.undo.begin(EFFECT.listPush, key, keyStart, keyEnd);
        store.undo.uint8(atHead ? 1 : 0);
        store.undo.range(element);
        store.undo.end();
      }
      if (store.large.any) beforeRemove(store.large, root, atHead ? 0 : list.size - 1, 1);
      list.pop(root, atHead);
      if (!this.#changed(-bytes, NOTHING_WANTED)) return;
    }
    store.recorder.begin(EFFECT.listPop, key, keyStart, keyEnd);
    store.recorder.uint8(atHead ? 1 : 0);
  }

  /** Inserts an element before the one at `index`, or at the tail if `index` is the list's size. */
  insert(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    index: number,
    element: Uint8Array,
    elementStart: number,
    elementEnd: number,
  ): void {
    const store = this.#store;
    const list = this.#list;
    if (store.locate(key, keyStart, keyEnd) === 0) return;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_LIST);
    if (store.keeping) {
      store.undo.begin(EFFECT.listRemoveRange, key, keyStart, keyEnd);
      store.undo.integer(index);
      store.undo.integer(1);
      store.undo.end();
    }
    if (store.large.any) beforeInsert(store.large, root, index);
    list.insert(root, index, element, elementStart, elementEnd);
    if (
      this.#changed(
        listpackEntryBytes(element, elementStart, elementEnd),
        elementEnd - elementStart,
      )
    ) {
      store.recorder.begin(EFFECT.listInsert, key, keyStart, keyEnd);
      store.recorder.integer(index);
      store.recorder.bytes(element, elementStart, elementEnd);
    }
  }

  /** Replaces the element at `index`. */
  replace(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    index: number,
    element: Uint8Array,
    elementStart: number,
    elementEnd: number,
  ): void {
    const store = this.#store;
    const list = this.#list;
    if (store.locate(key, keyStart, keyEnd) === 0) return;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_LIST);
    list.open(root);
    list.seek(index);
    const old = list.element;
    const oldBytes = listpackEntryBytes(old.bytes, old.start, old.end);
    if (store.keeping) {
      store.undo.begin(EFFECT.listReplace, key, keyStart, keyEnd);
      store.undo.integer(index);
      store.undo.range(old);
      store.undo.end();
    }
    if (store.large.any) beforeChange(store.large, root, index, index + 1);
    list.replace(root, index, element, elementStart, elementEnd);
    const bytes = listpackEntryBytes(element, elementStart, elementEnd) - oldBytes;
    if (this.#changed(bytes, elementEnd - elementStart, true)) {
      store.recorder.begin(EFFECT.listReplace, key, keyStart, keyEnd);
      store.recorder.integer(index);
      store.recorder.bytes(element, elementStart, elementEnd);
    }
  }

  /** Removes up to `count` elements starting at index `from`, and the key with its last element. */
  removeRange(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    from: number,
    count: number,
  ): void {
    const store = this.#store;
    const list = this.#list;
    if (store.locate(key, keyStart, keyEnd) === 0) return;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_LIST);
    list.open(root);
    const removed = Math.min(count, list.size - from);
    if (removed <= 0) return;
    if (removed === list.size) {
      if (!store.removeLocated()) return;
    } else {
      const bytes = this.#bytesOutside(from, removed) - this.#listpackBytes;
      if (store.large.any) beforeRemove(store.large, root, from, removed);
      if (store.keeping) this.#removeKeeping(key, keyStart, keyEnd, from, removed);
      else list.removeRange(root, from, removed);
      if (!this.#changed(bytes, NOTHING_WANTED)) return;
    }
    store.recorder.begin(EFFECT.listRemoveRange, key, keyStart, keyEnd);
    store.recorder.integer(from);
    store.recorder.integer(removed);
  }

  /**
   * Removes up to `maxCount` elements equal to element[elementStart, elementEnd), searching from the head or the tail.
   * Deletes the key with its last element. Returns the number of removed elements.
   */
  removeEqual(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    element: Uint8Array,
    elementStart: number,
    elementEnd: number,
    maxCount: number,
    fromTail: boolean,
  ): number {
    const store = this.#store;
    const list = this.#list;
    if (store.locate(key, keyStart, keyEnd) === 0) return 0;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_LIST);
    list.open(root);
    const removed = this.#findEqual(element, elementStart, elementEnd, maxCount, fromTail);
    if (removed === 0) return 0;
    if (removed === list.size) {
      if (!store.removeLocated()) return removed;
    } else {
      const kept = store.keeping ? removed : 0;
      this.#keepEqual(key, keyStart, keyEnd, element, elementStart, elementEnd, kept, fromTail);
      if (store.large.any) this.#emitEqual(root, removed, fromTail);
      list.removeEqual(root, element, elementStart, elementEnd, removed, fromTail);
      const bytes = removed * listpackEntryBytes(element, elementStart, elementEnd);
      if (!this.#changed(-bytes, NOTHING_WANTED)) return removed;
    }
    store.recorder.begin(EFFECT.listRemoveEqual, key, keyStart, keyEnd);
    store.recorder.integer(removed);
    store.recorder.uint8(fromTail ? 1 : 0);
    store.recorder.bytes(element, elementStart, elementEnd);
    return removed;
  }

  /** The size that the list located last would have as a Redis listpack. */
  get #listpackBytes(): number {
    return this.#store.records.extraWordOf(this.#store.record, 0);
  }

  /**
   * Completes a change and updates the encoding. `listpackBytes` is the change in size of the equivalent Redis
   * listpack, and `wantedBytes` is the space that Redis would have reserved beforehand. Returns true if the caller must
   * record the effect.
   * @param replaces Redis treats a replacement as an addition that a removal follows.
   */
  #changed(listpackBytes: number, wantedBytes: number, replaces = false): boolean {
    const store = this.#store;
    const list = this.#list;
    const changed = list.root;
    list.open(changed);
    const before = this.#listpackBytes;
    const { limits, encoding } = store;
    let after = encoding;
    if (wantedBytes !== NOTHING_WANTED) {
      after = listEncodingAfterGrowing(
        after,
        limits,
        before + wantedBytes,
        list.size + (replaces ? 1 : 0),
      );
    }
    if (listpackBytes < 0 || replaces) {
      after = listEncodingAfterShrinking(after, limits, before + listpackBytes, list.size);
    }
    if (after !== encoding) store.setEncoding(after);
    store.records.setExtraWordOf(store.record, 0, before + listpackBytes);
    return store.changed(changed);
  }

  /** Returns the listpack size of the open list without [from, from + count). It iterates over the smaller part. */
  #bytesOutside(from: number, count: number): number {
    const list = this.#list;
    const { element } = list;
    const inside = count * 2 <= list.size;
    let bytes = inside ? this.#listpackBytes : EMPTY_LISTPACK_BYTES;
    let more = list.seek(inside ? from : 0);
    for (let index = inside ? from : 0; more; index++) {
      const within = index >= from && index < from + count;
      if (inside && !within) break;
      if (!inside && within) {
        index = from + count - 1;
        more = list.seek(from + count);
        continue;
      }
      const entry = listpackEntryBytes(element.bytes, element.start, element.end);
      bytes += inside ? -entry : entry;
      more = list.next();
    }
    return bytes;
  }

  /**
   * Counts the matching elements, up to `maxCount`, and stores the indexes of the first `MAX_FOUND` matches.
   */
  #findEqual(
    bytes: Uint8Array,
    start: number,
    end: number,
    maxCount: number,
    fromTail: boolean,
  ): number {
    const list = this.#list;
    const { element } = list;
    const found = this.#found;
    let count = 0;
    let index = fromTail ? list.size - 1 : 0;
    let more = list.seek(index);
    while (more && count < maxCount) {
      if (equalBytes(element.bytes, element.start, element.end, bytes, start, end)) {
        if (count < MAX_FOUND) found[count] = index;
        count++;
      }
      more = fromTail ? list.previous() : list.next();
      index += fromTail ? -1 : 1;
    }
    return count;
  }

  /** Notifies the snapshot scan that the elements that #findEqual found will be removed. */
  #emitEqual(root: number, count: number, fromTail: boolean): void {
    const { large } = this.#store;
    if (count > MAX_KEPT_ELEMENTS) {
      beforeChange(large, root, 0, Infinity);
      return;
    }
    // Start with the highest index, so that the lower indexes stay valid.
    for (let i = 0; i < count; i++) {
      beforeRemove(large, root, this.#found[fromTail ? i : count - 1 - i], 1);
    }
  }

  /** Removes a range one element at a time, so that the undo rows can reuse the memory of the elements. */
  #removeKeeping(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    from: number,
    count: number,
  ): void {
    const { undo, records, record } = this.#store;
    const list = this.#list;
    if (count > MAX_KEPT_ELEMENTS) undo.noteExpensive();
    let root = records.rootOf(record);
    let left = count;
    for (; left > 0 && undo.possible; left--) {
      const index = from === 0 ? 0 : from + left - 1;
      list.open(root);
      list.seek(index);
      undo.begin(EFFECT.listInsert, key, keyStart, keyEnd);
      undo.integer(index);
      undo.range(list.element);
      undo.end();
      if (index === 0 || index === list.size - 1) list.pop(root, index === 0);
      else list.removeRange(root, index, 1);
      root = list.root;
    }
    list.removeRange(root, from, left);
  }

  /** Writes the undo rows for the `count` elements that #findEqual found, highest index first. */
  #keepEqual(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    element: Uint8Array,
    elementStart: number,
    elementEnd: number,
    count: number,
    fromTail: boolean,
  ): void {
    const { undo } = this.#store;
    if (count > MAX_KEPT_ELEMENTS) {
      if (count * this.#list.size > MAX_SEEK_COST) undo.markNotUndoable();
      else undo.noteExpensive();
    }
    const found = this.#found;
    for (let i = 0; i < count && undo.possible; i++) {
      undo.begin(EFFECT.listInsert, key, keyStart, keyEnd);
      undo.integer(found[fromTail ? i : count - 1 - i]);
      undo.bytes(element, elementStart, elementEnd);
      undo.end();
    }
  }
}
