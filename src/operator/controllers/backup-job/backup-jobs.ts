/**
 * Creates, observes and deletes the Kubernetes objects of backup jobs. Every object is looked up by name, so the
 * operator can resume after a crash at any point.
 */
import { ANNOTATIONS, CONTAINERS, LABELS } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import { PATCH } from '#kube/client.ts';
import { isConflict, isNotFound, isRefusal } from '#kube/errors.ts';
import { pathOf } from '#kube/kinds.ts';
import { fieldAt, type KubeObject, stringAt } from '#kube/object.ts';
import { Warnings } from '#kube/warnings.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import {
  containerFailure,
  MOUNTED_MS,
  SETTLED_MS,
} from '#operator/controllers/memorycluster/status/pod-failures.ts';
import { backupJobObjects } from '#control/resources/backup-job.ts';
import type { BackupJobRequest } from '#control/resources/backup-job.ts';
import {
  endOf,
  failureCode,
  failureOf,
  hasEnded,
  hasSucceeded,
  initFailure,
  isRunning,
  lastActivity,
  lastReport,
  terminationMessage,
  podsOf,
  stopping,
  unscheduled,
} from './job-state.ts';
import { isRefusedTarget } from '#control/snapshot/job-state.ts';
import type { ObservedBackupJob, Repair, StopPod } from './job-state.ts';
import type { Result } from '#control/snapshot/job-state.ts';
import { REFERENCED_SECRET_MS } from '#operator/controllers/secrets.ts';
import { whyLost } from './lost-pod.ts';
import { NO_PROGRESS_MS, ProgressTracker, STOP_AFTER_MS } from './progress-tracker.ts';

/** Longer than the Job waits between two attempts. */
const BACKOFF_MS = 120_000;
/** Number of log lines to fetch. A long last line is stored in pieces, and each piece counts as one line. */
const TAIL_LINES = 200;

export const NO_BACKUP_JOB: ObservedBackupJob = { job: { state: 'absent' }, taskHash: '' };

type Finding = Pick<ObservedBackupJob, 'job' | 'repair'>;

export class BackupJobs {
  readonly #env: ControllerEnv;
  readonly #warnings: Warnings;
  readonly #progress: ProgressTracker;
  readonly #nowMs: () => number;
  /** The keys of observed Jobs that have lost their NetworkPolicy. No cache shows that they exist. */
  readonly #withoutPolicy = new Set<string>();

  constructor(env: ControllerEnv, nowMs: () => number = Date.now) {
    this.#env = env;
    this.#nowMs = nowMs;
    this.#progress = new ProgressTracker((key) => env.caches.Pod.get(key) !== undefined);
    this.#warnings = new Warnings(env.client, nowMs);
  }

  async observe(namespace: string, name: string): Promise<ObservedBackupJob> {
    const job = await this.#env.client.find('Job', namespace, name);
    this.#withoutPolicy.delete(`${namespace}/${name}`);
    if (job === undefined || job.metadata.deletionTimestamp !== undefined) return NO_BACKUP_JOB;
    if (!this.#hasPolicy(namespace, name)) this.#withoutPolicy.add(`${namespace}/${name}`);
    const { [ANNOTATIONS.specHash]: taskHash = '', [ANNOTATIONS.podHash]: podHash } =
      job.metadata.annotations ?? {};
    return { ...(await this.#stateOf(job, namespace, name)), taskHash, podHash };
  }

  async #stateOf(job: KubeObject, namespace: string, name: string): Promise<Finding> {
    const named = this.#env.caches.Pod.by(INDEX.backupJob, `${namespace}/${name}`);
    const pods = podsOf(job, named);
    const end = endOf(job);
    if (end?.well === true || pods.some(hasSucceeded)) {
      const result = await this.#resultOf(pods);
      return { job: result === null ? { state: 'speechless' } : { state: 'done', result } };
    }
    const pod = pods.find((one) => failureOf(one) !== '');
    if (end === null) {
      const running = await this.#runningState(job, pods);
      const code = pod && failureCode(pod);
      if (pod === undefined || !isRefusedTarget(code)) return running;
      // The user should not wait minutes for the remaining attempts, which help only if the archive lags.
      const refusal = { code, message: failureOf(pod), endedAt: lastActivity(pod) };
      return { ...running, job: { state: 'failed', ...refusal, isRetried: true } };
    }
    const error =
      pod === undefined
        ? { message: end.message }
        : { message: failureOf(pod), code: failureCode(pod) };
    return { job: { state: 'failed', ...error, endedAt: end.at } };
  }

  /** Creates the job's missing objects. Rejects with the API server's error if an object is refused. */
  async create(request: BackupJobRequest): Promise<void> {
    const { applier, client, secrets, log } = this.#env;
    const ours = ownedBy(request.sender.uid);
    for (const object of backupJobObjects({ ...request, storeEgress: this.#env.backupEgress })) {
      if (object.kind === 'Job') {
        try {
          await client.create(object, 'holdfast-operator');
          log.info({ courier: request.name, namespace: request.namespace }, 'backup job created');
        } catch (error) {
          if (!isConflict(error)) throw error;
        }
      } else {
        const { object: written } = await applier.apply(object, undefined, ours);
        if (object.kind === 'Secret') secrets.wrote(written);
      }
    }
  }

  async repair(namespace: string, repair: Repair): Promise<void> {
    try {
      if (repair.type === 'stop-pod') await this.#stopPod(namespace, repair);
      else await this.#env.client.delete('Job', namespace, repair.job, repair.uid);
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }

  /** An expired deadline stops every container and, unlike a deletion, keeps the pod's status and log. */
  async #stopPod(namespace: string, { pod, uid, reason }: StopPod): Promise<void> {
    const { client } = this.#env;
    const metadata = { uid, annotations: { [ANNOTATIONS.stopped]: reason } };
    try {
      await client.request({
        method: 'PATCH',
        path: pathOf('Pod', namespace, pod),
        contentType: PATCH.merge,
        body: { metadata, spec: { activeDeadlineSeconds: 1 } },
      });
    } catch (error) {
      if (!isRefusal(error)) throw error;
      await client.delete('Pod', namespace, pod, uid);
    }
  }

  /** Returns true if any object of the backup job `name` exists. */
  exists(namespace: string, name: string): boolean {
    // The NetworkPolicy is created before the Job and deleted after it.
    return this.#hasPolicy(namespace, name) || this.#withoutPolicy.has(`${namespace}/${name}`);
  }

  #hasPolicy(namespace: string, name: string): boolean {
    return this.#env.caches.NetworkPolicy.get(`${namespace}/${name}`) !== undefined;
  }

  /** Deletes the objects of the backup job `name`. An object of that name that the operator did not create stays. */
  async delete(namespace: string, name: string): Promise<void> {
    const { client, secrets } = this.#env;
    for (const kind of ['Job', 'Secret', 'NetworkPolicy'] as const) {
      try {
        const object = await client.get(kind, namespace, name);
        // Unlike a Job's own labels, those of its pod template are immutable.
        const labelled = kind === 'Job' ? fieldAt(object, 'spec', 'template') : object;
        if (stringAt(labelled, 'metadata', 'labels', LABELS.backupJob) !== name) continue;
        await client.delete(kind, namespace, name, object.metadata.uid);
      } catch (error) {
        if (!isNotFound(error)) throw error;
      }
    }
    secrets.forget(namespace, name);
    this.#withoutPolicy.delete(`${namespace}/${name}`);
  }

  async #runningState(job: KubeObject, pods: readonly KubeObject[]): Promise<Finding> {
    const [pod, before] = pods;
    if (pod === undefined || hasEnded(pod)) return this.#withoutPod(job, pod);
    const lost =
      (await whyLost(this.#env.client, pod, this.#nowMs())) ||
      (await this.#whyIncomplete(job, pod));
    if (lost !== '') {
      const { name, uid = '' } = job.metadata;
      return { ...waiting(lost), repair: { type: 'replace-job', job: name, uid } };
    }
    if (isRunning(pod)) return this.#progressOf(pod);
    const failure = failureOf(pod);
    if (failure !== '') return { ...waiting(failure), ...stopping(pod, failure) };
    const problem =
      (await this.#pendingReason(pod)) || (before === undefined ? '' : failureOf(before));
    return problem === '' ? this.#starting(pod) : waiting(problem);
  }

  /** A pod cannot start without its Secret, and may not reach the members or the store without its NetworkPolicy. */
  async #whyIncomplete({ metadata }: KubeObject, pod: KubeObject): Promise<string> {
    const { namespace = '', name, creationTimestamp } = metadata;
    if (
      stringAt(pod, 'status', 'phase') !== 'Pending' ||
      this.#ageMs(creationTimestamp) < MOUNTED_MS
    )
      return '';
    if (!this.#hasPolicy(namespace, name)) return `NetworkPolicy ${name} was deleted`;
    const secret = await this.#env.secrets.read(namespace, name, REFERENCED_SECRET_MS);
    return secret === null ? `Secret ${name} was deleted` : '';
  }

  /**
   * Only the Job's Events explain why the API server refuses its pod.
   *
   * @param last the pod of the last attempt, which has ended
   */
  async #withoutPod(job: KubeObject, last: KubeObject | undefined): Promise<Finding> {
    const { namespace = '', name, creationTimestamp } = job.metadata;
    const isOverdue =
      last === undefined
        ? this.#ageMs(creationTimestamp) >= SETTLED_MS
        : this.#ageMs(lastActivity(last)) >= BACKOFF_MS;
    const refusal = isOverdue ? await this.#warnings.about('Job', namespace, name) : '';
    if (refusal !== '') return waiting(refusal, 'Refused');
    const failure = last === undefined ? '' : failureOf(last);
    return failure === '' ? this.#starting(job) : waiting(failure);
  }

  /** Returns the state of a Job or pod that has not started, for no known reason. */
  #starting({ kind, metadata }: KubeObject): Finding {
    if (this.#ageMs(metadata.creationTimestamp) < NO_PROGRESS_MS) return waiting('');
    const problem = `${kind} ${metadata.name} has not started within ${NO_PROGRESS_MS / 60_000} minutes`;
    return waiting(problem, 'NoProgress');
  }

  #ageMs(since: string | undefined): number {
    return since === undefined ? 0 : this.#nowMs() - Date.parse(since);
  }

  async #progressOf(pod: KubeObject): Promise<Finding> {
    const line = await this.#log(pod, 1);
    const { idleMs, percentage } = this.#progress.record(pod, line ?? '', this.#nowMs());
    if (idleMs < NO_PROGRESS_MS) return { job: { state: 'busy', percentage, problem: '' } };
    const silent = (ms: number): string =>
      `pod ${pod.metadata.name} has reported no progress for ${ms / 60_000} minutes`;
    const problem = `${silent(NO_PROGRESS_MS)}${line === null ? ': its log cannot be read' : ''}`;
    // A job whose log cannot be read may be making progress.
    const isStuck = line !== null && idleMs >= STOP_AFTER_MS;
    return {
      job: { state: 'busy', percentage, problem, reason: 'NoProgress' },
      ...(isStuck ? stopping(pod, silent(STOP_AFTER_MS)) : {}),
    };
  }

  async #pendingReason(pod: KubeObject): Promise<string> {
    const refused = containerFailure(pod, CONTAINERS.backupJob)?.message ?? initFailure(pod);
    if (refused !== '') return refused;
    const { namespace = '', name, creationTimestamp } = pod.metadata;
    const ageMs = this.#ageMs(creationTimestamp);
    if (ageMs < SETTLED_MS) return '';
    const noNode = unscheduled(pod);
    if (noNode !== '') return `pod ${name} cannot be scheduled: ${noNode}`;
    return ageMs < MOUNTED_MS ? '' : this.#warnings.about('Pod', namespace, name);
  }

  async #resultOf(pods: readonly KubeObject[]): Promise<Result | null> {
    for (const pod of pods) {
      // Kubernetes keeps only 4 KiB of a termination message, and the manifest of a large cluster is longer.
      const report =
        lastReport(terminationMessage(pod)) ?? lastReport((await this.#log(pod, TAIL_LINES)) ?? '');
      if (report !== null && report.type !== 'progress' && report.type !== 'failed') return report;
    }
    return null;
  }

  /** Returns the tail of the pod's log, or null if it cannot be read: the pod or its node may be gone. */
  async #log({ metadata }: KubeObject, lines: number): Promise<string | null> {
    try {
      return await this.#env.client.log(
        metadata.namespace ?? '',
        metadata.name,
        CONTAINERS.backupJob,
        lines,
      );
    } catch (error) {
      const { log } = this.#env;
      log.debug({ pod: metadata.name, error: String(error) }, 'cannot read pod log');
      return null;
    }
  }
}

function waiting(problem: string, reason?: 'NoProgress' | 'Refused'): Finding {
  return { job: { state: 'busy', percentage: null, problem, ...(reason && { reason }) } };
}
