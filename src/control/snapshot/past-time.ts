/** Builds the job inputs for a Snapshot of a past time, which is replayed from its cluster's archive. Pure. */
import { hasLocation, isChosen, snapshotLocation } from '#api/backups.ts';
import type { MemoryCluster, Snapshot } from '#api/kinds.ts';
import type { Parsed } from '#api/schema/parse.ts';
import type { RecoveryTarget } from '#protocol/backup/archive-tasks.ts';
import { effectiveLimits } from '#protocol/backup/fit.ts';
import { requiredEndOf, planJob, planStartMs, replayJob } from './recovery-jobs.ts';
import { podSettings } from '#control/resources/backup-job.ts';
import { withIdentity } from '#control/resources/backup-location.ts';
import type { JobInput } from './step.ts';
import { backupName, identityBlocker } from './task.ts';
import type { Blocker } from './task.ts';

/**
 * The jobs read only the archive, so the cluster may be suspended or unavailable.
 * @param now RFC 3339
 */
export function pastTimeJobInput(
  { spec, status, metadata }: Snapshot,
  target: RecoveryTarget,
  cluster: Parsed<MemoryCluster> | null,
  now: string,
): JobInput | Blocker {
  const { clusterName } = spec;
  if (cluster === null) {
    return { reason: 'ClusterNotFound', message: `MemoryCluster ${clusterName} not found` };
  }
  const { clusterId, effective } = (cluster.ok && cluster.value.status) || {};
  const limits = effectiveLimits(effective);
  if (!cluster.ok || clusterId === undefined || limits === null) {
    return {
      reason: 'ClusterNotReady',
      message: `MemoryCluster ${clusterName} is invalid or not created yet`,
    };
  }
  const of = cluster.value.spec;
  if (!hasLocation(of.backups)) {
    return {
      reason: 'NoPlace',
      message: `MemoryCluster ${clusterName} has no archive: spec.backups is not set`,
    };
  }
  const archive = withIdentity(of.backups, of.serviceAccountName);
  const point = status?.recoveryPoint;
  if (point === undefined) {
    return Date.parse(now) < planStartMs(target, cluster.value, metadata.creationTimestamp)
      ? { reason: 'Creating', message: 'waiting for the latest log entries to be archived' }
      : planJob(
          archive,
          {
            cluster: clusterName,
            clusterId,
            ...requiredEndOf(target, cluster.value, metadata.creationTimestamp),
          },
          target,
        );
  }
  const locations =
    hasLocation(spec.backups) || isChosen(spec.backups.encryption)
      ? {
          backups: withIdentity(snapshotLocation(spec.backups, of.backups), of.serviceAccountName),
          source: archive,
        }
      : { backups: archive };
  return (
    identityBlocker(locations) ??
    replayJob(locations, {
      cluster: clusterName,
      backup: backupName(metadata),
      point,
      limits,
      spec: of,
      settings: podSettings(of),
    })
  );
}
