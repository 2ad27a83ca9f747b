/**
 * The API through which commands read and change Bloom filters. A change leaves its filter open in `filter`.
 *
 * The log records an addition as the item's hash. The primary decides whether the item is new and whether the filter
 * needs another layer, so applying an addition always sets the bits in the last layer and counts one item.
 */
import { BloomFilter, ITEM_HASH_BYTES } from '#storage/data/bloom/filter.ts';
import { decodeHeader, encodeHeader, type Header, MAX_HASHES } from '#storage/data/bloom/header.ts';
import { type Extent, HEADER_PAGE, isZero, partsOf } from '#storage/data/bloom/pages.ts';
import type { Hash } from '#storage/data/hash/hash.ts';
import { PAGE_NAME_BYTES, pageName } from '#storage/data/json/page-map.ts';
import { EFFECT, UNDO } from '#storage/keyspace/effects/effects.ts';
import { TYPE_BLOOM } from '#storage/keyspace/record.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import type { Values } from '#storage/keyspace/values.ts';

const NO_BYTES = new Uint8Array(0);

export function pagesIn(values: Values): Hash {
  return values.of(TYPE_BLOOM) as Hash;
}

export class BloomFilters {
  readonly filter: BloomFilter;
  readonly #store: TypeStore;
  /** For each hash of the last addition, 1 if it changed its bit. */
  readonly #flipped = new Uint8Array(MAX_HASHES);

  constructor(store: TypeStore) {
    this.#store = store;
    this.filter = new BloomFilter(pagesIn(store.values));
  }

  /** Opens the filter of this record (`Keyspace.found`). */
  open(record: number): BloomFilter {
    this.filter.open(this.#store.records.rootOf(record));
    return this.filter;
  }

  /** Decodes the header of the open filter. Returns null if it has none. */
  header(): Header | null {
    return decodeHeader(this.filter.read(HEADER_PAGE));
  }

  /** Creates a filter, or gives it another layer. The header must be valid. */
  setHeader(key: Uint8Array, start: number, end: number, header: Header): void {
    this.setPage(key, start, end, HEADER_PAGE, encodeHeader(header));
  }

  /** Adds the current item of `filter` to an existing filter. */
  add(key: Uint8Array, start: number, end: number): void {
    const store = this.#store;
    const { filter } = this;
    const flipped = this.#flipped;
    this.#openForChange(key, start, end);
    filter.selectLastLayer();
    for (let i = 0; i < filter.hashes; i++) {
      flipped[i] = filter.nextBit() ? 0 : 1;
      if (flipped[i] === 1) this.#flipBit();
    }
    this.#countItems(1);
    if (store.keeping) {
      store.undo.begin(UNDO.bloomUnadd, key, start, end);
      store.undo.bytes(filter.item, 0, ITEM_HASH_BYTES);
      store.undo.bytes(flipped, 0, filter.hashes);
      store.undo.end();
    }
    if (!store.changed(filter.root)) return;
    store.recorder.begin(EFFECT.bloomAdd, key, start, end);
    store.recorder.bytes(filter.item, 0, ITEM_HASH_BYTES);
  }

  /** Reverts the last addition, which was that of the current item. */
  undoAdd(key: Uint8Array, start: number, end: number, flipped: Uint8Array): void {
    const { filter } = this;
    this.#openForChange(key, start, end);
    filter.selectLastLayer();
    for (const wasFlipped of flipped) {
      filter.nextBit();
      if (wasFlipped === 1) this.#flipBit();
    }
    this.#countItems(-1);
    this.#store.changed(filter.root);
  }

  /** Stores a page, or deletes it if `content` is empty. */
  setPage(key: Uint8Array, start: number, end: number, page: number, content: Uint8Array): void {
    const store = this.#store;
    const { filter } = this;
    this.#openForChange(key, start, end);
    this.#beforePage(page);
    if (store.keeping) {
      const old = filter.read(page);
      store.undo.begin(EFFECT.bloomPage, key, start, end);
      store.undo.integer(page);
      store.undo.bytes(old, 0, old.length);
      store.undo.end();
    }
    filter.write(page, content);
    if (!store.changed(filter.root)) return;
    store.recorder.begin(EFFECT.bloomPage, key, start, end);
    store.recorder.integer(page);
    store.recorder.bytes(content, 0, content.length);
  }

  /** Returns bytes of one layer of the open filter. */
  readBytes(extent: Extent, offset: number, length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (const { page, from, to, at } of partsOf(extent, offset, length)) {
      bytes.set(this.filter.read(page).subarray(from, to), at);
    }
    return bytes;
  }

  /** Overwrites bytes of one layer of the open filter, which is that of `key`. */
  writeBytes(
    key: Uint8Array,
    start: number,
    end: number,
    extent: Extent,
    offset: number,
    bytes: Uint8Array,
  ): void {
    for (const { page, pageBytes, from, to, at } of partsOf(extent, offset, bytes.length)) {
      const old = this.filter.read(page);
      const part = bytes.subarray(at, at + to - from);
      if (old.length === 0 && isZero(part)) continue;
      const content = new Uint8Array(pageBytes);
      content.set(old.subarray(0, pageBytes));
      content.set(part, from);
      this.setPage(key, start, end, page, isZero(content) ? NO_BYTES : content);
    }
  }

  #openForChange(key: Uint8Array, start: number, end: number): void {
    this.filter.open(this.#store.openForChange(key, start, end, TYPE_BLOOM));
  }

  #flipBit(): void {
    this.#beforePage(this.filter.page);
    this.filter.flipBit();
  }

  #countItems(change: number): void {
    this.#beforePage(HEADER_PAGE);
    this.filter.countItems(change);
  }

  #beforePage(page: number): void {
    const { large } = this.#store;
    if (large.any) large.beforeElement(this.filter.root, pageName(page).bytes, 0, PAGE_NAME_BYTES);
  }
}
