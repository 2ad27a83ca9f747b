/** Runs the Snapshot controller on Kubernetes, where a backup job is a Job. */
import type { BackupLocation } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { backupJobName, FINALIZERS } from '#api/names.ts';
import { isRefusal } from '#kube/errors.ts';
import type { KubeObject, ObjectMeta } from '#kube/object.ts';
import { BackupJobs } from '#operator/controllers/backup-job/backup-jobs.ts';
import { needsOtherPod } from '#operator/controllers/backup-job/job-state.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { OperatorConfig } from '#operator/controllers/memorycluster/observed.ts';
import { CertificateStore } from '#operator/controllers/memorycluster/security/certificates.ts';
import { REFERENCED_SECRET_MS, secretText } from '#operator/controllers/secrets.ts';
import { ENCRYPTION_KEY } from '#control/resources/encryption-key.ts';
import { podHash, senderReference, taskHash } from '#control/resources/backup-job.ts';
import type { BackupJobRequest, PodInputs } from '#control/resources/backup-job.ts';
import {
  reconcileSnapshot,
  type SnapshotJob,
  type SnapshotPlatform,
} from '#control/snapshot/controller.ts';
import type { BackupJobState } from '#control/snapshot/job-state.ts';
import type { SnapshotPlan } from '#control/snapshot/plan.ts';
import { type JobInput, type ObservedSnapshot, SOON_MS } from '#control/snapshot/step.ts';
import { podSettingsOf, type SnapshotTask } from '#control/snapshot/task.ts';
import { noteBackup, restoreStatus } from './backup-note.ts';

const TASKS: readonly SnapshotTask[] = [
  'backup',
  'copy',
  'plan',
  'replay',
  'verify',
  'export',
  'remove',
];

export class SnapshotController implements SnapshotPlatform {
  readonly clusterDomain: string;
  readonly defaultLocation: BackupLocation | null;
  readonly #env: ControllerEnv;
  readonly #operator: OperatorConfig;
  readonly #backupJobs: BackupJobs;
  readonly #certificates: CertificateStore;

  constructor(env: ControllerEnv, operator: OperatorConfig) {
    this.clusterDomain = operator.clusterDomain;
    this.defaultLocation = operator.backups;
    this.#env = env;
    this.#operator = operator;
    this.#backupJobs = new BackupJobs(env);
    this.#certificates = new CertificateStore(env, operator.clusterDomain);
  }

  async reconcile(key: string): Promise<number | null> {
    const object = this.#env.caches.Snapshot.get(key);
    if (object === undefined) return null;
    return (await restoreStatus(this.#env.applier, object))
      ? SOON_MS
      : await reconcileSnapshot(this, object);
  }

  find(
    kind: 'MemoryCluster' | 'Snapshot',
    namespace: string,
    name: string,
  ): KubeObject | undefined {
    return this.#env.caches[kind].get(`${namespace}/${name}`);
  }

  /** A missing Secret is cached too, because hundreds of Snapshots may name it. */
  async readKeyFile(namespace: string, name: string): Promise<string> {
    const { secrets } = this.#env;
    const secret = await secrets.read(namespace, name, REFERENCED_SECRET_MS, REFERENCED_SECRET_MS);
    return secretText(secret, ENCRYPTION_KEY);
  }

  async readClaim(namespace: string, name: string): Promise<ObjectMeta | null> {
    return (
      (await this.#env.client.find('PersistentVolumeClaim', namespace, name))?.metadata ?? null
    );
  }

  async observeJob(object: KubeObject, task: SnapshotTask): Promise<SnapshotJob> {
    const { namespace = '' } = object.metadata;
    const found = await this.#backupJobs.observe(namespace, nameOf(object, task));
    return {
      state: found.job,
      start: (input, observed) => this.#startJob(object, observed, task, input),
      maintain: async (wanted, observed) => {
        if (found.repair !== undefined) await this.#backupJobs.repair(namespace, found.repair);
        if (wanted === null) return false;
        if (needsOtherPod(found, () => podHash(this.#podInputs(observed, wanted)))) return true;
        return (
          task === 'backup' && isCapturing(found.job) && found.taskHash !== taskHash(wanted.task)
        );
      },
    };
  }

  async deleteJobs(object: KubeObject, kept: SnapshotTask | null): Promise<void> {
    const { namespace = '' } = object.metadata;
    for (const task of TASKS) {
      const name = nameOf(object, task);
      if (task === kept || !this.#backupJobs.exists(namespace, name)) continue;
      await this.#backupJobs.delete(namespace, name);
    }
  }

  /** A write triggers another reconcile. */
  async setFinalizer(object: KubeObject, isNeeded: boolean): Promise<boolean> {
    const { finalizers: present = [], deletionTimestamp } = object.metadata;
    const { finalizers } = this.#env;
    const ours = FINALIZERS.objectStore;
    if (present.includes(ours) === isNeeded) return false;
    const others = present.filter((one) => one !== ours);
    // A live Snapshot loses the finalizer if its policy changes to Retain, which the library does not provide for.
    if (deletionTimestamp === undefined && !isNeeded)
      await finalizers.setFinalizers('Snapshot', object, others);
    else await finalizers.advanceFinalizer('Snapshot', object, ours);
    return true;
  }

  async report(object: KubeObject, { status, events }: SnapshotPlan): Promise<void> {
    const { applier } = this.#env;
    await applier.patchStatus(await noteBackup(applier, object, status), status);
    for (const event of events) await this.#env.recorder.record(object, event);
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
