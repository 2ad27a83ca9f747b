/**
 * Encodes and decodes *items*, the form of a cold key in the tier file. An item is immutable and holds all that a
 * snapshot needs. Only the process that wrote an item reads it, so the layout may change freely:
 *
 *     length | type, encoding (2 bytes) | last access | expiry (8 bytes) | size | key length | key
 *     the record's extra words | a string's bytes, or the elements with LEB128 lengths | padding
 */
import { ByteRange } from '#base/byte-range.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { LebReader, writeLeb } from '#base/leb.ts';
import { ContentDigest } from '#storage/keyspace/digest/content-digest.ts';
import { ROOT_BYTES, TYPE_STRING, type ValueType } from '#storage/keyspace/record.ts';
import type { Records } from '#storage/keyspace/records.ts';
import type { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import type { KeyedHead } from '#storage/keyspace/transfer/record-visitor.ts';
import type { ElementSource } from '#storage/keyspace/types/declaration.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import type { ElementSink, ElementVisitor } from '#storage/keyspace/types/element-visitor.ts';

/** Items are at least 128 bytes long, so an offset that is shifted by this identifies an item in its segment. */
export const ITEM_SHIFT = 7;
const TYPE_AT = 4;
const ENCODING_AT = 5;
const ACCESS_AT = 6;
const EXPIRY_AT = 10;
const SIZE_AT = 18;
const KEY_LENGTH_AT = 22;
const KEY_AT = 26;
const MAX_LEB_BYTES = 8;

function extraWordCount(type: ValueType): number {
  return type === TYPE_STRING ? 0 : DECLARATIONS[type].extraWords.length;
}

export class ItemWriter implements ElementVisitor {
  readonly view: DataView;
  /** The digest of the last item. */
  readonly content = new ContentDigest();
  readonly #bytes: Uint8Array;
  #at = 0;
  #fits = true;

  constructor(maxItemBytes: number) {
    this.#bytes = new Uint8Array(maxItemBytes);
    this.view = viewOf(this.#bytes);
  }

  /** Encodes the record that the reader is at into {@link view}. Returns the length, or 0 if the item is too long. */
  write(reader: RecordReader, records: Records, record: number): number {
    const { view } = this;
    const { type, key } = reader;
    const extraWords = extraWordCount(type);
    this.#at = KEY_AT;
    this.#fits = true;
    if (!this.#has(key.length + extraWords * ROOT_BYTES)) return 0;
    view.setUint8(TYPE_AT, type);
    view.setUint8(ENCODING_AT, reader.encoding);
    view.setInt32(ACCESS_AT, reader.accessedAt24, true);
    view.setFloat64(EXPIRY_AT, reader.expiresAtMs, true);
    view.setInt32(KEY_LENGTH_AT, key.length, true);
    this.#raw(key);
    for (let i = 0; i < extraWords; i++, this.#at += ROOT_BYTES) {
      view.setInt32(this.#at, records.extraWordOf(record, i), true);
    }
    this.content.clear();
    this.content.begin(type, reader.expiresAtMs, key);
    DECLARATIONS[type].visitElements(reader, this);
    if (!this.#has(0)) return 0;
    const length = Math.max(this.#at, 1 << ITEM_SHIFT);
    view.setInt32(0, length, true);
    return length;
  }

  addString(value: ByteRange): void {
    if (!this.#has(value.length)) return;
    this.content.addString(value);
    this.view.setInt32(SIZE_AT, value.length, true);
    this.#raw(value);
  }

  addSize(size: number): void {
    this.content.addSize(size);
    this.view.setInt32(SIZE_AT, size, true);
  }

  addField(field: ByteRange, value: ByteRange): void {
    if (this.#range(field) && this.#range(value)) this.content.addField(field, value);
  }

  addMember(member: ByteRange): void {
    if (this.#range(member)) this.content.addMember(member);
  }

  addScored(score: number, member: ByteRange): void {
    if (!this.#has(8)) return;
    this.view.setFloat64(this.#at, score, true);
    this.#at += 8;
    if (this.#range(member)) this.content.addScored(score, member);
  }

  addElement(index: number, element: ByteRange): void {
    if (this.#range(element)) this.content.addElement(index, element);
  }

  addPart(part: ByteRange): void {
    if (this.#range(part)) this.content.addPart(part);
  }

  /** Returns false, from then on, if the next `bytes` do not fit. */
  #has(bytes: number): boolean {
    this.#fits &&= this.#at + bytes <= this.#bytes.length;
    return this.#fits;
  }

  #range(range: ByteRange): boolean {
    if (!this.#has(MAX_LEB_BYTES + range.length)) return false;
    this.#at = writeLeb(this.#bytes, this.#at, range.length);
    this.#raw(range);
    return true;
  }

  #raw({ view, start, end }: ByteRange): void {
    copyBytes(this.view, this.#at, view, start, end - start);
    this.#at += end - start;
  }
}

export class ItemReader implements KeyedHead, ElementSource {
  readonly key = new ByteRange();
  /** The value, if the item is a string. */
  readonly value = new ByteRange();
  type: ValueType = TYPE_STRING;
  encoding = 0;
  expiresAtMs = 0;
  accessedAt24 = 0;
  /** The number of elements, or the length of a string. */
  size = 0;
  /** The length of the whole item. */
  length = 0;
  readonly #reader = new LebReader();
  readonly #first = new ByteRange();
  readonly #second = new ByteRange();

  /** Selects the item that starts at `at`. */
  open(bytes: Uint8Array, view: DataView, at: number): void {
    this.length = view.getInt32(at, true);
    this.type = bytes[at + TYPE_AT] as ValueType;
    this.encoding = bytes[at + ENCODING_AT];
    this.accessedAt24 = view.getInt32(at + ACCESS_AT, true);
    this.expiresAtMs = view.getFloat64(at + EXPIRY_AT, true);
    this.size = view.getInt32(at + SIZE_AT, true);
    const keyEnd = at + KEY_AT + view.getInt32(at + KEY_LENGTH_AT, true);
    this.key.set(bytes, view, at + KEY_AT, keyEnd);
    if (this.type === TYPE_STRING) this.value.set(bytes, view, keyEnd, keyEnd + this.size);
  }

  /** Copies the extra words into the record of a collection. */
  restoreExtraWords(records: Records, record: number): void {
    const { view, end } = this.key;
    for (let i = 0; i < extraWordCount(this.type); i++) {
      records.setExtraWordOf(record, i, view.getInt32(end + i * ROOT_BYTES, true));
    }
  }

  /** Passes the elements of a collection to the sink. */
  readElements(sink: ElementSink): void {
    const { type, key } = this;
    if (type === TYPE_STRING) return;
    this.#reader.bytes = key.bytes;
    this.#reader.at = key.end + extraWordCount(type) * ROOT_BYTES;
    const declaration = DECLARATIONS[type];
    for (let index = 0; index < this.size; index++) declaration.read(this, index, sink);
  }

  first(): ByteRange {
    return this.#range(this.#first);
  }

  second(): ByteRange {
    return this.#range(this.#second);
  }

  float64(): number {
    this.#reader.at += 8;
    return this.key.view.getFloat64(this.#reader.at - 8, true);
  }

  #range(range: ByteRange): ByteRange {
    const reader = this.#reader;
    const length = reader.read();
    range.set(this.key.bytes, this.key.view, reader.at, reader.at + length);
    reader.at += length;
    return range;
  }
}
