/**
 * Translates `spec.pointInTimeRecovery` for the archiver and the members, and decides which steps wait for the archive.
 * An archiver status of null means that the archiver does not respond. The functions are pure, and both the operator
 * and local mode use them.
 */
import type { FollowStatus } from '#api/follow/status.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { archiveSettings, hasTarget } from '#api/point-in-time.ts';
import type { PointInTimeRecovery, TargetFields } from '#api/point-in-time.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import type { RecoveryTarget } from '#protocol/backup/archive-tasks.ts';
import type { ArchiverConfig, ArchiverStatus } from '#protocol/backup/archiver.ts';
import type { Parameters } from './settings.ts';
import type { ShardView } from './shard.ts';

export const LOG_RETENTION_PARAMETER = 'log-retention-bytes';

/** A full cluster needs its new shard more than its archive. The members retain the log for the archiver. */
export const NEW_SHARD_WAIT_MS = 300_000;

const DAY_MS = 86_400_000;
/** The value 0 would also stop the entries that advance the time of an idle shard. */
const MIN_LOG_RETENTION_BYTES = 2 ** 20;
const MAX_LOG_RETENTION_BYTES = 2 ** 40;
/** Neither cluster accepts writes while the standby waits for the archive of a demoted cluster. */
const SWITCHOVER_INTERVAL_MS = 250;

/** Returns the part of the archiver's configuration that the operator and local mode share. */
export function archiverOptions(
  { engineVersion, clusterMode, durability, follow: source }: MemoryClusterSpec,
  { retentionDays, intervalSeconds }: PointInTimeRecovery,
  follow: FollowStatus | undefined,
): Omit<ArchiverConfig, 'store' | 'encryptionKeyFile' | 'cluster' | 'listen'> {
  const isSwitchingOver = follow?.phase === 'demoting' || follow?.phase === 'demoted';
  return {
    engineVersion,
    clusterMode,
    durability,
    retentionMs: retentionDays * DAY_MS,
    intervalMs: isSwitchingOver ? SWITCHOVER_INTERVAL_MS : intervalSeconds * 1000,
    baseIntervalMs: DAY_MS,
    ...(follow?.phase === 'promoted' && source?.redis === undefined && promotionOf(follow)),
  };
}

function promotionOf({ epoch, promotion }: FollowStatus): Pick<ArchiverConfig, 'promotion'> {
  const peerToken = promotion?.switchoverToken ?? promotion?.peerToken ?? '';
  // A demotion that has timed out, or whose status was lost, also ends without the switchover record.
  const isForced = promotion?.forced ?? true;
  if (peerToken === '' && !isForced) return {};
  return { promotion: { epoch, isForced, ...(peerToken !== '' && { peerToken }) } };
}

/** Returns null if the fields select no past state. */
export function recoveryTarget(fields: TargetFields): RecoveryTarget | null {
  if (!hasTarget(fields)) return null;
  const { time, base, indexes } = fields;
  if (time === '') return { time: 'beforeFlush', base, indexes };
  return { time: time === 'latest' ? time : Date.parse(time), base, indexes };
}

/** Adds the log retention while archiving is on. */
export function withLogRetention(parameters: Parameters, spec: MemoryClusterSpec): Parameters {
  const settings = archiveSettings(spec);
  if (settings === null) return parameters;
  const wanted =
    parseQuantity(settings.logRetention ?? '') ?? (parseQuantity(spec.storage.size) ?? 0) / 4;
  const bytes = Math.min(Math.max(wanted, MIN_LOG_RETENTION_BYTES), MAX_LOG_RETENTION_BYTES);
  const all = Object.entries({ ...parameters, [LOG_RETENTION_PARAMETER]: bytes.toFixed(0) });
  return Object.fromEntries(all.toSorted(([one], [other]) => (one < other ? -1 : 1)));
}

/**
 * Returns why slots must not migrate in an archived cluster, or '' if they may.
 * @param waitedMs returns the time for which a shard without slots has waited
 */
export function archivePause(
  archiver: ArchiverStatus | null,
  shards: readonly Pick<ShardView, 'name' | 'primary' | 'leaving'>[],
  waitedMs: (shard: string) => number,
): string {
  if (archiver?.pauseMigrations === true) {
    return 'slot migration is paused until the base backup has captured every shard';
  }
  const waiting = unarchivedShards(archiver, shards).find(
    (name) => waitedMs(name) < NEW_SHARD_WAIT_MS,
  );
  if (waiting === undefined) return '';
  return `shard ${waiting} gets no slots until its log is archived, for up to five minutes: see the condition ArchiveHealthy`;
}

/** Returns the names of the shards that have no slots yet, and whose log is not being archived. */
export function unarchivedShards(
  archiver: ArchiverStatus | null,
  shards: readonly Pick<ShardView, 'name' | 'primary' | 'leaving'>[],
): string[] {
  return shards
    .filter(({ primary, leaving }) => !leaving && primary?.status.slots.length === 0)
    .map(({ name }) => name)
    .filter((name) => stateOf(archiver, name) !== 'archiving');
}

/** Returns the longest time for which a suspension or a deletion waits for the archiver. */
export function archiveWaitMs({ intervalSeconds }: PointInTimeRecovery): number {
  return (intervalSeconds + 60) * 1000;
}

/** Returns true if the archive has the last entry of a retired shard. */
export function isChainClosed(archiver: ArchiverStatus | null, shard: string): boolean {
  return stateOf(archiver, shard) === 'closed';
}

/** Returns true if the archive of every shard extends beyond `timeMs`. */
export function hasArchivedPast(archiver: ArchiverStatus | null, timeMs: number): boolean {
  return archiver?.shards.every((one) => one.state === 'closed' || one.timeMs > timeMs) ?? false;
}

function stateOf(archiver: ArchiverStatus | null, shard: string): string | undefined {
  return archiver?.shards.find(({ name }) => name === shard)?.state;
}
