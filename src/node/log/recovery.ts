/**
 * Recovers the log from the segment files in a directory, as specified in ./FORMAT.md §6. A segment consists of
 * batches; here a batch is one disk write.
 *
 * - Every record (entry, truncation or restart) of every segment is verified.
 * - The tail is the last segment with a valid batch. All earlier segments were durable before the tail was written to,
 *   so an incomplete batch in one of them is corruption.
 * - The first incomplete batch in the tail is normally a torn write and ends the log. However, each batch header has a
 *   sync mark: the number of the last batch that was durable before it was written. If a later valid header shows that
 *   the incomplete batch was durable, it is corruption.
 * - Data read from the tail may exist only in the page cache, so it is copied to a new file, which is synced and
 *   renamed over the tail (rule W7 in docs/internals/write-path.md). Nothing is appended to the old file.
 */
import { randomInt } from 'node:crypto';
import path from 'node:path';
import type { Entry } from '#protocol/log/entry.ts';
import { ENTRY_CONFIG } from '#protocol/log/entry.ts';
import { isEncryptedHeader } from './cipher.ts';
import { LogCorruptionError } from './errors.ts';
import type { Files } from './files.ts';
import {
  alignUp,
  BATCH_ALIGNMENT,
  BATCH_HEADER_BYTES,
  BatchEncoder,
  type BatchHeader,
  encryptBatch,
  rebindBatch,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  visitRecords,
} from './format.ts';
import { HARD_STATE_FILE } from './hard-state-file.ts';
import { LogIndex } from './log-index.ts';
import {
  fillSegment,
  isSpare,
  openSegment,
  ordinalOf,
  type Segment,
  type SegmentLocation,
  SegmentReader,
  segmentPath,
  TEMPORARY_SUFFIX,
} from './segment.ts';
import { MIN_SPARES } from './segment-supply.ts';

const WINDOW_BYTES = 128 << 10;
/** The space for appends in the tail that recovery creates, used until a full-size segment is ready. */
export const TAIL_SPACE_BYTES = 4 << 20;

/** The entry after which the log restarts empty. */
export interface Restart {
  readonly index: number;
  readonly term: number;
}

/** The log as recovered, ready to be appended to. */
export interface RecoveredSegments {
  readonly index: LogIndex;
  readonly configEntries: readonly Entry[];
  /** Highest commit hint in the log; may be above the last index. */
  readonly commit: number;
  /** Oldest first; the last one is the new tail. */
  readonly segments: Segment[];
  /** Where the next batch goes in the tail. */
  readonly position: number;
  /** Sequence of the last batch. */
  readonly sequence: number;
  /** The generation for the next new segment. */
  readonly nextGeneration: number;
  /** The size of the torn batch that was discarded, for the startup log line. */
  readonly cutBytes: number;
}

/** The files in the directory of a log. */
export interface Listing {
  /** The segment ordinals, ascending. */
  readonly ordinals: number[];
  /** The paths of dropped segments that were kept for reuse. */
  readonly spares: string[];
}

function isOwnTemporary(name: string): boolean {
  if (!name.endsWith(TEMPORARY_SUFFIX)) return false;
  const target = name.slice(0, -TEMPORARY_SUFFIX.length);
  return ordinalOf(target) > 0 || isSpare(target) || target === HARD_STATE_FILE;
}

/** Lists the segments and spares, and removes temporary files. Throws {@link LogCorruptionError}. */
export function listSegments(files: Files, directory: string): Listing {
  const ordinals: number[] = [];
  const spares: string[] = [];
  for (const name of files.list(directory)) {
    const location = path.join(directory, name);
    if (isOwnTemporary(name)) files.remove(location);
    else if (isSpare(name)) spares.push(location);
    else if (ordinalOf(name) > 0) ordinals.push(ordinalOf(name));
  }
  ordinals.sort((a, b) => a - b);
  for (let i = 1; i < ordinals.length; i++) {
    if (ordinals[i] === ordinals[i - 1] + 1) continue;
    const missing = segmentPath(directory, ordinals[i - 1] + 1);
    throw new LogCorruptionError(missing, 0, 'this segment is missing');
  }
  return { ordinals, spares };
}

/** Returns the spares that can be reused and removes the others. */
export function usableSpares(location: SegmentLocation, spares: readonly string[]): string[] {
  return spares.filter((name, i) => {
    const usable = i < MIN_SPARES && isUsable(location, name);
    if (!usable) location.files.remove(name);
    return usable;
  });
}

/** Returns whether a spare has the right size and, if encryption is on, was itself encrypted. */
function isUsable({ files, segmentBytes, keys }: SegmentLocation, name: string): boolean {
  const file = files.open(name);
  try {
    if (files.sizeBytes(file) !== segmentBytes) return false;
    const header = new Uint8Array(SEGMENT_HEADER_BYTES);
    files.read(file, header, 0, SEGMENT_HEADER_BYTES, 0);
    return isEncryptedHeader(header) || !keys.encrypts;
  } finally {
    files.close(file);
  }
}

/** Creates the first segment of a new log. */
export function createLog(location: SegmentLocation): RecoveredSegments {
  const index = new LogIndex(0, 0);
  const { segment, position, sequence } = createTail(location, 1, 1, {
    index,
    commit: 0,
    sequence: 0,
    end: SEGMENT_HEADER_BYTES,
    copy: () => {},
    restart: null,
  });
  return {
    index,
    configEntries: [],
    commit: 0,
    segments: [segment],
    position,
    sequence,
    nextGeneration: 2,
    cutBytes: 0,
  };
}

/** The log as read from disk, before recovery changes anything. */
export interface FoundLog {
  readonly index: LogIndex;
  readonly commit: number;
  /** The sequence of the last complete batch. */
  readonly sequence: number;
}

/**
 * Reads the segments `ordinals` (a non-empty list from {@link listSegments}) and creates a new tail. If `restartAfter`
 * returns an entry, the log restarts after it in the new tail. Throws {@link LogCorruptionError}, LogVersionError, a
 * system error, or any error from `restartAfter`.
 */
export function recoverLog(
  location: SegmentLocation,
  ordinals: readonly number[],
  restartAfter: (found: FoundLog) => Restart | null,
): RecoveredSegments {
  const { files } = location;
  const segments: Segment[] = [];
  try {
    for (const ordinal of ordinals) segments.push(openSegment(location, ordinal));
    const nextGeneration = 1 + Math.max(...segments.map((segment) => segment.header.generation));
    const replay = new Replay(files, segments, findTail(files, segments));
    replay.run();
    const { tail } = replay;
    const restart = restartAfter(replay);
    for (const empty of segments.splice(tail + 1)) {
      files.close(empty.file);
      files.remove(empty.path);
    }
    const old = segments[tail];
    const state = { ...replay.state(), copy: replay.copyTail, restart };
    const { segment, position, sequence } = createTail(
      location,
      old.header.ordinal,
      nextGeneration,
      state,
    );
    segments[tail] = segment;
    files.close(old.file);
    if (restart !== null) replay.restart(restart);
    return {
      index: replay.index,
      configEntries: replay.configEntries,
      commit: replay.commit,
      segments,
      position,
      sequence,
      nextGeneration: nextGeneration + 1,
      cutBytes: replay.cutBytes,
    };
  } catch (error) {
    for (const segment of segments) files.close(segment.file);
    throw error;
  }
}

/** Position in `segments` of the last one that has a valid batch. */
function findTail(files: Files, segments: readonly Segment[]): number {
  for (let i = segments.length - 1; i >= 0; i--) {
    const reader = new SegmentReader(files, segments[i], WINDOW_BYTES);
    if (findBatch(reader, SEGMENT_HEADER_BYTES, 0) !== -1) return i;
  }
  throw new LogCorruptionError(segments[0].path, SEGMENT_HEADER_BYTES, 'no batch is readable');
}

/** Offset of the first valid batch header at or after `from` whose mark is >= mark, or -1. */
function findBatch(reader: SegmentReader, from: number, mark: number): number {
  const last = reader.segment.header.sizeBytes - BATCH_HEADER_BYTES;
  for (let at = from; at <= last; at += BATCH_ALIGNMENT) {
    const header = reader.header(at);
    // A filler can survive a torn write whose batch is lost.
    if (header !== null && header.mark >= mark && header.sequence === header.mark + 1) return at;
  }
  return -1;
}

/** One pass over all batches, in order. */
class Replay {
  index = new LogIndex(0, 0);
  readonly configEntries: Entry[] = [];
  commit = 0;
  /** The sequence of the last complete batch, or 0 before the first. */
  sequence = 0;
  /** Position of the tail in `segments`. */
  readonly tail: number;
  /** Where the log ends in the tail. */
  end = SEGMENT_HEADER_BYTES;
  cutBytes = 0;
  readonly #segments: readonly Segment[];
  readonly #files: Files;

  constructor(files: Files, segments: readonly Segment[], tail: number) {
    this.#files = files;
    this.#segments = segments;
    this.tail = tail;
  }

  run(): void {
    for (let i = 0; i < this.tail; i++) this.#sealed(i);
    const reader = new SegmentReader(this.#files, this.#segments[this.tail], WINDOW_BYTES);
    const stop = this.#batches(reader);
    const later = findBatch(reader, this.end, this.sequence + 1);
    if (later !== -1) {
      throw this.#corrupt(
        reader,
        stop,
        `the batch is damaged, but the batch at offset ${later} marks it as durable`,
      );
    }
    const torn = reader.header(this.end);
    if (torn !== null) this.cutBytes = torn.length;
  }

  restart({ index, term }: Restart): void {
    this.index.restart(index, term);
    this.configEntries.length = 0;
  }

  state(): { index: LogIndex; commit: number; sequence: number; end: number } {
    return { index: this.index, commit: this.commit, sequence: this.sequence, end: this.end };
  }

  /** Copies the batches of the tail to the same offsets in `file`, whose segment header is `header`. */
  readonly copyTail = (file: number, header: SegmentHeader): void => {
    const reader = new SegmentReader(this.#files, this.#segments[this.tail], WINDOW_BYTES);
    for (let at = SEGMENT_HEADER_BYTES; at < this.end;) {
      const batch = reader.header(at);
      // Verify again, because the disk may return different data on the second read.
      if (batch === null || reader.firstBadRecord(at, batch) !== -1) {
        throw this.#corrupt(reader, at, 'the batch became unreadable during recovery');
      }
      const from = at - reader.start;
      rebindBatch(reader.bytes, reader.view, from, batch.recordCount, header);
      this.#files.write(
        file,
        this.#forDisk(reader.bytes, from, batch.length, at, header),
        batch.length,
        at,
      );
      at = alignUp(at + batch.length, BATCH_ALIGNMENT);
    }
  };

  /** The batch of `length` bytes at `from`, as it is written to `offset` of a file with this header. */
  #forDisk(
    bytes: Uint8Array,
    from: number,
    length: number,
    offset: number,
    { cipher }: SegmentHeader,
  ): Uint8Array {
    if (cipher === null) return bytes.subarray(from);
    const encrypted = new Uint8Array(length);
    encryptBatch(bytes, from, length, cipher, offset, encrypted);
    return encrypted;
  }

  #sealed(i: number): void {
    const reader = new SegmentReader(this.#files, this.#segments[i], WINDOW_BYTES);
    const stop = this.#batches(reader);
    if (stop !== this.end)
      throw this.#corrupt(reader, stop, 'a record of a sealed segment is damaged');
    const next = new SegmentReader(this.#files, this.#segments[i + 1], SEGMENT_HEADER_BYTES);
    const first = next.header(SEGMENT_HEADER_BYTES);
    if (first === null) {
      throw this.#corrupt(next, SEGMENT_HEADER_BYTES, 'the first batch of the segment is damaged');
    }
    if (first.sequence !== this.sequence + 1) {
      const what = `batches ${this.sequence + 1} to ${first.sequence - 1} of a sealed segment are damaged`;
      throw this.#corrupt(reader, stop, what);
    }
  }

  /**
   * Applies complete batches from the start and sets `end` after the last. Returns the offset where reading stopped.
   */
  #batches(reader: SegmentReader): number {
    this.end = SEGMENT_HEADER_BYTES;
    for (;;) {
      const header = reader.header(this.end);
      if (header === null) return this.end;
      if (this.sequence !== 0 && header.sequence !== this.sequence + 1) {
        const what = `found batch ${header.sequence}, expected batch ${this.sequence + 1}`;
        throw this.#corrupt(reader, this.end, what);
      }
      const bad = reader.firstBadRecord(this.end, header);
      if (bad !== -1) return bad;
      this.#apply(reader, header);
      this.end = alignUp(this.end + header.length, BATCH_ALIGNMENT);
    }
  }

  #apply(reader: SegmentReader, header: BatchHeader): void {
    if (this.sequence === 0) this.index = new LogIndex(header.lastIndex, header.lastTerm);
    const { index } = this;
    const { start, bytes } = reader;
    if (header.lastIndex !== index.lastIndex || header.lastTerm !== index.lastTerm) {
      const what = `the batch follows entry ${header.lastIndex}, but the log ends at entry ${index.lastIndex}`;
      throw this.#corrupt(reader, this.end, what);
    }
    index.startBatch(reader.segment.header.ordinal, start, this.end, header.length);
    visitRecords(reader.view, this.end - start, header.recordCount, {
      entry: (at, term, kind, recordAt, payloadAt, payloadEnd) => {
        if (at !== index.lastIndex + 1 || term < index.lastTerm) {
          const what = `entry ${at} of term ${term} follows entry ${index.lastIndex} of term ${index.lastTerm}`;
          throw this.#corrupt(reader, recordAt + start, what);
        }
        index.entry(at, term, kind, recordAt);
        if (kind !== ENTRY_CONFIG) return;
        const payload = bytes.slice(payloadAt, payloadEnd);
        this.configEntries.push({ index: at, term, kind, payload });
      },
      truncate: (from, termBefore) => {
        index.truncate(from, termBefore);
        while ((this.configEntries.at(-1)?.index ?? 0) >= from) this.configEntries.pop();
      },
      restart: (after, term) => this.restart({ index: after, term }),
    });
    this.sequence = header.sequence;
    this.commit = Math.max(this.commit, header.commit);
  }

  #corrupt(reader: SegmentReader, at: number, what: string): LogCorruptionError {
    return new LogCorruptionError(reader.segment.path, at, what);
  }
}

interface TailContent {
  readonly index: LogIndex;
  readonly commit: number;
  /** The sequence of the last batch that `copy` writes. */
  readonly sequence: number;
  /** Where the batches that `copy` writes end. */
  readonly end: number;
  readonly copy: (file: number, header: SegmentHeader) => void;
  /** Null if the log does not restart. */
  readonly restart: Restart | null;
}

/**
 * Creates segment `ordinal` from `content`, followed by a batch whose sync mark covers all of it. That batch is empty
 * except for an optional restart record. The new file atomically replaces any file with the same name.
 */
function createTail(
  location: SegmentLocation,
  ordinal: number,
  generation: number,
  content: TailContent,
): Pick<RecoveredSegments, 'position' | 'sequence'> & { readonly segment: Segment } {
  const { files, directory, segmentBytes, keys } = location;
  const { index, commit, sequence, end } = content;
  const tailSpace = Math.min(segmentBytes, TAIL_SPACE_BYTES);
  // Cap the size, so that a tail that is reopened repeatedly on a full disk does not grow by `tailSpace` each time.
  const minSpace = BATCH_ALIGNMENT + files.sectorBytes;
  const space = Math.max(Math.min(segmentBytes + tailSpace - end, tailSpace), minSpace);
  const sizeBytes = alignUp(end + space, SEGMENT_HEADER_BYTES);
  const cipher = keys.newCipher();
  const header = { ordinal, generation, salt: randomInt(2 ** 32), sizeBytes, cipher };
  const name = segmentPath(directory, ordinal);
  const file = files.create(name + TEMPORARY_SUFFIX);
  const mark = new BatchEncoder(files, BATCH_ALIGNMENT);
  let made = false;
  try {
    fillSegment(files, file, header);
    content.copy(file, header);

    mark.start(header);
    if (content.restart !== null) mark.restart(content.restart.index, content.restart.term);
    const { lastIndex, lastTerm } = index;
    mark.finish({ sequence: sequence + 1, mark: sequence, lastIndex, lastTerm, commit }, end);
    files.write(file, mark.output, mark.paddedLength, end);
    files.sync(file);
    made = true;
  } finally {
    files.close(file);
    if (!made) files.remove(name + TEMPORARY_SUFFIX);
  }
  files.rename(name + TEMPORARY_SUFFIX, name);
  files.syncDirectory(directory);
  return {
    segment: openSegment(location, ordinal),
    position: end + mark.paddedLength,
    sequence: sequence + 1 + mark.fillerCount,
  };
}
