/**
 * Reads entries from the segment files: seeks to the nearest position in the sparse index (`position-index.ts`), scans
 * forward and verifies each entry.
 */
import { invariant } from '#base/invariant.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import type { Entry } from '#protocol/log/entry.ts';
import { LogCorruptionError } from '#node/log/errors.ts';
import type { Files } from '#node/log/files.ts';
import {
  alignUp,
  BATCH_ALIGNMENT,
  BATCH_HEADER_BYTES,
  checkRecord,
  decodeEntry,
  getUint53,
  RECORD_HEADER_BYTES,
  recordBytes,
} from '#node/log/format.ts';
import type { LogIndex } from '#node/log/log-index.ts';
import type { Position } from '#node/log/position-index.ts';
import { OutsideWindow, type Segment, SegmentReader } from '#node/log/segment.ts';

/** Entries that follow a position of the index start within half of this. */
const MARGIN_BYTES = 32 * 1024;
/** All blocking reads share this buffer, because they return copies. It fits a slice of 1 MiB and its margin. */
const BUFFER = new Uint8Array((1 << 20) + 2 * MARGIN_BYTES);

/**
 * Returns the entries [from, toExclusive) that are in `index`: always the first, then as many as fit in `maxBytes`
 * (each counts its payload plus RECORD_HEADER_BYTES). Returns none if `from` is not in the log. Throws
 * {@link LogCorruptionError} or a system error.
 */
export function readEntries(
  files: Files,
  segments: readonly Segment[],
  index: LogIndex,
  from: number,
  toExclusive: number,
  maxBytes: number,
): Entry[] {
  const end = Math.min(toExclusive, index.lastIndex + 1);
  const entries: Entry[] = [];
  if (from < index.firstIndex || from >= end) return entries;
  const { length } = rangeOf(segments, index, from, end, maxBytes);
  const windowBytes = Math.min(length, BUFFER.length);
  const readerOf = (ordinal: number): SegmentReader =>
    new SegmentReader(files, segmentAt(segments, ordinal), windowBytes, BUFFER);
  collect(new Cursor(index, readerOf), from, end, maxBytes, entries);
  return entries;
}

/**
 * Like {@link readEntries}, but never blocks, and may return fewer entries. `segments` and `index` may change while it
 * waits for the disk. The result agrees with their state at its end.
 */
export async function readEntriesAsync(
  files: Files,
  segments: readonly Segment[],
  index: LogIndex,
  from: number,
  toExclusive: number,
  maxBytes: number,
): Promise<Entry[]> {
  const entries: Entry[] = [];
  /** The file offset up to which the first entry has turned out to need bytes. */
  let neededEnd = 0;
  while (entries.length === 0 && segments.length > 0) {
    if (from < index.firstIndex || from >= Math.min(toExclusive, index.lastIndex + 1)) break;
    const nextSegmentFrom = index.positions.firstIndexFrom(index.positions.ordinalOf(from) + 1);
    const end = Math.min(toExclusive, nextSegmentFrom ?? index.lastIndex + 1);
    const { segment, start, length } = rangeOf(segments, index, from, end, maxBytes);
    const { revision } = index;
    const isCurrent = (): boolean => index.revision === revision && segments.includes(segment);
    const reader = new SegmentReader(files, segment, 0);
    try {
      await reader.loadAsync(start, Math.max(length, neededEnd - start));
      countTransientBytes(reader.bytes.length);
      neededEnd = 0;
      if (isCurrent()) collect(new Cursor(index, () => reader), from, end, maxBytes, entries);
    } catch (error) {
      if (error instanceof OutsideWindow) neededEnd = error.end + MARGIN_BYTES;
      // The file of a segment that has left the log may be closed or reused.
      else if (isCurrent()) throw error;
    }
  }
  return entries;
}

/** Estimates the part of the first entry's segment that holds entries [from, end), up to `maxBytes`. */
function rangeOf(
  segments: readonly Segment[],
  { positions }: LogIndex,
  from: number,
  end: number,
  maxBytes: number,
): { readonly segment: Segment; readonly start: number; readonly length: number } {
  const first = positions.point(positions.find(from));
  const last = positions.point(positions.find(end - 1));
  invariant(first !== null && last !== null, 'an entry of the log has a position');
  const segment = segmentAt(segments, first.ordinal);
  const start = segment.header.cipher === null ? first.recordAt : first.batchAt;
  const spanBytes = last.ordinal === first.ordinal ? last.recordAt - first.recordAt : Infinity;
  const length = first.recordAt - start + Math.ceil(Math.min(spanBytes, maxBytes)) + MARGIN_BYTES;
  return { segment, start, length };
}

function segmentAt(segments: readonly Segment[], ordinal: number): Segment {
  return segments[ordinal - segments[0].header.ordinal];
}

function collect(cursor: Cursor, from: number, end: number, maxBytes: number, into: Entry[]): void {
  cursor.seek(from);
  let bytes = 0;
  for (let at = from; at < end; at++) {
    // Nothing after the last entry is read, because it may have been written after the window was loaded.
    if (at > from) cursor.next();
    bytes += cursor.payloadBytes(at) + RECORD_HEADER_BYTES;
    if (at > from && bytes > maxBytes) break;
    into.push(cursor.entry(at));
  }
  countTransientBytes(bytes);
}

/** Iterates over the records of consecutive entries. */
class Cursor {
  readonly #index: LogIndex;
  readonly #readerOf: (ordinal: number) => SegmentReader;
  #reader: SegmentReader | null = null;
  #number = 0;
  #nextPoint: Position | null = null;
  #current = 0;
  #recordAt = 0;
  #batchAt = 0;
  #batchEnd = 0;

  constructor(index: LogIndex, readerOf: (ordinal: number) => SegmentReader) {
    this.#index = index;
    this.#readerOf = readerOf;
  }

  /** Moves to entry `index`, which must be in the log. */
  seek(index: number): void {
    this.#jump(this.#index.positions.find(index));
    while (this.#current < index) {
      this.payloadBytes(this.#current);
      this.next();
    }
  }

  /** Returns the payload length of the current entry, which must be `index`. */
  payloadBytes(index: number): number {
    const reader = this.#load(RECORD_HEADER_BYTES);
    const at = this.#recordAt - reader.start;
    if (getUint53(reader.view, at + 16) !== index)
      throw this.#corrupt(`entry ${index} is not at its indexed position`);
    return reader.view.getUint32(at + 8, true);
  }

  /** Verifies and returns the current entry. */
  entry(index: number): Entry {
    const reader = this.#load(recordBytes(this.payloadBytes(index)));
    const { bytes, view, segment } = reader;
    const at = this.#recordAt - reader.start;
    const end = this.#batchEnd - reader.start;
    const valid = checkRecord(bytes, view, at, end, segment.header) !== 0;
    const entry = valid ? decodeEntry(bytes, view, at) : null;
    if (entry === null) throw this.#corrupt(`entry ${index} is damaged`);
    return entry;
  }

  /** Moves to the next entry, which must be in the log. */
  next(): void {
    const reader = this.#load(RECORD_HEADER_BYTES);
    const payloadBytes = reader.view.getUint32(this.#recordAt - reader.start + 8, true);
    this.#current++;
    if (this.#nextPoint?.index === this.#current) {
      this.#jump(this.#number + 1);
      return;
    }
    this.#recordAt += recordBytes(payloadBytes);
    while (this.#recordAt === this.#batchEnd) {
      this.#batchAt = alignUp(this.#batchEnd, BATCH_ALIGNMENT);
      const header = reader.header(this.#batchAt);
      if (header === null) throw this.#corrupt('the header of the next batch is damaged');
      this.#recordAt = this.#batchAt + BATCH_HEADER_BYTES;
      this.#batchEnd = this.#batchAt + header.length;
    }
  }

  #jump(number: number): void {
    const point = this.#index.positions.point(number);
    if (point === null) throw new RangeError(`the position index has no point ${number}`);
    this.#number = number;
    this.#nextPoint = this.#index.positions.point(number + 1);
    this.#current = point.index;
    this.#recordAt = point.recordAt;
    this.#batchAt = point.batchAt;
    this.#batchEnd = point.batchEnd;
    if (this.#reader?.segment.header.ordinal === point.ordinal) return;
    this.#reader = this.#readerOf(point.ordinal);
  }

  #load(length: number): SegmentReader {
    const reader = this.#reader;
    if (reader === null || this.#recordAt + length > this.#batchEnd) {
      throw this.#corrupt('a record extends past the end of its batch');
    }
    // An encrypted batch can be authenticated only as a whole.
    const { cipher } = reader.segment.header;
    if (cipher !== null && !reader.loadBatch(this.#batchAt, this.#batchEnd - this.#batchAt)) {
      throw this.#corrupt('the batch that contains this entry is damaged');
    }
    if (!reader.load(this.#recordAt, length))
      throw this.#corrupt('a record extends past the end of the file');
    return reader;
  }

  #corrupt(what: string): LogCorruptionError {
    return new LogCorruptionError(this.#reader?.segment.path ?? 'log', this.#recordAt, what);
  }
}
