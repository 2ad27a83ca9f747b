/**
 * Reads the collections of an RDB file and passes them to a record visitor. A collection that is stored as a sequence
 * of separate elements is passed on one element at a time. Any other collection must be completely buffered first.
 *
 * Invariant: a call that throws `EndOfInputError` has passed nothing on, so it can be repeated when more bytes have
 * arrived.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, latin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import {
  ENCODING_TIMED,
  LONGEST_BYTES,
  TYPE_HASH,
  TYPE_STREAM,
  VALUE_TYPES,
  type ValueType,
} from '#node/keyspace/record.ts';
import type { RecordHead, RecordVisitor } from '#node/keyspace/transfer/record-visitor.ts';
import { DamagedError, ensure } from '#node/rdb/damage.ts';
import { Listpack } from '#node/rdb/encodings/listpack.ts';
import type { RdbInput } from '#node/rdb/input.ts';
import { isUnpacked, skipElement } from '#node/rdb/loose.ts';
import { Piece } from '#node/rdb/piece.ts';
import { StreamReader } from '#node/rdb/stream-reader.ts';
import { CollectionReader } from '#node/rdb/value-reader.ts';
import { ValueSizes } from '#node/rdb/value-size.ts';
import { RDB_TYPE } from '#node/rdb/value-types.ts';
import { quicklistEncoding, unpackedEncoding, packedEncoding } from './encoding.ts';

/** A mutable {@link RecordHead}. */
export type MutableRecordHead = { -readonly [Field in keyof RecordHead]: RecordHead[Field] };

export class RdbCollections {
  /** The offset that is added to the expiry time of each hash field. */
  expiryShiftMs = 0;
  readonly #input: RdbInput;
  readonly #reader: CollectionReader;
  readonly #sizes: ValueSizes;
  #visitor: RecordVisitor;
  /** The number of unread elements in the open collection, and its RDB type. */
  #left = 0;
  #type = 0;
  /** The earliest expiry time in a hash with expiring fields. Field expiry times are stored relative to it. */
  #firstTime = 0n;
  readonly #field = new Piece();
  readonly #value = new Piece();
  readonly #timed = new ByteWriter();
  readonly #range = new ByteRange();

  constructor(input: RdbInput, visitor: RecordVisitor) {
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

  /** True while a collection has elements left for {@link next} to read. */
  get isOpen(): boolean {
    return this.#left > 0;
  }

  /**
   * Reads a collection of this RDB type, or only its header if {@link next} reads the elements. Returns false if it is
   * empty.
   */
  begin(type: number, head: MutableRecordHead, key: ByteRange): boolean {
    switch (type) {
      case RDB_TYPE.stream:
      case RDB_TYPE.stream2:
      case RDB_TYPE.stream3:
        this.#stream(type, head, key);
        return true;
      case RDB_TYPE.listQuicklist:
      case RDB_TYPE.listQuicklist2:
        return this.#quicklist(type, head, key);
      case RDB_TYPE.hashListpackEx:
        return this.#timedListpack(head, key);
      default:
        return isUnpacked(type) ? this.#unpacked(type, head, key) : this.#packed(type, head, key);
    }
  }

  /** Passes the next element of the open collection to the visitor. */
  next(): void {
    const input = this.#input;
    const { at } = input;
    skipElement(input, this.#type);
    input.at = at;
    if (this.#type === RDB_TYPE.hashTimed) this.#timedElement();
    else this.#reader.next();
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
    const encoding = packedEncoding(type, size, reader.packedBytes);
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
    const input = this.#input;
    const isTimed = type === RDB_TYPE.hashTimed;
    if (isTimed) this.#firstTime = input.view.getBigUint64(input.skip(8), true);
    const { at } = input;
    const size = input.length();
    if (size === 0) return false;
    const encoding = unpackedEncoding(input, type, size);
    if (isTimed) {
      this.#begin(head, key, TYPE_HASH, encoding | ENCODING_TIMED, size);
    } else {
      input.at = at;
      this.#begin(head, key, VALUE_TYPES[this.#reader.open(type)], encoding, size);
    }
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
    new StreamReader(input, type, take, Infinity).read();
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

  // Hashes with expiring fields (Redis 7.4).

  /** Reads a listpack of (field, value, expiry time) triples. */
  #timedListpack(head: MutableRecordHead, key: ByteRange): boolean {
    const input = this.#input;
    // Skip the earliest expiry time.
    input.skip(8);
    const whole = new Piece();
    const time = new Piece();
    input.string(whole);
    let size = 0;
    for (const row = new Listpack(whole); row.next(time); ) size++;
    size /= 3;
    if (size === 0) return false;
    const encoding = packedEncoding(RDB_TYPE.hashListpackEx, size, whole.length);
    this.#begin(head, key, TYPE_HASH, encoding | ENCODING_TIMED, size);
    const row = new Listpack(whole);
    while (row.next(this.#field)) {
      ensure(
        row.next(this.#value) && row.next(time),
        'a hash field lacks its value or expiry time',
      );
      this.#addTimed(Number(latin1(time.bytes, time.start, time.end)));
    }
    this.#visitor.end();
    return true;
  }

  #timedElement(): void {
    const input = this.#input;
    // 0 means no expiry. Any other value is the offset from the earliest expiry time, plus 1.
    const later = input.integer64();
    input.string(this.#field);
    input.string(this.#value);
    this.#addTimed(later === 0n ? 0 : Number(this.#firstTime + later - 1n));
  }

  #addTimed(time: number): void {
    ensure(Number.isSafeInteger(time) && time >= 0, 'a hash field has an invalid expiry time');
    const { view, start, end } = this.#value;
    const timed = this.#timed;
    timed.clear();
    timed.float64(time === 0 ? 0 : time + this.expiryShiftMs);
    timed.view(view, start, end);
    this.#range.set(timed.bytes, viewOf(timed.bytes), 0, timed.length);
    ensure(this.#visitor.addField(this.#field, this.#range), 'duplicate hash field');
  }
}
