/**
 * Reads whole segments in sequence, for two purposes:
 * - A snapshot scan only *marks* the item of each stub, without I/O. The sweeper then emits the marked items. Whether
 *   an item is live does not matter: a deleted key may belong to the snapshot, and a flushed one may not.
 * - Compaction moves the items that the key indexes name out of the segment with the most garbage. It emits the marked
 *   items on the way, so that a slow snapshot does not hold disk space.
 */
import { BYTES_PER_UNIT } from '#storage/keyspace/transfer/open-value.ts';
import type { ColdRecords } from './cold-records.ts';
import type { TierFile } from './file.ts';
import { ITEM_SHIFT, ItemReader } from './item.ts';
import { newBuffer, type Segment, type SegmentBuffer, type Segments } from './segments.ts';
import { RESERVED_SLOTS } from './slots.ts';
import type { Stubs } from './stub.ts';

/** Compaction runs if less than this share of the slots is spare, or only these few beyond the reserved ones. */
const MIN_SPARE_SHARE = 0.05;
const MIN_SPARE_SLOTS = 3;
/** A segment with a smaller share of garbage is not worth compacting. */
const MIN_GARBAGE_SHARE = 1 / 8;

interface Marks {
  readonly bits: Uint8Array;
  count: number;
}

interface Sweep {
  readonly segment: Segment;
  readonly compacts: boolean;
  buffer: SegmentBuffer;
  isRead: boolean;
  /** The offset of the next item. */
  at: number;
}

export interface SweeperParts {
  readonly file: TierFile;
  readonly segments: Segments;
  readonly stubs: Stubs;
  readonly records: ColdRecords;
  /**
   * Compaction also runs if the garbage exceeds the live bytes by this much, which keeps a small database's file small.
   */
  readonly toleratedGarbageBytes: number;
  emit(item: ItemReader): void;
  onProgress(): void;
}

export class Sweeper {
  /** Counters since the start. */
  readBytes = 0;
  movedBytes = 0;
  readonly #parts: SweeperParts;
  readonly #marks = new Map<Segment, Marks>();
  readonly #item = new ItemReader();
  #sweep: Sweep | null = null;
  #buffer: SegmentBuffer | null = null;
  /** Changes when stubs return to a key index, where compaction can find them. */
  #generation = 0;
  /** No segment is worth compacting until this many bytes have been released. */
  #searchAtBytes = 0;

  constructor(parts: SweeperParts) {
    this.#parts = parts;
  }

  get hasMarks(): boolean {
    return this.#marks.size > 0;
  }

  /** A segment is being read. */
  get isWaiting(): boolean {
    return this.#sweep !== null && !this.#sweep.isRead;
  }

  /** Compaction is running, or may find a segment to free. */
  get mayCompact(): boolean {
    const { segments, file, toleratedGarbageBytes } = this.#parts;
    if (this.#sweep?.compacts === true) return true;
    if (segments.releasedBytes < this.#searchAtBytes || segments.isStalled) return false;
    const minSpare = Math.max(RESERVED_SLOTS + MIN_SPARE_SLOTS, file.maxSlots * MIN_SPARE_SHARE);
    const isSparse = segments.garbageBytes > segments.liveBytes + toleratedGarbageBytes;
    return isSparse || segments.spareSlots < minSpare;
  }

  mark(stub: number): void {
    const { segments, stubs, file } = this.#parts;
    const segment = segments.of(stubs.segmentIdOf(stub));
    let marks = this.#marks.get(segment);
    if (marks === undefined) {
      marks = { bits: new Uint8Array((file.segmentBytes >> (ITEM_SHIFT + 3)) + 1), count: 0 };
      this.#marks.set(segment, marks);
      segment.pins++;
    }
    const bit = stubs.offsetOf(stub) >> ITEM_SHIFT;
    marks.bits[bit >> 3] |= 1 << (bit & 7);
    marks.count++;
  }

  /** Clears the marks of an abandoned scan. */
  clearMarks(): void {
    for (const segment of this.#marks.keys()) this.#parts.segments.unpin(segment);
    this.#marks.clear();
    if (this.#sweep?.compacts === false) this.#end(this.#sweep);
  }

  /** Ends a running compaction. A later one starts again with the same segment. */
  stopCompaction(): void {
    const sweep = this.#sweep;
    if (sweep?.compacts !== true) return;
    this.#end(sweep);
    sweep.segment.drainedIn = -1;
  }

  /** Reconsiders the segments that compaction could not empty, after an undo. */
  stubsRestored(): void {
    this.#generation++;
    this.#searchAtBytes = 0;
  }

  /** Emits marked items for about `budget` cost units. Returns the cost, or 0 if it has to wait for the disk. */
  emitMarked(budget: number, mayBlock: boolean): number {
    const segment = this.#marks.keys().next().value;
    if (this.#sweep === null && segment !== undefined) this.#begin(segment, false, mayBlock);
    return this.#continue(budget, mayBlock);
  }

  /** Compacts for about `budget` cost units. Returns false if it has nothing to do or has to wait for the disk. */
  compact(budget: number, mayBlock: boolean): boolean {
    if (!this.mayCompact) return false;
    if (this.#sweep === null) {
      const segment = this.#emptiest();
      if (segment === null) return false;
      this.#begin(segment, true, mayBlock);
    }
    return this.#continue(budget, mayBlock) > 0;
  }

  #emptiest(): Segment | null {
    const { segments, file } = this.#parts;
    let best: Segment | null = null;
    for (const segment of segments.all.values()) {
      const { buffer, length, liveBytes, drainedIn } = segment;
      if (buffer !== null || drainedIn === this.#generation) continue;
      if (length - liveBytes < length * MIN_GARBAGE_SHARE) continue;
      if (best === null || liveBytes < best.liveBytes) best = segment;
    }
    // A segment that is being written becomes a candidate without any release.
    if (best === null && !segments.isWriting)
      this.#searchAtBytes = segments.releasedBytes + file.segmentBytes * MIN_GARBAGE_SHARE ** 2;
    return best;
  }

  #begin(segment: Segment, compacts: boolean, mayBlock: boolean): void {
    const { file, segments } = this.#parts;
    const buffer = this.#buffer ?? newBuffer(file.segmentBytes);
    const sweep = { segment, compacts, buffer, isRead: false, at: 0 };
    this.#buffer = null;
    this.#sweep = sweep;
    segment.pins++;
    if (segment.buffer !== null) {
      // The open segment is marked only up to its current length. The sweep ends with the last mark.
      buffer.bytes.set(segment.buffer.bytes.subarray(0, segment.length));
      sweep.isRead = true;
      return;
    }
    this.readBytes += segment.length;
    if (mayBlock) {
      file.readNow(segment, 0, segment.length, buffer.bytes);
      sweep.isRead = true;
      return;
    }
    segment.pins++;
    file.read(segment, 0, segment.length, buffer.bytes, () => {
      sweep.isRead = true;
      segments.unpin(segment);
      this.#parts.onProgress();
    });
  }

  #continue(budget: number, mayBlock: boolean): number {
    const sweep = this.#sweep;
    if (sweep === null) return 0;
    const { segment } = sweep;
    if (!sweep.isRead) {
      if (!mayBlock) return 0;
      // The unfinished read keeps its own buffer.
      sweep.buffer = newBuffer(this.#parts.file.segmentBytes);
      this.#parts.file.readNow(segment, 0, segment.length, sweep.buffer.bytes);
      sweep.isRead = true;
    }
    const item = this.#item;
    let cost = 0;
    while (cost < budget) {
      if (sweep.compacts ? sweep.at === segment.length : !this.#marks.has(segment)) {
        this.#end(sweep);
        return cost + 1;
      }
      item.open(sweep.buffer.bytes, sweep.buffer.view, sweep.at);
      if (this.#takeMark(segment, sweep.at)) this.#parts.emit(item);
      if (sweep.compacts && !this.#move(sweep, mayBlock)) {
        if (!mayBlock && !this.#parts.segments.isStalled) return cost;
        this.stopCompaction();
        return cost + 1;
      }
      sweep.at += item.length;
      cost += 1 + Math.floor(item.length / BYTES_PER_UNIT);
    }
    return cost;
  }

  #takeMark(segment: Segment, offset: number): boolean {
    const marks = this.#marks.get(segment);
    const bit = offset >> ITEM_SHIFT;
    const mask = 1 << (bit & 7);
    if (marks === undefined || (marks.bits[bit >> 3] & mask) === 0) return false;
    marks.bits[bit >> 3] &= ~mask;
    if (--marks.count === 0) {
      this.#marks.delete(segment);
      this.#parts.segments.unpin(segment);
    }
    return true;
  }

  /** Moves the current item if a key index names it. Returns false if there is no space now. */
  #move({ segment, buffer, at }: Sweep, mayBlock: boolean): boolean {
    const { records, segments, stubs } = this.#parts;
    const { key, length } = this.#item;
    const stub = segment.liveBytes === 0 ? 0 : records.findStub(key, segment, at);
    if (stub === 0) return true;
    const to = segments.append(buffer.view, at, length, true, mayBlock);
    if (to === null) return false;
    stubs.place(stub, to.id, to.length - length, length);
    segments.release(segment, length);
    this.movedBytes += length;
    return true;
  }

  #end(sweep: Sweep): void {
    this.#sweep = null;
    if (sweep.isRead) this.#buffer = sweep.buffer;
    if (sweep.compacts) sweep.segment.drainedIn = this.#generation;
    this.#parts.segments.unpin(sweep.segment);
  }
}
