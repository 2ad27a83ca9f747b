/**
 * Manages the outboxes of one capture. An outbox is a list in a key's slot, whose events wait for the relay. It
 * migrates with the slot, so the slot's events stay in order. An element is `[kind u8][filter u32][ID f64][event]`, and
 * a gap marker has no event.
 *
 * An ID is a shard time in milliseconds times 1,024, plus a counter. The IDs of a slot always rise: a primary starts
 * above its shard time, and deletes an outbox only when that time has reached the last ID.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { TYPE_LIST } from '#storage/keyspace/record.ts';
import { endsUnit } from './event.ts';
import type { Key } from './keys.ts';
import type { CaptureShard, KeyspaceParts } from './parts.ts';

export const KIND_EVENT = 0xc1;
export const KIND_OUTBOX_FULL = 0xc2;
export const KIND_LARGE_WRITE = 0xc3;
export const FILTER_AT = 1;
export const ID_AT = 5;
export const ELEMENT_HEADER_BYTES = 13;

const IDS_PER_MS = 1024;
/** The memory of a list beyond its elements, and of an element beyond its bytes. */
const LIST_BYTES = 128;
const ELEMENT_BYTES = 16;
/** A batch ends within a unit only above this multiple of its size limit. */
const SPLIT_FACTOR = 2;

/** The elements of several outboxes, each as `[slot u16][element as a short block]`. */
export interface Batch {
  readonly bytes: Uint8Array;
  /** Pairs of a slot and the highest ID that the batch has from it. */
  readonly ends: readonly number[];
}

export class Outboxes {
  bytes = 0;
  count = 0;
  /** The number of elements by partition. */
  readonly waiting: Int32Array;
  readonly #parts: KeyspaceParts;
  readonly #shard: CaptureShard;
  readonly #key: Key;
  readonly #filter: number;
  readonly #element = new ByteWriter();
  /** By partition: the slot at which the next batch starts, so that no slot starves. */
  readonly #cursors: Int32Array;
  // The following arrays are indexed by slot.
  readonly #isOwned = new Uint8Array(SLOT_COUNT);
  readonly #counts = new Int32Array(SLOT_COUNT);
  readonly #sizes = new Float64Array(SLOT_COUNT);
  readonly #firstIds = new Float64Array(SLOT_COUNT);
  readonly #lastIds = new Float64Array(SLOT_COUNT);
  /** The number of gap markers at the end of the outbox, and whether the last one is in no batch yet. */
  readonly #markers = new Uint8Array(SLOT_COUNT);
  readonly #hasUnsentMarker = new Uint8Array(SLOT_COUNT);

  constructor(
    parts: KeyspaceParts,
    shard: CaptureShard,
    key: Key,
    filter: number,
    partitions: number,
  ) {
    this.#parts = parts;
    this.#shard = shard;
    this.#key = key;
    this.#filter = filter;
    this.waiting = new Int32Array(partitions);
    this.#cursors = Int32Array.from({ length: partitions }, (_, partition) => partition);
  }

  /** Reads the outboxes of slots that have arrived. Returns a key that a client created in their place, or null. */
  load(): Key | null {
    const floorId = (Math.floor(this.#shard.outboxFloorMs) + 1) * IDS_PER_MS - 1;
    let collision = -1;
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const isOwned = this.#shard.owns(slot) ? 1 : 0;
      if (isOwned === this.#isOwned[slot]) continue;
      this.#isOwned[slot] = isOwned;
      this.#account(slot, -this.#counts[slot], 0);
      this.#lastIds[slot] = floorId;
      if (isOwned === 1 && !this.#loadSlot(slot)) collision = slot;
    }
    return collision < 0 ? null : this.#key.moveTo(collision);
  }

  isEmpty(slot: number): boolean {
    return this.#counts[slot] === 0;
  }

  /** Starts an element. Append its event to the result, and then call {@link push}. */
  begin(slot: number, kind: number): ByteWriter {
    const element = this.#element;
    const id = Math.max(this.#lastIds[slot] + 1, Math.floor(this.#parts.store.nowMs) * IDS_PER_MS);
    this.#lastIds[slot] = id;
    if (this.#counts[slot] === 0) this.#firstIds[slot] = id;
    element.clear();
    element.uint8(kind);
    element.uint32(this.#filter);
    element.float64(id);
    return element;
  }

  push(slot: number): void {
    const { bytes, length } = this.#element;
    const key = this.#key.moveTo(slot);
    this.#parts.lists.push(key.bytes, 0, key.end, false, bytes, 0, length);
    this.#account(slot, 1, length);
    const isMarker = bytes[0] !== KIND_EVENT;
    this.#markers[slot] = isMarker ? this.#markers[slot] + 1 : 0;
    this.#hasUnsentMarker[slot] = isMarker ? 1 : 0;
  }

  /**
   * Records that an event of the slot is discarded. A marker that was sent does not cover it, because a new epoch may
   * have started since. The first marker stays, so that {@link idRange} shows the age of the loss.
   */
  markGap(slot: number, kind: number): void {
    if (this.#hasUnsentMarker[slot] === 1) return;
    if (this.#markers[slot] > 1) {
      const key = this.#key.moveTo(slot);
      this.#parts.lists.pop(key.bytes, 0, key.end, false);
      this.#account(slot, -1, -ELEMENT_HEADER_BYTES);
      this.#markers[slot]--;
    }
    this.begin(slot, kind);
    this.push(slot);
  }

  /** Returns about `maxBytes` from the heads of a partition's outboxes. */
  batch(partition: number, maxBytes: number): Batch {
    const { lists } = this.#parts;
    const out = new ByteWriter(Math.min(maxBytes, this.bytes) + 1024);
    const ends: number[] = [];
    let slot = this.#cursors[partition];
    for (let left = this.waiting[partition]; left > 0 && out.length < maxBytes;) {
      left -= this.#counts[slot];
      if (this.#counts[slot] > 0) {
        let id = 0;
        for (let more = this.#open(slot) && lists.seek(0); more; more = lists.next()) {
          const { bytes, view, start, end } = lists.element;
          id = idOf(lists.element);
          out.uint16(slot);
          out.shortBlock(view, start, end);
          if (out.length >= maxBytes * (endsUnit(bytes, end) ? 1 : SPLIT_FACTOR)) break;
        }
        this.#hasUnsentMarker[slot] = 0;
        ends.push(slot, id);
      }
      slot += this.waiting.length;
      if (slot >= SLOT_COUNT) slot = partition;
    }
    this.#cursors[partition] = slot;
    return { bytes: out.written, ends };
  }

  /** Deletes the elements of a batch that has arrived. Returns false if some must stay; they are sent again. */
  trim({ ends }: Batch): boolean {
    let isComplete = true;
    for (let at = 0; at < ends.length; at += 2)
      isComplete = this.#trimSlot(ends[at], ends[at + 1]) && isComplete;
    return isComplete;
  }

  /** Deletes all outboxes, after their capture was removed. */
  deleteAll(): void {
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      if (this.#counts[slot] > 0) this.#key.moveTo(slot).delete(this.#parts.store);
  }

  /** Returns the lowest and highest waiting IDs; 0 if there are none. */
  idRange(): readonly [number, number] {
    let [oldest, newest] = [Infinity, 0];
    for (let slot = 0; slot < SLOT_COUNT && this.count > 0; slot++) {
      if (this.#counts[slot] === 0) continue;
      oldest = Math.min(oldest, this.#firstIds[slot]);
      newest = Math.max(newest, this.#lastIds[slot]);
    }
    return [Math.min(oldest, newest), newest];
  }

  #trimSlot(slot: number, lastId: number): boolean {
    const { lists, store } = this.#parts;
    if (this.#counts[slot] === 0) return true;
    if (this.#shard.holdsWrites(slot) || !this.#open(slot)) return false;
    const isAhead = this.#lastIds[slot] >= (Math.floor(store.nowMs) + 1) * IDS_PER_MS;
    const maxCount = this.#counts[slot] - (isAhead ? 1 : 0);
    let count = 0;
    let bytes = 0;
    for (let more = lists.seek(0); more; more = lists.next()) {
      this.#firstIds[slot] = idOf(lists.element);
      if (count === maxCount || this.#firstIds[slot] > lastId) break;
      count++;
      bytes += lists.element.length;
    }
    lists.removeRange(this.#key.bytes, 0, this.#key.end, 0, count);
    this.#account(slot, -count, -bytes);
    return this.#counts[slot] === 0 || this.#firstIds[slot] > lastId;
  }

  /** Returns false if the key is not an outbox. */
  #loadSlot(slot: number): boolean {
    const { lists, store } = this.#parts;
    const record = this.#key.moveTo(slot).locate(store);
    if (record === 0) return true;
    if (store.records.typeOf(record) !== TYPE_LIST || store.expiryOf(record) !== 0) return false;
    lists.open(record);
    let lastId = 0;
    let bytes = 0;
    for (let more = lists.seek(0); more; more = lists.next()) {
      const { element } = lists;
      const kind = element.length < ELEMENT_HEADER_BYTES ? 0 : element.bytes[element.start];
      const id = kind >= KIND_EVENT && kind <= KIND_LARGE_WRITE ? idOf(element) : 0;
      if (!(id > lastId && id < 2 ** 52)) return false;
      if (lastId === 0) this.#firstIds[slot] = id;
      lastId = id;
      bytes += element.length;
    }
    this.#lastIds[slot] = Math.max(this.#lastIds[slot], lastId);
    this.#account(slot, lists.size, bytes);
    return true;
  }

  #open(slot: number): boolean {
    const record = this.#key.moveTo(slot).locate(this.#parts.store);
    if (record !== 0) this.#parts.lists.open(record);
    return record !== 0;
  }

  #account(slot: number, count: number, elementBytes: number): void {
    const before = this.#sizes[slot];
    const left = this.#counts[slot] + count;
    this.#counts[slot] = left;
    this.#sizes[slot] =
      left === 0 ? 0 : (before || LIST_BYTES) + elementBytes + count * ELEMENT_BYTES;
    this.bytes += this.#sizes[slot] - before;
    this.count += count;
    this.waiting[slot % this.waiting.length] += count;
    if (this.#markers[slot] > left) this.#markers[slot] = left;
    if (left === 0) this.#hasUnsentMarker[slot] = 0;
  }
}

function idOf({ view, start }: ByteRange): number {
  return view.getFloat64(start + ID_AT, true);
}
