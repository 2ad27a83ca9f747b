/**
 * Parses the ops in the data blocks of a snapshot file. An op encodes a record or a part of one (§3 of
 * src/storage/snapshot/FORMAT.md). The reader validates each op, adds it to the digest and, if there is a keyspace to
 * fill, loads it.
 *
 * A byte string of more than 16 KiB is not stored in its op but in "piece" ops directly before it. Invariant: those
 * pieces contain exactly the long byte strings of that op.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import {
  ContentDigest,
  type DigestKeyState,
  type DigestWords,
  newKeyState,
} from '#storage/keyspace/digest/content-digest.ts';
import {
  CHUNK_BYTES,
  type CollectionType,
  EXTENDED_TAG,
  isValueType,
  LONGEST_BYTES,
  tagOf,
  TYPE_STRING,
  type ValueType,
} from '#storage/keyspace/record.ts';
import type { RecordPartVisitor, RecordHead } from '#storage/keyspace/transfer/record-visitor.ts';
import type { ElementSource } from '#storage/keyspace/types/declaration.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import type { ElementVisitor } from '#storage/keyspace/types/element-visitor.ts';
import {
  ENCODING_SHIFT,
  EXPIRES,
  MAX_INLINE_BYTES,
  OP_OPEN,
  OP_PART,
  OP_PIECE,
  OP_SHIFT,
  OP_WHOLE,
  SnapshotCorruptError,
} from './format.ts';
import { ListParts } from './list-parts.ts';

const TYPE_MASK = 7;
const ENCODING_MASK = 3;

/** An upper bound on a record's size beyond its key and value. All three must fit into one memory block. */
const RECORD_OVERHEAD = 4096;
const NOTHING = new Uint8Array(0);

/** Is notified after each record, and each part of a record, has been read. */
export interface OpListener {
  /** The properties of `ops` that describe the last op are valid only during this call. */
  onOp(ops: OpReader): void;
}

/** A large value whose parts are still being read. */
interface OpenValue {
  readonly type: ValueType;
  readonly isWanted: boolean;
  /** The loader's number for the record, or 0 if it is not being loaded. */
  readonly record: number;
  /** Elements, or bytes of a string. */
  readonly size: number;
  received: number;
  /** The digest state after the key. */
  readonly digestState: DigestKeyState;
  readonly list: ListParts | null;
  /** For a string, 1 for each chunk that has been read. */
  readonly chunks: Uint8Array;
}

export class OpReader implements ElementSource, ElementVisitor {
  records = 0;
  elements = 0;
  readonly content = new ContentDigest();
  /** Selects the records for the loader and the listener; null for all. The others are only checked. */
  wants: ((key: ByteRange) => boolean) | null = null;
  readonly #visitor: RecordPartVisitor | null;
  /** The same as `#visitor`, or null while an unwanted record is read. */
  #loader: RecordPartVisitor | null;
  #isWanted = true;
  readonly #listener: OpListener | null;
  readonly #open = new Map<number, OpenValue>();
  #opened = 0;
  readonly #pieces = new ByteWriter(0);
  #piecesAt = 0;

  #bytes: Uint8Array = NOTHING;
  #view: DataView = new DataView(NOTHING.buffer);
  #at = 0;
  #end = 0;
  #blockOffset = 0;

  /** The metadata of the current record, for the loader. */
  readonly #head: { -readonly [Field in keyof RecordHead]: RecordHead[Field] } = {
    type: TYPE_STRING,
    encoding: 0,
    expiresAtMs: 0,
    accessedAt24: 0,
  };
  readonly #first = new ByteRange();
  readonly #second = new ByteRange();

  // Properties of the last op, for the listener.

  /** {@link OP_WHOLE}, {@link OP_OPEN} or {@link OP_PART}. */
  kind = OP_WHOLE;
  /** The op occupies `view` from `start` to `end`. */
  start = 0;
  /** The key, if the op starts a record. */
  readonly key = new ByteRange();
  /** For an open or part op, the value's number in the file. */
  number = 0;
  /** For a part op, the offset after that number. */
  afterNumber = 0;
  /** For a part op, whether it completes the value. */
  isLast = false;
  readonly #change = new Int32Array(4);
  #elementsBefore = 0;

  constructor(loader: RecordPartVisitor | null, listener: OpListener | null = null) {
    this.#visitor = loader;
    this.#loader = loader;
    this.#listener = listener;
  }

  get view(): DataView {
    return this.#view;
  }

  get end(): number {
    return this.#at;
  }

  /** The op's long byte strings, from the pieces before it. */
  get pieces(): Uint8Array {
    return this.#pieces.length === 0 ? NOTHING : this.#pieces.written;
  }

  /** The number of elements in the op. */
  get added(): number {
    return this.elements - this.#elementsBefore;
  }

  /** The op's contribution to the digest. */
  get change(): DigestWords {
    return this.#change;
  }

  /** Whether all started values are complete and no pieces are left over. */
  get settled(): boolean {
    return this.#open.size === 0 && this.#pieces.length === 0;
  }

  /** Reads all ops in the block bytes[start, end). `offset` is the file offset of bytes[0]. */
  read(bytes: Uint8Array, view: DataView, start: number, end: number, offset: number): void {
    this.#bytes = bytes;
    this.#view = view;
    this.#at = start;
    this.#end = end;
    this.#blockOffset = offset;
    while (this.#at < this.#end) this.#op();
    this.#bytes = NOTHING;
  }

  #op(): void {
    const byte = this.#bytes[this.#at++];
    const op = byte >>> OP_SHIFT;
    if (op === OP_PIECE) {
      if ((byte & ((1 << OP_SHIFT) - 1)) !== 0) this.#corrupt('unknown operation code');
      this.#piece();
      return;
    }
    if (this.#listener !== null) this.#beginOp(op);
    if (op === OP_PART) this.#part(byte & ((1 << OP_SHIFT) - 1));
    else this.#record(op, byte);
    if (this.#piecesAt !== this.#pieces.length)
      this.#corrupt('string fragment belongs to no record');
    if (this.#listener !== null && this.#isWanted) this.#notify(this.#listener);
    if (this.#piecesAt === 0) return;
    this.#pieces.clear();
    this.#piecesAt = 0;
  }

  #beginOp(op: number): void {
    this.kind = op;
    this.start = this.#at - 1;
    const change = this.#change;
    for (let word = 0; word < change.length; word++) change[word] = this.content.sum[word];
    this.#elementsBefore = this.elements;
  }

  #notify(listener: OpListener): void {
    const change = this.#change;
    for (let word = 0; word < change.length; word++) change[word] ^= this.content.sum[word];
    listener.onOp(this);
  }

  #piece(): void {
    const length = this.#leb128();
    const start = this.#skip(length);
    if (length < 1 || this.#pieces.length + length > 2 * LONGEST_BYTES) {
      this.#corrupt('invalid string fragment length');
    }
    this.#pieces.view(this.#view, start, start + length);
  }

  #record(op: number, byte: number): void {
    const head = this.#head;
    const key = this.key;
    const tag = byte & TYPE_MASK;
    if (tag !== EXTENDED_TAG && !isValueType(tag)) this.#corrupt('unknown value type');
    head.encoding = (byte >>> ENCODING_SHIFT) & ENCODING_MASK;
    head.expiresAtMs = 0;

    if ((byte & EXPIRES) !== 0) {
      head.expiresAtMs = this.float64();
      if (!Number.isFinite(head.expiresAtMs) || head.expiresAtMs === 0)
        this.#corrupt('invalid expiry time');
    }
    const at = this.#skip(3);
    head.accessedAt24 = this.#view.getUint16(at, true) | (this.#bytes[at + 2] << 16);
    this.#range(key);
    const type = tag === EXTENDED_TAG ? this.#extendedType() : tag;
    head.type = type;
    if (head.encoding > DECLARATIONS[type].largestEncoding) this.#corrupt('unknown value encoding');
    this.#select(this.wants?.(key) ?? true);
    this.records++;
    this.content.begin(head.type, head.expiresAtMs, key);
    if (op === OP_OPEN) this.#beginParts();
    else if (op === OP_WHOLE && type === TYPE_STRING) this.addString(this.first());
    else if (type !== TYPE_STRING) this.#collection(type);
  }

  /** Reads the type number that follows the key of an extended type. */
  #extendedType(): ValueType {
    const type = this.#bytes[this.#skip(1)];
    if (type <= EXTENDED_TAG) this.#corrupt(`invalid extended type number ${type}`);
    if (!isValueType(type)) {
      this.#corrupt(`extended type ${type} requires a newer version of Holdfast`);
    }
    return type;
  }

  #select(isWanted: boolean): void {
    this.#isWanted = isWanted;
    this.#loader = isWanted ? this.#visitor : null;
  }

  #collection(type: CollectionType): void {
    const size = this.#leb128();
    this.addSize(size);
    if (this.#loader?.begin(this.#head, this.key, size) === 0) this.#duplicate();
    this.#elements(type, 0, size);
    this.#loader?.end();
  }

  #beginParts(): void {
    const { type } = this.#head;
    const size = this.#leb128();
    const isString = type === TYPE_STRING;
    const least = isString ? CHUNK_BYTES + 1 : 1;
    if (size < least || size > LONGEST_BYTES) this.#corrupt('invalid value size');
    const together = this.key.length + size + RECORD_OVERHEAD;
    if (isString && together > 2 ** 31) this.#corrupt('combined key and value size is too large');
    this.content.addSize(size);
    const digestState = newKeyState();
    this.content.saveKeyState(digestState);
    this.number = this.#opened++;
    this.#open.set(this.number, {
      type,
      isWanted: this.#isWanted,
      record: this.#load(isString, size),
      size,
      received: 0,
      digestState,
      list: !isString && DECLARATIONS[type].isIndexed ? new ListParts(this.#loader) : null,
      chunks: new Uint8Array(isString ? Math.ceil(size / CHUNK_BYTES) : 0),
    });
  }

  /** Creates the record for a large string or collection. */
  #load(isString: boolean, size: number): number {
    const loader = this.#loader;
    if (loader === null) return 0;
    const record = isString
      ? loader.beginString(this.#head, this.key, size)
      : loader.begin(this.#head, this.key, size);
    if (record === 0) this.#duplicate();
    const kept = loader.keepOpen?.(record) ?? record;
    if (!isString) loader.end();
    return kept;
  }

  #part(number: number): void {
    const id = this.#leb128();
    const value = this.#open.get(id);
    if (value === undefined || tagOf(value.type) !== number)
      this.#corrupt('part belongs to no large value');
    const { type } = value;
    this.#select(value.isWanted);
    this.number = id;
    this.afterNumber = this.#at;
    const index = DECLARATIONS[type].isIndexed ? this.#leb128() : 0;
    const count = this.#view.getUint16(this.#skip(2), true);
    if (count < 1) this.#corrupt('part of a large value has no elements');
    this.content.resumeKey(value.digestState);
    if (type === TYPE_STRING) {
      this.#chunks(value, index, count);
    } else {
      if (count > value.size - value.received)
        this.#corrupt('collection has more elements than its declared size');
      this.#loader?.resume(value.record);
      if (value.list === null) this.#elements(type, 0, count);
      else this.#listPart(value.list, index, count, value.size);
      this.#loader?.end();
      value.received += count;
    }
    this.isLast = value.received === value.size;
    if (!this.isLast) return;
    this.#open.delete(id);
    this.#loader?.complete?.(value.record);
  }

  #chunks(value: OpenValue, firstIndex: number, count: number): void {
    const { size, chunks, record } = value;
    const range = this.#first;
    if (firstIndex + count > chunks.length)
      this.#corrupt('string chunk is past the end of the string');
    for (let index = firstIndex; index < firstIndex + count; index++) {
      this.#range(range);
      const offset = index * CHUNK_BYTES;
      if (range.length !== Math.min(CHUNK_BYTES, size - offset))
        this.#corrupt('string chunk has the wrong length');
      if (chunks[index] !== 0) this.#corrupt('duplicate string chunk');
      chunks[index] = 1;
      value.received += range.length;
      this.elements++;
      this.content.addChunk(index, range.view, range.start, range.end);
      this.#loader?.writeString(record, offset, range);
    }
  }

  #listPart(list: ListParts, index: number, count: number, size: number): void {
    const element = this.#first;
    if (index + count > size || !list.begin(index, index + count)) {
      this.#corrupt('list elements overlap or are out of range');
    }
    for (let i = index; i < index + count; i++) {
      this.#range(element);
      this.content.addElement(i, element);
      list.add(element);
      this.elements++;
    }
    list.end();
  }

  /** Reads elements of the current collection into the digest and the loader. */
  #elements(type: CollectionType, firstIndex: number, count: number): void {
    const declaration = DECLARATIONS[type];
    for (let i = 0; i < count; i++) declaration.read(this, firstIndex + i, this);
    this.elements += count;
  }

  // ElementSource: type declarations read elements through these methods.

  first(): ByteRange {
    this.#range(this.#first);
    return this.#first;
  }

  second(): ByteRange {
    this.#range(this.#second);
    return this.#second;
  }

  float64(): number {
    return this.#view.getFloat64(this.#skip(8), true);
  }

  // These methods validate each element and pass it to the digest and the loader.

  addString(value: ByteRange): void {
    if (value.length > CHUNK_BYTES) this.#corrupt('long string is not split into chunks');
    this.content.addString(value);
    this.elements++;
    if (this.#loader?.addString(this.#head, this.key, value) === false) this.#duplicate();
  }

  addSize(size: number): void {
    if (size < 1) this.#corrupt('collection has no elements');
    this.content.addSize(size);
  }

  addField(field: ByteRange, value: ByteRange): void {
    this.content.addField(field, value);
    if (this.#loader?.addField(field, value) === false) this.#duplicate();
  }

  addMember(member: ByteRange): void {
    this.content.addMember(member);
    if (this.#loader?.addMember(member) === false) this.#duplicate();
  }

  addScored(score: number, member: ByteRange): void {
    if (Number.isNaN(score)) this.#corrupt('sorted set score is NaN');
    this.content.addScored(score, member);
    if (this.#loader?.addScored(score, member) === false) this.#duplicate();
  }

  addElement(index: number, element: ByteRange): void {
    this.content.addElement(index, element);
    this.#loader?.addElement(element);
  }

  addPart(part: ByteRange): void {
    this.content.addPart(part);
    if (this.#loader?.addPart(part) === false) this.#corrupt('invalid or duplicate stream element');
  }

  /** Reads a byte string into `range`, from the block or from the pieces. */
  #range(range: ByteRange): void {
    const length = this.#leb128();
    if (length <= MAX_INLINE_BYTES) {
      const start = this.#skip(length);
      range.set(this.#bytes, this.#view, start, start + length);
      return;
    }
    const start = this.#piecesAt;
    if (length > LONGEST_BYTES || length > this.#pieces.length - start) {
      this.#corrupt('long string is missing its data');
    }
    const { bytes } = this.#pieces;
    this.#piecesAt = start + length;
    range.set(bytes, viewOf(bytes), start, start + length);
  }

  #leb128(): number {
    let value = 0;
    for (let scale = 1; scale <= 2 ** 49; scale *= 0x80) {
      if (this.#at >= this.#end) this.#corrupt('truncated integer');
      const byte = this.#bytes[this.#at++];
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    return this.#corrupt('integer encoding is too long');
  }

  #skip(count: number): number {
    const start = this.#at;
    if (count > this.#end - start) this.#corrupt('truncated value');
    this.#at = start + count;
    return start;
  }

  #duplicate(): never {
    return this.#corrupt('duplicate key, field or member');
  }

  #corrupt(what: string): never {
    throw new SnapshotCorruptError(this.#blockOffset + this.#at, what);
  }
}
