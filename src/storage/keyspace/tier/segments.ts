/**
 * Appends items to *segments* and writes full segments to the tier file. A segment starts as a buffer in memory and
 * gets its slot in the file only when it is written, so it can take any slot that becomes free after the disk filled
 * up.
 *
 * Invariants: a segment has a buffer, a written slot or both. It is discarded, and its slot is reused, only when it has
 * no live item, mark, reader or write in progress.
 */
import { copyBytes } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import type { TierFile, TierPlace } from './file.ts';
import { RESERVED_SLOTS, Slots } from './slots.ts';

const MAX_WRITES = 2;
/** One more than {@link MAX_WRITES}, so that a blocking write always finds a buffer that is not being written. */
export const WRITE_BUFFERS = MAX_WRITES + 1;
const NO_BYTES = new Uint8Array(0);

export interface SegmentBuffer {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

export function newBuffer(length: number): SegmentBuffer {
  const bytes = new Uint8Array(length);
  return { bytes, view: new DataView(bytes.buffer) };
}

export class Segment implements TierPlace {
  readonly id: number;
  /** -1 until the segment is written. */
  slot = -1;
  /** Null after the segment is written. */
  buffer: SegmentBuffer | null;
  length = 0;
  /** The bytes of the items that a stub names, including stubs that wait to be freed. */
  liveBytes = 0;
  /** The number of requests, marks and writes that need the segment. */
  pins = 0;
  /** The generation in which compaction left items here that it could not move; -1 for none. */
  drainedIn = -1;

  constructor(id: number, buffer: SegmentBuffer) {
    this.id = id;
    this.buffer = buffer;
  }
}

export class Segments {
  readonly all = new Map<number, Segment>();
  readonly slots: Slots;
  /** The totals of all segments. */
  liveBytes = 0;
  garbageBytes = 0;
  /** Counters since the start. */
  releasedBytes = 0;
  writtenBytes = 0;
  readonly #file: TierFile;
  readonly #onProgress: () => void;
  /** The segment that receives items. */
  #open: Segment | null = null;
  /** Closed segments that wait for a slot or for their turn. */
  readonly #waiting: Segment[] = [];
  readonly #spareBuffers: SegmentBuffer[] = [];
  #bufferCount = 0;
  #writes = 0;
  #isAllocating = false;
  #lastId = 0;

  /** @param onProgress is called after each asynchronous write. */
  constructor(file: TierFile, onProgress: () => void) {
    this.#file = file;
    this.#onProgress = onProgress;
    this.slots = new Slots(file.maxSlots);
  }

  /** The slots that remain when every segment has one. */
  get spareSlots(): number {
    return this.slots.available - this.#waiting.length - (this.#open === null ? 0 : 1);
  }

  /** Only compaction may start another segment. */
  get lacksSlots(): boolean {
    return this.spareSlots <= RESERVED_SLOTS;
  }

  /** No buffer is free, and none will be before a slot is. */
  get isStalled(): boolean {
    return !this.#hasBuffer && this.#open === null && this.#writes === 0;
  }

  get isWriting(): boolean {
    return this.#writes > 0;
  }

  of(id: number): Segment {
    const segment = this.all.get(id);
    invariant(segment !== undefined, 'the segment of a stub exists');
    return segment;
  }

  /**
   * Appends the item view[start, start + length) and returns its segment, or null if there is no space now.
   * @param isMoved the item comes from compaction, which may use the reserved slots.
   * @param mayBlock writes a segment synchronously if no buffer is free.
   */
  append(
    view: DataView,
    start: number,
    length: number,
    isMoved: boolean,
    mayBlock: boolean,
  ): Segment | null {
    if (!isMoved && this.spareSlots < RESERVED_SLOTS) return null;
    if (this.#open !== null && this.#open.length + length > this.#file.segmentBytes) this.close();
    const segment = this.#open ?? this.#openNext(isMoved, mayBlock);
    if (segment === null || segment.buffer === null) return null;
    copyBytes(segment.buffer.view, segment.length, view, start, length);
    segment.length += length;
    segment.liveBytes += length;
    this.liveBytes += length;
    return segment;
  }

  /** Closes the open segment and queues it for writing. */
  close(): void {
    const segment = this.#open;
    if (segment === null) return;
    this.#open = null;
    this.#waiting.push(segment);
    this.#discardIfUnused(segment);
    this.#startWrites();
  }

  /** Records that no stub names `length` bytes of items any more. */
  release(segment: Segment, length: number): void {
    segment.liveBytes -= length;
    this.liveBytes -= length;
    this.garbageBytes += length;
    this.releasedBytes += length;
    this.#discardIfUnused(segment);
  }

  unpin(segment: Segment): void {
    segment.pins--;
    this.#discardIfUnused(segment);
  }

  /** Releases all items, after the arena was cleared. */
  releaseAll(): void {
    for (const segment of this.all.values()) this.release(segment, segment.liveBytes);
  }

  /** Tests whether a full disk has space again. */
  retryGrowth(): void {
    if (this.slots.isDiskFull) this.#allocateSlot();
  }

  get #hasBuffer(): boolean {
    return this.#spareBuffers.length > 0 || this.#bufferCount < WRITE_BUFFERS;
  }

  #openNext(isMoved: boolean, mayBlock: boolean): Segment | null {
    if (mayBlock) while (!this.#hasBuffer && this.#writeNow());
    if (!this.#hasBuffer || (!isMoved && this.lacksSlots)) return null;
    let buffer = this.#spareBuffers.pop();
    if (buffer === undefined) {
      buffer = newBuffer(this.#file.segmentBytes);
      this.#bufferCount++;
    }
    const segment = new Segment(this.#nextId(), buffer);
    this.all.set(segment.id, segment);
    this.#open = segment;
    return segment;
  }

  #nextId(): number {
    invariant(this.#lastId < 2 ** 31 - 1, 'a stub can hold the ID of a segment');
    return ++this.#lastId;
  }

  #startWrites(): void {
    while (this.#writes < MAX_WRITES) {
      const segment = this.#takeWaiting();
      if (segment === null) break;
      this.#writes++;
      this.#file.write(segment, segment.buffer?.bytes ?? NO_BYTES, segment.length, (isWritten) => {
        this.#writes--;
        this.#written(segment, isWritten);
        this.#startWrites();
        this.#onProgress();
      });
    }
    const { slots } = this;
    if (slots.lacksReserve && !slots.isDiskFull && this.writtenBytes > 0) this.#allocateSlot();
  }

  /** Returns false if no segment can be written. */
  #writeNow(): boolean {
    const segment = this.#takeWaiting();
    if (segment === null) return false;
    const bytes = segment.buffer?.bytes ?? NO_BYTES;
    this.#written(segment, this.#file.writeNow(segment, bytes, segment.length));
    return true;
  }

  /** Assigns a slot to the first waiting segment and pins it. */
  #takeWaiting(): Segment | null {
    const slot = this.#waiting.length === 0 ? -1 : this.slots.take();
    const segment = slot === -1 ? undefined : this.#waiting.shift();
    if (segment === undefined) return null;
    segment.slot = slot;
    segment.pins++;
    return segment;
  }

  #written(segment: Segment, isWritten: boolean): void {
    if (isWritten) {
      this.writtenBytes += this.#file.segmentBytes;
      this.#takeBuffer(segment);
    } else {
      this.slots.failed(segment.slot);
      segment.slot = -1;
      this.#waiting.unshift(segment);
    }
    this.unpin(segment);
  }

  /** Enlarges the file by an empty slot. */
  #allocateSlot(): void {
    if (this.#isAllocating || this.#writes === MAX_WRITES) return;
    const slot = this.slots.takeUnallocated();
    if (slot === -1) return;
    this.#isAllocating = true;
    this.#writes++;
    this.#file.write({ id: this.#nextId(), slot }, NO_BYTES, 0, (isWritten) => {
      this.#isAllocating = false;
      this.#writes--;
      if (isWritten) this.slots.free(slot);
      else this.slots.failed(slot);
      this.slots.isDiskFull = !isWritten;
      this.#startWrites();
      this.#onProgress();
    });
  }

  #takeBuffer(segment: Segment): void {
    if (segment.buffer !== null) this.#spareBuffers.push(segment.buffer);
    segment.buffer = null;
  }

  #discardIfUnused(segment: Segment): void {
    if (segment.liveBytes > 0 || segment.pins > 0 || segment === this.#open) return;
    this.all.delete(segment.id);
    this.garbageBytes -= segment.length;
    this.#takeBuffer(segment);
    if (segment.slot === -1) this.#waiting.splice(this.#waiting.indexOf(segment), 1);
    else this.slots.free(segment.slot);
    if (this.#waiting.length > 0) this.#startWrites();
  }
}
