/**
 * Plans the steps that surround the restore of a past time. Before any member exists, a plan job and a replay job build
 * a temporary backup beside the archive. Once the cluster serves, another job removes that backup. A step begins only
 * after the result of the previous one is read back from `status.restore`, so the operator may crash at any time. Pure.
 */
import { describeLocation, hasLocation } from '#api/backups.ts';
import type { BackupLocation } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { BackupJobState } from '#operator/controllers/backup-job/job-state.ts';
import {
  planJob,
  planStartMs,
  replayJob,
  toleratingLag,
} from '#operator/controllers/backup-job/recovery.ts';
import type { Observed, RestoreState } from '#operator/controllers/memorycluster/observed.ts';
import { podSettings, taskHash } from '#operator/resources/backup-job.ts';
import { accessTo, withIdentity } from '#operator/resources/backup-location.ts';
import type { ClusterContext } from '#operator/resources/manifest.ts';
import type { EventInput } from '#operator/runtime/recorder.ts';
import { recoveryPointOf } from '#operator/topology/archive-status.ts';
import { recoveryTarget } from '#operator/topology/archiving.ts';
import type { RestoreRequest, Restoration } from './restoration.ts';

type RestoreStatus = NonNullable<MemoryClusterStatus['restore']>;

/**
 * Finds the archive that `restoreFrom` names. Returns null if it names none.
 * @param archived the cluster in `restoreFrom.clusterName`; null if it does not exist or is the new cluster itself
 */
export function archiveOrigin(
  cluster: MemoryCluster,
  archived: MemoryCluster | null,
): Pick<RestoreState, 'origin' | 'problem' | 'archive'> | null {
  const from = cluster.spec.restoreFrom;
  const target = from === undefined ? null : recoveryTarget(from);
  if (from === undefined || target === null) return null;
  const recorded = cluster.status?.restore;
  const its = archived && withIdentity(archived.spec.backups, archived.spec.serviceAccountName);
  // The recorded location keeps the restore going if the archived cluster is deleted meanwhile.
  const backups = [from.backups, recorded?.backups, its, cluster.spec.backups].find(
    (location): location is BackupLocation => !!location && hasLocation(location),
  );
  const place = backups && describeLocation(backups);
  const source = its !== null && describeLocation(its) === place ? archived : null;
  const progress = recorded?.place === place ? recorded : undefined;
  const archive = {
    source: {
      cluster: from.clusterName,
      // Clusters with the same name in other namespaces may share the location.
      clusterId: from.clusterId || (source?.status?.clusterId ?? ''),
    },
    target,
    startMs: planStartMs(target, source, cluster.metadata.creationTimestamp),
    maxmemoryBytes: source?.status?.effective?.maxmemoryBytes ?? 0,
    point: progress?.recoveryPoint,
  };
  if (backups === undefined) {
    const problem = `the location of the archive of ${from.clusterName} is unknown: set restoreFrom.backups`;
    return { origin: null, problem, archive };
  }
  return { origin: { backups, manifest: progress?.manifest ?? '' }, problem: '', archive };
}

/** Returns null if the cluster is not restored from an archive, or if the temporary backup is complete. */
export function planReplay(
  restore: RestoreState,
  { spec, uid }: ClusterContext,
  { maxmemoryBytes, now }: { readonly maxmemoryBytes: number; readonly now: string },
): Omit<Restoration, 'snapshotDigests'> | null {
  const { archive, origin } = restore;
  if (archive === undefined || origin?.manifest !== '') return null;
  const { source, target, point } = archive;
  const backups = withIdentity(origin.backups, spec.serviceAccountName);
  if (point === undefined) {
    const preparation = 'the requested time is being looked up in the archive';
    if (Date.parse(now) < archive.startMs) return { jobRequest: null, problem: '', preparation };
    const jobRequest = planJob(backups, source, target);
    return {
      jobRequest,
      preparation,
      problem: problemOf(toleratingLag(stateOf(restore, jobRequest), target)),
    };
  }
  const jobRequest = replayJob(
    { backups },
    {
      cluster: source.cluster,
      backup: `restore-${uid.replaceAll('-', '').slice(0, 8)}-${Date.parse(point.time)}`,
      point,
      // The job holds a shard of the archived cluster, which may be larger than a new one.
      maxmemoryBytes: Math.max(maxmemoryBytes, archive.maxmemoryBytes),
      settings: podSettings(spec),
    },
  );
  const preparation = `the archive is being replayed up to ${point.time}`;
  return { jobRequest, preparation, problem: problemOf(stateOf(restore, jobRequest)) };
}

/** All steps use one Job name, so the existing job may belong to another step. */
function stateOf({ backupJob }: RestoreState, request: RestoreRequest | null): BackupJobState {
  const isItsOwn = request !== null && backupJob.taskHash === taskHash(request.task);
  return isItsOwn ? backupJob.job : { state: 'absent' };
}

function problemOf(job: BackupJobState): string {
  if (job.state !== 'failed') return job.state === 'busy' ? job.problem : '';
  const remedy =
    job.code === 'DoesNotFit' ? ', or raise spec.backupPods.resources.limits.memory' : '';
  return `${job.message}${remedy}`;
}

/** Returns the fields of `status.restore` that record the results of the plan job and the replay job. */
export function reportReplay(
  restore: RestoreState,
  request: RestoreRequest | null,
): Partial<RestoreStatus> {
  const { archive, origin } = restore;
  if (archive === undefined || origin === null) return {};
  const job = stateOf(restore, request);
  const result = job.state === 'done' ? job.result : null;
  const recoveryPoint = result?.type === 'plan' ? recoveryPointOf(result) : archive.point;
  if (recoveryPoint === undefined) return {};
  const manifest = result?.type === 'backup' ? result.object : origin.manifest;
  return { recoveryPoint, manifest, backups: origin.backups };
}

/** Returns the job that removes the temporary backup of a restored cluster; null if there is no such backup. */
export function cleanupJob({ restore, cluster, previous }: Observed): RestoreRequest | null {
  const { backups: recorded, manifest = '' } = previous?.restore ?? {};
  if (restore?.archive === undefined || !cluster.ok || recorded === undefined || manifest === '')
    return null;
  // The user may have corrected the credentials of the same location.
  const location = restore.origin?.manifest === manifest ? restore.origin.backups : recorded;
  const backups = withIdentity(location, cluster.value.spec.serviceAccountName);
  return { task: { task: 'remove', ...accessTo(backups), manifest }, backups };
}

function cleanupState(observed: Observed): BackupJobState {
  return observed.restore === null
    ? { state: 'absent' }
    : stateOf(observed.restore, cleanupJob(observed));
}

/** Drops the location of the temporary backup from the status once that backup is removed. */
export function reportCleanup(observed: Observed, before: RestoreStatus): RestoreStatus {
  const { backups: _, ...rest } = before;
  return cleanupState(observed).state === 'done' ? rest : before;
}

export function archiveRestoreEvents(
  observed: Observed,
  { restore }: MemoryClusterStatus,
): readonly EventInput[] {
  const point = restore?.recoveryPoint;
  if (restore === undefined || point === undefined) return [];
  if (observed.previous?.restore?.recoveryPoint === undefined) {
    const note = `restoring the data of ${point.time}, starting from base backup ${point.base}`;
    return [{ type: 'Normal', reason: 'RecoveryPlanned', action: 'Restore', note }];
  }
  const job = cleanupState(observed);
  if (job.state !== 'failed') return [];
  const note = `cannot remove the temporary backup ${restore.manifest}: ${job.message}`;
  return [
    { type: 'Warning', reason: 'RemovalFailed', action: 'Restore', note, occasion: job.endedAt },
  ];
}
