/**
 * Reads and writes the fields of records in the arena (record.ts), given their addresses. It does not update the key
 * index, effects or any other state that depends on a record.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import {
  CURSOR_AT,
  ENCODING_MASK,
  ENCODING_SHIFT,
  EXTENDED_TAG,
  FIELD_TIME_AT,
  HEADER_BYTES,
  KEY_TIME_AT,
  NEXT_TIME_AT,
  ROOT_BYTES,
  STUB_TAG,
  TIMED_HASH,
  TIMED_HASH_MASK,
  TYPE_MASK,
  TYPE_STRING,
  type ValueType,
} from './record.ts';

/** The type of a record whose first word is `head`. For a stub, it returns `STUB_TAG`, which matches no type. */
export function typeOfRecord(arena: Arena, record: number, head: number): ValueType {
  const tag = head & TYPE_MASK;
  if (tag !== EXTENDED_TAG) return tag as ValueType;
  return arena.bytes[record >>> CHUNK_SHIFT][lastByteOf(arena, record)] as ValueType;
}

/** Position of the last byte of a record's value in its chunk. */
function lastByteOf(arena: Arena, record: number): number {
  const words = arena.words[record >>> CHUNK_SHIFT];
  const at = (record & UNIT_MASK) << WORD_SHIFT;
  return (at << 2) + HEADER_BYTES + words[at + 2] + words[at + 3] - 1;
}

export class Records {
  readonly #arena: Arena;

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  /**
   * Allocates an unlinked record without expiry. Its value is not written yet and has at least `minCapacity` bytes of
   * capacity.
   * @param head the record's first word.
   */
  make(
    head: number,
    key: Uint8Array,
    start: number,
    end: number,
    valueLength: number,
    minCapacity: number,
  ): number {
    const keyLength = end - start;
    const capacity = minCapacity > valueLength ? minCapacity : valueLength;
    const record = this.#arena.alloc(HEADER_BYTES + keyLength + capacity);
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const words = this.#arena.words[chunk];
    words[at] = head;
    words[at + 1] = 0;
    words[at + 2] = keyLength;
    words[at + 3] = valueLength;
    const to = (at << 2) + HEADER_BYTES;
    copyBytes(this.#arena.views[chunk], to, viewOf(key), start, keyLength);
    return record;
  }

  typeOf(record: number): ValueType {
    const head = this.#arena.words[record >>> CHUNK_SHIFT][(record & UNIT_MASK) << WORD_SHIFT];
    return typeOfRecord(this.#arena, record, head);
  }

  /** Like {@link typeOf}, but returns the type of the cold value for a stub. */
  valueTypeOf(record: number): ValueType {
    const type = this.typeOf(record);
    if ((type as number) !== STUB_TAG) return type;
    return this.#arena.bytes[record >>> CHUNK_SHIFT][lastByteOf(this.#arena, record)] as ValueType;
  }

  /** True if the record holds a root, unlike a string or a stub. */
  isCollection(record: number): boolean {
    const head = this.#arena.words[record >>> CHUNK_SHIFT][(record & UNIT_MASK) << WORD_SHIFT];
    return (head & TYPE_MASK) > TYPE_STRING;
  }

  /** Stores the number of an extended type in its new record. */
  setExtendedTypeOf(record: number, type: ValueType): void {
    this.#arena.bytes[record >>> CHUNK_SHIFT][lastByteOf(this.#arena, record)] = type;
  }

  encodingOf(record: number): number {
    const head = this.#arena.words[record >>> CHUNK_SHIFT][(record & UNIT_MASK) << WORD_SHIFT];
    return (head >>> ENCODING_SHIFT) & ENCODING_MASK;
  }

  setEncodingOf(record: number, encoding: number): void {
    const words = this.#arena.words[record >>> CHUNK_SHIFT];
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    words[at] = (words[at] & ~(ENCODING_MASK << ENCODING_SHIFT)) | (encoding << ENCODING_SHIFT);
  }

  /** True for a hash with field expiry. */
  isTimed(record: number): boolean {
    const head = this.#arena.words[record >>> CHUNK_SHIFT][(record & UNIT_MASK) << WORD_SHIFT];
    return (head & TIMED_HASH_MASK) === TIMED_HASH;
  }

  /** Returns the time at {@link KEY_TIME_AT} or {@link FIELD_TIME_AT} of a hash with field expiry; 0 for never. */
  timeOf(record: number, at: number): number {
    return this.#arena.views[record >>> CHUNK_SHIFT].getFloat64(this.#valueAt(record) + at, true);
  }

  setTimeOf(record: number, at: number, time: number): void {
    this.#arena.views[record >>> CHUNK_SHIFT].setFloat64(this.#valueAt(record) + at, time, true);
  }

  /** Resets the times and the cursor of a hash with field expiry. */
  clearTimes(record: number): void {
    this.setTimeOf(record, KEY_TIME_AT, 0);
    this.setTimeOf(record, FIELD_TIME_AT, 0);
    this.setTimeOf(record, NEXT_TIME_AT, 0);
    this.setCursorOf(record, 0);
  }

  /** Returns the cursor of the hash's scan for expired fields. */
  cursorOf(record: number): number {
    const view = this.#arena.views[record >>> CHUNK_SHIFT];
    return view.getUint32(this.#valueAt(record) + CURSOR_AT, true);
  }

  setCursorOf(record: number, cursor: number): void {
    const view = this.#arena.views[record >>> CHUNK_SHIFT];
    view.setUint32(this.#valueAt(record) + CURSOR_AT, cursor, true);
  }

  /** Returns the record's position in the expiry heap + 1, or 0 if it does not expire. */
  heapPositionOf(record: number): number {
    return this.#arena.words[record >>> CHUNK_SHIFT][((record & UNIT_MASK) << WORD_SHIFT) + 1];
  }

  setHeapPositionOf(record: number, position: number): void {
    this.#arena.words[record >>> CHUNK_SHIFT][((record & UNIT_MASK) << WORD_SHIFT) + 1] = position;
  }

  keyOf(record: number, range: ByteRange): void {
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const start = (at << 2) + HEADER_BYTES;
    const end = start + this.#arena.words[chunk][at + 2];
    range.set(this.#arena.bytes[chunk], this.#arena.views[chunk], start, end);
  }

  /** Returns the root of the record's collection. */
  rootOf(record: number): number {
    return this.#arena.views[record >>> CHUNK_SHIFT].getInt32(this.#valueAt(record), true);
  }

  setRootOf(record: number, root: number): void {
    this.#arena.views[record >>> CHUNK_SHIFT].setInt32(this.#valueAt(record), root, true);
  }

  /** Returns the type-specific word at `index` after the root. */
  extraWordOf(record: number, index: number): number {
    const at = this.#valueAt(record) + (index + 1) * ROOT_BYTES;
    return this.#arena.views[record >>> CHUNK_SHIFT].getInt32(at, true);
  }

  setExtraWordOf(record: number, index: number, word: number): void {
    const at = this.#valueAt(record) + (index + 1) * ROOT_BYTES;
    this.#arena.views[record >>> CHUNK_SHIFT].setInt32(at, word, true);
  }

  #valueAt(record: number): number {
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    return (at << 2) + HEADER_BYTES + this.#arena.words[record >>> CHUNK_SHIFT][at + 2];
  }
}
