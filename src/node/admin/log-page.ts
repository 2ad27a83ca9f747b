/**
 * Reads a page of the change feed (docs/internals/change-feed.md). A page has only entries that are committed and on
 * this member's disk. It is read in slices, and commands run between them.
 */
import { Readable } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { encodeFrames, FRAME_HEADER_BYTES, positionOf } from '#storage/feed/frames.ts';
import { encodePageHead, type PageHead } from '#storage/feed/page.ts';
import { ORIGIN, type Position } from '#storage/feed/position.ts';
import type { Member } from '#node/shard/member.ts';
import type { FeedLog } from '#node/shard/ports.ts';
import type { LogRequest, Piece } from './handler.ts';

/** Either limit takes about a millisecond to read. */
const SLICE_BYTES = 512 << 10;
const SLICE_ENTRIES = 256;

export async function readLogPage(
  member: Member,
  log: FeedLog,
  source: Pick<PageHead, 'shard' | 'role'>,
  request: LogRequest,
): Promise<Piece> {
  const { raft } = member;
  const lastIndex = Math.min(raft.commitIndex, raft.durableIndex);
  const after = request.after === 'last' ? lastIndex : request.after;
  const previous = lastIndex > 0 && after <= lastIndex ? await positionAt(log, after) : null;
  const slices =
    previous === null ? [] : await readSlices(log, after + 1, lastIndex, request.bytes);
  const head = encodePageHead({
    ...source,
    memberId: raft.id,
    term: raft.term,
    voters: raft.membership.voters,
    firstIndex: log.firstRetainedIndex,
    lastIndex,
    shardCommitIndex: member.state === 'primary' && member.leaseHolds() ? raft.commitIndex : null,
    previous,
  });
  const sizeBytes = slices.reduce((sum, { length }) => sum + length, head.length);
  return { sizeBytes, octets: Readable.from([head, ...slices]) };
}

async function positionAt(log: FeedLog, index: number): Promise<Position | null> {
  if (index === 0) return log.firstRetainedIndex === 1 ? ORIGIN : null;
  const entries = await log.readRetained(index, index + 1, 0);
  return entries.length === 0 ? null : positionOf(entries[0]);
}

/** Returns frames from `firstIndex` on. They end early if compaction overtakes the read. */
async function readSlices(
  log: FeedLog,
  firstIndex: number,
  lastIndex: number,
  maxBytes: number,
): Promise<Uint8Array[]> {
  const slices: Uint8Array[] = [];
  let leftBytes = maxBytes;
  for (let from = firstIndex; from <= lastIndex && leftBytes > 0;) {
    await nextIteration();
    const end = Math.min(lastIndex + 1, from + SLICE_ENTRIES);
    const entries = await log.readRetained(from, end, Math.min(leftBytes, SLICE_BYTES));
    if (entries.length === 0) break;
    if (slices.length > 0 && FRAME_HEADER_BYTES + entries[0].payload.length > leftBytes) break;
    const frames = encodeFrames(entries);
    slices.push(frames);
    leftBytes -= frames.length;
    from += entries.length;
  }
  return slices;
}
