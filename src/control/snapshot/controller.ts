/**
 * Reconciles one Snapshot on either platform. The result of a backup job is written to the status first, and the job is
 * deleted only after that status is read back. No result is lost, even if the control plane crashes.
 */
import type { BackupLocation } from '#api/backups.ts';
import { withDefaultLocation } from '#api/default-location.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { type KubeObject, stringAt, type ObjectMeta } from '#kube/object.ts';
import { fingerprintsIn } from '#protocol/auth/key-fingerprint.ts';
import { keySecretOf } from './encryption-key.ts';
import type { BackupJobState } from './job-state.ts';
import { planSnapshot, type SnapshotPlan } from './plan.ts';
import type { JobInput, ObservedSnapshot } from './step.ts';
import { clusterNameOf, nextTask, type SnapshotTask } from './task.ts';
import { backupClaimOf } from './volume.ts';

/** The backup job of one task of a Snapshot, which may not exist yet. */
export interface SnapshotJob {
  readonly state: BackupJobState;
  /** Resolves to the reason why the platform refuses the job, or ''. */
  start(input: JobInput, observed: ObservedSnapshot): Promise<string>;
  /**
   * Repairs a job that would not continue by itself. Resolves to true if the job must be replaced.
   * @param wanted the input that a new job would get; null if none would start.
   */
  maintain?(wanted: JobInput | null, observed: ObservedSnapshot): Promise<boolean>;
}

export interface SnapshotPlatform {
  readonly clusterDomain: string;
  /** The backup location of clusters that set none. */
  readonly defaultLocation: BackupLocation | null;
  find(kind: 'MemoryCluster' | 'Snapshot', namespace: string, name: string): KubeObject | undefined;
  /** Returns the value of {@link ObservedSnapshot.unavailable}. */
  whyUnavailable?(cluster: string): string;
  /** Resolves to the key file in an encryption Secret; '' if either is missing. */
  readKeyFile(namespace: string, secret: string): Promise<string>;
  /** Resolves to null if the claim does not exist. */
  readClaim?(namespace: string, name: string): Promise<ObjectMeta | null>;
  observeJob(snapshot: KubeObject, task: SnapshotTask): Promise<SnapshotJob>;
  /** Deletes the Snapshot's jobs, except that of the task `kept`. */
  deleteJobs(snapshot: KubeObject, kept: SnapshotTask | null): Promise<void>;
  /** Resolves to true if the object has changed or is gone, which ends the reconcile. */
  setFinalizer(snapshot: KubeObject, isNeeded: boolean): Promise<boolean>;
  /** Writes the status and records the Events. */
  report(snapshot: KubeObject, plan: SnapshotPlan): Promise<void>;
}

const ABSENT: BackupJobState = { state: 'absent' };
/** Fields of a newer CRD are ignored. */
const LENIENT = { unknownFields: 'ignore' } as const;

/** Resolves to the delay until the next reconcile; null if only a change of the object requires one. */
export async function reconcileSnapshot(
  platform: SnapshotPlatform,
  object: KubeObject,
): Promise<number | null> {
  const snapshot = parseManifest('Snapshot', object, LENIENT);
  const task = snapshot.ok ? nextTask(snapshot.value) : null;
  const job = task === null ? null : await platform.observeJob(object, task);
  const { namespace = '' } = object.metadata;
  const secret = snapshot.ok ? keySecretOf(snapshot.value) : '';
  const claim = snapshot.ok ? backupClaimOf(snapshot.value) : '';
  const observed = {
    ...(claim !== '' &&
      platform.readClaim && { claim: await platform.readClaim(namespace, claim) }),
    ...(secret !== '' && { keys: fingerprintsIn(await platform.readKeyFile(namespace, secret)) }),
    ...observe(platform, object, snapshot, job?.state ?? ABSENT),
  };
  const now = new Date().toISOString();
  let plan = planSnapshot(observed, now);
  // The finalizer must exist before there is any backup to delete.
  if (await updateFinalizer(platform, object, plan)) return null;
  if (job !== null && plan.send !== null) {
    const refusal = await job.start(plan.send, observed);
    if (refusal !== '') plan = planSnapshot({ ...observed, refusal }, now);
    if (await updateFinalizer(platform, object, plan)) return null;
  }
  await platform.report(object, plan);
  const { send: wanted } = planSnapshot({ ...observed, backupJob: ABSENT }, now);
  const isOutdated = (await job?.maintain?.(wanted, observed)) ?? false;
  await platform.deleteJobs(object, plan.dismiss || isOutdated ? null : task);
  return plan.requeueAfterMs;
}

async function updateFinalizer(
  platform: SnapshotPlatform,
  object: KubeObject,
  { needsFinalizer }: SnapshotPlan,
): Promise<boolean> {
  return needsFinalizer !== null && (await platform.setFinalizer(object, needsFinalizer));
}

function observe(
  platform: SnapshotPlatform,
  object: KubeObject,
  snapshot: ObservedSnapshot['snapshot'],
  backupJob: BackupJobState,
): ObservedSnapshot {
  const { namespace = '', generation = 0 } = object.metadata;
  const original = platform.find('Snapshot', namespace, stringAt(object, 'spec', 'copyOf'));
  const source = original === undefined ? null : parseManifest('Snapshot', original, LENIENT);
  const clusterName = snapshot.ok ? clusterNameOf(snapshot.value, source) : '';
  const found = platform.find('MemoryCluster', namespace, clusterName);
  const cluster = found && parseManifest('MemoryCluster', found, LENIENT);
  return {
    generation,
    snapshot,
    cluster: cluster === undefined ? null : withDefaultLocation(cluster, platform.defaultLocation),
    source,
    clusterDomain: platform.clusterDomain,
    unavailable: platform.whyUnavailable?.(clusterName) ?? '',
    backupJob,
    refusal: '',
  };
}
