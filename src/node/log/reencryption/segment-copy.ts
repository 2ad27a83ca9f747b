/**
 * Copies a sealed segment under another key (rule F28 in ../FORMAT.md). Every batch keeps its offset, so the log's
 * index also describes the copy. The unused end of the segment is omitted.
 */
import type { FileCipher } from '#node/log/cipher.ts';
import { LogCorruptionError } from '#node/log/errors.ts';
import type { Files } from '#node/log/files.ts';
import {
  alignUp,
  BATCH_ALIGNMENT,
  decodeBatchHeader,
  decryptBatch,
  encryptBatch,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  viewOf,
} from '#node/log/format.ts';
import { type Segment, writeHeader } from '#node/log/segment.ts';
import { countTransientBytes } from '#service/gc/collect.ts';

/** The bytes processed in one event-loop iteration, unless a batch is larger. */
const SLICE_BYTES = 128 << 10;
/** The copy is synced after this many bytes, so that an append waits behind little data. */
const SYNC_BYTES = 4 << 20;

export interface SegmentCopy {
  readonly files: Files;
  readonly source: Segment;
  readonly cipher: FileCipher;
  /** False once the source has been dropped, because its file may then be closed or reused. */
  readonly isWanted: () => boolean;
}

/** Writes and syncs the file `path`, and returns its header. The copy is complete only if it is still wanted. */
export async function copySegment(copy: SegmentCopy, path: string): Promise<SegmentHeader> {
  const { files, source, cipher } = copy;
  const file = await files.createAsync(path);
  try {
    const end = await copyBatches(copy, file);
    const header = { ...source.header, cipher, sizeBytes: alignUp(end, SEGMENT_HEADER_BYTES) };
    const padding = header.sizeBytes - end;
    if (padding > 0) await files.writeAsync(file, files.allocate(padding), padding, end);
    await writeHeader(files, file, header);
    await files.syncAsync(file);
    return header;
  } finally {
    files.close(file);
  }
}

/** Returns the offset after the last batch. It also searches the unused end, so that damage never shortens the copy. */
async function copyBatches(
  { files, source, cipher, isWanted }: SegmentCopy,
  file: number,
): Promise<number> {
  const { header, path } = source;
  let buffer = files.allocate(SLICE_BYTES);
  let end = SEGMENT_HEADER_BYTES;
  let syncedEnd = end;
  for (let at = end, nextBatchBytes = 0; at < header.sizeBytes && isWanted();) {
    const start = at;
    const length = Math.max(nextBatchBytes, Math.min(SLICE_BYTES, header.sizeBytes - start));
    if (buffer.length < length) buffer = files.allocate(length);
    if ((await files.readAsync(source.file, buffer, length, start)) < length)
      throw new LogCorruptionError(path, start, 'the file has shrunk');
    for (const view = viewOf(buffer); at < start + length;) {
      const from = at - start;
      const batch = decodeBatchHeader(buffer, view, from, header);
      nextBatchBytes = alignUp(batch?.length ?? 1, BATCH_ALIGNMENT);
      if (from + nextBatchBytes > length) break;
      if (batch !== null) {
        const isIntact =
          header.cipher === null || decryptBatch(buffer, from, batch.length, header.cipher, at);
        if (at > end || !isIntact) throw new LogCorruptionError(path, end, 'the batch is damaged');
        encryptBatch(buffer, from, batch.length, cipher, at, buffer.subarray(from));
        countTransientBytes(2 * batch.length);
        end += nextBatchBytes;
      }
      at += nextBatchBytes;
      nextBatchBytes = 0;
    }
    if (end > start) await files.writeAsync(file, buffer, end - start, start);
    if (end - syncedEnd < SYNC_BYTES) continue;
    await files.syncAsync(file);
    syncedEnd = end;
  }
  return end;
}
