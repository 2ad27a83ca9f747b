/** Who is given what is in a value: a digest, a snapshot, or anybody else. */
import type { ByteRange } from '#base/byte-range.ts';

/**
 * Takes a value apart from how it lies in an arena: a string whole, of a collection its size and then each element.
 * The element forms are a fixed set. A new type uses an existing form, usually `addPart` or `addElement`.
 */
export interface ElementTaker {
  addString(value: ByteRange): void;
  addSize(size: number): void;
  addField(field: ByteRange, value: ByteRange): void;
  addMember(member: ByteRange): void;
  addScored(score: number, member: ByteRange): void;
  /** An element of an ordered collection, such as a list. */
  addElement(index: number, element: ByteRange): void;
  /** A byte string that only its type interprets, such as a part of a stream (node/data/stream/parts.ts). */
  addPart(part: ByteRange): void;
}

/** The methods that receive one element of a collection. */
export type ElementSink = Omit<ElementTaker, 'addString' | 'addSize'>;
