/**
 * What is said of each type of value, once: whatever copies, digests, walks over or stores values of any type asks a
 * type's declaration. What does not depend on the type needs no word here: how a collection is made, copied, freed and
 * moved is the same call for all of them (`values.ts`), and what changes a type is its facet.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { OpenValue, Opening } from '#node/keyspace/transfer/open-value.ts';
import type { Copying, PartCopy } from '#node/keyspace/transfer/part-copy.ts';
import type { Values } from '#node/keyspace/values.ts';
import type { ElementTaker } from './element-visitor.ts';

/** Where elements are read that were written down: what one consists of comes in the order in which it was given. */
export interface ElementSource {
  /** The next byte string; valid until this is called again. */
  first(): ByteRange;
  /** The same, for the second one of an element. */
  second(): ByteRange;
  float64(): number;
}

/** A value that is there to be read. */
export interface HeldValue {
  /** Of a string. */
  readonly value: ByteRange;
  /** The collection, if it is one, is open in the one of these that its type names. */
  readonly values: Values;
}

export interface ValueDeclaration {
  /** Whether its elements have an index, which the parts of a large value then say. */
  readonly isIndexed: boolean;
  /** What OBJECT ENCODING answers; `value` is meant of strings. */
  encodingName(encoding: number, value: ByteRange): string;
  /** Gives all that is in a value. */
  give(held: HeldValue, taker: ElementTaker): void;
  /** A walk has come to a large one, and hands it out in steps. */
  open(opening: Opening): OpenValue;
  /** A large one is to be copied in parts, while it changes. */
  copyParts(copying: Copying): PartCopy;
}

export interface CollectionDeclaration extends ValueDeclaration {
  /** What a record holds after the root, in words of four bytes, as it is of an empty collection. */
  readonly extraWords: readonly number[];
  /** Reads one element, as it was written when a taker was given it, and gives it to another. */
  read(source: ElementSource, index: number, taker: ElementTaker): void;
}
