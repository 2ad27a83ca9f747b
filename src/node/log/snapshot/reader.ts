/**
 * Reads snapshot files. Their content is stored in frames (64 KiB blocks with their own checksums; ../FORMAT.md §9),
 * and every frame is verified before any of its bytes are returned.
 */
import { countTransientBytes } from '#service/gc/collect.ts';
import type { SpareBuffers } from '#service/gc/spare-buffers.ts';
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

/** The frames in one read of {@link readInSlices}, which hold 1 MiB of content at any offset, and in one slice. */
const BUFFER_FRAMES = 18;
const SLICE_FRAMES = 4;
export const SLICES_BUFFER_BYTES = BUFFER_FRAMES * FRAME_BYTES;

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

/** Opens a file and checks its header against its name and length. `onHeader` is called before that check. */
export function openReading(
  { files, keys }: { readonly files: Files; readonly keys: KeyRing },
  filePath: string,
  identity: { readonly index: number; readonly term: number },
  onHeader?: (header: SnapshotHeader) => void,
): Reading {
  const file = files.open(filePath);
  try {
    const bytes = new Uint8Array(SNAPSHOT_HEADER_BYTES);
    const count = files.read(file, bytes, 0, SNAPSHOT_HEADER_BYTES, 0);
    const header = decodeSnapshotHeader(bytes.subarray(0, count), filePath, keys);
    onHeader?.(header);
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

/**
 * The content of frame `number`, checked.
 * @param loaded the frame's bytes, if they were read ahead.
 */
export function loadFrame(
  files: Files,
  reading: Reading,
  number: number,
  loaded: Uint8Array | null = null,
): Uint8Array {
  if (reading.number === number) return reading.content;
  reading.number = -1;
  const { header, file, frame } = reading;
  if (loaded !== null) frame.set(loaded);
  const count =
    loaded?.length ?? files.read(file, frame, 0, frameBytes(header, number), frameAt(number));
  reading.content = contentOf(reading, frame.subarray(0, count), number);
  reading.number = number;
  return reading.content;
}

/**
 * Yields bytes [offset, offset + maxBytes) of the content, or fewer at its end, in slices that take about 0.2 ms of CPU
 * time. Each slice is valid until the next one is requested. Disk reads do not block. Throws
 * {@link SnapshotDamagedError}.
 * @param buffers of {@link SLICES_BUFFER_BYTES}, from `files.allocate`.
 */
export async function* readInSlices(
  files: Files,
  buffers: SpareBuffers,
  { header, path }: Pick<Reading, 'header' | 'path'>,
  offset: number,
  maxBytes: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const end = Math.min(offset + maxBytes, header.contentBytes);
  const file = files.openUncached(path);
  const buffer = buffers.take();
  try {
    for (let at = offset; at < end;) {
      const first = Math.floor(at / FRAME_CONTENT_BYTES);
      const last = Math.min(first + BUFFER_FRAMES, Math.ceil(end / FRAME_CONTENT_BYTES));
      const count = await files.readAsync(
        file,
        buffer,
        (last - first) * FRAME_BYTES,
        frameAt(first),
      );
      for (let number = first; number < last; number += SLICE_FRAMES) {
        const from = (number - first) * FRAME_BYTES;
        const to = Math.min(number + SLICE_FRAMES, last);
        const content = joinFrames({ header, path }, buffer.subarray(from, count), number, to);
        const start = number * FRAME_CONTENT_BYTES;
        yield content.subarray(at - start, end - start);
        at = Math.min(start + content.length, end);
      }
    }
  } finally {
    files.close(file);
  }
  // A reader that leaves early may still use the last slice.
  buffers.give(buffer);
}

/** Verifies the frames [first, last) at the start of `bytes`, and joins their content there. */
function joinFrames(
  reading: Pick<Reading, 'header' | 'path'>,
  bytes: Uint8Array,
  first: number,
  last: number,
): Uint8Array {
  let length = 0;
  for (let number = first; number < last; number++) {
    const content = contentOf(reading, bytes.subarray((number - first) * FRAME_BYTES), number);
    bytes.set(content, length);
    length += content.length;
  }
  // Decryption allocates.
  if (reading.header.cipher !== null) countTransientBytes(length);
  return bytes.subarray(0, length);
}

/** Verifies frame `number` at the start of `bytes`, and returns its content. */
function contentOf(
  { header, path }: Pick<Reading, 'header' | 'path'>,
  bytes: Uint8Array,
  number: number,
): Uint8Array {
  const length = frameBytes(header, number);
  const content =
    bytes.length < length ? null : openFrame(bytes.subarray(0, length), number, header);
  if (content !== null) return content;
  throw new SnapshotDamagedError(path, frameAt(number), 'this part of the snapshot is damaged');
}
