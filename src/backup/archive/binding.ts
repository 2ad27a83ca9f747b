/** Proves that a snapshot belongs to a chain. Forks reuse indexes and terms, so the digest must match too. */
import type { FollowedSource, Lineage, Part } from '#protocol/backup/manifest.ts';
import { readHead } from '#backup/job/restore-source.ts';
import type { Chain, Range } from '#backup/timeline/chain.ts';
import { followedSourceOf } from '#backup/timeline/source-time.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import { KIND_CHECKPOINT, KIND_REWIND } from '#storage/feed/payload.ts';
import type { Archive } from './archive.ts';
import { FollowingTracker } from './following-tracker.ts';

type Checkpoint = Pick<Part, 'index' | 'term' | 'digest'>;

/** Returns a time that no entry before the checkpoint exceeds, or null if the chain does not contain the checkpoint. */
export async function findCheckpoint(
  archive: Archive,
  chain: Chain,
  checkpoint: Checkpoint,
): Promise<number | null> {
  if (checkpoint.index <= chain.after.index) return null;
  let firstIndex: number | undefined;
  for await (const { after, digests } of archive.headers(chain, checkpoint.index)) {
    firstIndex ??= after.index + 1;
    const logged = digests.find(({ index }) => index === checkpoint.index);
    if (logged === undefined) continue;
    if (logged.digest !== checkpoint.digest) return null;
    return timeAt(await archive.readRange(chain, firstIndex), checkpoint);
  }
  return null;
}

function timeAt({ header, entries }: Range, { index, term }: Checkpoint): number | null {
  const cursor = new FrameCursor(entries);
  let timeMs = 0;
  while (cursor.index < index && cursor.next())
    timeMs = cursor.kind === KIND_REWIND ? 0 : Math.max(timeMs, cursor.timeMs);
  if (cursor.term !== term || cursor.kind !== KIND_CHECKPOINT) return null;
  // If the previous effects entry is in an earlier range, the next one bounds its time.
  while (timeMs === 0 && cursor.next()) timeMs = cursor.timeMs;
  return timeMs === 0 ? header.timeMs : timeMs;
}

/** Reads the following state from the stored parts of a base. */
export async function lineageOf(
  { store }: Archive,
  parts: readonly Part[],
  restoredFrom: string,
): Promise<Lineage> {
  const following: Record<string, FollowedSource> = {};
  for (const part of parts) {
    const { state } = FollowingTracker.startingAt(await readHead(store, part));
    if (state !== undefined) following[part.shard] = followedSourceOf(state);
  }
  return { restoredFrom, following };
}
