/** The visitor interface that receives the content of a value, for digests, snapshots and copies. */
import type { ByteRange } from '#base/byte-range.ts';

/**
 * Receives a value independently of its layout in the arena: a string in one piece, and a collection as its size
 * followed by each element. The element forms are a fixed set. A new type uses an existing form, usually `addPart` or
 * `addElement`.
 */
export interface ElementVisitor {
  /** True if the parts of a stream should include the times of its consumers. */
  readonly keepsConsumerTimes?: boolean;
  addString(value: ByteRange): void;
  addSize(size: number): void;
  addField(field: ByteRange, value: ByteRange): void;
  addMember(member: ByteRange): void;
  addScored(score: number, member: ByteRange): void;
  /** An element of an ordered collection, such as a list. */
  addElement(index: number, element: ByteRange): void;
  /** A byte string that only its type interprets, such as a part of a stream (storage/data/stream/parts.ts). */
  addPart(part: ByteRange): void;
}

/** The methods that receive one element of a collection. */
export type ElementSink = Omit<ElementVisitor, 'addString' | 'addSize'>;
