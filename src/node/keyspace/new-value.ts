/**
 * A value that is made whole before any key has it, so that what turns out to be damaged has changed nothing (RESTORE).
 * Then it becomes that of a new key at once, and effects are recorded for each element as if a command had added it.
 *
 * No given bytes lie in the keyspace. Those of a string must stay as they are until it has its key.
 */
import { ByteRange } from '#base/byte-range.ts';
import { viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { EMPTY_LISTPACK_BYTES, listpackEntryBytes } from '#node/data/list/listpack-bytes.ts';
import { readPart } from '#node/data/stream/parts.ts';
import { ElementRecorder } from './effects/element-recorder.ts';
import { listEncodingAfterGrowing, setEncodingAfterAdd } from './encodings.ts';
import {
  type CollectionType,
  ENCODING_LARGE,
  ENCODING_SMALL,
  STRING_AUTO,
  TYPE_HASH,
  TYPE_LIST,
  type TypeName,
  VALUE_TYPES,
} from './record.ts';
import type { Store } from './store.ts';
import type { Strings } from './types/string/api.ts';
import { DECLARATIONS } from './types/declarations.ts';

/** Who would add an element that is there already is told so, and discards the value. */
export class NewValue {
  /** Elements of a collection. */
  size = 0;
  readonly #store: Store;
  readonly #strings: Strings;
  readonly #elements: ElementRecorder;
  readonly #key = new ByteRange();
  #string: ByteRange | null = null;
  #type: CollectionType = TYPE_HASH;
  /** 0 while there is no collection. */
  #root = 0;
  #encoding = ENCODING_SMALL;
  /** Of a list: see record.ts. */
  #listpackBytes = 0;

  constructor(store: Store, strings: Strings) {
    this.#store = store;
    this.#strings = strings;
    this.#elements = new ElementRecorder(store.recorder);
  }

  /** It is this string. */
  addString(value: ByteRange): void {
    this.#string = value;
  }

  /** It is a collection, to which elements are added after this. */
  begin(name: Exclude<TypeName, 'string'>): void {
    invariant(this.#root === 0, 'the value before has been put or discarded');
    this.#type = VALUE_TYPES[name];
    this.#root = this.#store.values.create(this.#type);
    this.size = 0;
    this.#encoding = ENCODING_SMALL;
    this.#listpackBytes = EMPTY_LISTPACK_BYTES;
  }

  addField(field: ByteRange, value: ByteRange): boolean {
    const { values, limits } = this.#store;
    const { hash } = values;
    if (hash.seek(this.#root, field.bytes, field.start, field.end)) return false;
    hash.put(field.bytes, field.start, field.end, value.bytes, value.start, value.end);
    this.#root = hash.root;
    this.size++;
    const longest = Math.max(field.length, value.length);
    const { hashMaxListpackValue, hashMaxListpackEntries } = limits;
    this.#limit(longest, hashMaxListpackValue, hashMaxListpackEntries);
    return true;
  }

  addMember({ bytes, start, end }: ByteRange): boolean {
    const { values, limits } = this.#store;
    if (!values.set.add(this.#root, bytes, start, end)) return false;
    this.#root = values.set.root;
    this.size++;
    this.#encoding = setEncodingAfterAdd(this.#encoding, limits, this.size, bytes, start, end);
    return true;
  }

  addScored(score: number, { bytes, start, end }: ByteRange): boolean {
    const { values, limits } = this.#store;
    const { sortedSet } = values;
    if (sortedSet.add(this.#root, score, bytes, start, end) !== 'added') return false;
    this.#root = sortedSet.root;
    this.size++;
    this.#limit(end - start, limits.zsetMaxListpackValue, limits.zsetMaxListpackEntries);
    return true;
  }

  /** Adds an element at the end. */
  addElement({ bytes, start, end }: ByteRange): void {
    const { values, limits } = this.#store;
    values.list.push(this.#root, false, bytes, start, end);
    this.#root = values.list.root;
    this.size++;
    this.#listpackBytes += listpackEntryBytes(bytes, start, end);
    const listpackBytes = this.#listpackBytes;
    this.#encoding = listEncodingAfterGrowing(this.#encoding, limits, listpackBytes, this.size);
  }

  /** A part of a stream (node/data/stream/parts.ts); false when it is there, or belongs to nothing. */
  addPart(part: ByteRange): boolean {
    const { stream } = this.#store.values;
    if (this.size === 0) stream.open(this.#root);
    this.size++;
    return readPart(stream, part);
  }

  /** It is given up; there may be none. */
  discard(): void {
    if (this.#root !== 0) this.#store.discards.releaseCollection(this.#type, this.#root);
    this.#forget();
  }

  /** The key, which is not there, gets this value. @param expiresAtMs milliseconds since the epoch; 0 for never. */
  putAt(key: Uint8Array, start: number, end: number, expiresAtMs: number): void {
    const value = this.#string;
    if (value === null) {
      this.#putCollection(key, start, end, expiresAtMs);
    } else {
      const { bytes } = value;
      const strings = this.#strings;
      strings.set(key, start, end, bytes, value.start, value.end, STRING_AUTO, expiresAtMs);
    }
    this.#forget();
  }

  #putCollection(key: Uint8Array, start: number, end: number, expiresAtMs: number): void {
    const store = this.#store;
    const { recorder, records } = store;
    const type = this.#type;
    invariant(this.size > 0, 'no collection is empty');
    invariant(store.locate(key, start, end) === 0, 'a new value gets a new key');
    store.insert(store.makeCollectionRecord(key, start, end, type, this.#encoding, this.#root));
    if (type === TYPE_LIST) records.setExtraWordOf(store.record, 0, this.#listpackBytes);
    store.setExpiry(expiresAtMs);
    store.keepAbsence(key, start, end);
    if (!store.changedKey()) return;
    const { values } = store.reader;
    values.open(type, this.#root);
    this.#key.set(key, viewOf(key), start, end);
    this.#elements.begin(this.#key, false);
    DECLARATIONS[type].give({ value: store.reader.value, values }, this.#elements);
    if (expiresAtMs !== 0) recorder.setExpiry(key, start, end, expiresAtMs);
  }

  #limit(longest: number, mostBytes: number, mostElements: number): void {
    if (longest > mostBytes || this.size > mostElements) this.#encoding = ENCODING_LARGE;
  }

  #forget(): void {
    this.#string = null;
    this.#root = 0;
  }
}
