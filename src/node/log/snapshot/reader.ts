/**
 * Reads snapshot files. Their content is stored in frames (64 KiB blocks with their own checksums; ../FORMAT.md §9),
 * and every frame is verified before any of its bytes are returned.
 */
import { invariant } from '#base/invariant.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import type { KeyRing } from '#node/log/cipher.ts';
import { SnapshotDamagedError } from '#node/log/errors.ts';
import type { Files } from '#node/log/files.ts';
import {
  decodeSnapshotHeader,
  FRAME_BYTES,
  FRAME_CONTENT_BYTES,
  frameAt,
  openFrame,
  SNAPSHOT_HEADER_BYTES,
  type SnapshotHeader,
  snapshotFileBytes,
} from './format.ts';

/** Frames that {@link readInSlices} has in memory at a time. */
const SLICE_FRAMES = 4;

/** A file open for reading, and the last frame read from it. */
export interface Reading {
  readonly path: string;
  readonly file: number;
  readonly header: SnapshotHeader;
  readonly frame: Uint8Array;
  /** Number of the frame last read; -1 when there is none. */
  number: number;
  /** The verified content of that frame. */
  content: Uint8Array;
}

/** Opens a file and checks its header against its name and length. */
export function openReading(
  { files, keys }: { readonly files: Files; readonly keys: KeyRing },
  filePath: string,
  identity: { readonly index: number; readonly term: number },
): Reading {
  const file = files.open(filePath);
  try {
    const bytes = new Uint8Array(SNAPSHOT_HEADER_BYTES);
    const count = files.read(file, bytes, 0, SNAPSHOT_HEADER_BYTES, 0);
    const header = decodeSnapshotHeader(bytes.subarray(0, count), filePath, keys);
    if (header.index !== identity.index || header.term !== identity.term) {
      const what = `the file was renamed: it is the snapshot of entry ${header.index} of term ${header.term}`;
      throw new SnapshotDamagedError(filePath, 0, what);
    }
    const size = files.sizeBytes(file);
    const expected = snapshotFileBytes(header.contentBytes);
    if (size !== expected) {
      const what = `the file has ${size} bytes but should have ${expected}`;
      throw new SnapshotDamagedError(filePath, Math.min(size, expected), what);
    }
    const frame = new Uint8Array(FRAME_BYTES);
    return { path: filePath, file, header, frame, number: -1, content: frame };
  } catch (error) {
    files.close(file);
    throw error;
  }
}

/** Length in the file of frame `number`. */
function frameBytes(header: SnapshotHeader, number: number): number {
  return Math.min(FRAME_BYTES, snapshotFileBytes(header.contentBytes) - frameAt(number));
}

/** The content of frame `number`, checked. */
export function loadFrame(files: Files, reading: Reading, number: number): Uint8Array {
  if (reading.number === number) return reading.content;
  reading.number = -1;
  const { header, file } = reading;
  const frame = reading.frame.subarray(0, frameBytes(header, number));
  const at = frameAt(number);
  const count = files.read(file, frame, 0, frame.length, at);
  const content = count === frame.length ? openFrame(frame, number, header) : null;
  if (content === null) {
    throw new SnapshotDamagedError(reading.path, at, 'this part of the snapshot is damaged');
  }
  reading.number = number;
  reading.content = content;
  return content;
}

/** Checks the frames in `bytes`, which were read from file offset `start` and should be `expected` bytes. */
export function checkFrames(
  reading: Reading,
  bytes: Uint8Array,
  start: number,
  expected: number,
): void {
  for (let at = 0; at < expected; at += FRAME_BYTES) {
    const frame = bytes.subarray(at, Math.min(at + FRAME_BYTES, expected));
    const number = (start - SNAPSHOT_HEADER_BYTES + at) / FRAME_BYTES;
    invariant(Number.isInteger(number), 'reads must be aligned to frames');
    const short = frame.length < frameBytes(reading.header, number);
    if (short || openFrame(frame, number, reading.header) === null) {
      const what = 'this part of the snapshot is damaged';
      throw new SnapshotDamagedError(reading.path, start + at, what);
    }
  }
}

/**
 * Yields bytes [offset, offset + maxBytes) of the content, or fewer at its end, in slices of at most one frame. Each
 * slice takes about 0.1 ms of CPU time, and disk reads do not block. Throws {@link SnapshotDamagedError}.
 */
export async function* readInSlices(
  files: Files,
  { header, file, path }: Reading,
  offset: number,
  maxBytes: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const end = Math.min(offset + maxBytes, header.contentBytes);
  const fileEnd = snapshotFileBytes(header.contentBytes);
  for (let at = offset; at < end; ) {
    const first = Math.floor(at / FRAME_CONTENT_BYTES);
    const last = Math.min(first + SLICE_FRAMES, Math.ceil(end / FRAME_CONTENT_BYTES));
    const bytes = new Uint8Array(Math.min(frameAt(last), fileEnd) - frameAt(first));
    countTransientBytes(bytes.length);
    const count = await files.readAsync(file, bytes, bytes.length, frameAt(first));
    for (let number = first; number < last; number++) {
      const from = frameAt(number) - frameAt(first);
      const frame = bytes.subarray(from, from + FRAME_BYTES);
      const content = count === bytes.length ? openFrame(frame, number, header) : null;
      if (content === null) {
        const what = 'this part of the snapshot is damaged';
        throw new SnapshotDamagedError(path, frameAt(number), what);
      }
      const start = number * FRAME_CONTENT_BYTES;
      yield content.subarray(at - start, end - start);
      at = Math.min(start + content.length, end);
    }
  }
}
