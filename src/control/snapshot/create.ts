/** Plans the next step in creating a Snapshot's backup, from a cluster, its archive or another backup. Pure. */
import { describeLocation } from '#api/backups.ts';
import type { Snapshot } from '#api/kinds.ts';
import type { RecoveryPoint } from '#api/point-in-time.ts';
import { roundBytes } from '#api/schema/quantity.ts';
import type { SnapshotStatus } from '#api/snapshot.ts';
import { type Manifest, totalsOf } from '#protocol/backup/manifest.ts';
import { toleratingLag } from './recovery-jobs.ts';
import { recoveryPointOf } from '#control/topology/archive-status.ts';
import { recoveryTarget } from '#control/topology/archiving.ts';
import { pastTimeJobInput } from './past-time.ts';
import { BUSY_MS, COMPLETE, REFUSED_MS, retrying, SOON_MS } from './step.ts';
import type { ObservedSnapshot, ConditionOf, JobInput, Step } from './step.ts';
import { backupJobInput, copyJobInput } from './task.ts';
import type { Blocker } from './task.ts';

const WAITING_MS = 10_000;

export function backUp(observed: ObservedSnapshot, snapshot: Snapshot, now: string): Step {
  const { refusal } = observed;
  const target = recoveryTarget(snapshot.spec);
  const backupJob =
    target === null ? observed.backupJob : toleratingLag(observed.backupJob, target);
  const startedAt = snapshot.status?.startedAt ?? now;
  switch (backupJob.state) {
    case 'absent': {
      const jobInput = jobInputOf(observed, snapshot, now);
      if (isBlocker(jobInput)) {
        const requeueAfterMs = jobInput.reason === 'Creating' ? BUSY_MS : WAITING_MS;
        return { ready: { status: 'False', ...jobInput }, requeueAfterMs };
      }
      const { backups } = jobInput;
      const fields = { startedAt, backups, place: describeLocation(backups) };
      if (refusal !== '') return { ready: refused(refusal), fields, requeueAfterMs: REFUSED_MS };
      return { ready: CREATING, fields, send: jobInput, requeueAfterMs: BUSY_MS };
    }
    case 'busy': {
      const { percentage, problem, reason } = backupJob;
      const fields = percentage === null ? {} : { progressPercentage: percentage };
      return {
        ready: problem === '' ? CREATING : retrying(problem, reason),
        fields,
        requeueAfterMs: BUSY_MS,
      };
    }
    case 'done':
      if (backupJob.result.type === 'plan' && snapshot.status?.recoveryPoint === undefined) {
        const fields = plannedFields(observed, snapshot, recoveryPointOf(backupJob.result), now);
        return { ready: CREATING, fields, requeueAfterMs: SOON_MS };
      }
      // If the status has lost the location, the next job records it, and finds the manifest there.
      if (backupJob.result.type === 'backup' && snapshot.status?.backups !== undefined) {
        const { object, manifest } = backupJob.result;
        return { ready: COMPLETE, fields: fieldsOf(object, manifest), requeueAfterMs: SOON_MS };
      }
      return { ready: CREATING, dismiss: true, requeueAfterMs: BUSY_MS };
    case 'speechless':
      // The next job finds the manifest and reports the same result.
      return { ready: CREATING, dismiss: true, requeueAfterMs: BUSY_MS };
    case 'failed':
      return {
        ready: { status: 'False', reason: 'Failed', message: backupJob.message },
        requeueAfterMs: SOON_MS,
      };
    default:
      return backupJob satisfies never;
  }
}

function jobInputOf(
  observed: ObservedSnapshot,
  snapshot: Snapshot,
  now: string,
): JobInput | Blocker {
  const { cluster, source } = observed;
  const target = recoveryTarget(snapshot.spec);
  if (target !== null) return pastTimeJobInput(snapshot, target, cluster, now);
  return snapshot.spec.copyOf === ''
    ? backupJobInput(snapshot, observed)
    : copyJobInput(snapshot, source, cluster);
}

/** Records the destination together with the plan, because the operator may crash after it starts the replay job. */
function plannedFields(
  observed: ObservedSnapshot,
  snapshot: Snapshot,
  recoveryPoint: RecoveryPoint,
  now: string,
): Partial<SnapshotStatus> {
  const status = { shards: [], conditions: [], recoveryPoint };
  const replay = jobInputOf(observed, { ...snapshot, status }, now);
  if (isBlocker(replay)) return { recoveryPoint };
  return { recoveryPoint, backups: replay.backups, place: describeLocation(replay.backups) };
}

function isBlocker(jobInput: JobInput | Blocker): jobInput is Blocker {
  return 'reason' in jobInput;
}

const CREATING: ConditionOf<'Ready'> = {
  status: 'False',
  reason: 'Creating',
  message: 'the backup is being created',
};

function refused(message: string): ConditionOf<'Ready'> {
  return { status: 'False', reason: 'Refused', message };
}

/** Extracts the status fields from the backup's manifest, for `kubectl get`. */
function fieldsOf(object: string, manifest: Manifest): Partial<SnapshotStatus> {
  const { parts, startedAt, completedAt, keyId, keyFingerprint = keyId } = manifest;
  const times = parts.map(({ shardTimeMs }) => shardTimeMs);
  const { records, sizeBytes } = totalsOf(parts);
  return {
    manifest: object,
    ...(keyId && { encryptionKey: keyFingerprint }),
    sizeBytes,
    size: roundBytes(sizeBytes),
    keys: records,
    shards: parts.map(({ shard: name, index, sizeBytes: size }) => ({
      name,
      index,
      sizeBytes: size,
    })),
    cutSpreadMs: Math.max(0, ...times) - Math.min(...times, Math.max(0, ...times)),
    startedAt,
    completedAt,
  };
}
