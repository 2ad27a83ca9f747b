/**
 * Encodes records into the blocks of a snapshot file, and computes the content digest along the way. A small record is
 * one "op" (§3 of src/storage/snapshot/FORMAT.md). A large value is one op with its key, followed by *part* ops, each
 * with a run of its elements.
 *
 * Invariant: while elements are being appended to a part, that part is the last op in the block, and the digest adds
 * them under the key of the part's value.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ContentDigest } from '#storage/keyspace/digest/content-digest.ts';
import { EXTENDED_TAG, tagOf, TYPE_STRING } from '#storage/keyspace/record.ts';
import type { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import type { KeyedHead } from '#storage/keyspace/transfer/record-visitor.ts';
import type { LargeValue, ScanVisitor } from '#storage/keyspace/transfer/scan-visitor.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import type { ElementVisitor } from '#storage/keyspace/types/element-visitor.ts';
import type { BlockWriter } from './block-writer.ts';
import {
  ENCODING_SHIFT,
  EXPIRES,
  MAX_INLINE_BYTES,
  MAX_PART_ELEMENTS,
  OP_OPEN,
  OP_PART,
  OP_PIECE,
  OP_SHIFT,
  OP_WHOLE,
} from './format.ts';

/** The maximum size of a record's op byte, expiry, last access, key length and extended type number. */
const MAX_RECORD_BYTES = 1 + 8 + 3 + 7 + 1;
/** The maximum size of a part's op byte, value number, index and count. */
const MAX_PART_BYTES = 1 + 8 + 8 + 2;
/**
 * The maximum overhead of an element: two lengths, or a score and a length (11 bytes), plus space for renumbering the
 * value when it is copied to another file (rule S12 in ./FORMAT.md).
 */
const MAX_ELEMENT_BYTES = 16;
/** An upper bound for a small collection, which has at most 64 elements in 4 KiB. */
const MAX_SMALL_BYTES = 8 * 1024;
const PIECE_BYTES = 32 * 1024;

export class RecordWriter implements ScanVisitor, ElementVisitor {
  records = 0;
  elements = 0;
  keepsConsumerTimes = false;
  readonly content = new ContentDigest();
  readonly #out: BlockWriter;
  /** For the open part: the offset of its count (0 if no part is open), its element count and its value. */
  #countAt = 0;
  #count = 0;
  #value: LargeValue | null = null;
  /** For a string or list, the index that continues the open part. */
  #nextIndex = 0;
  /** The number of large values started so far. */
  #opened = 0;

  constructor(out: BlockWriter) {
    this.#out = out;
  }

  /** Reserves a number for a large value that the caller writes itself. */
  reserveNumber(): number {
    return this.#opened++;
  }

  /** Closes the open part, if there is one. */
  end(): void {
    this.#endPart();
  }

  whole(reader: RecordReader): void {
    const { type, value } = reader;
    this.beginWhole(reader, type === TYPE_STRING ? 8 + value.length : MAX_SMALL_BYTES);
    DECLARATIONS[type].visitElements(reader, this);
  }

  beginWhole(record: KeyedHead, valueBytes: number): ElementVisitor {
    this.#begin(OP_WHOLE, record, valueBytes);
    return this;
  }

  /** The number that the next large value must have. */
  get nextNumber(): number {
    return this.#opened;
  }

  begin(record: KeyedHead, value: LargeValue): void {
    this.#begin(OP_OPEN, record, 8);
    this.#opened++;
    this.addSize(value.size);
    this.content.saveKeyState(value.digestState);
  }

  chunk(value: LargeValue, index: number, view: DataView, start: number, end: number): void {
    this.#reserveElement(value, end - start, index);
    this.elements++;
    this.content.addChunk(index, view, start, end);
    this.#out.leb128(end - start);
    this.#out.view(view, start, end);
  }

  field(value: LargeValue, field: ByteRange, content: ByteRange): void {
    if (isLong(field) || isLong(content)) {
      this.#endPart();
      if (isLong(field)) this.#pieces(field);
      if (isLong(content)) this.#pieces(content);
    }
    this.#reserveElement(value, inlineBytes(field) + inlineBytes(content), 0);
    this.addField(field, content);
  }

  member(value: LargeValue, member: ByteRange): void {
    this.#reserveFor(value, member, 0);
    this.addMember(member);
  }

  scored(value: LargeValue, score: number, member: ByteRange): void {
    this.#reserveFor(value, member, 0);
    this.addScored(score, member);
  }

  element(value: LargeValue, index: number, element: ByteRange): void {
    this.#reserveFor(value, element, index);
    this.addElement(index, element);
  }

  part(value: LargeValue, part: ByteRange): void {
    this.#reserveFor(value, part, 0);
    this.addPart(part);
  }

  // These methods write into the current op, which is a whole record or a part.

  addString(value: ByteRange): void {
    this.elements++;
    this.content.addString(value);
    this.#range(value);
  }

  addSize(size: number): void {
    this.content.addSize(size);
    this.#out.leb128(size);
  }

  addField(field: ByteRange, value: ByteRange): void {
    this.elements++;
    this.content.addField(field, value);
    this.#range(field);
    this.#range(value);
  }

  addMember(member: ByteRange): void {
    this.elements++;
    this.content.addMember(member);
    this.#range(member);
  }

  addScored(score: number, member: ByteRange): void {
    this.elements++;
    this.content.addScored(score, member);
    this.#out.float64(score);
    this.#range(member);
  }

  addElement(index: number, element: ByteRange): void {
    this.elements++;
    this.content.addElement(index, element);
    this.#range(element);
  }

  addPart(part: ByteRange): void {
    this.elements++;
    this.content.addPart(part);
    this.#range(part);
  }

  /** Writes the start of a record's op, and leaves at least `reserve` free bytes in the block. */
  #begin(op: number, record: KeyedHead, reservedBytes: number): void {
    const out = this.#out;
    const { key, type, expiresAtMs } = record;
    this.#endPart();
    this.records++;
    this.content.begin(type, expiresAtMs, key);
    if (isLong(key)) this.#pieces(key);
    out.reserve(MAX_RECORD_BYTES + inlineBytes(key) + reservedBytes);
    const expires = expiresAtMs === 0 ? 0 : EXPIRES;
    out.uint8((op << OP_SHIFT) | expires | (record.encoding << ENCODING_SHIFT) | tagOf(type));
    if (expires !== 0) out.float64(expiresAtMs);
    out.uint24(record.accessedAt24);
    this.#range(key);
    if (tagOf(type) === EXTENDED_TAG) out.uint8(type);
  }

  #reserveFor(value: LargeValue, range: ByteRange, index: number): void {
    if (isLong(range)) {
      this.#endPart();
      this.#pieces(range);
    }
    this.#reserveElement(value, inlineBytes(range), index);
  }

  /** Reserves space for one more element, in the open part or a new one. `bytes` excludes lengths and score. */
  #reserveElement(value: LargeValue, bytes: number, index: number): void {
    const out = this.#out;
    const need = MAX_ELEMENT_BYTES + bytes;
    const indexed = DECLARATIONS[value.type].isIndexed;
    const goesOn = value === this.#value && (!indexed || index === this.#nextIndex);
    this.#nextIndex = index + 1;
    if (this.#countAt !== 0 && goesOn && need <= out.left && this.#count < MAX_PART_ELEMENTS) {
      this.#count++;
      return;
    }
    this.#endPart();
    out.reserve(MAX_PART_BYTES + need);
    out.uint8((OP_PART << OP_SHIFT) | tagOf(value.type));
    out.leb128(value.number);
    if (indexed) out.leb128(index);
    this.#countAt = out.at;
    this.#count = 1;
    this.#value = value;
    this.content.resumeKey(value.digestState);
    out.uint16(0);
  }

  #endPart(): void {
    if (this.#countAt === 0) return;
    this.#out.setUint16(this.#countAt, this.#count);
    this.#countAt = 0;
  }

  /** Writes a byte string's length and bytes. The bytes of a long string are in the pieces before the op instead. */
  #range(range: ByteRange): void {
    const length = range.end - range.start;
    this.#out.leb128(length);
    if (length <= MAX_INLINE_BYTES) this.#out.view(range.view, range.start, range.end);
  }

  #pieces({ view, start, end }: ByteRange): void {
    this.pieces(view, start, end);
  }

  /** Writes the bytes of long byte strings as pieces, which must precede their op. */
  pieces(view: DataView, start: number, end: number): void {
    const out = this.#out;
    for (let at = start; at < end;) {
      const to = Math.min(at + PIECE_BYTES, end);
      out.reserve(1 + 8 + to - at);
      out.uint8(OP_PIECE << OP_SHIFT);
      out.leb128(to - at);
      out.view(view, at, to);
      at = to;
    }
  }
}

function isLong(range: ByteRange): boolean {
  return range.end - range.start > MAX_INLINE_BYTES;
}

/** Returns how many of the string's bytes are stored in its op. */
function inlineBytes(range: ByteRange): number {
  const length = range.end - range.start;
  return length <= MAX_INLINE_BYTES ? length : 0;
}
