/** Who is given what is in a value: a digest, a snapshot, or anybody else. */
import type { ByteRange } from '#base/byte-range.ts';

/**
 * Takes a value apart from how it lies in an arena: a string whole, of a collection its size and then each element.
 * A form of elements belongs to one type: a new type brings its own, and all that implement this learn it.
 */
export interface ElementTaker {
  addString(value: ByteRange): void;
  addSize(size: number): void;
  addField(field: ByteRange, value: ByteRange): void;
  addMember(member: ByteRange): void;
  addScored(score: number, member: ByteRange): void;
  /** The element of a list that has this index. */
  addElement(index: number, element: ByteRange): void;
  /** A part of a stream (node/data/stream/parts.ts). */
  addPart(part: ByteRange): void;
}
