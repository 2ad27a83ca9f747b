/**
 * Reads a value that Redis or Valkey wrote in an RDB file or with DUMP, and passes it to a visitor element by element.
 * Corrupt input causes a DamagedError, and an oversized value a TooLargeError. After either, the caller must discard
 * the elements that it has received.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { parseAnyDouble } from '#protocol/resp/number.ts';
import { ensure, TooLargeError } from './damage.ts';
import { Intset } from './encodings/intset.ts';
import { Listpack } from './encodings/listpack.ts';
import { Ziplist } from './encodings/ziplist.ts';
import { Zipmap } from './encodings/zipmap.ts';
import { ExpiringRow } from './expiring-row.ts';
import { HashTemplates } from './encodings/hash-templates.ts';
import type { RdbInput } from './input.ts';
import { ListpackQuicklist, ZiplistQuicklist } from './lists.ts';
import type { ModuleName } from './modules/codecs.ts';
import { Piece } from './piece.ts';
import { type Row, Strings } from './row.ts';
import { StreamReader } from './streams/reader.ts';
import {
  type CollectionName,
  EXPIRING_HASH_TYPES,
  RDB_TYPE,
  STREAM_TYPES,
  TEMPLATE_HASH_TYPES,
} from './value-types.ts';

/** Receives the elements of a collection. The methods that return a boolean return false for a duplicate. */
export interface CollectionVisitor {
  addField(field: ByteRange, value: ByteRange): boolean;
  addMember(member: ByteRange): boolean;
  addScored(score: number, member: ByteRange): boolean;
  addElement(element: ByteRange): void;
  /** Receives a stream part (storage/data/stream/parts.ts). */
  addPart(part: ByteRange): boolean;
}

/**
 * Receives a value: either a complete string, or a collection's type and then each element. Ranges are valid only
 * during the call.
 */
export interface ValueVisitor extends CollectionVisitor {
  addString(value: ByteRange): void;
  /** Receives the times of the stream consumer that the last part named. `activeAtMs` is null if it is unknown. */
  setConsumerTimes?(seenAtMs: number, activeAtMs: number | null): void;
  /** If `fieldsExpire` is true, each value of the hash is prefixed with its expiry time (expiring-row.ts). */
  begin(type: CollectionName | ModuleName, fieldsExpire: boolean): void;
}

/** The size limit for a value, and the overhead counted per element. A small input can expand to a very large value. */
const MAX_BYTES = 1024 * 1024 * 1024;
const ELEMENT_BYTES = 8;

/** The maximum length of a score in text form. The higher lengths encode NaN and the infinities. */
const LONGEST_SCORE = 252;
const SCORES_WITHOUT_TEXT: readonly number[] = [Number.NaN, Infinity, -Infinity];

interface Form {
  readonly collection: Exclude<CollectionName, 'stream'>;
  /** Opens the sequence of strings. A packed encoding reads its enclosing string into `whole`. */
  readonly open: (input: RdbInput, whole: Piece, reader: CollectionReader) => Row;
  /** Reads a score, for encodings that do not store it as a string of the sequence. */
  readonly score?: (input: RdbInput) => number;
}

/** An encoding with an element count, followed by `perElement` strings for each element. */
function strings(perElement: number): Form['open'] {
  return (input) => new Strings(input, input.length() * perElement);
}

/** An encoding that packs all elements into one string. */
function packed(form: new (whole: ByteRange) => Row): Form['open'] {
  return (input, whole) => {
    input.string(whole);
    return new form(whole);
  };
}

function expiringHash(type: number): [number, Form] {
  const open: Form['open'] = (input, whole, { expiryShiftMs }) =>
    new ExpiringRow(input, type, whole, expiryShiftMs);
  return [type, { collection: 'hash', open }];
}

function templateHash(type: number): [number, Form] {
  const open: Form['open'] = (input, whole, { templates }) => templates.open(input, type, whole);
  return [type, { collection: 'hash', open }];
}

const LIST: Form = { collection: 'list', open: strings(1) };
const EMPTY_ROW: Row = { size: 0, next: () => false };

const FORMS: ReadonlyMap<number, Form> = new Map<number, Form>([
  [RDB_TYPE.list, LIST],
  [RDB_TYPE.listZiplist, { collection: 'list', open: packed(Ziplist) }],
  [RDB_TYPE.listQuicklist, { collection: 'list', open: (input) => new ZiplistQuicklist(input) }],
  [RDB_TYPE.listQuicklist2, { collection: 'list', open: (input) => new ListpackQuicklist(input) }],
  [RDB_TYPE.set, { collection: 'set', open: strings(1) }],
  [RDB_TYPE.setIntset, { collection: 'set', open: packed(Intset) }],
  [RDB_TYPE.setListpack, { collection: 'set', open: packed(Listpack) }],
  [RDB_TYPE.hash, { collection: 'hash', open: strings(2) }],
  [RDB_TYPE.hashZipmap, { collection: 'hash', open: packed(Zipmap) }],
  [RDB_TYPE.hashZiplist, { collection: 'hash', open: packed(Ziplist) }],
  [RDB_TYPE.hashListpack, { collection: 'hash', open: packed(Listpack) }],
  ...Array.from(EXPIRING_HASH_TYPES, expiringHash),
  ...Array.from(TEMPLATE_HASH_TYPES, templateHash),
  [RDB_TYPE.zset, { collection: 'zset', open: strings(1), score: textScore }],
  [RDB_TYPE.zset2, { collection: 'zset', open: strings(1), score: (input) => input.float64() }],
  [RDB_TYPE.zsetZiplist, { collection: 'zset', open: packed(Ziplist) }],
  [RDB_TYPE.zsetListpack, { collection: 'zset', open: packed(Listpack) }],
]);

/** Reads a value of the given {@link RDB_TYPE}. `input` must be positioned at the start of the value. */
export function readValue(
  input: RdbInput,
  type: number,
  visitor: ValueVisitor,
  maxBytes = MAX_BYTES,
): void {
  if (type === RDB_TYPE.string) {
    const value = new Piece();
    input.string(value);
    visitor.addString(value);
    return;
  }
  if (STREAM_TYPES.has(type)) {
    visitor.begin('stream', false);
    const stream = new StreamReader(input, type, (part) => visitor.addPart(part), maxBytes);
    stream.onConsumerTimes = (seenAtMs, activeAtMs) =>
      visitor.setConsumerTimes?.(seenAtMs, activeAtMs);
    stream.read();
    return;
  }
  const reader = new CollectionReader(input, visitor);
  visitor.begin(reader.open(type), EXPIRING_HASH_TYPES.has(type));
  let bytes = 0;
  while (reader.next()) {
    bytes += reader.bytes + ELEMENT_BYTES;
    if (bytes > maxBytes) throw new TooLargeError('a value exceeds the size limit');
  }
  ensure(bytes > 0, 'a collection is empty');
}

/** Reads collections other than streams, one at a time. */
export class CollectionReader {
  visitor: CollectionVisitor;
  /** The size of the last element read. */
  bytes = 0;
  /** The offset that is added to the expiry time of each hash field. */
  expiryShiftMs = 0;
  /** The length of the longest string that {@link count} found last. */
  longestBytes = 0;
  readonly #input: RdbInput;
  readonly #whole = new Piece();
  readonly #first = new Piece();
  readonly #second = new Piece();
  #form = LIST;
  #row: Row = EMPTY_ROW;
  #templates: HashTemplates | null = null;

  constructor(input: RdbInput, visitor: CollectionVisitor) {
    this.#input = input;
    this.visitor = visitor;
  }

  get templates(): HashTemplates {
    return (this.#templates ??= new HashTemplates());
  }

  /** Opens the collection of this RDB type that starts at the input position. */
  open(type: number): Exclude<CollectionName, 'stream'> {
    const form = FORMS.get(type);
    ensure(form !== undefined, 'unknown value type');
    this.#form = form;
    this.#row = form.open(this.#input, this.#whole, this);
    return form.collection;
  }

  /** The number of elements in the open collection, or a negative number if it is unknown until all have been read. */
  get size(): number {
    return this.#row.size / this.#stringsOfElement;
  }

  /** The length of the string that holds the open collection. It is valid only for packed encodings. */
  get packedBytes(): number {
    return this.#whole.length;
  }

  /** Counts the elements without passing them to the visitor. The collection must be opened again afterward. */
  count(): number {
    let strings = 0;
    this.longestBytes = 0;
    for (; this.#row.next(this.#first); strings++)
      this.longestBytes = Math.max(this.longestBytes, this.#first.length);
    return strings / this.#stringsOfElement;
  }

  get #stringsOfElement(): number {
    const { collection, score } = this.#form;
    return collection === 'hash' || (collection === 'zset' && score === undefined) ? 2 : 1;
  }

  /** Passes the next element to the visitor. Returns false at the end. */
  next(): boolean {
    const first = this.#first;
    const { visitor } = this;
    if (!this.#row.next(first)) return false;
    this.bytes = first.length;
    switch (this.#form.collection) {
      case 'list':
        visitor.addElement(first);
        break;
      case 'set':
        ensure(visitor.addMember(first), 'duplicate set member');
        break;
      case 'hash':
        this.#readSecond();
        ensure(visitor.addField(first, this.#second), 'duplicate hash field');
        break;
      case 'zset':
        ensure(visitor.addScored(this.#score(), first), 'duplicate sorted set member');
    }
    return true;
  }

  #readSecond(): void {
    ensure(
      this.#row.next(this.#second),
      'a hash field lacks its value or a sorted set member lacks its score',
    );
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
    ensure(!Number.isNaN(score), 'a sorted set score is not a number');
    return score;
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
