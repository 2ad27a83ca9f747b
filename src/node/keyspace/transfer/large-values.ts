/**
 * The large values that a walk is handing out: they are not handed out in one go, but in slices, and what is about to
 * change in them, and has not been handed out, is handed out first, element by element. So neither a step of the walk
 * nor a change costs more because a value is large; only a single element that is large costs what it costs.
 *
 * Each type does that in its way (`types`). A hash, set or sorted set is passed over as table.ts has it: each entry has
 * a mark. Of a list the stretches are kept that are still to be handed out (list/regions.ts), of a string its chunks.
 * What is deleted meanwhile, or replaced whole, is freed when it has been handed out.
 *
 * When a walk is abandoned, a pass over marks must still come to its end, without a visitor, so that all entries
 * are marked alike: `slice` goes on with it, whoever calls that.
 *
 * Invariants: a value is here from when the walk has come to its key until all of it has been handed out; it is known
 * by the root of its collection, or by its record if it is a string, which is not freed, nor moved unnoticed, before.
 */
import { invariant } from '#base/invariant.ts';
import { type CollectionType, TYPE_STRING } from '#node/keyspace/record.ts';
import type { Records } from '#node/keyspace/records.ts';
import { DECLARATIONS } from '#node/keyspace/types/declarations.ts';
import { MarkedValue, type OpenValue, type ScannedValues, type ValueSource } from './open-value.ts';
import type { RecordReader } from './record-reader.ts';
import type { WalkVisitor } from './scan-visitor.ts';

/** The part of the store that reads and frees large values. */
interface LargeValueStore extends ValueSource {
  readonly records: Records;
  readonly discards: {
    releaseBlock(record: number): void;
    releaseCollection(type: CollectionType, root: number): void;
  };
}

export class LargeValues implements ScannedValues {
  /** Whether there are any: what changes a value asks this first. */
  any = false;
  readonly #store: LargeValueStore;
  readonly #values = new Map<number, OpenValue>();
  /** Null when the walk was abandoned. */
  #visitor: WalkVisitor | null = null;
  #opened = 0;

  constructor(store: LargeValueStore) {
    this.#store = store;
  }

  /** A walk begins; nothing may be left of the last. */
  beginWalk(visitor: WalkVisitor): void {
    invariant(!this.any, 'a walk begins when the last is over');
    this.#visitor = visitor;
    this.#opened = 0;
  }

  /** The walk has come to this record, whose value is large. */
  open(reader: RecordReader, record: number): void {
    const store = this.#store;
    const visitor = this.#visitor;
    const { type, values, value } = reader;
    const address = type === TYPE_STRING ? record : store.records.rootOf(record);
    const size = type === TYPE_STRING ? value.length : values.size(type, address);
    const number = this.#opened++;
    const opened = DECLARATIONS[type].open({ store, visitor, number, type, size, address });
    visitor?.begin(reader, opened);
    this.#values.set(address, opened);
    this.any = true;
  }

  /** Hands out elements that cost about `budget`, one or more for each; returns what it cost. */
  slice(budget: number): number {
    let used = 0;
    for (const value of this.#values.values()) {
      const before = value.cost;
      value.slice(budget - used);
      // going to a value costs, too
      used += value.cost - before + 1;
      this.closeIfDone(value);
      if (used >= budget) break;
    }
    return used;
  }

  /** The walk was abandoned. */
  abandon(): void {
    this.#visitor = null;
    for (const value of this.#values.values()) {
      value.visitor = null;
      if (value.dropped || !(value instanceof MarkedValue)) this.#close(value);
    }
  }

  /** There are no values any more. */
  forget(): void {
    this.#values.clear();
    this.#visitor = null;
    this.any = false;
  }

  /** Is this the root of a collection, or the record of a string, that is being handed out? */
  holds(address: number): boolean {
    return this.any && this.#values.has(address);
  }

  /** Bytes in the arena that belong to values which are to be freed when they have been handed out. */
  get deadBytes(): number {
    if (!this.any) return 0;
    let bytes = 0;
    for (const value of this.#values.values()) bytes += value.deadBytes;
    return bytes;
  }

  /** What is at this address is out of use. True: it is freed later, when it has been handed out. */
  takesOver(address: number): boolean {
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

  /** A record has been moved. */
  recordMoved(old: number, next: number): void {
    if (!this.any) return;
    const value = this.#values.get(old);
    if (value === undefined) return;
    this.#values.delete(old);
    value.address = next;
    this.#values.set(next, value);
  }

  // What is about to change: whoever changes a value says so before, when there is `any`.

  /** The field or member bytes[start, end) of a hash, set or sorted set. */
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
    const { discards } = this.#store;
    if (value.type === TYPE_STRING) discards.releaseBlock(value.address);
    else discards.releaseCollection(value.type, value.address);
  }

  #remove(value: OpenValue): void {
    this.#values.delete(value.address);
    this.any = this.#values.size > 0;
  }
}
