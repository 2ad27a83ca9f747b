/**
 * Plans the steps that surround the restore of a past time. Before any member exists, a plan job and a replay job build
 * a temporary backup. Once the cluster serves, another job removes that backup. A step begins only after the result of
 * the previous one is read back from `status.restore`, so the operator may crash at any time. Pure.
 */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { describeLocation, hasLocation, isEncrypted } from '#api/backups.ts';
import type { BackupLocation } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { effectiveLimits } from '#protocol/backup/fit.ts';
import type { MemoryLimits } from '#protocol/backup/task.ts';
import type { BackupJobState } from '#control/snapshot/job-state.ts';
import {
  requiredEndOf,
  planJob,
  planStartMs,
  replayJob,
  replayLimits,
  toleratingLag,
} from '#control/snapshot/recovery-jobs.ts';
import type { Observed, RestoreState } from '#operator/controllers/memorycluster/observed.ts';
import { podSettings, taskHash } from '#control/resources/backup-job.ts';
import { accessTo, withIdentity } from '#control/resources/backup-location.ts';
import { identitiesOf } from '#control/resources/backup-pod.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import type { EventInput } from '#control/status/event.ts';
import { describeRecoveryPoint, recoveryPointOf } from '#control/topology/archive-status.ts';
import { recoveryTarget } from '#control/topology/archiving.ts';
import type { RestoreRequest, Restoration } from './restoration.ts';

type RestoreStatus = NonNullable<MemoryClusterStatus['restore']>;

/** Completes the message of a failed job, by its error code. */
const REMEDIES: Readonly<Partial<Record<string, string>>> = {
  DoesNotFit: ', or raise spec.backupPods.resources.limits.memory',
  NotWritable:
    ": set spec.backups to a writable location. It must be encrypted if the archive is, and must not need another ServiceAccount than the archive's",
};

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
  const { namespace = '', creationTimestamp } = cluster.metadata;
  const request = createHash('sha256')
    .update(JSON.stringify([from.clusterName, from.clusterId, target]))
    .digest('hex')
    .slice(0, 16);
  const status = cluster.status?.restore;
  // A refused request may have been corrected. Version 0.1.0 recorded none.
  const recorded = (status?.request ?? request) === request ? status : undefined;
  const archivedBackups =
    archived && withIdentity(archived.spec.backups, archived.spec.serviceAccountName);
  // The recorded location keeps the restore going if the archived cluster is deleted meanwhile.
  const backups =
    [from.backups, recorded?.archive, recorded?.backups, archivedBackups].find(
      (location): location is BackupLocation => !!location && hasLocation(location),
    ) ?? cluster.spec.backups;
  const place = describeLocation(backups);
  const owner =
    archivedBackups !== null && describeLocation(archivedBackups) === place ? archived : null;
  const progress = recorded?.place === place ? recorded : undefined;
  const clusterId = from.clusterId || (owner?.status?.clusterId ?? '');
  // `clusterId` may name an earlier cluster, about which the existing one implies nothing.
  const running = owner?.status?.clusterId === clusterId ? owner : null;
  const archive = {
    backups,
    request,
    source: {
      cluster: from.clusterName,
      clusterId,
      namespace,
      ...requiredEndOf(target, running, creationTimestamp),
    },
    target,
    startMs: planStartMs(target, running, creationTimestamp),
    limits: effectiveLimits(owner?.status?.effective),
    point: progress?.recoveryPoint,
  };
  if (!hasLocation(backups)) {
    const problem = `the location of the archive of ${from.clusterName} is unknown: set restoreFrom.backups`;
    return { origin: null, problem, archive };
  }
  const manifest = progress?.manifest ?? '';
  const wanted = temporaryLocation(backups, cluster.spec);
  const stored = manifest === '' ? wanted : (progress?.backups ?? wanted);
  // The user may have corrected the credentials of the location that has the temporary backup.
  const temporary = [wanted, backups].find((one) => isSamePlace(one, stored)) ?? stored;
  return { origin: { backups: temporary, manifest }, problem: '', archive };
}

/**
 * Prefers the new cluster's own location, so that read access to the archive is enough. That location must not store
 * encrypted data in plain text, and one pod must be able to reach both.
 */
function temporaryLocation(
  archive: BackupLocation,
  { backups: own, serviceAccountName }: MemoryCluster['spec'],
): BackupLocation {
  const [backups, source] = [own, archive].map((one) => withIdentity(one, serviceAccountName));
  const isUsable =
    hasLocation(own) &&
    (isEncrypted(own) || !isEncrypted(archive)) &&
    identitiesOf({ backups, source }).length <= 1 &&
    (own.volumeClaim === undefined || own.volumeClaim.name !== archive.volumeClaim?.name);
  return isUsable ? own : archive;
}

function isSamePlace(one: BackupLocation, other: BackupLocation): boolean {
  return (
    describeLocation(one) === describeLocation(other) && isEncrypted(one) === isEncrypted(other)
  );
}

/** Returns null if the cluster is not restored from an archive, or if the temporary backup is complete. */
export function planReplay(
  restore: RestoreState,
  { spec, uid }: ClusterContext,
  { limits, now }: { readonly limits: MemoryLimits; readonly now: string },
): Omit<Restoration, 'snapshotDigests'> | null {
  const { archive, origin } = restore;
  if (archive === undefined || origin?.manifest !== '') return null;
  const { source, target, point } = archive;
  const backups = withIdentity(origin.backups, spec.serviceAccountName);
  const archived = withIdentity(archive.backups, spec.serviceAccountName);
  if (point === undefined) {
    const preparation = 'the requested time is being looked up in the archive';
    if (Date.parse(now) < archive.startMs) return { jobRequest: null, problem: '', preparation };
    const jobRequest = planJob(archived, source, target);
    return {
      jobRequest,
      preparation,
      problem: problemOf(toleratingLag(stateOf(restore, jobRequest), target)),
    };
  }
  const jobRequest = replayJob(
    isDeepStrictEqual(backups, archived) ? { backups } : { backups, source: archived },
    {
      cluster: source.cluster,
      backup: `restore-${uid.replaceAll('-', '').slice(0, 8)}-${Date.parse(point.time)}`,
      point,
      limits: replayLimits(limits, archive.limits, spec.numShards / Math.max(1, point.cuts.length)),
      spec,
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
  return `${job.message}${REMEDIES[job.code ?? ''] ?? ''}`;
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
  const place = describeLocation(archive.backups);
  if (recoveryPoint === undefined) return { place };
  const manifest = result?.type === 'backup' ? result.object : origin.manifest;
  const { backups } = origin;
  const apart = isDeepStrictEqual(backups, archive.backups) ? {} : { archive: archive.backups };
  return { place, request: archive.request, recoveryPoint, manifest, backups, ...apart };
}

/** Returns the job that removes the temporary backup of a restored cluster; null if there is no such backup. */
export function cleanupJob({ restore, cluster, previous }: Observed): RestoreRequest | null {
  const { backups: recorded, manifest = '' } = previous?.restore ?? {};
  if (restore === null || !cluster.ok || recorded === undefined || manifest === '') return null;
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

/** Drops the locations from the status once the temporary backup is removed. */
export function reportCleanup(observed: Observed, before: RestoreStatus): RestoreStatus {
  const { backups: _, archive: _archive, ...rest } = before;
  return cleanupState(observed).state === 'done' ? rest : before;
}

export function archiveRestoreEvents(
  observed: Observed,
  { restore }: MemoryClusterStatus,
): readonly EventInput[] {
  const point = restore?.recoveryPoint;
  if (restore === undefined || point === undefined) return [];
  if (observed.previous?.restore?.recoveryPoint === undefined) {
    const note = `restoring ${describeRecoveryPoint(point)}`;
    return [{ type: 'Normal', reason: 'RecoveryPlanned', action: 'Restore', note }];
  }
  const job = cleanupState(observed);
  if (job.state !== 'failed') return [];
  const note = `cannot remove the temporary backup ${restore.manifest}: ${job.message}`;
  return [
    { type: 'Warning', reason: 'RemovalFailed', action: 'Restore', note, occasion: job.endedAt },
  ];
}
