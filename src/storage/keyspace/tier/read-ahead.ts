/**
 * Loads cold values asynchronously, so that a later lookup need not block. It only saves time: a value may be cold
 * again when its lookup comes, and the lookup then loads it itself.
 */
import type { ColdRecords } from './cold-records.ts';
import type { TierFile } from './file.ts';
import { newBuffer, type Segment, type SegmentBuffer, type Segments } from './segments.ts';
import type { Stubs } from './stub.ts';

const MAX_READS = 16;
/** Buffers of this size are reused. A longer item gets its own. */
const POOLED_BYTES = 32 * 1024;

/** Waits for a group of loads. */
export class LoadWaiter {
  pending = 0;
  readonly onLoaded: () => void;

  /** @param onLoaded is called whenever the last pending load has finished. */
  constructor(onLoaded: () => void = (): void => undefined) {
    this.onLoaded = onLoaded;
  }
}

interface Read {
  readonly segment: Segment;
  readonly offset: number;
  readonly length: number;
  readonly waiters: LoadWaiter[];
}

/** The state of the tier that decides whether memory may grow by a load. */
export interface LoadRules {
  readonly mustWait: boolean;
  readonly refusesLoads: boolean;
  onProgress(): void;
}

export class ReadAhead {
  /** Counters since the start. */
  reads = 0;
  readBytes = 0;
  readonly #file: TierFile;
  readonly #segments: Segments;
  readonly #stubs: Stubs;
  readonly #records: ColdRecords;
  readonly #rules: LoadRules;
  /** The queued and running reads, by their position in the file. */
  readonly #unfinished = new Map<number, Read>();
  #queue: Read[] = [];
  #queueAt = 0;
  #running = 0;
  readonly #buffers: SegmentBuffer[] = [];

  constructor(
    file: TierFile,
    segments: Segments,
    stubs: Stubs,
    records: ColdRecords,
    rules: LoadRules,
  ) {
    this.#file = file;
    this.#segments = segments;
    this.#stubs = stubs;
    this.#records = records;
    this.#rules = rules;
  }

  get isBusy(): boolean {
    return this.#unfinished.size > 0;
  }

  /** Queues the load of a stub, unless its item is still in memory. */
  request(stub: number, waiter: LoadWaiter | null): void {
    const stubs = this.#stubs;
    const segment = this.#segments.of(stubs.segmentIdOf(stub));
    if (segment.buffer !== null) return;
    const offset = stubs.offsetOf(stub);
    const position = this.#positionOf(segment, offset);
    let read = this.#unfinished.get(position);
    if (read === undefined) {
      read = { segment, offset, length: stubs.lengthOf(stub), waiters: [] };
      segment.pins++;
      this.#unfinished.set(position, read);
      this.#queue.push(read);
    }
    if (waiter !== null && read.waiters.at(-1) !== waiter) {
      waiter.pending++;
      read.waiters.push(waiter);
    }
    this.start();
  }

  /** Starts queued reads, as far as the limits allow. */
  start(): void {
    while (this.#running < MAX_READS && this.#queueAt < this.#queue.length) {
      if (this.#rules.mustWait) break;
      this.#run(this.#queue[this.#queueAt++]);
    }
    if (this.#queueAt === 0 || 2 * this.#queueAt < this.#queue.length) return;
    this.#queue = this.#queue.slice(this.#queueAt);
    this.#queueAt = 0;
  }

  #run(read: Read): void {
    const { segment, offset, length } = read;
    const isPooled = length <= POOLED_BYTES;
    const buffer = isPooled ? (this.#buffers.pop() ?? newBuffer(POOLED_BYTES)) : newBuffer(length);
    this.#running++;
    this.#file.read(segment, offset, length, buffer.bytes, () => {
      this.#running--;
      this.reads++;
      this.readBytes += length;
      if (!this.#rules.refusesLoads) this.#records.loadIfCurrent(buffer, segment, offset);
      if (isPooled) this.#buffers.push(buffer);
      this.#unfinished.delete(this.#positionOf(segment, offset));
      this.#segments.unpin(segment);
      this.start();
      for (const waiter of read.waiters) if (--waiter.pending === 0) waiter.onLoaded();
      this.#rules.onProgress();
    });
  }

  #positionOf({ slot }: Segment, offset: number): number {
    return slot * this.#file.segmentBytes + offset;
  }
}
