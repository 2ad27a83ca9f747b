/** Verifies in a standby's archive that it follows this cluster, and finds the positions from which to follow it. */
import type { Archive } from '#backup/archive/archive.ts';
import { lastRanges } from '#backup/archive/listing.ts';
import { switchoverToken } from '#protocol/backup/names.ts';
import { readHead } from '#backup/job/restore-source.ts';
import {
  type Base,
  type Chain,
  isClosed,
  isSameChain,
  lastPositionOf,
  type Range,
} from '#backup/timeline/chain.ts';
import { isBoundTo } from '#backup/timeline/windows.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import { effectsFlags, FIRST_PART, KIND_EFFECTS } from '#storage/feed/payload.ts';
import { ShardTracker } from '#storage/feed/shard-tracker.ts';
import { modeOf, readStateChange, type StateChange } from '#storage/following/records.ts';
import { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import { archiveFault } from './errors.ts';
import { basePositions, newestCoverage, originOf } from './locate.ts';
import type { StandbyTarget } from './ports.ts';
import { type ArchivePosition, decodePosition } from './position.ts';
import { SourceShard } from './source-shard.ts';

/** A position passes through two archivers, whose interval is at most five minutes. */
const MAX_AGE_MS = 660_000;
const MAX_SEARCHED_RANGES = 512;

/** The last change of a shard's following state. */
interface LastChange {
  readonly change: StateChange;
  /** A position that precedes the change. */
  readonly before: Pick<ArchivePosition, 'index' | 'rangeIndex' | 'timeMs'>;
}

type Demoted = Pick<StandbyTarget, 'clusterId' | 'epoch'>;

/** An archived entry follows each of these positions, so the streams commit the token as soon as they start. */
export async function successorPositions(
  archive: Archive,
  demoted: Demoted,
): Promise<ArchivePosition[]> {
  const { base, chains } = await newestCoverage(archive);
  const inBase = await basePositions(archive, base, demoted.epoch);
  const positionIn = async (chain: Chain): Promise<ArchivePosition> => {
    const start =
      inBase.find((one) => isSameChain(one.chain, chain)) ??
      originOf(archive, demoted.epoch, chain, 0);
    if (isClosed(chain)) return await skipTo(archive, chain, start, lastPositionOf(chain).index);
    const last = await findLastChange(archive, chain);
    if (last === null) throw notFollowing(chain, 'has not recently followed any cluster');
    const successorEpoch = verifiedEpoch(chain, last.change, demoted);
    const token = switchoverToken(demoted.clusterId, demoted.epoch);
    const awaited = { token, successorId: archive.clusterId, successorEpoch, digest: null };
    // No slot moves while a cluster follows.
    const isUnchanged = (await epochInBase(archive, base, chain)) === successorEpoch;
    const current = isUnchanged ? start : await skipTo(archive, chain, start, last.before.index);
    return { ...current, ...last.before, awaited };
  };
  return await Promise.all(chains.map(positionIn));
}

async function epochInBase({ store }: Archive, base: Base, chain: Chain): Promise<number> {
  const part = base.manifest.parts.find(({ shard }) => shard === chain.shard);
  if (part === undefined || !isBoundTo(base, chain)) return 0;
  return modeOf((await readHead(store, part)).following ?? NO_LIBRARIES).epoch;
}

function verifiedEpoch(chain: Chain, change: StateChange, { clusterId }: Demoted): number {
  if (change.kind === 'mode') {
    throw notFollowing(chain, change.mode.isFollowing ? 'has stopped following' : 'is promoted');
  }
  const position = decodePosition(change.position);
  if (position?.clusterId !== clusterId) throw notFollowing(chain, 'follows another source');
  if (Date.now() - position.timeMs > MAX_AGE_MS) {
    throw notFollowing(
      chain,
      `has only the writes before ${new Date(position.timeMs).toISOString()}`,
    );
  }
  return position.epoch;
}

function notFollowing({ shard }: Chain, fault: string): Error {
  const fix = "check the standby's status, its archiver, and spec.follow.archive of both clusters";
  return archiveFault(
    'StandbyNotFollowing',
    `according to its archive, shard ${shard} of the standby ${fault}: ${fix}`,
  );
}

async function findLastChange(archive: Archive, chain: Chain): Promise<LastChange | null> {
  for await (const first of newestRanges(archive, chain)) {
    const range = await archive.readRange(chain, first);
    const last = lastChangeIn(range);
    if (last !== null || Date.now() - range.header.timeMs > MAX_AGE_MS) return last;
  }
  return null;
}

/** Yields first indexes, newest first. The tail usually suffices, which saves the listing. */
async function* newestRanges(archive: Archive, { tail }: Chain): AsyncGenerator<number> {
  if (tail === null) return;
  yield tail.after.index + 1;
  const earlier = await lastRanges(archive, tail.chain, MAX_SEARCHED_RANGES, tail.after.index);
  yield* earlier.toReversed();
}

/** Ignores an execution unit that is not completely inside the range. */
function lastChangeIn({ header, entries }: Range): LastChange | null {
  const effect = new EffectReader();
  let index = header.after.index;
  let last: LastChange | null = null;
  const effects = (bytes: Uint8Array, start: number, end: number): void => {
    for (effect.open(bytes, start, end); effect.next();) {
      const change = readStateChange(effect);
      if (change === null) continue;
      last = {
        change,
        before: { index, rangeIndex: header.after.index + 1, timeMs: tracker.shardTimeMs },
      };
    }
  };
  const tracker = new ShardTracker({ sink: { effects, skipped: () => undefined } });
  for (const frame = new FrameCursor(entries); frame.next();) {
    if (frame.kind !== KIND_EFFECTS) continue;
    if ((effectsFlags(frame.payload) & FIRST_PART) !== 0) index = frame.index - 1;
    tracker.index = frame.index - 1;
    tracker.apply(frame);
  }
  return last;
}

/** Derives the shard's slots at `index` from the range headers. */
async function skipTo(
  archive: Archive,
  chain: Chain,
  start: ArchivePosition,
  index: number,
): Promise<ArchivePosition> {
  const shard = new SourceShard(start.shard, start.index);
  for await (const { migrations } of archive.headers(chain, start.index + 1)) {
    for (const migration of migrations) {
      if (start.index < migration.index && migration.index <= index)
        shard.applyMigration(migration.entry);
    }
  }
  return { ...start, index, shard: shard.state };
}
