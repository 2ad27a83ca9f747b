/**
 * Interfaces for receiving whole records in any order. They are implemented by the snapshot loader (loader.ts) and by
 * code that writes records to another destination. Byte ranges are valid only until the method returns.
 *
 * A method that adds something returns false if it detects a duplicate. It has then changed nothing, and the caller
 * discards all loaded data.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { ValueType } from '#storage/keyspace/record.ts';

/** The metadata of a key. */
export interface RecordHead {
  readonly type: ValueType;
  /** Determines the OBJECT ENCODING. See record.ts. */
  readonly encoding: number;
  /** Milliseconds since the Unix epoch; 0 when it does not expire. */
  readonly expiresAtMs: number;
  /** Seconds, modulo 2^24. */
  readonly accessedAt24: number;
}

/** A record's metadata and key. */
export interface KeyedHead extends RecordHead {
  readonly key: ByteRange;
}

/** Receives records one at a time. A collection is filled element by element between `begin` and `end`. */
export interface RecordVisitor {
  /** Adds a string. */
  addString(head: RecordHead, key: ByteRange, value: ByteRange): boolean;
  /** Starts a collection of `size` elements, which follow. Returns its record, or 0 for a duplicate key. */
  begin(head: RecordHead, key: ByteRange, size: number): number;
  /** Closes the collection that was being filled. */
  end(): void;
  /** In a hash with field expiry, `value` starts with the expiry time (record.ts). */
  addField(field: ByteRange, value: ByteRange): boolean;
  addMember(member: ByteRange): boolean;
  addScored(score: number, member: ByteRange): boolean;
  /** Adds a stream part (storage/data/stream/parts.ts). Also returns false if the part is invalid. */
  addPart(part: ByteRange): boolean;
  /** Adds an element at the end of a list. */
  addElement(element: ByteRange): void;
}

/** Also receives interleaved parts of values: a collection may be closed half filled and resumed later. */
export interface RecordPartVisitor extends RecordVisitor {
  /**
   * Adds a string of `length` bytes, all of which {@link writeString} must write. Returns its record, or 0 for a
   * duplicate key.
   */
  beginString(head: RecordHead, key: ByteRange, length: number): number;
  /** Writes a part of a record's string. Parts may arrive in any order. */
  writeString(record: number, offset: number, part: ByteRange): void;
  /**
   * Called for a new record whose value follows in parts. Returns the number that identifies it in `writeString` and
   * `resume`, even if it moves. Without this method, that number is the record.
   */
  keepOpen?(record: number): number;
  /** Called after the last part. */
  complete?(record: number): void;
  /** Continues filling the collection of this record. */
  resume(record: number): void;
  /**
   * Creates a staged list, which belongs to no key, and returns its root. {@link addToStagedList} adds elements to it.
   */
  beginStagedList(): number;
  /** Appends an element to a staged list and returns the list's new root. */
  addToStagedList(root: number, element: ByteRange): number;
  /** Moves the elements of a staged list to the end of the list that is being filled. */
  appendStagedList(root: number): void;
}
