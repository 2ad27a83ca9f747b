/**
 * Base classes that track how much of one large value has been written to a snapshot (large-values.ts). The value is
 * written in short steps, and an element that is about to change is written early. Each value type has a subclass in
 * types/<name>/scan.ts.
 */
import type { Arena } from '#storage/data/arena.ts';
import { type DigestKeyState, newKeyState } from '#storage/keyspace/digest/content-digest.ts';
import type { ValueType } from '#storage/keyspace/record.ts';
import type { RecordReader } from './record-reader.ts';
import type { LargeValue, ScanVisitor } from './scan-visitor.ts';

/** This many bytes cost about as much as one more record or element. */
export const BYTES_PER_UNIT = 512;

/** Reads values without disturbing the cursors that commands use. */
export interface ValueSource {
  readonly arena: Arena;
  readonly reader: RecordReader;
}

export interface Opening {
  readonly store: ValueSource;
  readonly visitor: ScanVisitor | null;
  /** The value's sequence number among the large values of this scan, from 0. */
  readonly number: number;
  readonly type: ValueType;
  /** The number of elements, or the byte length of a string. */
  readonly size: number;
  /** The root of a collection, or the record of a string. */
  readonly address: number;
}

export abstract class OpenValue implements LargeValue {
  readonly number: number;
  readonly type: ValueType;
  readonly size: number;
  readonly digestState: DigestKeyState = newKeyState();
  /** The root of a collection, or the record of a string. */
  address: number;
  /** Null if the scan was abandoned. */
  visitor: ScanVisitor | null;
  /** Number of elements or chunks that are not emitted yet. */
  left: number;
  /** The cost of the emitted elements, in budget units. */
  cost = 0;
  /** True if the value was deleted and must be freed after it is emitted. `deadBytes` is then its size. */
  dropped = false;
  deadBytes = 0;
  protected readonly store: ValueSource;

  /** @param count the number of elements or chunks. */
  constructor({ store, visitor, number, type, size, address }: Opening, count: number) {
    this.store = store;
    this.visitor = visitor;
    this.number = number;
    this.type = type;
    this.size = size;
    this.address = address;
    this.left = count;
  }

  /** Emits at least one element, and continues until it has used about `budget`. */
  abstract slice(budget: number): void;

  /** Accounts for an emitted element or chunk of this size. */
  protected count(bytes: number): void {
    this.left--;
    this.cost += 1 + Math.floor(bytes / BYTES_PER_UNIT);
  }
}

/**
 * A value whose named elements carry a mark once they are emitted (a pass, see storage/data/table.ts). The pass must
 * finish even if the scan is abandoned, so that all elements end with the same mark.
 */
export abstract class MarkedValue extends OpenValue {
  /** Called before the element with this name is changed or added. */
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
