/**
 * Builds the two jobs that turn an archive into a backup, for a restored cluster and for a Snapshot. The `plan` job
 * resolves the target to a recovery point, which is stored in the status. The `replay` job is given exactly that point,
 * so every attempt builds the same data although the archive keeps growing. Pure.
 */
import type { BackupPods } from '#api/backup-pods.ts';
import type { BackupLocation } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { PATHS } from '#api/names.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import type { RecoveryPoint } from '#api/point-in-time.ts';
import type { ArchiveSource, RecoveryTarget, ReplayTask } from '#protocol/backup/archive-tasks.ts';
import { residentBytesOf } from '#protocol/backup/fit.ts';
import type { MemoryLimits } from '#protocol/backup/task.ts';
import { TIER_FILE_RATIO } from '#protocol/config/budget.ts';
import { replayMemoryBytes } from '#control/resources/backup-job.ts';
import type { BackupJobRequest } from '#control/resources/backup-job.ts';
import { accessTo } from '#control/resources/backup-location.ts';
import { tierVolumeFor } from '#control/tiering/volume.ts';
import type { BackupJobState } from './job-state.ts';

type RecoveryJob = Pick<BackupJobRequest, 'task' | 'backups' | 'source' | 'tierVolume'>;

/** The time for an idle shard to log an entry, and for the upload of its range. */
const UPLOAD_MS = 3000;
/** A time this recent may still reach the archive. The attempts of a Job span more than two minutes. */
const LAG_MS = 60_000;
const CLOCK_SKEW_MS = 10_000;

/**
 * Returns when the plan job may start: one archive interval after the target or the request. An earlier job would miss
 * the last writes, and `beforeFlush` could select an older flush.
 * @param archived the archived cluster; null if it no longer exists
 * @param requestedAt RFC 3339
 */
export function planStartMs(
  { time }: RecoveryTarget,
  archived: MemoryCluster | null,
  requestedAt: string | undefined,
): number {
  const settings = archived === null ? null : archiveSettings(archived.spec);
  if (settings === null || requestedAt === undefined) return 0;
  const neededMs = Math.min(Date.parse(requestedAt), typeof time === 'number' ? time : Infinity);
  return neededMs + settings.intervalSeconds * 1000 + UPLOAD_MS;
}

/**
 * Returns the part of a task that requires the archive of an existing cluster to reach the request. Otherwise a stopped
 * archiver would make `latest` and `beforeFlush` select older data. `latest` must still rescue a cluster that is down.
 */
export function requiredEndOf(
  { time }: RecoveryTarget,
  archived: MemoryCluster | null,
  requestedAt: string | undefined,
): Pick<ArchiveSource, 'existedAtMs'> {
  if (archived === null || requestedAt === undefined || typeof time === 'number') return {};
  const { spec, status } = archived;
  const isServing = ['available', 'updating'].includes(status?.phase ?? '');
  const mayHaveWrites =
    archiveSettings(spec) === null || (!spec.suspend && (time === 'beforeFlush' || isServing));
  return mayHaveWrites ? { existedAtMs: Date.parse(requestedAt) } : {};
}

/** Treats the refusal of a very recent time as a running job, because the Job's next attempt may succeed. */
export function toleratingLag(job: BackupJobState, { time }: RecoveryTarget): BackupJobState {
  if (job.state !== 'failed' || job.isRetried !== true || typeof time !== 'number') return job;
  const ageMs = Date.parse(job.endedAt) - time;
  const mayArrive = job.code === 'NotRestorable' && ageMs > -CLOCK_SKEW_MS && ageMs < LAG_MS;
  return mayArrive ? { state: 'busy', percentage: null, problem: '' } : job;
}

export function planJob(
  backups: BackupLocation,
  source: ArchiveSource,
  target: RecoveryTarget,
): RecoveryJob {
  return { task: { task: 'plan', ...accessTo(backups), ...source, target }, backups };
}

interface ReplayInputs extends Pick<ReplayTask, 'cluster' | 'backup'> {
  readonly point: RecoveryPoint;
  /** The limits of a member that can hold one shard of the archived cluster. */
  readonly limits: MemoryLimits;
  /** Selects the StorageClass of the tier volume. */
  readonly spec: Pick<MemoryClusterSpec, 'dataTiering' | 'storage'>;
  readonly settings: BackupPods | undefined;
}

/**
 * Returns the limits for a replay into a new cluster. The job holds a shard of the archived cluster, which may be
 * larger than a new one. It has a tier if either cluster has one.
 * @param archived null if that cluster no longer exists
 * @param shardRatio the number of new shards for each archived one
 */
export function replayLimits(
  own: MemoryLimits,
  archived: MemoryLimits | null,
  shardRatio: number,
): MemoryLimits {
  const other = archived ?? { ...own, maxmemoryBytes: own.maxmemoryBytes * Math.ceil(shardRatio) };
  if (!own.maxResidentBytes && !other.maxResidentBytes)
    return { maxmemoryBytes: Math.max(own.maxmemoryBytes, archived?.maxmemoryBytes ?? 0) };
  return {
    maxmemoryBytes: Math.max(own.maxmemoryBytes, other.maxmemoryBytes),
    maxResidentBytes: Math.max(residentBytesOf(own), residentBytesOf(other)),
  };
}

/** @param locations without `source`, the backup is stored in the location of the archive */
export function replayJob(
  locations: Omit<RecoveryJob, 'task'>,
  { cluster, backup, point, limits, spec, settings }: ReplayInputs,
): RecoveryJob {
  const { backups, source } = locations;
  const task: ReplayTask = {
    task: 'replay',
    ...accessTo(backups, source === undefined ? 'only' : 'target'),
    from: source === undefined ? accessTo(backups) : accessTo(source, 'source'),
    cluster,
    clusterId: point.clusterId,
    target: {
      time: Date.parse(point.time),
      base: point.base,
      indexes: Object.fromEntries(point.cuts.map(({ shard, index }) => [shard, index])),
    },
    backup,
    memoryBytes: replayMemoryBytes(residentBytesOf(limits), settings),
  };
  if (!limits.maxResidentBytes) return { task, ...locations };
  const tier = { directory: PATHS.tier, maxBytes: TIER_FILE_RATIO * limits.maxmemoryBytes };
  const tierVolume = tierVolumeFor(spec, limits.maxmemoryBytes);
  return { task: { ...task, tier }, ...locations, tierVolume };
}
