/**
 * Serves a piece of a snapshot file to a backup job, at the pace that the member's clients allow. The file may still be
 * written. Its last piece is served only once it is published, so a reader that reaches the end has committed data.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Snapshots } from '#node/shard/snapshots/snapshots.ts';
import type { Answer, Piece } from './handler.ts';

/** How long a request waits for bytes that are not written yet. */
const PENDING_MS = 1000;

/** Implemented by `SnapshotDirectory`, which describes the methods. */
export interface PieceFiles {
  untilWritten(index: number, bytes: number, timeoutMs: number): Promise<boolean>;
  readInSlices(index: number, offset: number, maxBytes: number): AsyncIterable<Uint8Array>;
}

export async function snapshotPiece(
  snapshots: Snapshots,
  files: PieceFiles,
  index: number,
  offset: number,
  maxBytes: number,
): Promise<Answer<Piece>> {
  const untilWritten = (): Promise<boolean> =>
    files.untilWritten(index, offset + maxBytes, PENDING_MS);
  let isWritten = await untilWritten();
  // Only a download that advances takes a permit, because the last piece waits for the primary's scan.
  const pauseMs = isWritten ? snapshots.downloadPauseMs(maxBytes) : 0;
  if (pauseMs >= 1) {
    await delay(pauseMs);
    // The member may have begun to publish the file.
    isWritten = await untilWritten();
  }
  if (!isWritten) {
    const message = `the snapshot at index ${index} does not have these bytes yet`;
    return { refusal: { status: 503, error: 'SnapshotPending', message } };
  }
  const file = snapshots.hold(index);
  if (file === null && snapshots.running?.index !== index) {
    const message = `this member has no snapshot at index ${index}`;
    return { refusal: { status: 404, error: 'SnapshotGone', message } };
  }
  const sizeBytes = Math.max(0, Math.min(maxBytes, (file?.sizeBytes ?? Infinity) - offset));
  async function* octets(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      yield* files.readInSlices(index, offset, sizeBytes);
    } catch (error) {
      // Drop the file, so that a retry gets `SnapshotGone`.
      if ((error as { code?: string }).code === 'SNAPSHOT_DAMAGED')
        snapshots.lose(index, (error as Error).message);
      throw error;
    }
  }
  return { ok: { sizeBytes, octets: octets() } };
}
