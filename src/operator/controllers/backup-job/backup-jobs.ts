/**
 * Creates, observes and deletes the Kubernetes objects of backup jobs. Every object is looked up by name, so the
 * operator can resume after a crash at any point.
 */
import { ANNOTATIONS, CONTAINERS, LABELS } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import { PATCH } from '#kube/client.ts';
import { isConflict, isNotFound, isRefusal } from '#kube/errors.ts';
import { pathOf } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import { Warnings } from '#kube/warnings.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { containerFailure } from '#operator/controllers/memorycluster/status/pod-failures.ts';
import { backupJobObjects } from '#operator/resources/backup-job.ts';
import type { BackupJobRequest } from '#operator/resources/backup-job.ts';
import {
  endOf,
  failureOf,
  hasSucceeded,
  isRunning,
  lastReport,
  terminationMessage,
  podsOf,
  stopping,
  unscheduled,
} from './job-state.ts';
import type { ObservedBackupJob, Repair, Result, StopPod } from './job-state.ts';
import { whyLost } from './lost-pod.ts';
import { NO_PROGRESS_MS, ProgressTracker, STOP_AFTER_MS } from './progress-tracker.ts';

/** A pod that is pending for longer than this is checked for a cause. */
const SETTLED_MS = 10_000;
/** Number of log lines to fetch. A long last line is stored in pieces, and each piece counts as one line. */
const TAIL_LINES = 200;

export const NO_BACKUP_JOB: ObservedBackupJob = { job: { state: 'absent' }, taskHash: '' };

type Finding = Pick<ObservedBackupJob, 'job' | 'repair'>;

export class BackupJobs {
  readonly #env: ControllerEnv;
  readonly #warnings: Warnings;
  readonly #progress: ProgressTracker;
  readonly #nowMs: () => number;

  constructor(env: ControllerEnv, nowMs: () => number = Date.now) {
    this.#env = env;
    this.#nowMs = nowMs;
    this.#progress = new ProgressTracker((key) => env.caches.Pod.get(key) !== undefined);
    this.#warnings = new Warnings(env.client, nowMs);
  }

  async observe(namespace: string, name: string): Promise<ObservedBackupJob> {
    const job = await this.#find(namespace, name);
    if (job === null || job.metadata.deletionTimestamp !== undefined) return NO_BACKUP_JOB;
    const taskHash = job.metadata.annotations?.[ANNOTATIONS.specHash] ?? '';
    return { ...(await this.#stateOf(job, namespace, name)), taskHash };
  }

  async #stateOf(job: KubeObject, namespace: string, name: string): Promise<Finding> {
    const named = this.#env.caches.Pod.by(INDEX.backupJob, `${namespace}/${name}`);
    const pods = podsOf(job, named);
    const end = endOf(job);
    if (end?.well === true || pods.some(hasSucceeded)) {
      const result = await this.#resultOf(pods);
      return { job: result === null ? { state: 'speechless' } : { state: 'done', result } };
    }
    if (end === null) return this.#runningState(job, pods);
    const [failure = end.message] = pods.map(failureOf).filter((message) => message !== '');
    return { job: { state: 'failed', message: failure, endedAt: end.at } };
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
    return this.#env.caches.NetworkPolicy.get(`${namespace}/${name}`) !== undefined;
  }

  /** Deletes the objects of the backup job `name`. An object of that name that the operator did not create stays. */
  async delete(namespace: string, name: string): Promise<void> {
    const { client, secrets } = this.#env;
    for (const kind of ['Job', 'Secret', 'NetworkPolicy'] as const) {
      try {
        const { labels, uid } = (await client.get(kind, namespace, name)).metadata;
        if (labels?.[LABELS.backupJob] !== name) continue;
        await client.delete(kind, namespace, name, uid);
      } catch (error) {
        if (!isNotFound(error)) throw error;
      }
    }
    secrets.forget(namespace, name);
  }

  async #find(namespace: string, name: string): Promise<KubeObject | null> {
    try {
      return await this.#env.client.get('Job', namespace, name);
    } catch (error) {
      if (isNotFound(error)) return null;
      throw error;
    }
  }

  async #runningState(job: KubeObject, pods: readonly KubeObject[]): Promise<Finding> {
    const [pod, before] = pods;
    if (pod === undefined) return waiting('');
    const lost = await whyLost(this.#env.client, pod, this.#nowMs());
    if (lost !== '') {
      const { name, uid = '' } = job.metadata;
      return { ...waiting(lost), repair: { type: 'replace-job', job: name, uid } };
    }
    if (isRunning(pod)) return this.#progressOf(pod);
    const failure = failureOf(pod);
    if (failure !== '') return { ...waiting(failure), ...stopping(pod, failure) };
    return waiting(
      (await this.#pendingReason(pod)) || (before === undefined ? '' : failureOf(before)),
    );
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
    const refused = containerFailure(pod, CONTAINERS.backupJob)?.message ?? '';
    if (refused !== '') return refused;
    const sinceMs = Date.parse(pod.metadata.creationTimestamp ?? '');
    if (!(this.#nowMs() - sinceMs >= SETTLED_MS)) return '';
    const { namespace = '', name } = pod.metadata;
    return unscheduled(pod) || (await this.#warnings.about('Pod', namespace, name));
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

function waiting(problem: string): Finding {
  return { job: { state: 'busy', percentage: null, problem } };
}
