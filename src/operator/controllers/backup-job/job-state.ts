/**
 * Derives the state of a backup job from its Job, its pods and the JSON reports that it prints. The job's own container
 * decides the result, because an injected sidecar can keep the pod and the Job running or make them fail. Pure.
 */
import { ANNOTATIONS, CONTAINERS } from '#api/names.ts';
import type { Report } from '#protocol/backup/task.ts';
import { fieldAt, isRecord, itemNamed, listAt, numberAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { BackupJobState } from '#control/snapshot/job-state.ts';

export interface ObservedBackupJob {
  readonly job: BackupJobState;
  /** The `taskHash` of the job's task; '' if there is no job. */
  readonly taskHash: string;
  /** The `podHash` of the job; absent if it has none. */
  readonly podHash?: string | undefined;
  /** Present if Kubernetes would not continue the job by itself. */
  readonly repair?: Repair;
}

/** Ends the pod as a failed attempt, so that the Job retries. */
export interface StopPod {
  readonly type: 'stop-pod';
  readonly pod: string;
  readonly uid: string;
  /** The error of the attempt. */
  readonly reason: string;
}

/** Deletes only the Job, so that its owner creates it again. The NetworkPolicy keeps applying to the old pod. */
export interface ReplaceJob {
  readonly type: 'replace-job';
  readonly job: string;
  readonly uid: string;
}

export type Repair = StopPod | ReplaceJob;

/** Returns true if the job has a problem that other pod settings, with the hash `wanted`, may solve. */
export function needsOtherPod(
  { job, podHash }: ObservedBackupJob,
  wanted: () => string | undefined,
): boolean {
  const hasProblem = job.state === 'failed' || (job.state === 'busy' && job.problem !== '');
  return hasProblem && podHash !== undefined && podHash !== (wanted() ?? podHash);
}

/** Returns how a Job ended, or null while it is running. */
export function endOf(
  job: KubeObject,
): { readonly well: boolean; readonly message: string; readonly at: string } | null {
  for (const condition of listAt(job, 'status', 'conditions')) {
    const type = stringAt(condition, 'type');
    if (stringAt(condition, 'status') !== 'True') continue;
    if (type !== 'Complete' && type !== 'Failed') continue;
    const message = stringAt(condition, 'message');
    const at = stringAt(condition, 'lastTransitionTime');
    return { well: type === 'Complete', message, at };
  }
  return null;
}

/** Returns the pods in `named` that `job` owns, newest first. */
export function podsOf(job: KubeObject, named: readonly KubeObject[]): readonly KubeObject[] {
  return named
    .filter((pod) => pod.metadata.ownerReferences?.some(({ uid }) => uid === job.metadata.uid))
    .toSorted((one, other) => (createdAt(one) > createdAt(other) ? -1 : 1));
}

function createdAt({ metadata }: KubeObject): string {
  return `${metadata.creationTimestamp ?? ''} ${metadata.name}`;
}

/** Returns the last complete report in a backup job's output, or null if there is none. */
export function lastReport(text: string): Report | null {
  for (const line of text.split('\n').toReversed()) {
    if (!line.startsWith('{')) continue;
    try {
      const report: unknown = JSON.parse(line);
      if (isRecord(report) && typeof report['type'] === 'string') return report as Report;
    } catch {
      // The start of a long line may be cut off, or its end may not be written yet.
    }
  }
  return null;
}

/** Returns the termination message of the pod's container. */
export function terminationMessage(pod: KubeObject): string {
  return stringAt(terminated(pod), 'message');
}

/** Describes why the container of `pod` failed; '' if it did not fail. */
export function failureOf(pod: KubeObject): string {
  const stopped = pod.metadata.annotations?.[ANNOTATIONS.stopped];
  if (stopped !== undefined) return stopped;
  const ended = terminated(pod);
  if (ended === undefined) {
    return stringAt(pod, 'status', 'message') || (hasEnded(pod) ? initFailure(pod) : '');
  }
  if (numberAt(ended, 'exitCode') === 0) return '';
  const output = terminationMessage(pod);
  const report = lastReport(output);
  if (report?.type === 'failed') return report.message;
  const how = `container ${exitOf(ended)}`;
  if (stringAt(ended, 'reason') === 'OOMKilled') {
    return `${how}; raise spec.backupPods.resources.limits.memory`;
  }
  const [last = ''] = output.trim().split('\n').slice(-1);
  return last === '' ? how : `${how}: ${last}`;
}

/** Describes the failure of an injected init container or native sidecar; '' if there is none, or it recovered. */
export function initFailure(pod: KubeObject): string {
  for (const container of listAt(pod, 'status', 'initContainerStatuses')) {
    if (fieldAt(container, 'started') === true) continue;
    const ended =
      fieldAt(container, 'state', 'terminated') ?? fieldAt(container, 'lastState', 'terminated');
    if (numberAt(ended, 'exitCode') === 0) continue;
    return `init container ${stringAt(container, 'name')} ${exitOf(ended)}`;
  }
  return '';
}

function exitOf(ended: unknown): string {
  return `terminated with ${stringAt(ended, 'reason')}, exit code ${numberAt(ended, 'exitCode')}`;
}

/** Returns the code of the error that the job's container reported, if any. */
export function failureCode(pod: KubeObject): string | undefined {
  const report = lastReport(terminationMessage(pod));
  return report?.type === 'failed' ? report.code : undefined;
}

/** Returns when the job's container ended, or else when the pod was created. RFC 3339. */
export function lastActivity(pod: KubeObject): string {
  return stringAt(terminated(pod), 'finishedAt') || (pod.metadata.creationTimestamp ?? '');
}

export function hasSucceeded(pod: KubeObject): boolean {
  return fieldAt(terminated(pod), 'exitCode') === 0;
}

/** Returns true if the job's container is running. The pod's phase also depends on its other containers. */
export function isRunning(pod: KubeObject): boolean {
  return !hasEnded(pod) && fieldAt(containerState(pod), 'running') !== undefined;
}

/** Returns true if all containers of the pod have ended. */
export function hasEnded(pod: KubeObject): boolean {
  return ['Succeeded', 'Failed'].includes(stringAt(pod, 'status', 'phase'));
}

/** Returns the repair that stops `pod`, unless it has ended or is already stopping. */
export function stopping(pod: KubeObject, reason: string): Pick<ObservedBackupJob, 'repair'> {
  const { name, uid = '', annotations, deletionTimestamp } = pod.metadata;
  const isStopping = (annotations?.[ANNOTATIONS.stopped] ?? deletionTimestamp) !== undefined;
  return isStopping || hasEnded(pod)
    ? {}
    : { repair: { type: 'stop-pod', pod: name, uid, reason } };
}

function terminated(pod: KubeObject): unknown {
  return fieldAt(containerState(pod), 'terminated');
}

function containerState(pod: KubeObject): unknown {
  return fieldAt(itemNamed(CONTAINERS.backupJob, pod, 'status', 'containerStatuses'), 'state');
}

/** Returns why a pending pod is not scheduled; '' if it is scheduled. */
export function unscheduled(pod: KubeObject): string {
  const condition = listAt(pod, 'status', 'conditions').find(
    (candidate) => stringAt(candidate, 'type') === 'PodScheduled',
  );
  return stringAt(condition, 'status') === 'False' ? stringAt(condition, 'message') : '';
}
