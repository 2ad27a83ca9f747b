/**
 * Converts the reports of the archiver and of replay jobs to the status of a resource. The functions are pure, and both
 * the operator and local mode use them.
 */
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { MAX_GAPS } from '#api/point-in-time.ts';
import type { ArchiveStatus, PointInTimeRecovery, RecoveryPoint } from '#api/point-in-time.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { ArchiveReport } from '#protocol/backup/archive-tasks.ts';
import type { ArchiverStatus } from '#protocol/backup/archiver.ts';

export type ArchiveCondition = Extract<
  ConditionIntent<typeof CLUSTER_CONDITIONS>,
  { readonly type: 'ArchiveHealthy' }
>;

export interface ArchiveHealth {
  /** The value of `status.pointInTimeRecovery`. */
  readonly status: ArchiveStatus | undefined;
  readonly condition: ArchiveCondition;
}

/** The window and the lag change all the time, and each status update is a write to etcd. */
const REFRESH_MS = 30_000;
const TOLERATED_LAG_MS = 60_000;

export function archiveCondition(
  reason: ArchiveCondition['reason'],
  message: string,
): ArchiveCondition {
  const status = reason === 'Archiving' ? 'True' : 'False';
  return { type: 'ArchiveHealthy', status, reason, message };
}

/**
 * Returns the previous values until they are 30 seconds old, unless the reason, the base or the gaps have changed.
 * @param now RFC 3339
 */
export function archiveHealth(
  archiver: ArchiverStatus,
  settings: PointInTimeRecovery,
  previous: Pick<MemoryClusterStatus, 'pointInTimeRecovery' | 'conditions'> | undefined,
  now: string,
): ArchiveHealth {
  const status = statusOf(archiver, now);
  const condition = conditionOf(archiver, settings);
  const before = previous?.pointInTimeRecovery;
  const reported = previous?.conditions.find(({ type }) => type === condition.type);
  const isCurrent =
    before !== undefined &&
    reported?.reason === condition.reason &&
    Math.abs(Date.parse(now) - Date.parse(before.observedAt ?? '')) < REFRESH_MS &&
    before.base === status.base &&
    before.gaps.length === status.gaps.length;
  if (!isCurrent) return { status, condition };
  return { status: before, condition: { ...condition, message: reported.message } };
}

function statusOf({ windows, gaps, lagMs, base }: ArchiverStatus, now: string): ArchiveStatus {
  const last = windows.at(-1);
  return {
    ...(last && { earliestTime: timeOf(windows[0].fromMs), latestTime: timeOf(last.toMs) }),
    lagSeconds: Math.max(0, Math.round(lagMs / 1000)),
    gaps: gaps.slice(-MAX_GAPS).map(({ fromMs, toMs, shard, reason }) => ({
      from: timeOf(fromMs),
      ...(toMs === null ? {} : { to: timeOf(toMs) }),
      shard,
      reason,
    })),
    ...(base === '' ? {} : { base }),
    observedAt: now,
  };
}

function conditionOf(
  { error, gaps, windows, lagMs, missingKeys = [] }: ArchiverStatus,
  { intervalSeconds }: PointInTimeRecovery,
): ArchiveCondition {
  const isLagging = lagMs > intervalSeconds * 1000 + TOLERATED_LAG_MS;
  // A shard is briefly unavailable whenever it starts.
  if (error !== null && (isLagging || error.code !== 'FeedUnavailable')) {
    return archiveCondition('ArchiveFailing', error.message);
  }
  const gap = gaps.find(({ toMs }) => toMs === null);
  if (gap !== undefined) {
    const message = `the archive of shard ${gap.shard} ends at ${timeOf(gap.fromMs)} (${gap.reason}); waiting for a new base backup`;
    return archiveCondition('ArchiveGap', message);
  }
  if (windows.length === 0) {
    return archiveCondition('ArchiveStarting', 'waiting for the first base backup');
  }
  if (isLagging) {
    return archiveCondition(
      'ArchiveLagging',
      `the archive is ${Math.round(lagMs / 1000)} s behind`,
    );
  }
  if (missingKeys.length > 0) {
    const message = `the Secret of backups.encryption lacks keys that encrypted a part of the log archive: add ${truncatedList(missingKeys)}`;
    return archiveCondition('KeyMissing', message);
  }
  return archiveCondition('Archiving', 'the transaction log is being archived');
}

export function recoveryPointOf(
  plan: Extract<ArchiveReport, { readonly type: 'plan' }>,
): RecoveryPoint {
  return {
    time: timeOf(plan.timeMs),
    clusterId: plan.clusterId,
    ...(plan.namespace === undefined ? {} : { namespace: plan.namespace }),
    base: plan.base,
    cuts: plan.cuts.map(({ shard, index, timeMs }) => ({ shard, index, time: timeOf(timeMs) })),
  };
}

export function describeRecoveryPoint({ time, clusterId, namespace, base }: RecoveryPoint): string {
  const cluster = clusterId + (namespace === undefined ? '' : ` in namespace ${namespace}`);
  return `the data of ${time} from the cluster with ID ${cluster}, starting from base backup ${base}`;
}

function timeOf(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
