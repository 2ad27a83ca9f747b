/**
 * Writes a sequence of decoded records, such as those of an RDB file, into snapshot files, choosing the file by the
 * key's slot or database. A small collection is buffered until it is complete and is then written as a whole. A larger
 * value is written in parts as its elements arrive.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { tableOf } from '#storage/keyspace/databases.ts';
import { newKeyState } from '#storage/keyspace/digest/content-digest.ts';
import { CHUNK_BYTES, type CollectionType, TYPE_STRING } from '#storage/keyspace/record.ts';
import type {
  KeyedHead,
  RecordHead,
  RecordVisitor,
} from '#storage/keyspace/transfer/record-visitor.ts';
import type { LargeValue } from '#storage/keyspace/transfer/scan-visitor.ts';
import type { ElementSource } from '#storage/keyspace/types/declaration.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import type { ElementSink } from '#storage/keyspace/types/element-visitor.ts';
import type { FileWriter } from './file-writer.ts';
import type { RecordWriter } from './record-writer.ts';

/** A collection with more bytes or elements is written in parts. */
const MAX_WHOLE_BYTES = 8 * 1024;
const MAX_WHOLE_ELEMENTS = 1024;
/** Bytes reserved for the encoded size of a collection or the length of a string. */
const SIZE_BYTES = 8;

export class RecordFiler implements RecordVisitor {
  readonly #fileOf: (table: number) => FileWriter | null;
  readonly #head: { -readonly [Field in keyof KeyedHead]: KeyedHead[Field] } = {
    type: TYPE_STRING,
    encoding: 0,
    expiresAtMs: 0,
    accessedAt24: 0,
    key: new ByteRange(),
  };
  readonly #key = new ByteWriter();
  /** The destination of the current collection, or null to drop it. */
  #records: RecordWriter | null = null;
  #size = 0;
  /** Set if the current collection is written in parts. */
  #value: LargeValue | null = null;
  /** For a list, the index of the next element. */
  #index = 0;
  /** The buffered elements, encoded as in an op. */
  readonly #elements = new ByteWriter(2 * MAX_WHOLE_BYTES);
  #count = 0;
  readonly #first = new ByteRange();
  readonly #second = new ByteRange();

  /** @param fileOf returns the destination for the keys of a slot or an additional database, or null to drop them. */
  constructor(fileOf: (table: number) => FileWriter | null) {
    this.#fileOf = fileOf;
  }

  addString(head: RecordHead, key: ByteRange, value: ByteRange): boolean {
    const file = this.#fileOf(tableOf(key.bytes, key.start, key.end));
    if (file === null) return true;
    const { records } = file;
    const { view, start, end, length } = value;
    this.#setHead(head, key);
    if (length <= CHUNK_BYTES) {
      records.beginWhole(this.#head, SIZE_BYTES + length);
      records.addString(value);
      return true;
    }
    const large = this.#open(records, length);
    for (let at = start, index = 0; at < end; at += CHUNK_BYTES) {
      records.chunk(large, index++, view, at, Math.min(at + CHUNK_BYTES, end));
    }
    return true;
  }

  begin(head: RecordHead, key: ByteRange, size: number): number {
    const file = this.#fileOf(tableOf(key.bytes, key.start, key.end));
    this.#records = file?.records ?? null;
    this.#value = null;
    this.#index = 0;
    this.#elements.clear();
    this.#count = 0;
    this.#size = size;
    // Copy the key, because it is needed after the elements have arrived.
    const name = this.#key;
    name.clear();
    name.view(key.view, key.start, key.end);
    this.#setHead(head, key);
    this.#head.key.set(name.bytes, viewOf(name.bytes), 0, name.length);
    if (this.#records !== null && size > MAX_WHOLE_ELEMENTS) {
      this.#value = this.#open(this.#records, size);
    }
    return 1;
  }

  end(): void {
    const records = this.#records;
    if (records === null || this.#value !== null) return;
    records.beginWhole(this.#head, SIZE_BYTES + this.#elements.length);
    records.addSize(this.#size);
    this.#writeBuffered(records, null);
  }

  addField(field: ByteRange, value: ByteRange): boolean {
    if (this.#value !== null) {
      this.#records?.field(this.#value, field, value);
      return true;
    }
    this.#buffer(field);
    this.#buffer(value);
    this.#countBuffered();
    return true;
  }

  addMember(member: ByteRange): boolean {
    if (this.#value === null) {
      this.#buffer(member);
      this.#countBuffered();
    } else {
      this.#records?.member(this.#value, member);
    }
    return true;
  }

  addScored(score: number, member: ByteRange): boolean {
    if (this.#value === null) {
      this.#elements.float64(score);
      this.#buffer(member);
      this.#countBuffered();
    } else {
      this.#records?.scored(this.#value, score, member);
    }
    return true;
  }

  addPart(part: ByteRange): boolean {
    if (this.#value === null) {
      this.#buffer(part);
      this.#countBuffered();
    } else {
      this.#records?.part(this.#value, part);
    }
    return true;
  }

  addElement(element: ByteRange): void {
    if (this.#value === null) {
      this.#buffer(element);
      this.#countBuffered();
    } else {
      this.#records?.element(this.#value, this.#index++, element);
    }
  }

  #setHead({ type, encoding, expiresAtMs, accessedAt24 }: RecordHead, key: ByteRange): void {
    const head = this.#head;
    head.type = type;
    head.encoding = encoding;
    head.expiresAtMs = expiresAtMs;
    head.accessedAt24 = accessedAt24;
    head.key.set(key.bytes, key.view, key.start, key.end);
  }

  /** Starts a value that is written in parts. */
  #open(records: RecordWriter, size: number): LargeValue {
    const { type } = this.#head;
    const value = { number: records.nextNumber, type, size, digestState: newKeyState() };
    records.begin(this.#head, value);
    return value;
  }

  #buffer({ view, start, end }: ByteRange): void {
    if (this.#records !== null) this.#elements.shortBlock(view, start, end);
  }

  /** Counts a buffered element, and switches to parts if the buffer is too large. */
  #countBuffered(): void {
    this.#count++;
    const records = this.#records;
    if (this.#elements.length <= MAX_WHOLE_BYTES || records === null) return;
    this.#value = this.#open(records, this.#size);
    this.#writeBuffered(records, this.#value);
    this.#elements.clear();
  }

  /** Writes the buffered elements into the current op, or as parts of `value` if it is not null. */
  #writeBuffered(records: RecordWriter, value: LargeValue | null): void {
    const { bytes, length } = this.#elements;
    const reader = new ByteReader(bytes, 0, length);
    const source: ElementSource = {
      first: () => this.#next(reader, this.#first),
      second: () => this.#next(reader, this.#second),
      float64: () => reader.float64(),
    };
    const sink = value === null ? records : partsOf(records, value);
    const declaration = DECLARATIONS[this.#head.type as CollectionType];
    for (let left = this.#count; left > 0; left--) declaration.read(source, this.#index++, sink);
  }

  #next(reader: ByteReader, range: ByteRange): ByteRange {
    const start = reader.skipShortBlock();
    range.set(reader.bytes, viewOf(reader.bytes), start, reader.at);
    return range;
  }
}

/** Writes elements as parts of a large value. */
function partsOf(records: RecordWriter, value: LargeValue): ElementSink {
  return {
    addField: (field, content) => records.field(value, field, content),
    addMember: (member) => records.member(value, member),
    addScored: (score, member) => records.scored(value, score, member),
    addElement: (index, element) => records.element(value, index, element),
    addPart: (part) => records.part(value, part),
  };
}
