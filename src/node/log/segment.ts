/**
 * Names, creates, recycles and reads log segment files. A new segment is zero-filled and synced before it gets its
 * final name, so an append never allocates disk blocks. Reads go through a sliding window buffer.
 */
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { invariant } from '#base/invariant.ts';
import type { KeyRing } from './cipher.ts';
import { LogCorruptionError } from './errors.ts';
import type { Files } from './files.ts';
import {
  alignUp,
  BATCH_ALIGNMENT,
  BATCH_HEADER_BYTES,
  type BatchHeader,
  checkRecords,
  decodeBatchHeader,
  decodeSegmentHeader,
  decryptBatch,
  encodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  viewOf,
} from './format.ts';

const SEGMENT_NAME = /^segment-([0-9]{12})$/;
const SPARE_NAME = /^spare-[0-9]{12}$/;
export const TEMPORARY_SUFFIX = '.tmp';
const FILL_BYTES = 1 << 20;
/** All members create a segment at the same time. At full speed, that would delay every commit. */
const SLOW_FILL_BYTES = 128 << 10;
const FILL_PAUSE_MS = 5;
/** The file is synced after this many bytes, so that the disk never has to flush an entire segment at once. */
const FILL_SYNC_BYTES = 8 << 20;

/** A segment file that exists. */
export interface Segment {
  readonly header: SegmentHeader;
  readonly path: string;
  /** An open file, for reading and appending. */
  readonly file: number;
}

export function segmentPath(directory: string, ordinal: number): string {
  return path.join(directory, `segment-${String(ordinal).padStart(12, '0')}`);
}

/** The ordinal in a segment's file name, or 0 for another file. */
export function ordinalOf(name: string): number {
  const match = SEGMENT_NAME.exec(name);
  return match === null ? 0 : Number(match[1]);
}

/** Returns the path under which a dropped segment is kept for reuse. */
export function sparePath(directory: string, ordinal: number): string {
  return path.join(directory, `spare-${String(ordinal).padStart(12, '0')}`);
}

export function isSpare(name: string): boolean {
  return SPARE_NAME.test(name);
}

/** The directory of the segments and the settings for creating them. */
export interface SegmentLocation {
  readonly files: Files;
  readonly directory: string;
  /** The size of a new segment. */
  readonly segmentBytes: number;
  readonly keys: KeyRing;
}

/** Opens a segment and checks its header against its name and length. */
export function openSegment(
  { files, directory, keys }: SegmentLocation,
  ordinal: number,
  name = segmentPath(directory, ordinal),
): Segment {
  const file = files.open(name);
  try {
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    const count = files.read(file, bytes, 0, SEGMENT_HEADER_BYTES, 0);
    const header = decodeSegmentHeader(bytes.subarray(0, count), name, keys);
    const size = files.sizeBytes(file);
    if (header.ordinal !== ordinal) {
      throw new LogCorruptionError(
        name,
        0,
        `the file was renamed: its header identifies it as segment ${header.ordinal}`,
      );
    }
    if (header.sizeBytes !== size) {
      const what = `the file has ${size} bytes but should have ${header.sizeBytes}`;
      throw new LogCorruptionError(name, Math.min(size, header.sizeBytes), what);
    }
    return { header, path: name, file };
  } catch (error) {
    files.close(file);
    throw error;
  }
}

/** Writes an empty segment to the newly created `file`. Blocks, and does not sync. */
export function fillSegment(files: Files, file: number, header: SegmentHeader): void {
  const zeros = new Uint8Array(Math.min(FILL_BYTES, header.sizeBytes));
  for (let at = 0; at < header.sizeBytes; at += zeros.length) {
    files.write(file, zeros, Math.min(zeros.length, header.sizeBytes - at), at);
  }
  files.write(file, encodeSegmentHeader(header), SEGMENT_HEADER_BYTES, 0);
}

export function writeHeader(files: Files, file: number, header: SegmentHeader): Promise<void> {
  const bytes = files.allocate(SEGMENT_HEADER_BYTES);
  bytes.set(encodeSegmentHeader(header));
  return files.writeAsync(file, bytes, SEGMENT_HEADER_BYTES, 0);
}

/**
 * Durably creates an empty segment under its final name, without blocking. A failure leaves at most a temporary file,
 * which is removed when the log is next opened.
 * @param mayWait returns true while the segment is not needed soon.
 */
export async function createSegment(
  { files, directory }: SegmentLocation,
  header: SegmentHeader,
  onProgress: () => unknown,
  mayWait: (filledBytes: number) => boolean,
): Promise<Segment> {
  const name = segmentPath(directory, header.ordinal);
  const temporary = name + TEMPORARY_SUFFIX;
  const file = await files.createAsync(temporary);
  try {
    const zeros = files.allocate(Math.min(FILL_BYTES, header.sizeBytes));
    let unsynced = 0;
    for (let at = 0, count = 0; at < header.sizeBytes; at += count) {
      const isSlow = at > 0 && mayWait(at);
      if (isSlow) await delay(FILL_PAUSE_MS);
      count = Math.min(isSlow ? SLOW_FILL_BYTES : zeros.length, header.sizeBytes - at);
      await files.writeAsync(file, zeros, count, at);
      unsynced += count;
      if (unsynced < FILL_SYNC_BYTES) continue;
      await files.syncAsync(file);
      unsynced = 0;
      onProgress();
    }
    await writeHeader(files, file, header);
    await files.syncAsync(file);
  } catch (error) {
    files.close(file);
    await files.removeAsync(temporary);
    throw error;
  }
  files.close(file);
  await files.renameAsync(temporary, name);
  await files.syncDirectoryAsync(directory);
  return { header, path: name, file: files.open(name) };
}

/**
 * Durably turns a spare of the same size into a new empty segment, without blocking. The old bytes remain, but belong
 * to another generation. After a failure the file is either removed or already has its new name.
 */
export async function recycleSegment(
  { files, directory }: SegmentLocation,
  spare: string,
  header: SegmentHeader,
): Promise<Segment> {
  const name = segmentPath(directory, header.ordinal);
  const file = files.open(spare);
  try {
    await writeHeader(files, file, header);
    await files.syncAsync(file);
    await files.renameAsync(spare, name);
    await files.syncDirectoryAsync(directory);
  } catch (error) {
    files.close(file);
    await files.removeAsync(spare);
    throw error;
  }
  return { header, path: name, file };
}

/** Thrown by a reader that must not block, if it needs bytes up to file offset `end` that are not in its window. */
export class OutsideWindow extends Error {
  readonly end: number;

  constructor(end: number) {
    super('the bytes are not loaded');
    this.end = end;
  }
}

/**
 * Reads a segment through a sliding window. `bytes` and `view` begin at file offset `start`. `loadBatch` decrypts
 * batches in the window on demand.
 */
export class SegmentReader {
  readonly segment: Segment;
  bytes: Uint8Array;
  view: DataView;
  /** Offset in the file of bytes[0]. */
  start = 0;
  #filled = 0;
  /** The file range in the window that is already decrypted. */
  #plainFrom = 0;
  #plainEnd = 0;
  readonly #files: Files;
  readonly #windowBytes: number;
  #mayBlock = true;

  /**
   * @param windowBytes the minimum size of a read. A range that crosses the end of the window is read again.
   * @param buffer at least that large. The reader replaces it if a range needs more.
   */
  constructor(
    files: Files,
    segment: Segment,
    windowBytes: number,
    buffer: Uint8Array = new Uint8Array(windowBytes),
  ) {
    this.#windowBytes = windowBytes;
    this.#files = files;
    this.segment = segment;
    this.bytes = buffer;
    this.view = viewOf(this.bytes);
  }

  /** Loads [at, at + length) of the file into the window. Returns false if the file is too short. */
  load(at: number, length: number): boolean {
    if (this.has(at, length)) return true;
    if (at + length > this.segment.header.sizeBytes) return false;
    if (!this.#mayBlock) throw new OutsideWindow(at + length);
    const count = this.#moveWindow(at, length);
    this.#filled = this.#files.read(this.segment.file, this.bytes, 0, count, at);
    invariant(this.#filled === count, `${this.segment.path} must not shrink while it is open`);
    return true;
  }

  /**
   * Moves the window to [at, at + length), as far as the file reaches, without blocking. From then on, the other
   * methods throw {@link OutsideWindow} instead of reading the file.
   */
  async loadAsync(at: number, length: number): Promise<void> {
    const { file, header, path: name } = this.segment;
    this.#mayBlock = false;
    const count = this.#moveWindow(at, Math.min(length, header.sizeBytes - at));
    this.#filled = await this.#files.readAsync(file, this.bytes, count, at);
    if (this.#filled < count) throw new LogCorruptionError(name, at, 'the file has shrunk');
  }

  /** Whether [at, at + length) of the file is in the window. */
  has(at: number, length: number): boolean {
    return at >= this.start && at + length <= this.start + this.#filled;
  }

  /** Empties the window and returns the number of bytes to read into it. */
  #moveWindow(at: number, length: number): number {
    if (length > this.bytes.length) {
      this.bytes = new Uint8Array(alignUp(length, SEGMENT_HEADER_BYTES));
      this.view = viewOf(this.bytes);
    }
    this.start = at;
    this.#filled = 0;
    this.#plainFrom = at;
    this.#plainEnd = at;
    return Math.min(Math.max(length, this.#windowBytes), this.segment.header.sizeBytes - at);
  }

  /** The valid batch header at `at`, or null. */
  header(at: number): BatchHeader | null {
    if (!this.load(at, BATCH_HEADER_BYTES)) return null;
    return decodeBatchHeader(this.bytes, this.view, at - this.start, this.segment.header);
  }

  /**
   * Loads the batch at `at` and checks its records: -1 when all are valid, else the offset in the file
   * of the first that is not.
   */
  firstBadRecord(at: number, header: BatchHeader): number {
    if (header.length < BATCH_HEADER_BYTES || !this.loadBatch(at, header.length)) return at;
    const { bytes, view, start } = this;
    const bad = checkRecords(bytes, view, at - start, header, this.segment.header);
    return bad === -1 ? -1 : bad + start;
  }

  /** Loads the batch at `at` as plaintext. Returns false if the file is too short or the batch is damaged. */
  loadBatch(at: number, length: number): boolean {
    const { cipher } = this.segment.header;
    if (cipher === null) return this.load(at, length);
    const end = at + length;
    if (at >= this.#plainFrom && end <= this.#plainEnd) return true;
    // Bytes that were already decrypted in place must be read from the file again.
    if (at < this.#plainEnd) this.#filled = 0;
    if (!this.load(at, length)) return false;
    if (!decryptBatch(this.bytes, at - this.start, length, cipher, at)) return false;
    if (at > alignUp(this.#plainEnd, BATCH_ALIGNMENT)) this.#plainFrom = at;
    this.#plainEnd = end;
    return true;
  }
}
