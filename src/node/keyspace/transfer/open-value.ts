/**
 * A large value that a walk is handing out (large-values.ts), in slices and when it is about to change. How is the
 * matter of its type: see the classes in `types` that extend these.
 */
import type { Arena } from '#node/data/arena.ts';
import { type DigestPlace, newPlace } from '#node/keyspace/digest/content-digest.ts';
import type { ValueType } from '#node/keyspace/record.ts';
import type { RecordReader } from './record-reader.ts';
import type { LargeValue, WalkVisitor } from './scan-visitor.ts';

/** So many bytes cost about as much as a record or an element more. */
export const BYTES_PER_UNIT = 512;

/** Where values are read apart from where commands stand. */
export interface ValueSource {
  readonly arena: Arena;
  readonly reader: RecordReader;
}

export interface Opening {
  readonly store: ValueSource;
  readonly visitor: WalkVisitor | null;
  /** From 0, in the order in which large values were begun in this walk. */
  readonly number: number;
  readonly type: ValueType;
  /** Elements, or bytes of a string. */
  readonly size: number;
  /** The root of the collection, the record of a string. */
  readonly address: number;
}

export abstract class OpenValue implements LargeValue {
  readonly number: number;
  readonly type: ValueType;
  readonly size: number;
  readonly place: DigestPlace = newPlace();
  /** The root of the collection, the record of a string. */
  address: number;
  /** Null when the walk was abandoned. */
  visitor: WalkVisitor | null;
  /** Elements, or chunks, that have not been handed out. */
  left: number;
  /** What handing out the others has cost, in units. */
  cost = 0;
  /** Nobody else has it: it is to be freed, and takes so many bytes. */
  dropped = false;
  deadBytes = 0;
  protected readonly store: ValueSource;

  /** @param count its elements, or chunks. */
  constructor({ store, visitor, number, type, size, address }: Opening, count: number) {
    this.store = store;
    this.visitor = visitor;
    this.number = number;
    this.type = type;
    this.size = size;
    this.address = address;
    this.left = count;
  }

  /** Hands out elements that cost about `budget`, at least one. */
  abstract slice(budget: number): void;

  /** An element, or chunk, of so many bytes has been handed out. */
  protected count(bytes: number): void {
    this.left--;
    this.cost += 1 + Math.floor(bytes / BYTES_PER_UNIT);
  }
}

/**
 * One whose elements have names, and marks that say which have been handed out (a pass: see node/data/table.ts).
 * It must come to its end when the walk was abandoned, too, so that all are marked alike.
 */
export abstract class MarkedValue extends OpenValue {
  /** The element of this name is about to change, or to come. */
  abstract beforeElement(bytes: Uint8Array, start: number, end: number): void;
}

/** The large values that a scan is emitting. A type API notifies the scan through this before it changes a value. */
export interface ScannedValues {
  /** False if there are none. Test this first: it is the only cost while no scan runs. */
  readonly any: boolean;
  holds(address: number): boolean;
  /** The value with this root, or the string with this record. */
  at(address: number): OpenValue | undefined;
  /** Ends the scan of a value if all its elements have been emitted. */
  closeIfDone(value: OpenValue): void;
  /** The element bytes[start, end) of a {@link MarkedValue} is about to change. */
  beforeElement(root: number, bytes: Uint8Array, start: number, end: number): void;
}
