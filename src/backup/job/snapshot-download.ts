/** Downloads one snapshot file from a member, which may still be creating it. */
import type { NodeClient } from '#clients/admin/client.ts';
import { isUnreachable, NodeClientError } from '#clients/admin/errors.ts';
import type { SnapshotFile } from '#protocol/admin/wire.ts';
import { retry } from '#service/retry/retry.ts';
import { type SnapshotHead, TRAILER_BYTES } from '#storage/snapshot/format.ts';
import { readSnapshotTrailer, SnapshotReader } from '#storage/snapshot/reader.ts';

/** A download fails if its member is unreachable for this long. */
const UNREACHABLE_TIMEOUT_MS = 30_000;
const CHUNK_BYTES = 1 << 20;
const CHUNKS_IN_FLIGHT = 3;
/** Chunk size for reading a snapshot's header. */
const HEAD_BYTES = 64 * 1024;

export interface SourceFile extends SnapshotFile {
  readonly client: Pick<NodeClient, 'snapshots' | 'snapshotPiece'>;
  /** The member is still creating the file, so `sizeBytes` is not final and the content is not committed. */
  readonly isRunning: boolean;
}

/** Rejects with `SnapshotPending` if the header is not written yet. */
export async function readHead(file: SourceFile): Promise<SnapshotHead> {
  const reader = new SnapshotReader(null);
  for (let offset = 0; reader.head === null;) {
    const bytes = await readPiece(file, offset, HEAD_BYTES);
    if (bytes.length === 0) throw new NodeClientError('SnapshotGone', `no bytes at ${offset}`);
    reader.push(bytes);
    offset += bytes.length;
  }
  return reader.head;
}

/**
 * Yields the file in chunks, each of which is valid until the next one is requested. Rejects with a NodeClientError if
 * the member is unreachable or no longer has the file.
 * @param onPending is called whenever the member does not have the next chunk yet. It throws to end the download.
 */
export async function* download(
  file: SourceFile,
  onPending: () => void,
): AsyncIterable<Uint8Array> {
  const end = new AbortController();
  let requestedBytes = 0;
  const request = (buffer: Uint8Array): Promise<Uint8Array> => {
    const offset = requestedBytes;
    requestedBytes += CHUNK_BYTES;
    const chunk = (async () => {
      for (;;) {
        try {
          return await readPiece(file, offset, CHUNK_BYTES, buffer, end.signal);
        } catch (error) {
          if (!(error instanceof NodeClientError) || error.code !== 'SnapshotPending') throw error;
          onPending();
        }
      }
    })();
    // Prevent an unhandled rejection before the chunk is awaited.
    chunk.catch(() => undefined);
    return chunk;
  };
  const chunkCount = file.isRunning ? Infinity : Math.ceil(file.sizeBytes / CHUNK_BYTES);
  const length = Math.min(CHUNKS_IN_FLIGHT, chunkCount);
  const buffers = Array.from({ length }, () => new Uint8Array(CHUNK_BYTES));
  const chunks = buffers.map(request);
  try {
    for (let number = 0; number < chunkCount; number++) {
      const bytes = await chunks[number % length];
      yield bytes;
      if (bytes.length < CHUNK_BYTES) return;
      if (number + length < chunkCount) chunks[number % length] = request(buffers[number % length]);
    }
  } finally {
    end.abort();
  }
}

/**
 * Rejects with a NodeClientError unless the member has published the file with this digest. A member publishes a file
 * only after the shard has committed its entries and its digest.
 */
export async function confirm(file: SourceFile, digest: string): Promise<void> {
  const { client, index, term } = file;
  const { files } = await retry(isUnreachable, UNREACHABLE_TIMEOUT_MS, () => client.snapshots());
  const published = files.find((one) => one.index === index && one.term === term);
  if (published !== undefined) {
    const trailer = await readPiece(file, published.sizeBytes - TRAILER_BYTES, TRAILER_BYTES);
    if (trailer.length === TRAILER_BYTES && readSnapshotTrailer(trailer).digest === digest) return;
  }
  throw new NodeClientError('SnapshotGone', `the snapshot at index ${index} was discarded`);
}

function readPiece(
  { client, index }: SourceFile,
  offset: number,
  maxBytes: number,
  into: Uint8Array | null = null,
  signal?: AbortSignal,
): Promise<Uint8Array> {
  return retry(isUnreachable, UNREACHABLE_TIMEOUT_MS, () => {
    signal?.throwIfAborted();
    return client.snapshotPiece(index, offset, maxBytes, into);
  });
}
