/**
 * Tracks the large values (long strings and collections that are not packed) that the snapshot scan (snapshot-scan.ts)
 * has started but not finished emitting to the snapshot writer. They are emitted in short steps ("slices"), and an
 * element that is about to change is emitted first if it has not been emitted yet. The cost of a scan step or a change
 * therefore does not depend on the size of the value, only on the size of single elements.
 *
 * Each type remembers in its own way what it has emitted (types/<name>/scan.ts). Each element of a hash, set or sorted
 * set has a "visited" bit (storage/data/table.ts). A list tracks its remaining ranges (types/list/regions.ts), and a
 * string its remaining chunks. A value that is deleted or replaced in the meantime is freed after it has been emitted.
 *
 * If the scan is abandoned, the remaining elements of a value with "visited" bits must still be visited, without being
 * emitted, because the next scan requires all bits to be equal. Later calls of `slice` do that.
 *
 * Invariants: a value is tracked from when the scan reaches its key until it is completely emitted. It is identified by
 * the root of its collection, or by its record if it is a string. While it is tracked, that address is not freed, and
 * every move of it is reported to this class.
 */
import { invariant } from '#base/invariant.ts';
import { type CollectionType, TYPE_STRING } from '#storage/keyspace/record.ts';
import type { Records } from '#storage/keyspace/records.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import { MarkedValue, type OpenValue, type ScannedValues, type ValueSource } from './open-value.ts';
import type { RecordReader } from './record-reader.ts';
import type { ScanVisitor } from './scan-visitor.ts';

/** The part of the store that reads and frees large values. */
interface LargeValueStore extends ValueSource {
  readonly records: Records;
  readonly lazyFree: {
    releaseBlock(record: number): void;
    releaseCollection(type: CollectionType, root: number): void;
  };
}

export class LargeValues implements ScannedValues {
  /** True if any value is being emitted. Code that changes a value checks this first. */
  any = false;
  readonly #store: LargeValueStore;
  readonly #values = new Map<number, OpenValue>();
  /** Null if the scan was abandoned. */
  #visitor: ScanVisitor | null = null;
  #opened = 0;

  constructor(store: LargeValueStore) {
    this.#store = store;
  }

  /** Starts a scan. No value of the previous scan may still be open. */
  beginScan(visitor: ScanVisitor): void {
    invariant(!this.any, 'a snapshot scan starts only after the previous one has ended');
    this.#visitor = visitor;
    this.#opened = 0;
  }

  /** Returns the number of the next value that is emitted in parts. */
  takeNumber(): number {
    return this.#opened++;
  }

  /** Starts emitting the large value of a record that the scan has reached. */
  open(reader: RecordReader, record: number): void {
    const store = this.#store;
    const visitor = this.#visitor;
    const { type, values, value } = reader;
    const address = type === TYPE_STRING ? record : store.records.rootOf(record);
    const size = type === TYPE_STRING ? value.length : values.size(type, address);
    const number = this.takeNumber();
    const opened = DECLARATIONS[type].open({ store, visitor, number, type, size, address });
    visitor?.begin(reader, opened);
    this.#values.set(address, opened);
    this.any = true;
  }

  /** Emits elements for about `budget` cost units (each element costs at least one). Returns the actual cost. */
  slice(budget: number): number {
    let used = 0;
    for (const value of this.#values.values()) {
      const before = value.cost;
      value.slice(budget - used);
      // Opening a value costs one unit too.
      used += value.cost - before + 1;
      this.closeIfDone(value);
      if (used >= budget) break;
    }
    return used;
  }

  /** Stops emitting, because the scan was abandoned. */
  abandon(): void {
    this.#visitor = null;
    for (const value of this.#values.values()) {
      value.visitor = null;
      if (value.dropped || !(value instanceof MarkedValue)) this.#close(value);
    }
  }

  /** Drops all values, after the arena was cleared. */
  forget(): void {
    this.#values.clear();
    this.#visitor = null;
    this.any = false;
  }

  /** True if the collection with this root, or the string with this record, is being emitted. */
  holds(address: number): boolean {
    return this.any && this.#values.has(address);
  }

  /** Arena bytes of deleted values that will be freed once they are emitted. */
  get deadBytes(): number {
    if (!this.any) return 0;
    let bytes = 0;
    for (const value of this.#values.values()) bytes += value.deadBytes;
    return bytes;
  }

  /**
   * Called before the value at `address` is freed. Returns true if this class will free it instead, after emitting it.
   */
  defersFree(address: number): boolean {
    if (!this.any) return false;
    const value = this.#values.get(address);
    if (value === undefined) return false;
    if (this.#visitor !== null) {
      value.dropped = true;
      const { arena, reader } = this.#store;
      value.deadBytes =
        value.type === TYPE_STRING
          ? arena.capacity(address)
          : reader.values.memoryBytes(value.type, address);
      return true;
    }
    this.#remove(value);
    return false;
  }

  /** Updates the address of a record that was moved. */
  recordMoved(old: number, next: number): void {
    if (!this.any) return;
    const value = this.#values.get(old);
    if (value === undefined) return;
    this.#values.delete(old);
    value.address = next;
    this.#values.set(next, value);
  }

  // If `any` is true, code that changes a value must use the following methods first.

  /** Emits the field or member bytes[start, end) of a hash, set or sorted set before it changes. */
  beforeElement(root: number, bytes: Uint8Array, start: number, end: number): void {
    const value = this.#values.get(root);
    if (!(value instanceof MarkedValue)) return;
    value.beforeElement(bytes, start, end);
    this.closeIfDone(value);
  }

  at(address: number): OpenValue | undefined {
    return this.#values.get(address);
  }

  closeIfDone(value: OpenValue): void {
    if (value.left === 0) this.#close(value);
  }

  #close(value: OpenValue): void {
    this.#remove(value);
    if (!value.dropped) return;
    const { lazyFree } = this.#store;
    if (value.type === TYPE_STRING) lazyFree.releaseBlock(value.address);
    else lazyFree.releaseCollection(value.type, value.address);
  }

  #remove(value: OpenValue): void {
    this.#values.delete(value.address);
    this.any = this.#values.size > 0;
  }
}
