/**
 * Hands on the collections of an RDB file. One whose elements stand one after the other is handed on as they come; of
 * any other all must be there first.
 *
 * Invariant: what throws EndedError has handed on nothing, so that it can be called again when more has come.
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
import type { RecordHead, RecordTaker } from '#node/keyspace/transfer/record-visitor.ts';
import { DamagedError, ensure } from '#node/rdb/damage.ts';
import type { RdbInput } from '#node/rdb/input.ts';
import { Listpack } from '#node/rdb/encodings/listpack.ts';
import { isLoose, skipElement } from '#node/rdb/loose.ts';
import { Piece } from '#node/rdb/piece.ts';
import { StreamReader } from '#node/rdb/stream-reader.ts';
import { CollectionReader } from '#node/rdb/value-reader.ts';
import { ValueSizes } from '#node/rdb/value-size.ts';
import { RDB_TYPE } from '#node/rdb/value-types.ts';
import { chainEncoding, looseEncoding, packedEncoding } from './encoding.ts';

/** As {@link RecordHead}, in the making. */
export type HeadInMaking = { -readonly [Field in keyof RecordHead]: RecordHead[Field] };

export class RdbCollections {
  /** Fields that expire do so later than they say, by so much. */
  laterMs = 0;
  readonly #input: RdbInput;
  readonly #reader: CollectionReader;
  readonly #sizes: ValueSizes;
  #taker: RecordTaker;
  /** Elements that are still to come of the loose collection that was begun, and its type. */
  #left = 0;
  #type = 0;
  /** Of a hash whose fields expire: the time that the others are added to. */
  #firstTime = 0n;
  readonly #field = new Piece();
  readonly #value = new Piece();
  readonly #timed = new ByteWriter();
  readonly #range = new ByteRange();

  constructor(input: RdbInput, taker: RecordTaker) {
    this.#input = input;
    this.#reader = new CollectionReader(input, taker);
    this.#sizes = new ValueSizes(input);
    this.#taker = taker;
  }

  /** Who is given what is begun from now on. */
  set taker(taker: RecordTaker) {
    this.#taker = taker;
    this.#reader.taker = taker;
  }

  /** Elements follow that {@link next} hands on. */
  get isOpen(): boolean {
    return this.#left > 0;
  }

  /** Hands on the value of this type that follows, or its beginning; false when it has no elements. */
  begin(type: number, head: HeadInMaking, key: ByteRange): boolean {
    switch (type) {
      case RDB_TYPE.stream:
      case RDB_TYPE.stream2:
      case RDB_TYPE.stream3:
        this.#stream(type, head, key);
        return true;
      case RDB_TYPE.listQuicklist:
      case RDB_TYPE.listQuicklist2:
        return this.#chain(type, head, key);
      case RDB_TYPE.hashListpackEx:
        return this.#timedListpack(head, key);
      default:
        return isLoose(type) ? this.#loose(type, head, key) : this.#packed(type, head, key);
    }
  }

  /** Hands on the next element of the collection that is open. */
  next(): void {
    const input = this.#input;
    const { at } = input;
    skipElement(input, this.#type);
    input.at = at;
    if (this.#type === RDB_TYPE.hashTimed) this.#timedElement();
    else this.#reader.next();
    this.#left--;
    if (this.#left === 0) this.#taker.end();
  }

  #packed(type: number, head: HeadInMaking, key: ByteRange): boolean {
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
    this.#whole(head, key, VALUE_TYPES[name], encoding, size);
    return true;
  }

  #chain(type: number, head: HeadInMaking, key: ByteRange): boolean {
    const input = this.#input;
    const sizes = this.#sizes;
    const { at } = input;
    const size = sizes.ofChain(type);
    if (size === 0) return false;
    input.at = at;
    this.#reader.open(type);
    const encoding = chainEncoding(size, sizes.nodes, sizes.firstNodeBytes);
    this.#whole(head, key, VALUE_TYPES.list, encoding, size);
    return true;
  }

  /** Hands on all elements of what the reader has opened. */
  #whole(
    head: HeadInMaking,
    key: ByteRange,
    type: ValueType,
    encoding: number,
    size: number,
  ): void {
    this.#begin(head, key, type, encoding, size);
    let count = 0;
    while (this.#reader.next()) count++;
    ensure(count === size, 'a value has as many elements as it says');
    this.#taker.end();
  }

  #loose(type: number, head: HeadInMaking, key: ByteRange): boolean {
    const input = this.#input;
    const isTimed = type === RDB_TYPE.hashTimed;
    if (isTimed) this.#firstTime = input.view.getBigUint64(input.skip(8), true);
    const { at } = input;
    const size = input.length();
    if (size === 0) return false;
    const encoding = looseEncoding(input, type, size);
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

  #stream(type: number, head: HeadInMaking, key: ByteRange): void {
    const input = this.#input;
    const { at } = input;
    const size = this.#sizes.ofStream(type);
    input.at = at;
    this.#begin(head, key, TYPE_STREAM, 0, size);
    const taker = this.#taker;
    let count = 0;
    const take = (part: ByteRange): boolean => {
      count++;
      return taker.addPart(part);
    };
    new StreamReader(input, type, take, Infinity).read();
    ensure(count === size, 'a stream has as many parts as it says');
    taker.end();
  }

  #begin(
    head: HeadInMaking,
    key: ByteRange,
    type: ValueType,
    encoding: number,
    size: number,
  ): void {
    ensure(size <= LONGEST_BYTES && Number.isInteger(size), 'a value has a possible size');
    head.type = type;
    head.encoding = encoding;
    if (this.#taker.begin(head, key, size) === 0) throw new DamagedError('a key is there once');
  }

  // Hashes whose fields may expire (Redis 7.4).

  /** Fields, values and times in turns. */
  #timedListpack(head: HeadInMaking, key: ByteRange): boolean {
    const input = this.#input;
    // when the first expires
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
      ensure(row.next(this.#value) && row.next(time), 'a field has a value and a time');
      this.#addTimed(Number(latin1(time.bytes, time.start, time.end)));
    }
    this.#taker.end();
    return true;
  }

  #timedElement(): void {
    const input = this.#input;
    // 0 for never, else one more than how much later it is
    const later = input.integer64();
    input.string(this.#field);
    input.string(this.#value);
    this.#addTimed(later === 0n ? 0 : Number(this.#firstTime + later - 1n));
  }

  #addTimed(time: number): void {
    ensure(Number.isSafeInteger(time) && time >= 0, 'a field expires at a possible time');
    const { view, start, end } = this.#value;
    const timed = this.#timed;
    timed.clear();
    timed.float64(time === 0 ? 0 : time + this.laterMs);
    timed.view(view, start, end);
    this.#range.set(timed.bytes, viewOf(timed.bytes), 0, timed.length);
    ensure(this.#taker.addField(this.#field, this.#range), 'a field is there once');
  }
}
