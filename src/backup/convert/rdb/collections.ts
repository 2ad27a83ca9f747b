/**
 * Reads the collections of an RDB file and passes them to a record visitor. A collection that is stored as a sequence
 * of separate elements is passed on one element at a time. Any other collection must be completely buffered first.
 *
 * Invariant: a call that throws `EndOfInputError` has passed nothing on, so it can be repeated when more bytes have
 * arrived.
 */
import type { ByteRange } from '#base/byte-range.ts';
import {
  ENCODING_TIMED,
  LONGEST_BYTES,
  TYPE_STREAM,
  VALUE_TYPES,
  type ValueType,
} from '#storage/keyspace/record.ts';
import type { RecordHead, RecordVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import { DamagedError, ensure } from '#storage/rdb/damage.ts';
import type { RdbInput } from '#storage/rdb/input.ts';
import { MODULE_CODECS, type ModuleName } from '#storage/rdb/modules/codecs.ts';
import { isUnpacked, skipElement } from '#storage/rdb/loose.ts';
import { StreamReader } from '#storage/rdb/streams/reader.ts';
import { CollectionReader } from '#storage/rdb/value-reader.ts';
import { ValueSizes } from '#storage/rdb/value-size.ts';
import { EXPIRING_HASH_TYPES, RDB_TYPE, STREAM_TYPES } from '#storage/rdb/value-types.ts';
import { quicklistEncoding, unpackedEncoding, packedEncoding } from './encoding.ts';
import type { Omissions } from './omissions.ts';

/** An import delays no client, so it may spend much more work on a document than a command may. */
const DOCUMENT_WORK = 2 ** 34;

/** A mutable {@link RecordHead}. */
export type MutableRecordHead = { -readonly [Field in keyof RecordHead]: RecordHead[Field] };

export class RdbCollections {
  readonly #input: RdbInput;
  readonly #reader: CollectionReader;
  readonly #sizes: ValueSizes;
  #visitor: RecordVisitor;
  /** The number of unread elements in the open collection, and its RDB type. */
  #left = 0;
  #type = 0;
  readonly #omissions: Omissions;

  constructor(input: RdbInput, visitor: RecordVisitor, omissions: Omissions) {
    this.#omissions = omissions;
    this.#input = input;
    this.#reader = new CollectionReader(input, visitor);
    this.#sizes = new ValueSizes(input);
    this.#visitor = visitor;
  }

  /** Sets the visitor for subsequent collections. */
  set visitor(visitor: RecordVisitor) {
    this.#visitor = visitor;
    this.#reader.visitor = visitor;
  }

  /** Sets the offset that is added to the expiry time of each hash field. */
  set expiryShiftMs(shiftMs: number) {
    this.#reader.expiryShiftMs = shiftMs;
  }

  /** Stores the hash template at the input position. Returns false if the file's templates exceed their limit. */
  defineTemplate(): boolean {
    return this.#reader.templates.define(this.#input);
  }

  /** True while a collection has elements left for {@link next} to read. */
  get isOpen(): boolean {
    return this.#left > 0;
  }

  /**
   * Reads a collection of this RDB type, or only its header if {@link next} reads the elements. Returns false if it is
   * empty.
   */
  begin(type: number, head: MutableRecordHead, key: ByteRange): boolean {
    if (STREAM_TYPES.has(type)) {
      this.#stream(type, head, key);
      return true;
    }
    if (type === RDB_TYPE.listQuicklist || type === RDB_TYPE.listQuicklist2) {
      return this.#quicklist(type, head, key);
    }
    return isUnpacked(type) ? this.#unpacked(type, head, key) : this.#packed(type, head, key);
  }

  /** Reads a module value of this encoding version. */
  moduleValue(name: ModuleName, version: number, head: MutableRecordHead, key: ByteRange): void {
    const value = MODULE_CODECS[name].read(this.#input, version, { maxWork: DOCUMENT_WORK });
    this.#begin(head, key, VALUE_TYPES[name], 0, value.countPages());
    value.visitPages(this.#visitor);
    this.#visitor.end();
  }

  /** Passes the next element of the open collection to the visitor. */
  next(): void {
    const input = this.#input;
    const { at } = input;
    skipElement(input, this.#type);
    input.at = at;
    this.#reader.next();
    this.#left--;
    if (this.#left === 0) this.#visitor.end();
  }

  #packed(type: number, head: MutableRecordHead, key: ByteRange): boolean {
    const input = this.#input;
    const reader = this.#reader;
    const { at } = input;
    const name = reader.open(type);
    let { size } = reader;
    if (size < 0) {
      size = reader.count();
      input.at = at;
      reader.open(type);
    }
    if (size === 0) return false;
    const encoding = packedEncoding(type, size, reader) | timedBit(type);
    this.#readAll(head, key, VALUE_TYPES[name], encoding, size);
    return true;
  }

  #quicklist(type: number, head: MutableRecordHead, key: ByteRange): boolean {
    const input = this.#input;
    const sizes = this.#sizes;
    const { at } = input;
    const size = sizes.countQuicklist(type);
    if (size === 0) return false;
    input.at = at;
    this.#reader.open(type);
    const encoding = quicklistEncoding(size, sizes.nodes, sizes.firstNodeBytes);
    this.#readAll(head, key, VALUE_TYPES.list, encoding, size);
    return true;
  }

  /** Passes all elements of the collection that the reader has opened to the visitor. */
  #readAll(
    head: MutableRecordHead,
    key: ByteRange,
    type: ValueType,
    encoding: number,
    size: number,
  ): void {
    this.#begin(head, key, type, encoding, size);
    let count = 0;
    while (this.#reader.next()) count++;
    ensure(count === size, 'a collection has the wrong element count');
    this.#visitor.end();
  }

  #unpacked(type: number, head: MutableRecordHead, key: ByteRange): boolean {
    const name = this.#reader.open(type);
    const { size } = this.#reader;
    if (size === 0) return false;
    const encoding = unpackedEncoding(this.#input, type, size) | timedBit(type);
    this.#begin(head, key, VALUE_TYPES[name], encoding, size);
    this.#type = type;
    this.#left = size;
    return true;
  }

  #stream(type: number, head: MutableRecordHead, key: ByteRange): void {
    const input = this.#input;
    const { at } = input;
    const size = this.#sizes.countStreamParts(type);
    input.at = at;
    this.#begin(head, key, TYPE_STREAM, 0, size);
    const visitor = this.#visitor;
    let count = 0;
    const take = (part: ByteRange): boolean => {
      count++;
      return visitor.addPart(part);
    };
    const reader = new StreamReader(input, type, take, Infinity);
    reader.read();
    if (reader.producers > 0) this.#omissions.add('stream-producers', key);
    ensure(count === size, 'a stream has inconsistent counts');
    visitor.end();
  }

  #begin(
    head: MutableRecordHead,
    key: ByteRange,
    type: ValueType,
    encoding: number,
    size: number,
  ): void {
    ensure(size <= LONGEST_BYTES && Number.isInteger(size), 'a collection has an invalid size');
    head.type = type;
    head.encoding = encoding;
    if (this.#visitor.begin(head, key, size) === 0) throw new DamagedError('duplicate key');
  }
}

function timedBit(type: number): number {
  return EXPIRING_HASH_TYPES.has(type) ? ENCODING_TIMED : 0;
}
