/**
 * Exchanges a record with its stub: *spills* a value to the tier, and *loads* it back. Neither is a change of the key,
 * so there is no effect, hazard or notification, and the digest stays valid. The new record takes over the first word
 * of the old one. A snapshot scan therefore emits the key exactly once, in whichever form it finds it.
 *
 * A load moves no other record and uses its own cursors, so it may happen in the middle of a command. A spill may not.
 */
import { ByteRange } from '#base/byte-range.ts';
import { copyBytes, sameBytes } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { DATABASE_MAP_TABLE, tableOf } from '#storage/keyspace/databases.ts';
import {
  type CollectionType,
  HEADER_BYTES,
  TYPE_MASK,
  TYPE_STREAM,
  TYPE_STRING,
} from '#storage/keyspace/record.ts';
import type { SlotIndex } from '#storage/keyspace/slot-index.ts';
import { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import type { ElementSink } from '#storage/keyspace/types/element-visitor.ts';
import type { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';
import { Values } from '#storage/keyspace/values.ts';
import type { TierFile } from './file.ts';
import { ItemReader, ItemWriter } from './item.ts';
import { LoadCosts } from './load-costs.ts';
import { newBuffer, type Segment, type SegmentBuffer, type Segments } from './segments.ts';
import { MAX_LOADED_BYTES, STUB_VALUE_BYTES } from './stub.ts';
import type { TierStore } from './tier-store.ts';

/** A load of a larger value would hold the thread for more than about 10 ms. */
export const MAX_VALUE_BYTES = 1 << 20;
/** A stub would save too little for a smaller value. */
export const MIN_VALUE_BYTES = 128;
/** The share of a segment that one item may take. It leaves 77 KiB for the key of the largest value. */
const MAX_ITEM_SHARE = 0.27;
const ALL_ELEMENTS = 2 ** 30;

export type SpillResult = 'spilled' | 'tooLong' | 'noSpace';

export class ColdRecords {
  /** Counters since the start. */
  spills = 0;
  loads = 0;
  blockingReads = 0;
  blockingReadBytes = 0;
  /** The number of stubs, including those that wait to be freed. */
  stubCount = 0;
  readonly costs = new LoadCosts();
  readonly #store: TierStore;
  readonly #segments: Segments;
  readonly #file: TierFile;
  readonly #minValueBytes: number;
  readonly #values: Values;
  readonly #reader: RecordReader;
  readonly #writer: ItemWriter;
  readonly #item = new ItemReader();
  readonly #readBuffer: SegmentBuffer;
  readonly #key = new ByteRange();
  /** Indexed by type number; created on first use. */
  readonly #builders: (SinkBuilder | undefined)[] = [];
  /** The position of the stub that {@link findStub} found. */
  #foundIndex: SlotIndex;
  #foundSlot = 0;
  #foundHash = 0;

  constructor(store: TierStore, segments: Segments, file: TierFile, minValueBytes: number) {
    const maxItemBytes = Math.floor(file.segmentBytes * MAX_ITEM_SHARE);
    this.#store = store;
    this.#segments = segments;
    this.#file = file;
    this.#minValueBytes = minValueBytes;
    this.#values = new Values(store.arena, store.hashSeed, DECLARATIONS);
    this.#values.orderTables();
    this.#reader = new RecordReader(store.arena, this.#values);
    this.#writer = new ItemWriter(maxItemBytes);
    this.#readBuffer = newBuffer(maxItemBytes);
    this.#foundIndex = store.index;
  }

  /** Whether the value of a record in this table may spill. `bytes` is the memory of both. */
  isEligible(record: number, slot: number, bytes: number): boolean {
    const { records, stubs, table, large, arena } = this.#store;
    if (stubs.isStub(record) || slot === DATABASE_MAP_TABLE) return false;
    const type = records.typeOf(record);
    if (type === TYPE_STRING) {
      const fits = this.#isInRange(table.valueLength(record)) && bytes <= MAX_LOADED_BYTES;
      return fits && !large.holds(record);
    }
    if (type === TYPE_STREAM || records.isTimed(record) || bytes > MAX_LOADED_BYTES) return false;
    const root = records.rootOf(record);
    if (!this.#isInRange(bytes - arena.capacity(record)) || large.holds(root)) return false;
    // The snapshot loader creates a collection before its elements arrive.
    return this.#values.size(type, root) > 0;
  }

  #isInRange(valueBytes: number): boolean {
    return valueBytes >= this.#minValueBytes && valueBytes <= MAX_VALUE_BYTES;
  }

  /** Replaces an eligible record with a stub. */
  spill(
    record: number,
    index: SlotIndex,
    slot: number,
    bytes: number,
    mayBlock: boolean,
  ): SpillResult {
    const { records, stubs, table, arena } = this.#store;
    const reader = this.#reader;
    const writer = this.#writer;
    reader.read(record, index.heap);
    const length = writer.write(reader, records, record);
    if (length === 0) return 'tooLong';
    const segment = this.#segments.append(writer.view, 0, length, false, mayBlock);
    if (segment === null) return 'noSpace';
    const { key, type } = reader;
    const stub = records.make(0, key.bytes, key.start, key.end, STUB_VALUE_BYTES, 0);
    stubs.describe(stub, type, bytes, writer.content.sum);
    stubs.place(stub, segment.id, segment.length - length, length);
    this.#exchange(record, stub, index, slot, table.entryHash(record));
    index.addColdBytes(slot, stubs.savedBytesOf(stub));
    // Freeing in the background could fall behind the spills.
    let root = type === TYPE_STRING ? 0 : records.rootOf(record);
    while (root !== 0) root = this.#values.freeSlice(type as CollectionType, root, ALL_ELEMENTS);
    arena.free(record);
    this.spills++;
    this.stubCount++;
    return 'spilled';
  }

  /** Replaces a stub with its record, reading the file synchronously if necessary. Returns the record. */
  load(stub: number, index: SlotIndex, slot: number, hash: number): number {
    const { stubs, records } = this.#store;
    const segment = this.#segments.of(stubs.segmentIdOf(stub));
    const offset = stubs.offsetOf(stub);
    const item = this.#item;
    if (segment.buffer === null) {
      const { bytes, view } = this.#readBuffer;
      this.#file.readNow(segment, offset, stubs.lengthOf(stub), bytes);
      this.blockingReads++;
      this.blockingReadBytes += stubs.lengthOf(stub);
      item.open(bytes, view, 0);
    } else {
      item.open(segment.buffer.bytes, segment.buffer.view, offset);
    }
    const key = this.#key;
    records.keyOf(stub, key);
    const isSame =
      key.length === item.key.length &&
      sameBytes(key.view, key.start, item.key.view, item.key.start, key.length);
    invariant(isSame, 'a stub names the item of its key');
    return this.#install(stub, index, slot, hash);
  }

  /** Loads the item that was read from `offset` of a segment, unless its key no longer has that stub. */
  loadIfCurrent({ bytes, view }: SegmentBuffer, segment: Segment, offset: number): void {
    this.#item.open(bytes, view, 0);
    const stub = this.findStub(this.#item.key, segment, offset);
    if (stub !== 0) this.#install(stub, this.#foundIndex, this.#foundSlot, this.#foundHash);
  }

  /** Returns the stub in the main or the staged index that names this item; 0 if there is none. */
  findStub({ bytes, start, end }: ByteRange, segment: Segment, offset: number): number {
    const { table, stubs, stagedIndex } = this.#store;
    const slot = tableOf(bytes, start, end);
    const hash = table.hashOf(bytes, start, end);
    this.#foundSlot = slot;
    this.#foundHash = hash;
    for (let index = this.#store.index; ; index = stagedIndex) {
      const stub = table.find(index.rootOf(slot), bytes, start, end, hash);
      this.#foundIndex = index;
      const isInSegment =
        stub !== 0 && stubs.isStub(stub) && stubs.segmentIdOf(stub) === segment.id;
      if (isInSegment && stubs.offsetOf(stub) === offset) return stub;
      if (stagedIndex === null || index === stagedIndex) return 0;
    }
  }

  /** Releases the item of a stub that is being freed. */
  release(stub: number): void {
    const { stubs } = this.#store;
    this.#segments.release(this.#segments.of(stubs.segmentIdOf(stub)), stubs.lengthOf(stub));
    this.stubCount--;
  }

  #install(stub: number, index: SlotIndex, slot: number, hash: number): number {
    const { stubs, arena } = this.#store;
    const { type } = this.#item;
    const record = type === TYPE_STRING ? this.#buildString() : this.#buildCollection(type);
    this.#exchange(stub, record, index, slot, hash);
    index.addColdBytes(slot, -stubs.savedBytesOf(stub));
    this.costs.add(hash, stubs.loadedBytesOf(stub), type === TYPE_STRING);
    this.release(stub);
    arena.free(stub);
    this.loads++;
    return record;
  }

  #buildString(): number {
    const { records, arena } = this.#store;
    const { key, value, size } = this.#item;
    const record = records.make(TYPE_STRING, key.bytes, key.start, key.end, size, 0);
    const to = ((record & UNIT_MASK) << BYTE_SHIFT) + HEADER_BYTES + key.length;
    copyBytes(arena.views[record >>> CHUNK_SHIFT], to, value.view, value.start, size);
    return record;
  }

  #buildCollection(type: CollectionType): number {
    const store = this.#store;
    const item = this.#item;
    const { key, encoding } = item;
    const sink = (this.#builders[type] ??= this.#createBuilder(type));
    const { builder } = sink;
    builder.open(this.#values.create(type), encoding);
    item.readElements(sink);
    invariant(builder.added === item.size, 'the elements of an item are distinct');
    const { bytes, start, end } = key;
    const record = store.makeCollectionRecord(bytes, start, end, type, encoding, builder.root);
    item.restoreExtraWords(store.records, record);
    return record;
  }

  #createBuilder(type: CollectionType): SinkBuilder {
    const store = this.#store;
    const builder = DECLARATIONS[type].createBuilder({
      values: this.#values,
      limits: store.limits,
      records: store.records,
      scheduleFields: (record, notBeforeMs) => store.scheduleFields(record, notBeforeMs),
    });
    return new SinkBuilder(builder);
  }

  /** Links `next` in place of `old`. It keeps its own type tag and takes over the rest of the header. */
  #exchange(old: number, next: number, index: SlotIndex, slot: number, hash: number): void {
    const { arena, table, records } = this.#store;
    const head = arena.words[old >>> CHUNK_SHIFT][(old & UNIT_MASK) << WORD_SHIFT];
    const words = arena.words[next >>> CHUNK_SHIFT];
    const at = (next & UNIT_MASK) << WORD_SHIFT;
    words[at] = (head & ~TYPE_MASK) | (words[at] & TYPE_MASK);
    const heapPosition = records.heapPositionOf(old);
    records.setHeapPositionOf(next, heapPosition);
    table.replace(index.rootOf(slot), hash, old, next);
    if (heapPosition !== 0) index.heap.moved(heapPosition - 1, next);
    this.#store.forget();
  }
}

/** Passes the elements of an item to a builder. */
class SinkBuilder implements ElementSink {
  readonly builder: ValueBuilder;

  constructor(builder: ValueBuilder) {
    this.builder = builder;
  }

  addField(field: ByteRange, value: ByteRange): void {
    this.builder.addField(field, value);
  }

  addMember(member: ByteRange): void {
    this.builder.addMember(member);
  }

  addScored(score: number, member: ByteRange): void {
    this.builder.addScored(score, member);
  }

  addElement(_index: number, element: ByteRange): void {
    this.builder.addElement(element);
  }

  addPart(part: ByteRange): void {
    this.builder.addPart(part);
  }
}
