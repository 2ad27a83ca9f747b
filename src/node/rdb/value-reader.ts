/**
 * Reads a value as any Redis from 2.8 to 7.2 writes it, in an RDB file or by DUMP, and hands it out element by element.
 * Bytes that are damaged end it with a DamagedError: what was handed out before is to be thrown away.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { parseAnyDouble } from '#node/resp/number.ts';
import { ensure, TooLargeError } from './damage.ts';
import type { RdbInput } from './input.ts';
import { Intset } from './encodings/intset.ts';
import { Listpack } from './encodings/listpack.ts';
import { ListpackChain, ZiplistChain } from './lists.ts';
import { Piece } from './piece.ts';
import type { Row } from './row.ts';
import { StreamReader } from './stream-reader.ts';
import { type CollectionName, RDB_TYPE } from './value-types.ts';
import { Ziplist } from './encodings/ziplist.ts';
import { Zipmap } from './encodings/zipmap.ts';

/** Takes elements of a collection. What may be there once answers whether it was not there yet. */
export interface CollectionTaker {
  addField(field: ByteRange, value: ByteRange): boolean;
  addMember(member: ByteRange): boolean;
  addScored(score: number, member: ByteRange): boolean;
  addElement(element: ByteRange): void;
  /** A part of a stream (node/data/stream/parts.ts). */
  addPart(part: ByteRange): boolean;
}

/** Takes a value: a string whole, of a collection its type and then each element. Ranges are good until it returns. */
export interface ValueTaker extends CollectionTaker {
  addString(value: ByteRange): void;
  begin(type: CollectionName): void;
}

/** What all elements of a value may take, with so much for each: few bytes may stand for very many. */
const MOST_BYTES = 1024 * 1024 * 1024;
const ELEMENT_BYTES = 8;

/** Texts of scores have this length at most, and the lengths after it stand for what is no number. */
const LONGEST_SCORE = 252;
const SCORES_WITHOUT_TEXT: readonly number[] = [Number.NaN, Infinity, -Infinity];

interface Form {
  readonly collection: Exclude<CollectionName, 'stream'>;
  /** `whole` is for a string that holds the row. */
  readonly open: (input: RdbInput, whole: Piece) => Row;
  /** Reads a score that is no string of the row. */
  readonly score?: (input: RdbInput) => number;
}

/** A count, and then so many strings for each element. */
function strings(perElement: number): Form['open'] {
  return (input) => new Strings(input, input.length() * perElement);
}

/** One string that holds the whole row. */
function packed(form: new (whole: ByteRange) => Row): Form['open'] {
  return (input, whole) => {
    input.string(whole);
    return new form(whole);
  };
}

const LIST: Form = { collection: 'list', open: strings(1) };
const EMPTY_ROW: Row = { size: 0, next: () => false };

const FORMS: ReadonlyMap<number, Form> = new Map<number, Form>([
  [RDB_TYPE.list, LIST],
  [RDB_TYPE.listZiplist, { collection: 'list', open: packed(Ziplist) }],
  [RDB_TYPE.listQuicklist, { collection: 'list', open: (input) => new ZiplistChain(input) }],
  [RDB_TYPE.listQuicklist2, { collection: 'list', open: (input) => new ListpackChain(input) }],
  [RDB_TYPE.set, { collection: 'set', open: strings(1) }],
  [RDB_TYPE.setIntset, { collection: 'set', open: packed(Intset) }],
  [RDB_TYPE.setListpack, { collection: 'set', open: packed(Listpack) }],
  [RDB_TYPE.hash, { collection: 'hash', open: strings(2) }],
  [RDB_TYPE.hashZipmap, { collection: 'hash', open: packed(Zipmap) }],
  [RDB_TYPE.hashZiplist, { collection: 'hash', open: packed(Ziplist) }],
  [RDB_TYPE.hashListpack, { collection: 'hash', open: packed(Listpack) }],
  [RDB_TYPE.zset, { collection: 'zset', open: strings(1), score: textScore }],
  [RDB_TYPE.zset2, { collection: 'zset', open: strings(1), score: (input) => input.float64() }],
  [RDB_TYPE.zsetZiplist, { collection: 'zset', open: packed(Ziplist) }],
  [RDB_TYPE.zsetListpack, { collection: 'zset', open: packed(Listpack) }],
]);

const STREAMS: ReadonlySet<number> = new Set([RDB_TYPE.stream, RDB_TYPE.stream2, RDB_TYPE.stream3]);

/** Reads a value of a type out of {@link RDB_TYPE}; `input` stands behind the type. */
export function readValue(
  input: RdbInput,
  type: number,
  taker: ValueTaker,
  mostBytes = MOST_BYTES,
): void {
  if (type === RDB_TYPE.string) {
    const value = new Piece();
    input.string(value);
    taker.addString(value);
    return;
  }
  if (STREAMS.has(type)) {
    taker.begin('stream');
    new StreamReader(input, type, (part) => taker.addPart(part), mostBytes).read();
    return;
  }
  const reader = new CollectionReader(input, taker);
  taker.begin(reader.open(type));
  let bytes = 0;
  while (reader.next()) {
    bytes += reader.bytes + ELEMENT_BYTES;
    if (bytes > mostBytes) throw new TooLargeError('a value is too large');
  }
  ensure(bytes > 0, 'no collection is empty');
}

/** Reads collections, one after the other, but for streams. */
export class CollectionReader {
  taker: CollectionTaker;
  /** Of the element read last. */
  bytes = 0;
  readonly #input: RdbInput;
  readonly #whole = new Piece();
  readonly #first = new Piece();
  readonly #second = new Piece();
  #form = LIST;
  #row: Row = EMPTY_ROW;

  constructor(input: RdbInput, taker: CollectionTaker) {
    this.#input = input;
    this.taker = taker;
  }

  /** The input stands behind this type, of which a value follows. */
  open(type: number): Exclude<CollectionName, 'stream'> {
    const form = FORMS.get(type);
    ensure(form !== undefined, 'a value is of a type that is known');
    this.#form = form;
    this.#row = form.open(this.#input, this.#whole);
    return form.collection;
  }

  /** Elements of what was opened; below 0 when nothing says so before all have been read. */
  get size(): number {
    return this.#row.size / this.#stringsOfElement;
  }

  /** The length of the one string that holds what was opened, if it is of such a type. */
  get packedBytes(): number {
    return this.#whole.length;
  }

  /** Reads all and gives nothing: how many elements there are. What was opened is to be opened again. */
  count(): number {
    let strings = 0;
    while (this.#row.next(this.#first)) strings++;
    return strings / this.#stringsOfElement;
  }

  get #stringsOfElement(): number {
    const { collection, score } = this.#form;
    return collection === 'hash' || (collection === 'zset' && score === undefined) ? 2 : 1;
  }

  /** Hands out the next element; false when there is none. */
  next(): boolean {
    const first = this.#first;
    const { taker } = this;
    if (!this.#row.next(first)) return false;
    this.bytes = first.length;
    switch (this.#form.collection) {
      case 'list':
        taker.addElement(first);
        break;
      case 'set':
        ensure(taker.addMember(first), 'a member is there once');
        break;
      case 'hash':
        this.#readSecond();
        ensure(taker.addField(first, this.#second), 'a field is there once');
        break;
      case 'zset':
        ensure(taker.addScored(this.#score(), first), 'a member is there once');
    }
    return true;
  }

  #readSecond(): void {
    ensure(this.#row.next(this.#second), 'a row of pairs has whole pairs');
    this.bytes += this.#second.length;
  }

  #score(): number {
    const read = this.#form.score;
    let score: number;
    if (read === undefined) {
      this.#readSecond();
      score = parseScore(this.#second);
    } else {
      score = read(this.#input);
    }
    ensure(!Number.isNaN(score), 'a score is a number');
    return score;
  }
}

/** A row of strings that stand one after the other. */
class Strings implements Row {
  readonly size: number;
  readonly #input: RdbInput;
  #left: number;

  constructor(input: RdbInput, count: number) {
    this.#input = input;
    this.size = count;
    this.#left = count;
  }

  next(piece: Piece): boolean {
    if (this.#left === 0) return false;
    this.#left--;
    this.#input.string(piece);
    return true;
  }
}

function textScore(input: RdbInput): number {
  const length = input.uint8();
  if (length > LONGEST_SCORE) return SCORES_WITHOUT_TEXT[length - LONGEST_SCORE - 1];
  const text = new Piece();
  const start = input.skip(length);
  text.bytesAt(input.bytes, start, start + length);
  return parseScore(text);
}

function parseScore({ bytes, start, end }: ByteRange): number {
  return end - start > LONGEST_SCORE ? Number.NaN : parseAnyDouble(latin1(bytes, start, end));
}
