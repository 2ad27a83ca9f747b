/**
 * Who is given whole records, in any order: an empty keyspace that is filled (loader.ts), or whoever writes them
 * elsewhere. Given bytes are good until the method returns.
 *
 * Each method that adds something says whether it was not there yet, as far as the taker knows; what answers false has
 * changed nothing, and the caller gives all up.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { ValueType } from '#node/keyspace/record.ts';

/** What is said of every key. */
export interface RecordHead {
  readonly type: ValueType;
  /** How OBJECT ENCODING names it: see record.ts. */
  readonly encoding: number;
  /** Milliseconds since the Unix epoch; 0 when it does not expire. */
  readonly expiresAtMs: number;
  /** Seconds, modulo 2^24. */
  readonly accessedAt24: number;
}

/** Takes one record after the other. A collection is filled element by element between `begin` and `end`. */
export interface RecordTaker {
  /** Adds a string. */
  addString(head: RecordHead, key: ByteRange, value: ByteRange): boolean;
  /** Adds a collection of `size` elements, which follow; its record, or 0. */
  begin(head: RecordHead, key: ByteRange, size: number): number;
  /** Leaves the collection that was filled. */
  end(): void;
  /** In a hash whose fields may expire the value begins with the time (record.ts). */
  addField(field: ByteRange, value: ByteRange): boolean;
  addMember(member: ByteRange): boolean;
  addScored(score: number, member: ByteRange): boolean;
  /** Adds a part of a stream (node/data/stream/parts.ts); false when it is none, too. */
  addPart(part: ByteRange): boolean;
  /** Adds an element at the end of a list. */
  addElement(element: ByteRange): void;
}

/** Takes values in parts, too, between which others may come: after `begin` a collection may be left half filled. */
export interface PartTaker extends RecordTaker {
  /** Adds a string of `length` bytes that {@link writeString} will write all of; its record, or 0. */
  beginString(head: RecordHead, key: ByteRange, length: number): number;
  /** Writes a part of the string of a record. Parts come in any order. */
  writeString(record: number, offset: number, part: ByteRange): void;
  /** The collection of this record is filled next. */
  resume(record: number): void;
  /** A list that belongs to no key yet: its root. Elements are added to it by {@link addAside}. */
  beginAside(): number;
  /** Adds an element at the end of a list that belongs to no key; its root. */
  addAside(root: number, element: ByteRange): number;
  /** Moves the elements of such a list to the end of the list that is filled. */
  takeAside(root: number): void;
}
