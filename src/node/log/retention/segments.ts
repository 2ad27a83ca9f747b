/**
 * Keeps segments that compaction has dropped, for readers of the change feed (rule F27 in ../FORMAT.md). The member
 * itself never needs them: recovery reads only their headers, and one that is unreadable is deleted.
 *
 * Invariant: the retained entries are consecutive and end with the entry that the log follows, by index and term. They
 * are therefore committed.
 */
import path from 'node:path';
import type { Entry } from '#protocol/log/entry.ts';
import { LogCorruptionError } from '#node/log/errors.ts';
import {
  alignUp,
  BATCH_ALIGNMENT,
  BATCH_HEADER_BYTES,
  SEGMENT_HEADER_BYTES,
  visitRecords,
} from '#node/log/format.ts';
import { LogIndex, type SegmentSpan } from '#node/log/log-index.ts';
import { readEntriesAsync } from '#node/log/reading/entries.ts';
import {
  openSegment,
  type Segment,
  type SegmentLocation,
  SegmentReader,
} from '#node/log/segment.ts';
import type { SegmentSupply } from '#node/log/segment-supply.ts';

const RETAINED_NAME = /^retained-(\d{12})-(\d{1,16})-(\d{1,16})-(\d{1,16})$/;
/** The bytes of a segment that are indexed in one event-loop iteration. */
const SLICE_BYTES = 256 << 10;
/** The indexes kept in memory: enough for two readers that each cross from one segment to the next. */
const CACHED_INDEXES = 4;

interface Retained extends SegmentSpan {
  readonly segment: Segment;
}

export class RetainedSegments {
  sizeBytes = 0;
  readonly #location: SegmentLocation;
  readonly #supply: SegmentSupply;
  /** Oldest first. */
  readonly #retained: Retained[];
  /** An index is built when its segment is first read. It is null if the segment was released meanwhile. */
  readonly #indexes = new Map<Retained, Promise<LogIndex | null>>();
  #wantedBytes: number;

  /** Opens the retained segments that `log` follows, and deletes the others. */
  constructor(location: SegmentLocation, supply: SegmentSupply, log: LogIndex) {
    this.#location = location;
    this.#supply = supply;
    this.#retained = openRetained(location, log);
    for (const { segment } of this.#retained) this.sizeBytes += segment.header.sizeBytes;
    this.#wantedBytes = this.sizeBytes;
  }

  /** Infinity if no entry is retained. */
  get firstIndex(): number {
    return this.#retained[0]?.firstIndex ?? Infinity;
  }

  get segments(): readonly Segment[] {
    return this.#retained.map(({ segment }) => segment);
  }

  /** Replaces a segment with a copy. Reads in progress start again. */
  replace(old: Segment, segment: Segment): void {
    const at = this.segments.indexOf(old);
    this.#indexes.delete(this.#retained[at]);
    this.#retained[at] = { ...this.#retained[at], segment };
    this.sizeBytes += segment.header.sizeBytes - old.header.sizeBytes;
  }

  /** Takes the log's oldest segment. `span` is null if the log has no entry in it. */
  add(segment: Segment, span: SegmentSpan | null): void {
    if (span === null || this.#wantedBytes === 0) {
      this.#supply.retire(segment);
      return;
    }
    const ordinal = String(segment.header.ordinal).padStart(12, '0');
    const name = `retained-${ordinal}-${span.firstIndex}-${span.lastIndex}-${span.lastTerm}`;
    const renamed = { ...segment, path: path.join(this.#location.directory, name) };
    this.#supply.rename(segment, renamed.path);
    this.#retained.push({ ...span, segment: renamed });
    this.sizeBytes += segment.header.sizeBytes;
  }

  /**
   * Releases the oldest segments while the rest has `wantedBytes` without its fillers, or less than `minFreeBytes` are
   * free.
   */
  trim(wantedBytes: number, minFreeBytes: number): void {
    this.#wantedBytes = wantedBytes;
    while (this.#retained.length > 0) {
      if (this.#minBytesAfterOldest < wantedBytes && this.#supply.hasSpaceFor(minFreeBytes)) return;
      this.#release(1);
    }
  }

  /** Assumes that every entry was written alone and followed by a sync mark, both with the most fillers. */
  get #minBytesAfterOldest(): number {
    const { sectorBytes } = this.#location.files;
    const oldest = this.#retained[0];
    const sizeBytes = this.sizeBytes - oldest.segment.header.sizeBytes;
    const entryCount = this.#retained[this.#retained.length - 1].lastIndex - oldest.lastIndex;
    const writeCount = Math.min(2 * entryCount, sizeBytes / sectorBytes);
    return sizeBytes - writeCount * (sectorBytes - BATCH_ALIGNMENT);
  }

  clear(): void {
    this.#release(this.#retained.length);
  }

  /** Like `readEntriesAsync`. Damage releases it and all older ones, and the read rejects. */
  async read(from: number, toExclusive: number, maxBytes: number): Promise<Entry[]> {
    const retained = this.#retained.find(({ lastIndex }) => from <= lastIndex);
    if (retained === undefined || from < retained.firstIndex) return [];
    const entries = await this.#read(retained, from, toExclusive, maxBytes);
    return this.#retained.includes(retained)
      ? entries
      : await this.read(from, toExclusive, maxBytes);
  }

  /** The result is valid only if the segment has not been released or replaced meanwhile. */
  async #read(
    retained: Retained,
    from: number,
    toExclusive: number,
    maxBytes: number,
  ): Promise<Entry[]> {
    try {
      const index = await this.#indexOf(retained);
      if (index === null || !this.#retained.includes(retained)) return [];
      // A later segment may have truncated entries that are still in this file.
      const end = Math.min(toExclusive, retained.lastIndex + 1);
      const { files } = this.#location;
      return await readEntriesAsync(files, [retained.segment], index, from, end, maxBytes);
    } catch (error) {
      // The file of a released segment may be closed or reused.
      if (!this.#retained.includes(retained)) return [];
      this.#release(this.#retained.indexOf(retained) + 1);
      throw error;
    }
  }

  close(): void {
    for (const { segment } of this.#retained.splice(0)) this.#location.files.close(segment.file);
  }

  #release(count: number): void {
    for (const retained of this.#retained.splice(0, count)) {
      this.sizeBytes -= retained.segment.header.sizeBytes;
      this.#indexes.delete(retained);
      this.#supply.release(retained.segment);
    }
  }

  #indexOf(retained: Retained): Promise<LogIndex | null> {
    const index = this.#indexes.get(retained) ?? this.#buildIndex(retained);
    this.#indexes.set(retained, index);
    const [oldest] = this.#indexes.keys();
    if (this.#indexes.size > CACHED_INDEXES) this.#indexes.delete(oldest);
    return index;
  }

  async #buildIndex(retained: Retained): Promise<LogIndex | null> {
    const { segment, firstIndex, lastIndex, lastTerm } = retained;
    const reader = new SegmentReader(this.#location.files, segment, SLICE_BYTES);
    let index: LogIndex | null = null;
    let at = SEGMENT_HEADER_BYTES;
    while (at + BATCH_HEADER_BYTES <= segment.header.sizeBytes) {
      if (!reader.has(at, BATCH_HEADER_BYTES)) await reader.loadAsync(at, BATCH_HEADER_BYTES);
      const batch = reader.header(at);
      if (!this.#retained.includes(retained)) return null;
      if (batch === null) break;
      if (!reader.has(at, batch.length)) await reader.loadAsync(at, batch.length);
      if (!this.#retained.includes(retained)) return null;
      if (reader.firstBadRecord(at, batch) !== -1) break;
      index ??= new LogIndex(batch.lastIndex, batch.lastTerm);
      index.startBatch(segment.header.ordinal, reader.start, at, batch.length);
      visitRecords(reader.view, at - reader.start, batch.recordCount, index);
      at = alignUp(at + batch.length, BATCH_ALIGNMENT);
    }
    const hasSpan =
      index !== null && index.firstIndex <= firstIndex && index.lastIndex >= lastIndex;
    if (hasSpan && index?.terms.termAt(lastIndex) === lastTerm) return index;
    throw new LogCorruptionError(segment.path, at, 'a retained segment is damaged');
  }
}

function openRetained(location: SegmentLocation, log: LogIndex): Retained[] {
  const { files, directory } = location;
  const kept: Retained[] = [];
  for (const name of files.list(directory).sort().reverse()) {
    const match = RETAINED_NAME.exec(name);
    if (match === null) continue;
    const [ordinal, firstIndex, lastIndex, lastTerm] = match.slice(1).map(Number);
    const isAdjacent =
      kept.length > 0
        ? lastIndex === kept[0].firstIndex - 1
        : lastIndex === log.firstIndex - 1 && lastTerm === log.terms.termBefore;
    const file = path.join(directory, name);
    const segment = isAdjacent ? openIfReadable(location, ordinal, file) : null;
    if (segment === null) files.remove(file);
    else kept.unshift({ segment, firstIndex, lastIndex, lastTerm });
  }
  return kept;
}

/** Returns null if the header is damaged or the encryption key was removed. Neither may prevent a start. */
function openIfReadable(location: SegmentLocation, ordinal: number, file: string): Segment | null {
  try {
    return openSegment(location, ordinal, file);
  } catch {
    return null;
  }
}
