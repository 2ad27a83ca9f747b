/**
 * The member's transaction log on disk. It takes Raft's write requests, appends their entries with group commit,
 * reports which requests are durable, and reads entries back.
 *
 * At most one write is in flight. Requests that arrive meanwhile are queued and form the next batch, which here means a
 * single write call (with O_DSYNC, that call is also the sync). A batch in the file therefore proves that every byte
 * before it was durable. Recovery relies on this to distinguish a torn write from corruption.
 *
 * A request's term and vote are durable in their own file (`hard-state-file.ts`) before its entries are written. Its
 * commit index is only a hint for the next start and causes no write of its own. The hint is stored with a batch, and
 * only if all entries of the request are in that batch or an earlier one.
 */
import { performance } from 'node:perf_hooks';
import { invariant } from '#base/invariant.ts';
import { type Entry, levelOf } from '#protocol/log/entry.ts';
import type { HardState } from '#node/raft/hard-state.ts';
import type { Persist } from '#node/raft/raft.ts';
import type { Disk, FeedLog } from '#node/shard/ports.ts';
import { AcceptedLog, type Truncation } from './accepted.ts';
import type { Files } from './files.ts';
import {
  BATCH_ALIGNMENT,
  BATCH_HEADER_BYTES,
  BatchEncoder,
  recordBytes,
  RESTART_RESERVE_BYTES,
  SEGMENT_HEADER_BYTES,
  visitRecords,
} from './format.ts';
import type { HardStateFile } from './hard-state-file.ts';
import type { LogIndex } from './log-index.ts';
import type { LogOptions } from './options.ts';
import { readEntries, readEntriesAsync } from './reading/entries.ts';
import { ReadAhead } from './reading/read-ahead.ts';
import type { RecoveredSegments } from './recovery.ts';
import { EncryptedSegments } from './reencryption/segments.ts';
import { RetainedSegments } from './retention/segments.ts';
import type { Segment } from './segment.ts';
import { SegmentSupply } from './segment-supply.ts';

const HOUSEKEEPING_MS = 1000;

/** Counters since the log was opened, for metrics. */
export interface LogStatistics {
  readonly appendedEntries: number;
  /** Bytes written in batches, with their padding but without fillers. */
  readonly appendedBytes: number;
  /** The number of synced batch writes. */
  readonly syncs: number;
  readonly segments: number;
  /** The number of dropped segments that were reused without zero-filling. */
  readonly recycledSegments: number;
}

/** LogOptions with every default filled in. */
export type CompleteLogOptions = Required<LogOptions>;

interface Request {
  readonly persist: Persist;
  readonly arrivedMs: number;
  /** Null if the request has no restart, or the restart is already encoded. */
  restart: Persist['restart'];
  /** Null if the request has no truncation, or the truncation is already encoded. */
  truncation: Truncation | null;
  /** Entries already encoded, when the request did not fit one batch. */
  encoded: number;
  /** The highest format level of its entries. */
  readonly level: number;
}

/** One disk operation: an optional hard state write followed by an optional batch. */
interface Step {
  /** Null if the term, vote and format level on disk are current. */
  readonly hardState: HardState | null;
  readonly level: number;
  /** Whether to write the encoder's batch. */
  readonly batch: boolean;
  /** The number of requests at the head of the queue that this step completes. */
  readonly requests: number;
  /** The commit hint after this step. */
  readonly commit: number;
}

export class Log implements Disk, FeedLog {
  readonly encrypted: EncryptedSegments;
  readonly #options: CompleteLogOptions;
  readonly #files: Files;
  readonly #hardStates: HardStateFile;
  readonly #index: LogIndex;
  readonly #segments: Segment[];
  readonly #supply: SegmentSupply;
  readonly #retained: RetainedSegments;
  readonly #readAhead = new ReadAhead({
    revision: () => this.#index.revision,
    read: (from, toExclusive, maxBytes) => this.#readAsync(from, toExclusive, maxBytes),
    onLoaded: () => this.#state === 'open' && this.#options.onLoaded(),
  });
  readonly #encoder: BatchEncoder;
  readonly #unlock: () => void;
  #position: number;
  #sequence: number;
  /** The batch being written contains a restart record. */
  #restarting = false;
  /** The last batch has records, so no sync mark covers it yet. */
  #unmarked = false;
  /** Commit hint of the newest durable request. */
  #commit: number;

  #state: 'open' | 'closing' | 'closed' | 'failed' = 'open';
  #queue: Request[] = [];
  /** The write in progress, or 'segment' while waiting for the next segment. */
  #step: Step | 'segment' | null = null;
  #startedMs = 0;
  /** The last time that the disk completed work that the queue was waiting for. */
  #progressMs = 0;
  readonly #written = (error: Error | null): void => this.#stepDone(error);
  #whenWritten: (() => void) | null = null;
  #markWanted = false;
  #rollWanted = false;
  readonly #accepted: AcceptedLog;

  #idleTimer: NodeJS.Timeout | undefined;
  /** A batch was written since the idle timer last fired. */
  #busy = false;
  readonly #housekeeping: NodeJS.Timeout;
  #appendedEntries = 0;
  #appendedBytes = 0;
  #syncCount = 0;

  /** Use `openLog` instead of calling this directly. */
  constructor(
    options: CompleteLogOptions,
    hardStates: HardStateFile,
    recovered: RecoveredSegments,
    spares: readonly string[],
    unlock: () => void,
  ) {
    this.#options = options;
    this.#files = options.files;
    this.#hardStates = hardStates;
    this.#index = recovered.index;
    this.#segments = recovered.segments;
    this.#position = recovered.position;
    this.#sequence = recovered.sequence;
    this.#unlock = unlock;
    this.#commit = Math.min(recovered.commit, recovered.index.lastIndex);
    this.#accepted = new AcceptedLog(hardStates.state.term, this.#index);
    this.#encoder = new BatchEncoder(options.files, Math.min(options.maxBatchBytes, 1 << 20));
    this.#supply = new SegmentSupply(
      {
        files: options.files,
        directory: options.directory,
        segmentBytes: options.segmentBytes,
        keys: options.keys,
        reserveBytes: options.reserveBytes,
        nextGeneration: recovered.nextGeneration,
        onFull: options.onFull,
        tailFreeBytes: () => this.#tailFreeBytes,
        onFailed: (error) => this.#fail(error),
        onProgress: () => this.#step === 'segment' && this.#progressed(),
      },
      this.#tail.header.ordinal + 1,
      options.files.space(options.directory),
      spares,
    );
    this.#retained = new RetainedSegments(options, this.#supply, this.#index);
    this.encrypted = new EncryptedSegments(options, {
      segments: this.#segments,
      supply: this.#supply,
      retained: this.#retained,
      isOpen: () => this.#state === 'open',
      sealTail: () => {
        this.#rollWanted = true;
        if (this.#state === 'open') this.#start();
      },
    });
    this.#supply.prepare();
    // Finish any segment drop or restart that a crash interrupted.
    this.dropBefore(this.#index.firstIndex);
    this.#housekeeping = setInterval(() => {
      this.#supply.measure();
      this.#readAhead.expire();
    }, HOUSEKEEPING_MS);
    this.#housekeeping.unref();
  }

  /** The index of the oldest entry on disk, or lastIndex + 1 if the log is empty. */
  get firstIndex(): number {
    return this.#index.firstIndex;
  }

  /** The index of the newest durable entry. */
  get lastIndex(): number {
    return this.#index.lastIndex;
  }

  /**
   * The bytes that the log can still accept: the rest of the current segment, the prepared segments, and the segments
   * that fit on the disk without using the reserve or the space set by `holdFree`. At 0, requests wait.
   */
  get freeBytes(): number {
    return Math.max(0, this.#tailFreeBytes) + this.#supply.capacityBytes(this.diskFreeBytes);
  }

  /** See {@link Disk}. */
  holdFree(bytes: number): void {
    this.#supply.heldBytes = bytes;
  }

  /** See {@link Disk}. */
  retain(wantedBytes: number, minFreeBytes: number): void {
    if (this.#state === 'open') this.#retained.trim(wantedBytes, minFreeBytes);
  }

  get retainedBytes(): number {
    return this.#retained.sizeBytes;
  }

  get firstRetainedIndex(): number {
    return Math.min(this.#retained.firstIndex, this.firstIndex);
  }

  /** See {@link FeedLog}. */
  async readRetained(from: number, toExclusive: number, maxBytes: number): Promise<Entry[]> {
    if (this.#state !== 'open') throw new Error('the log is closed');
    const entries = await this.#readAsync(from, toExclusive, maxBytes);
    // Compaction may also have dropped the entries during the read.
    if (entries.length > 0 || from >= this.firstIndex) return entries;
    return await this.#retained.read(from, toExclusive, maxBytes);
  }

  /** See Raft's `LogReader`. `onLoaded` is called when a load has finished. Throws as {@link read} does. */
  readIfLoaded(from: number, toExclusive: number, maxBytes: number): Entry[] {
    return this.#readAhead.take(from, toExclusive, maxBytes);
  }

  #readAsync(from: number, toExclusive: number, maxBytes: number): Promise<Entry[]> {
    return readEntriesAsync(this.#files, this.#segments, this.#index, from, toExclusive, maxBytes);
  }

  /** Free bytes of the disk, as last measured. Retained segments count as free, because they yield their space. */
  get diskFreeBytes(): number {
    return this.#supply.space.freeBytes + this.#supply.releasedBytes + this.retainedBytes;
  }

  /** See {@link Disk}. */
  get maxFillerBytes(): number {
    return this.#files.sectorBytes - BATCH_ALIGNMENT;
  }

  get totalBytes(): number {
    return this.#supply.space.totalBytes;
  }

  /** The total size of the segments in use, including the unused part of the last one. */
  get sizeBytes(): number {
    let sizeBytes = 0;
    for (const { header } of this.#segments) sizeBytes += header.sizeBytes;
    return sizeBytes;
  }

  /** True while the disk has no space for the next segment. */
  get full(): boolean {
    return this.#supply.full;
  }

  /** The longest payload that an entry may have. */
  get maxPayloadBytes(): number {
    const overhead = SEGMENT_HEADER_BYTES + BATCH_HEADER_BYTES + recordBytes(0) + BATCH_ALIGNMENT;
    return this.#options.segmentBytes - overhead - RESTART_RESERVE_BYTES;
  }

  get statistics(): LogStatistics {
    return {
      appendedEntries: this.#appendedEntries,
      appendedBytes: this.#appendedBytes,
      syncs: this.#syncCount,
      segments: this.#segments.length,
      recycledSegments: this.#supply.recycled,
    };
  }

  /** See {@link Disk}. After a failure or `close` requests are ignored. */
  persist(request: Persist): void {
    if (this.#state !== 'open') return;
    const truncation = this.#accepted.accept(request, this.maxPayloadBytes);
    const arrivedMs = this.#options.clock.monotonicMs();
    if (request.restart !== null) this.#skipQueued();
    this.#queue.push({
      persist: request,
      arrivedMs,
      restart: request.restart,
      truncation,
      encoded: 0,
      level: highestLevel(request.entries),
    });
    this.#start();
  }

  /**
   * See {@link Disk}. Only durable entries can be read. Throws LogCorruptionError or a system error if the disk does
   * not return the data that was written.
   */
  read(from: number, toExclusive: number, maxBytes: number): Entry[] {
    return readEntries(this.#files, this.#segments, this.#index, from, toExclusive, maxBytes);
  }

  oldestUnsyncedMs(nowMs: number): number {
    if (this.#queue.length === 0) return 0;
    return Math.max(0, nowMs - Math.max(this.#queue[0].arrivedMs, this.#progressMs));
  }

  /**
   * See {@link Disk}. Only entire segments are dropped, and never the active one. They leave the index immediately and
   * are retained, or removed from disk one at a time.
   */
  dropBefore(index: number): void {
    if (this.#state !== 'open' && this.#state !== 'closing') return;
    // Recovery needs a batch, so the segment before a tail without a durable batch must stay.
    const last = this.#tail.header.ordinal - (this.#position === SEGMENT_HEADER_BYTES ? 1 : 0);
    const ordinal = this.#index.segmentOf(index, last);
    const count = ordinal - this.#segments[0].header.ordinal;
    if (count === 0) return;
    for (const segment of this.#segments.splice(0, count)) {
      this.#retained.add(segment, this.#index.spanOf(segment.header.ordinal));
    }
    this.#index.dropSegments(ordinal);
    this.#accepted.dropBefore(this.#index.firstIndex);
  }

  /** Appends an empty batch as a sync mark if no mark covers the last batch yet. */
  idle(): void {
    if (this.#state !== 'open' || !this.#unmarked) return;
    this.#markWanted = true;
    this.#start();
  }

  /**
   * Waits until all accepted requests are durable (but does not wait for space on a full disk), writes the sync mark,
   * closes the files and unlocks the directory. Requests that arrive meanwhile are ignored.
   */
  async close(): Promise<void> {
    if (this.#state === 'closing' || this.#state === 'closed') return;
    if (this.#state === 'open') {
      this.#state = 'closing';
      this.#markWanted = true;
      this.#start();
    }
    clearTimeout(this.#idleTimer);
    clearInterval(this.#housekeeping);
    this.#supply.wake();
    await this.#allWritten();
    await this.encrypted.idle;
    await this.#supply.close();
    this.#state = 'closed';
    for (const segment of this.#segments) this.#files.close(segment.file);
    this.#retained.close();
    this.#hardStates.close();
    this.#unlock();
  }

  /** Schedules a sync mark for the last batch, in case no other batch follows it soon. */
  #watchForIdle(): void {
    const { idleMarkMs } = this.#options;
    if (idleMarkMs === 0 || this.#state !== 'open' || !this.#unmarked) return;
    this.#idleTimer ??= setTimeout(() => {
      this.#idleTimer = undefined;
      if (!this.#busy) this.idle();
      this.#busy = false;
      this.#watchForIdle();
    }, idleMarkMs).unref();
  }

  get #tail(): Segment {
    return this.#segments[this.#segments.length - 1];
  }

  /**
   * Skips the queued writes that a restart makes obsolete. They could be waiting for space that only the restart can
   * free. The skipped requests are reported as persisted when the restart, which is in the next batch, is durable.
   */
  #skipQueued(): void {
    for (const waiting of this.#queue) {
      waiting.restart = null;
      waiting.truncation = null;
      waiting.encoded = waiting.persist.entries.length;
    }
    this.#supply.wake();
  }

  #start(): void {
    if (this.#step === null) this.#begin();
  }

  /** Starts the next write, if there is one. */
  #begin(): void {
    if (this.#state === 'failed') return;
    const step = this.#next();
    if (step !== null) {
      this.#step = step;
      if (step.hardState !== null) void this.#writeHardState(step, step.hardState);
      else if (step.batch) this.#writeBatch();
      else queueMicrotask(() => this.#stepDone(null));
    } else if (this.#queue.length > 0 && !(this.#state === 'closing' && this.#supply.full)) {
      void this.#waitForSpace();
    }
  }

  /** Keeps requests queued until a segment is available. */
  async #waitForSpace(): Promise<void> {
    this.#step = 'segment';
    await this.#supply.changed();
    this.#step = null;
    this.#progressed();
    this.#resume();
  }

  #progressed(): void {
    this.#progressMs = this.#options.clock.monotonicMs();
  }

  /** Encodes the next write. Returns null if there is nothing to write or no space for it. */
  #next(): Step | null {
    if (this.#rollWanted && this.#roll()) return this.#encode(true);
    if (this.#queue.length === 0) {
      const mark = this.#markWanted && this.#unmarked && (this.#tailFreeBytes > 0 || this.#roll());
      this.#markWanted = false;
      return mark ? this.#encode(true) : null;
    }
    const step = this.#encode(false);
    return step === null && this.#roll() ? this.#encode(false) : step;
  }

  async #writeHardState({ batch, level }: Step, { term, vote }: HardState): Promise<void> {
    try {
      await this.#hardStates.write({ term, vote, commit: this.#commit }, this.#sequence, level);
    } catch (error) {
      this.#stepDone(error as Error);
      return;
    }
    if (batch) this.#writeBatch();
    else this.#stepDone(null);
  }

  #writeBatch(): void {
    const { output, paddedLength } = this.#encoder;
    this.#startedMs = performance.now();
    this.#files.append(this.#tail.file, output, paddedLength, this.#position, this.#written);
  }

  #stepDone(error: Error | null): void {
    const step = this.#step;
    invariant(
      step !== null && step !== 'segment',
      'a disk completion must match a write in progress',
    );
    this.#step = null;
    if (error !== null) this.#fail(error);
    if (this.#state === 'failed') {
      this.#resume();
      return;
    }
    this.#progressed();
    const finished = this.#finish(step);
    // Start the next batch first, so that the callbacks run while the disk is busy.
    this.#begin();
    for (const request of finished) this.#options.onPersisted(request.persist.seq);
    this.#resume();
  }

  #resume(): void {
    if (this.#step === null) this.#begin();
    if (this.#step !== null || this.#whenWritten === null) return;
    this.#whenWritten();
    this.#whenWritten = null;
  }

  /** Resolves when nothing is being written and nothing is left to write. */
  #allWritten(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenWritten = resolve;
      this.#resume();
    });
  }

  /** The bytes left in the tail segment, excluding the space reserved for a restart record. */
  get #tailFreeBytes(): number {
    // The longest entry must fit in an empty segment on every disk.
    const reserveBytes =
      this.#position === SEGMENT_HEADER_BYTES ? RESTART_RESERVE_BYTES : this.#files.sectorBytes;
    return this.#tail.header.sizeBytes - reserveBytes - this.#position;
  }

  /** Switches to the next segment. Returns false if it is not ready. */
  #roll(): boolean {
    this.#rollWanted = false;
    const next = this.#supply.take();
    if (next === null) return false;
    this.#segments.push(next);
    this.#position = SEGMENT_HEADER_BYTES;
    return true;
  }

  /** Encodes as many records as fit in one batch. Returns null if not even the first record fits. */
  #encode(mark: boolean): Step | null {
    const encoder = this.#encoder;
    encoder.start(this.#tail.header);
    let requests = 0;
    let commit = this.#commit;
    let hardState: HardState | null = null;
    let { level } = this.#hardStates;
    for (const request of this.#queue) {
      hardState = request.persist.hardState ?? hardState;
      level = Math.max(level, request.level);
      if (!this.#encodeRequest(request)) break;
      commit = Math.max(commit, request.persist.hardState?.commit ?? 0);
      requests++;
    }
    if (encoder.recordCount === 0 && requests === 0 && !mark) return null;
    const batch = encoder.recordCount > 0 || mark;
    if (batch) {
      const { lastIndex, lastTerm } = this.#index;
      const sequence = this.#sequence + 1;
      const header = { sequence, mark: this.#sequence, lastIndex, lastTerm, commit };
      encoder.finish(header, this.#position);
    }
    return { hardState: this.#hardStateToWrite(hardState, level), level, batch, requests, commit };
  }

  /** Encodes as much of a request as fits. Returns true if the request is now completely encoded. */
  #encodeRequest(request: Request): boolean {
    const { restart, truncation } = request;
    if (restart !== null) {
      // The restart must share a batch with the requests that it skipped, so only the segment size limits it.
      const length = this.#encoder.length + recordBytes(0);
      if (length > this.#tail.header.sizeBytes - this.#position) return false;
      this.#encoder.restart(restart.index, restart.term);
      this.#restarting = true;
      request.restart = null;
    }
    if (truncation !== null) {
      if (!this.#fits(0)) return false;
      this.#encoder.truncate(truncation.from, truncation.termBefore);
      request.truncation = null;
    }
    const { entries } = request.persist;
    while (request.encoded < entries.length) {
      const entry = entries[request.encoded];
      if (!this.#fits(entry.payload.length)) return false;
      this.#encoder.entry(entry);
      this.#appendedEntries++;
      request.encoded++;
    }
    return true;
  }

  /** Whether a record can still go into the batch. */
  #fits(payloadBytes: number): boolean {
    const length = this.#encoder.length + recordBytes(payloadBytes);
    if (length > this.#tailFreeBytes) return false;
    return length <= this.#options.maxBatchBytes || this.#encoder.recordCount === 0;
  }

  /** Returns the hard state to write, or null if term, vote and level are unchanged. A commit hint does not count. */
  #hardStateToWrite(hardState: HardState | null, level: number): HardState | null {
    const old = this.#hardStates.state;
    if (level > this.#hardStates.level) return hardState ?? old;
    if (hardState === null) return null;
    return hardState.term === old.term && hardState.vote === old.vote ? null : hardState;
  }

  /** Updates the in-memory state after a step is durable, and returns the completed requests. */
  #finish(step: Step): Request[] {
    this.#commit = step.commit;
    if (step.batch) {
      const { view, length, paddedLength, recordCount, fillerCount } = this.#encoder;
      this.#index.startBatch(this.#tail.header.ordinal, this.#position, this.#position, length);
      visitRecords(view, 0, recordCount, this.#index);
      this.#position += paddedLength;
      if (this.#restarting) {
        this.#retained.clear();
        this.dropBefore(this.#index.firstIndex);
      }
      this.#restarting = false;
      this.#sequence += 1 + fillerCount;
      this.#unmarked = recordCount > 0;
      this.#busy = true;
      this.#watchForIdle();
      const durationMs = performance.now() - this.#startedMs;
      this.#syncCount++;

      this.#appendedBytes += paddedLength - fillerCount * BATCH_ALIGNMENT;
      this.#options.onSync(durationMs, paddedLength);
    }
    return this.#queue.splice(0, step.requests);
  }

  #fail(error: Error): void {
    if (this.#state === 'failed' || this.#state === 'closed') return;
    this.#state = 'failed';
    clearTimeout(this.#idleTimer);
    clearInterval(this.#housekeeping);
    this.#supply.wake();
    this.#options.onFailed(error);
  }
}

function highestLevel(entries: readonly Entry[]): number {
  let highest = 0;
  for (const { kind } of entries) highest = Math.max(highest, levelOf(kind));
  return highest;
}
