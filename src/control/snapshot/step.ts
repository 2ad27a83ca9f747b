/**
 * Defines the input and output of the functions that plan one step of a Snapshot's current task, and their requeue
 * delays.
 */
import type { ConditionIntent } from '#api/conditions/conditions.ts';
import type { SNAPSHOT_CONDITIONS } from '#api/conditions/snapshot.ts';
import type { MemoryCluster, Snapshot } from '#api/kinds.ts';
import type { Parsed } from '#api/schema/parse.ts';
import type { SnapshotStatus } from '#api/snapshot.ts';
import type { BackupJobState } from './job-state.ts';
import type { BackupJobRequest } from '#control/resources/backup-job.ts';
import type { ObjectMeta } from '#kube/object.ts';

export interface ObservedSnapshot {
  readonly generation: number;
  readonly snapshot: Parsed<Snapshot>;
  /** null if the cluster does not exist. */
  readonly cluster: Parsed<MemoryCluster> | null;
  /** The Snapshot that `copyOf` names; null if the field is empty or the Snapshot does not exist. */
  readonly source: Parsed<Snapshot> | null;
  readonly clusterDomain: string;
  /** Why the platform cannot back up the cluster's members now, as text that follows its name. */
  readonly unavailable?: string;
  /** The fingerprints of the keys in the Secret of a complete, encrypted backup; otherwise absent. */
  readonly keys?: readonly string[];
  /** The claim that has a complete backup; null if it is missing, and absent if there is none to check. */
  readonly claim?: ObjectMeta | null;
  /** The state of the backup job for the task that `nextTask` returns. */
  readonly backupJob: BackupJobState;
  /** Why the API server rejected the job's objects; '' if it accepted them or none were sent. */
  readonly refusal: string;
}

export type Intent = ConditionIntent<typeof SNAPSHOT_CONDITIONS>;
export type ConditionOf<T extends Intent['type']> = Omit<
  Extract<Intent, { readonly type: T }>,
  'type'
>;

export type JobInput = Pick<
  BackupJobRequest,
  'task' | 'backups' | 'source' | 'heldBytes' | 'tierVolume'
>;

export interface Step {
  readonly ready: ConditionOf<'Ready'>;
  readonly verified?: ConditionOf<'Verified'>;
  readonly exported?: ConditionOf<'Exported'>;
  readonly fields?: Partial<SnapshotStatus>;
  readonly send?: JobInput | null;
  readonly dismiss?: boolean;
  readonly requeueAfterMs?: number;
}

/** Requeue delay for deleting a finished backup job. */
export const SOON_MS = 300;
export const BUSY_MS = 2000;
export const REFUSED_MS = 30_000;

export const COMPLETE: ConditionOf<'Ready'> = {
  status: 'True',
  reason: 'Complete',
  message: 'the backup is complete',
};

type ProblemReason = 'Retrying' | 'NoProgress' | 'Refused';

/** Returns the condition for a backup job that has a problem. */
export function retrying(
  message: string,
  reason: ProblemReason = 'Retrying',
): { status: 'False'; reason: ProblemReason; message: string } {
  return { status: 'False', reason, message };
}
