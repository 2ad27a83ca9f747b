/**
 * A value that is made whole before any key has it, so that what turns out to be damaged has changed nothing (RESTORE).
 * Then it becomes that of a new key at once, and effects are recorded for each element as if a command had added it.
 *
 * No given bytes lie in the keyspace. Those of a string must stay as they are until it has its key.
 */
import { ByteRange } from '#base/byte-range.ts';
import { viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import {
  type CollectionType,
  ENCODING_SMALL,
  STRING_AUTO,
  TYPE_HASH,
  type TypeName,
  VALUE_TYPES,
} from './record.ts';
import { DECLARATIONS } from './types/declarations.ts';
import type { Strings } from './types/string/api.ts';
import type { TypeStore } from './types/type-store.ts';
import type { ValueBuilder } from './types/value-builder.ts';

/** Who would add an element that is there already is told so, and discards the value. */
export class NewValue {
  readonly #store: TypeStore;
  readonly #strings: Strings;
  readonly #key = new ByteRange();
  #string: ByteRange | null = null;
  #type: CollectionType = TYPE_HASH;
  /** Null while there is no collection. */
  #builder: ValueBuilder | null = null;

  constructor(store: TypeStore, strings: Strings) {
    this.#store = store;
    this.#strings = strings;
  }

  /** Number of elements in the collection. */
  get size(): number {
    return this.#builder?.added ?? 0;
  }

  /** It is this string. */
  addString(value: ByteRange): void {
    this.#string = value;
  }

  /** It is a collection, to which elements are added after this. */
  begin(name: Exclude<TypeName, 'string'>): void {
    invariant(this.#builder === null, 'the value before has been put or discarded');
    const type = VALUE_TYPES[name];
    const root = this.#store.values.create(type);
    this.#type = type;
    this.#builder = DECLARATIONS[type].createBuilder(this.#store);
    this.#builder.open(root, ENCODING_SMALL);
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

  /** Adds an element at the end. */
  addElement(element: ByteRange): void {
    this.#open.addElement(element);
  }

  /** A part of a stream (node/data/stream/parts.ts); false when it is there, or belongs to nothing. */
  addPart(part: ByteRange): boolean {
    return this.#open.addPart(part);
  }

  /** It is given up; there may be none. */
  discard(): void {
    const builder = this.#builder;
    if (builder !== null) this.#store.discards.releaseCollection(this.#type, builder.root);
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
    const type = this.#type;
    const builder = this.#open;
    const { root, encoding } = builder;
    invariant(builder.added > 0, 'no collection is empty');
    invariant(store.locate(key, start, end) === 0, 'a new value gets a new key');
    store.insert(store.makeCollectionRecord(key, start, end, type, encoding, root));
    builder.close(store.record);
    store.setExpiry(expiresAtMs);
    store.keepAbsence(key, start, end);
    if (!store.changedKey()) return;
    const { reader } = store;
    reader.values.open(type, root);
    this.#key.set(key, viewOf(key), start, end);
    const elements = DECLARATIONS[type].createRecorder(store.recorder);
    elements.begin(this.#key, encoding, expiresAtMs);
    DECLARATIONS[type].give(reader, elements);
    elements.end();
  }

  get #open(): ValueBuilder {
    invariant(this.#builder !== null, 'elements follow begin');
    return this.#builder;
  }

  #forget(): void {
    this.#string = null;
    this.#builder = null;
  }
}
