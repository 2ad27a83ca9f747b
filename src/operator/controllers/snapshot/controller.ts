/**
 * Reconciles one Snapshot. The result of a backup job is written to the status first, and the job is deleted only after
 * that status is read back. No result is lost and no task runs twice, even if the operator crashes.
 */
import { withDefaultLocation } from '#api/default-location.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { backupJobName, FINALIZERS } from '#api/names.ts';
import { isRefusal } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { stringAt } from '#kube/object.ts';
import { BackupJobs, NO_BACKUP_JOB } from '#operator/controllers/backup-job/backup-jobs.ts';
import { needsOtherPod } from '#operator/controllers/backup-job/job-state.ts';
import type { BackupJobState } from '#control/snapshot/job-state.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { OperatorConfig } from '#operator/controllers/memorycluster/observed.ts';
import { CertificateStore } from '#operator/controllers/memorycluster/security/certificates.ts';
import { podHash, senderReference, taskHash } from '#control/resources/backup-job.ts';
import type { BackupJobRequest, PodInputs } from '#control/resources/backup-job.ts';
import { planSnapshot } from '#control/snapshot/plan.ts';
import type { SnapshotPlan } from '#control/snapshot/plan.ts';
import type { ObservedSnapshot, JobInput } from '#control/snapshot/step.ts';
import { clusterNameOf, nextTask, podSettingsOf } from '#control/snapshot/task.ts';
import type { SnapshotTask } from '#control/snapshot/task.ts';

const TASKS: readonly SnapshotTask[] = [
  'backup',
  'copy',
  'plan',
  'replay',
  'verify',
  'export',
  'remove',
];

export class SnapshotController {
  readonly #env: ControllerEnv;
  readonly #operator: OperatorConfig;
  readonly #backupJobs: BackupJobs;
  readonly #certificates: CertificateStore;

  constructor(env: ControllerEnv, operator: OperatorConfig) {
    this.#env = env;
    this.#operator = operator;
    this.#backupJobs = new BackupJobs(env);
    this.#certificates = new CertificateStore(env, operator.clusterDomain);
  }

  async reconcile(key: string): Promise<number | null> {
    const object = this.#env.caches.Snapshot.get(key);
    if (object === undefined) return null;
    const { namespace = '' } = object.metadata;
    const snapshot = parsed('Snapshot', object);
    const task = snapshot.ok ? nextTask(snapshot.value) : null;
    const found =
      task === null
        ? NO_BACKUP_JOB
        : await this.#backupJobs.observe(namespace, nameOf(object, task));
    const { job, repair } = found;
    const observed = this.#observe(object, snapshot, job);
    const now = new Date().toISOString();
    let plan = planSnapshot(observed, now);
    if (plan.send !== null && task !== null) {
      // The finalizer must exist before there is any backup to delete.
      if (await this.#updateFinalizers(object, plan)) return null;
      const refusal = await this.#startJob(object, observed, task, plan.send);
      if (refusal !== '') plan = planSnapshot({ ...observed, refusal }, now);
    }
    if (await this.#updateFinalizers(object, plan)) return null;
    const { applier, recorder } = this.#env;
    await applier.patchStatus(object, plan.status);
    for (const event of plan.events) await recorder.record(object, event);
    if (repair !== undefined) await this.#backupJobs.repair(namespace, repair);
    const { send: wanted } = planSnapshot({ ...observed, backupJob: NO_BACKUP_JOB.job }, now);
    const isOutdated =
      wanted !== null &&
      (needsOtherPod(found, () => podHash(this.#podInputs(observed, wanted))) ||
        (task === 'backup' && isCapturing(job) && found.taskHash !== taskHash(wanted.task)));
    await this.#deleteFinishedJobs(object, plan.dismiss || isOutdated ? null : task);
    return plan.requeueAfterMs;
  }

  #observe(
    object: KubeObject,
    snapshot: ObservedSnapshot['snapshot'],
    backupJob: BackupJobState,
  ): ObservedSnapshot {
    const { caches } = this.#env;
    const { namespace = '', generation = 0 } = object.metadata;
    const original = caches.Snapshot.get(`${namespace}/${stringAt(object, 'spec', 'copyOf')}`);
    const source = original === undefined ? null : parsed('Snapshot', original);
    const clusterName = snapshot.ok ? clusterNameOf(snapshot.value, source) : '';
    const cluster = caches.MemoryCluster.get(`${namespace}/${clusterName}`);
    return {
      generation,
      snapshot,
      cluster:
        cluster === undefined
          ? null
          : withDefaultLocation(parsed('MemoryCluster', cluster), this.#operator.backups),
      source,
      clusterDomain: this.#operator.clusterDomain,
      backupJob,
      refusal: '',
    };
  }

  /** Writes the finalizers if they change, and returns true if so. The write triggers another reconcile. */
  async #updateFinalizers(object: KubeObject, plan: SnapshotPlan): Promise<boolean> {
    if (plan.finalizers === null) return false;
    const { finalizers } = this.#env;
    const ours = FINALIZERS.objectStore;
    // A live Snapshot loses the finalizer if its policy changes to Retain, which the library does not provide for.
    const isReleased =
      object.metadata.deletionTimestamp === undefined && !plan.finalizers.includes(ours);
    if (isReleased) await finalizers.setFinalizers('Snapshot', object, plan.finalizers);
    else await finalizers.advanceFinalizer('Snapshot', object, ours);
    return true;
  }

  /** Creates the backup job. Returns the API server's rejection message, or '' on success. */
  async #startJob(
    object: KubeObject,
    observed: ObservedSnapshot,
    task: SnapshotTask,
    jobInput: JobInput,
  ): Promise<string> {
    const { namespace = '' } = object.metadata;
    const of = observed.cluster?.ok === true ? observed.cluster.value : null;
    const visits = task === 'backup' && of !== null ? await this.#clusterAccess(of) : null;
    const request: BackupJobRequest = {
      name: nameOf(object, task),
      namespace,
      sender: senderReference('Snapshot', object.metadata),
      ...jobInput,
      ...this.#podInputs(observed, jobInput),
      visits,
      userId: this.#operator.userId,
    };
    try {
      await this.#backupJobs.create(request);
      return '';
    } catch (error) {
      if (isRefusal(error)) return error.message;
      throw error;
    }
  }

  #podInputs(observed: ObservedSnapshot, jobInput: JobInput): PodInputs {
    const of = observed.cluster?.ok === true ? observed.cluster.value : null;
    return {
      ...jobInput,
      image: of?.spec.image || this.#operator.image || (of?.status?.effective?.image ?? ''),
      settings: podSettingsOf(observed),
    };
  }

  async #clusterAccess({ metadata }: MemoryCluster): Promise<BackupJobRequest['visits']> {
    const { name, namespace = '', uid = '' } = metadata;
    const identity = await this.#certificates.backupJobIdentity({ name, namespace, uid });
    if (identity === null) throw new Error(`cluster ${name} has no peer CA`);
    return { cluster: name, identity };
  }

  /**
   * Deletes the backup jobs that are no longer needed.
   *
   * @param busy the task in progress, whose job is kept
   */
  async #deleteFinishedJobs(object: KubeObject, busy: SnapshotTask | null): Promise<void> {
    const { namespace = '' } = object.metadata;
    for (const task of TASKS) {
      const name = nameOf(object, task);
      if (task === busy || !this.#backupJobs.exists(namespace, name)) continue;
      await this.#backupJobs.delete(namespace, name);
    }
  }
}

/**
 * Returns true if the job has no problem and has not captured the shards yet. Its task must then name the current
 * shards, slots and members, which may have changed while a problem delayed the job.
 */
function isCapturing(job: BackupJobState): boolean {
  return job.state === 'busy' && job.problem === '' && job.percentage === null;
}

function nameOf({ metadata }: KubeObject, task: SnapshotTask): string {
  return backupJobName(metadata.name, task, metadata.uid ?? '');
}
