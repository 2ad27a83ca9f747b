/**
 * Builds a complete value before assigning it to a key, so that a damaged RESTORE payload changes nothing. The finished
 * value is stored under a new key in one step, and an effect is recorded for each element as if a command had added it.
 *
 * The bytes that are passed in must not be in the arena. The bytes of a string must not change until it is stored.
 */
import { ByteRange } from '#base/byte-range.ts';
import { viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import {
  type CollectionType,
  ENCODING_SMALL,
  ENCODING_TIMED,
  STRING_AUTO,
  TYPE_HASH,
  type TypeName,
  VALUE_TYPES,
} from './record.ts';
import { DECLARATIONS } from './types/declarations.ts';
import type { Strings } from './types/string/api.ts';
import type { TypeStore } from './types/type-store.ts';
import type { ValueBuilder } from './types/value-builder.ts';

/** The methods that add an element return false for a duplicate. The caller then discards the value. */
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

  /** Makes the value this string. */
  addString(value: ByteRange): void {
    this.#string = value;
  }

  /** Starts a collection. Its elements are added afterward. If `fieldsExpire`, hash values start with their time. */
  begin(name: Exclude<TypeName, 'string'>, fieldsExpire = false): void {
    invariant(this.#builder === null, 'the previous value was stored or discarded');
    const type = VALUE_TYPES[name];
    const root = this.#store.values.create(type);
    this.#type = type;
    this.#builder = DECLARATIONS[type].createBuilder(this.#store);
    this.#builder.open(root, fieldsExpire ? ENCODING_TIMED : ENCODING_SMALL);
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

  /** Adds a stream part (storage/data/stream/parts.ts). Returns false if it is a duplicate or its parent is missing. */
  addPart(part: ByteRange): boolean {
    return this.#open.addPart(part);
  }

  /** Sets the times of the stream consumer that the last part named. They are local to this member and not logged. */
  setConsumerTimes(seenAtMs: number, activeAtMs: number | null): void {
    const { groups } = this.#store.values.stream;
    groups.setSeen(seenAtMs);
    if (activeAtMs !== null) groups.setActive(activeAtMs);
  }

  /** Discards the value, if there is one. */
  discard(): void {
    const builder = this.#builder;
    if (builder !== null) this.#store.lazyFree.releaseCollection(this.#type, builder.root);
    this.#forget();
  }

  /**
   * Stores the value under the key, which must not exist.
   * @param expiresAtMs milliseconds since the epoch; 0 for never.
   */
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
    DECLARATIONS[type].visitElements(reader, elements);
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
