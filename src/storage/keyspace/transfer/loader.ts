/**
 * Fills an empty keyspace with the records of a snapshot. It records no effects, hazards or undo data, and does not
 * read the clock.
 *
 * A duplicate key or element normally fails the load, and the caller discards the whole keyspace
 * (`KeyspaceCore.clear`). The exception is a duplicate key when a shard member loads a snapshot, because release
 * 0.1.0 could write such files. The loader then keeps the second value under a name that ends in `:duplicate:<n>` and
 * reports a conflict.
 *
 * Records may move or spill between two ops, so a value that arrives in parts is found again by its name. The bytes
 * that are passed in must not be in the arena.
 */
import { ByteRange } from '#base/byte-range.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { ArenaFullError } from '#storage/data/arena.ts';
import { clientNameStart, tableOf } from '#storage/keyspace/databases.ts';
import {
  type CollectionType,
  HEADER_BYTES,
  NO_TIME_MASK,
  TIME_SHIFT,
  TYPE_LIST,
  TYPE_STRING,
} from '#storage/keyspace/record.ts';
import type { Store } from '#storage/keyspace/store.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import type { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';
import type { RecordPartVisitor, RecordHead } from './record-visitor.ts';

type LoaderStore = TypeStore &
  Pick<Store, 'conflicts' | 'digest' | 'forget' | 'hash' | 'slot' | 'tier'>;

export class Loader implements RecordPartVisitor {
  readonly #store: LoaderStore;
  /** Indexed by type number; created on first use. */
  readonly #builders: (ValueBuilder | undefined)[] = [];
  /** The record of the collection that is being filled, and the builder of its type. */
  #record = 0;
  #builder: ValueBuilder | null = null;
  /** The collection is complete at {@link end}. */
  #isWhole = false;
  /** The names of the values that arrive in parts, by the result of {@link keepOpen}. */
  readonly #openNames = new Map<number, Uint8Array>();
  #keptOpen = 0;

  constructor(store: LoaderStore) {
    this.#store = store;
  }

  addString(head: RecordHead, key: ByteRange, value: ByteRange): boolean {
    const length = value.end - value.start;
    const record = this.beginString(head, key, length);
    if (record === 0) return false;
    this.#write(record, 0, value);
    this.#store.tier?.relieveLoader();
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

  keepOpen(record: number): number {
    const key = new ByteRange();
    this.#store.records.keyOf(record, key);
    this.#openNames.set(++this.#keptOpen, key.bytes.slice(key.start, key.end));
    this.#isWhole = false;
    return this.#keptOpen;
  }

  complete(open: number): void {
    this.#openNames.delete(open);
    this.#store.tier?.relieveLoader();
  }

  #locate(open: number): number {
    const name = this.#openNames.get(open);
    invariant(name !== undefined, 'a part belongs to an open value');
    return this.#store.locate(name, 0, name.length);
  }

  writeString(open: number, offset: number, part: ByteRange): void {
    this.#write(this.#locate(open), offset, part);
  }

  #write(record: number, offset: number, part: ByteRange): void {
    const { arena } = this.#store;
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const to = (at << 2) + HEADER_BYTES + arena.words[chunk][at + 2] + offset;
    copyBytes(arena.views[chunk], to, part.view, part.start, part.end - part.start);
  }

  /** Starts a collection, which must receive at least one element before loading ends. */
  begin(head: RecordHead, key: ByteRange): number {
    const name = this.#freeName(key);
    if (name === null) return 0;
    const { bytes, start, end } = name;
    const { type, encoding } = head;
    const store = this.#store;
    invariant(type !== TYPE_STRING, 'only a collection is loaded element by element');
    const root = store.values.create(type);
    const record = store.makeCollectionRecord(bytes, start, end, type, encoding, root);
    this.#fill(this.#insert(record, head));
    this.#isWhole = true;
    return record;
  }

  resume(open: number): void {
    this.#fill(this.#locate(open));
    this.#isWhole = false;
  }

  #fill(record: number): void {
    const store = this.#store;
    const { records } = store;
    const type = records.typeOf(record) as CollectionType;
    this.#record = record;
    this.#builder = this.#builders[type] ??= DECLARATIONS[type].createBuilder(store);
    this.#builder.open(records.rootOf(record), records.encodingOf(record));
  }

  end(): void {
    try {
      this.#open.shrinkToFit();
    } catch (error) {
      // The collection keeps its larger block.
      if (!(error instanceof ArenaFullError)) throw error;
    }
    this.#open.close(this.#record);
    this.#builder = null;
    if (this.#isWhole) this.#store.tier?.relieveLoader();
  }

  addField(field: ByteRange, value: ByteRange): boolean {
    return this.#open.addField(field, value);
  }

  addMember(member: ByteRange): boolean {
    return this.#open.addMember(member);
  }

  addScored(score: number, member: ByteRange): boolean {
    return this.#open.addScored(score, member);
  }

  addPart(part: ByteRange): boolean {
    return this.#open.addPart(part);
  }

  addElement(element: ByteRange): void {
    this.#open.addElement(element);
  }

  get #open(): ValueBuilder {
    invariant(this.#builder !== null, 'elements follow begin or resume');
    return this.#builder;
  }

  beginStagedList(): number {
    return this.#store.values.list.create();
  }

  addToStagedList(root: number, { bytes, start, end }: ByteRange): number {
    const { list } = this.#store.values;
    list.push(root, false, bytes, start, end);
    return list.root;
  }

  appendStagedList(root: number): void {
    const store = this.#store;
    const { list } = store.reader.values;
    list.open(root);
    // Adding to one list does not move the blocks of another.
    for (let more = list.seek(0); more; more = list.next()) this.addElement(list.element);
    store.lazyFree.releaseCollection(TYPE_LIST, root);
  }

  /** Locates the name under which the key is loaded and returns it; null if a duplicate is not tolerated. */
  #freeName(key: ByteRange): ByteRange | null {
    const { bytes, start, end } = key;
    const store = this.#store;
    if (store.locateKey(bytes, start, end) === 0) return key;
    if (store.conflicts.listener === null) return null;
    const ownStart = clientNameStart(bytes, start, end);
    const own = latin1(bytes, ownStart, end);
    const table = store.slot;
    const stem = latin1(bytes, start, ownStart) + (/[{}]/.test(own) ? own : `{${own}}`);
    for (let number = 1; ; number++) {
      const name = fromLatin1(`${stem}:duplicate:${number}`);
      // A name with braces but no hash tag maps to the same slot only for some numbers.
      if (tableOf(name, 0, name.length) !== table) continue;
      if (store.locateKey(name, 0, name.length) !== 0) continue;
      const reason = `the snapshot has the key twice; one value is kept with the suffix :duplicate:${number}`;
      store.conflicts.report(bytes.subarray(start, end), reason);
      const range = new ByteRange();
      range.set(name, viewOf(name), 0, name.length);
      return range;
    }
  }

  /** Inserts a record into the index under the absent key located last, and returns the record. */
  #insert(record: number, { accessedAt24, expiresAtMs }: RecordHead): number {
    const store = this.#store;
    const words = store.arena.words[record >>> CHUNK_SHIFT];
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    words[at] = (words[at] & NO_TIME_MASK) | (accessedAt24 << TIME_SHIFT);
    store.insert(record);
    store.setExpiry(expiresAtMs);
    store.digest.markKey(store.slot, store.hash);
    store.forget();
    return record;
  }
}
