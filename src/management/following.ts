/**
 * Requests the promotion or demotion of a cluster. A caller that stops waiting withdraws its request, because an
 * operator that returns later must not change the cluster's role unexpectedly.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type FENCE, type FORCE, type NO_FENCE, REQUEST_TIMEOUT_MS } from '#api/follow/status.ts';
import { errorMessage, isConflict } from '#kube/errors.ts';
import { type KubeObject, numberAt, stringAt } from '#kube/object.ts';
import {
  followView,
  type FollowView,
  isFollowing,
  PHASE_DESCRIPTIONS,
} from '#management/model/following.ts';
import { ManagementError } from './errors.ts';
import { findCluster, type Clusters } from './kube.ts';
import { annotate, findRun, isRequested, type OperationRequest } from './operations.ts';

/** Applications cannot write while the caller waits. */
const POLL_INTERVAL_MS = 100;
const RESULT_TIMEOUT_MS = 2 * REQUEST_TIMEOUT_MS;
const UNFENCE_TIMEOUT_MS = 15_000;

/** An omitted field keeps its value in `spec.follow.archive`. */
export interface Standby {
  readonly clusterName?: string;
  readonly clusterId?: string;
}

/** Throws unless the cluster has data from a source. It may already be promoted. */
export function checkPromotion(cluster: KubeObject): FollowView {
  const { name } = cluster.metadata;
  const follow = followView(cluster);
  if (follow === null)
    throw new ManagementError('invalid-state', `${name} does not follow another database`, name);
  if (follow.phase === 'checking' || follow.phase === 'copying') {
    const message = `${name} cannot be promoted while it is ${PHASE_DESCRIPTIONS[follow.phase]}`;
    throw new ManagementError('invalid-state', message, name);
  }
  return follow;
}

export function requestPromotion(
  kube: Clusters,
  cluster: KubeObject,
  argument: '' | typeof FENCE | typeof NO_FENCE | typeof FORCE,
): Promise<OperationRequest> {
  return annotate(kube, cluster, 'promote', argument);
}

/** Waits for the removal of the fence after a failed promotion. Returns the last known state. */
export async function waitForUnfence(kube: Clusters, name: string): Promise<FollowView | null> {
  const untilMs = performance.now() + UNFENCE_TIMEOUT_MS;
  for (;;) {
    const follow = followView(await findCluster(kube, name));
    // The status has the request until the controller has noticed its withdrawal.
    const isSettled = follow?.fence === undefined && follow?.request === undefined;
    if (isSettled || follow?.promotion !== undefined || performance.now() >= untilMs) return follow;
    await sleep(POLL_INTERVAL_MS);
  }
}

/** Validates a demotion, and returns the standby that takes over. */
export function checkDemotion(cluster: KubeObject, standby: Standby): Required<Standby> {
  const { name } = cluster.metadata;
  if (isFollowing(followView(cluster)))
    throw new ManagementError('invalid-state', `${name} already follows another database`, name);
  if (numberAt(cluster, 'spec', 'pointInTimeRecovery', 'retentionDays') === 0) {
    const message = `${name} has no log archive that a standby could follow: set spec.pointInTimeRecovery`;
    throw new ManagementError('invalid-state', message);
  }
  const current = (field: string): string => stringAt(cluster, 'spec', 'follow', 'archive', field);
  const { clusterName = current('clusterName') } = standby;
  if (clusterName === '') {
    const message = `the standby of ${name} is unknown: name it, or set spec.follow.archive`;
    throw new ManagementError('invalid-argument', message);
  }
  const knownId = clusterName === current('clusterName') ? current('clusterId') : '';
  return { clusterName, clusterId: standby.clusterId ?? knownId };
}

/** Stores the standby and the request in one change. The standby replaces the Redis source of a past migration. */
export function requestDemotion(
  kube: Clusters,
  cluster: KubeObject,
  archive: Required<Standby>,
): Promise<OperationRequest> {
  return annotate(kube, cluster, 'demote', '', { follow: { redis: null, archive } });
}

/**
 * Waits for a promotion or demotion, and throws unless it succeeds. Returns the resulting state.
 *
 * @param onProgress receives each new reason for waiting.
 */
export async function waitForRoleChange(
  kube: Clusters,
  request: OperationRequest,
  onProgress: (text: string) => void,
  interrupted: AbortSignal,
): Promise<FollowView> {
  const untilMs = performance.now() + RESULT_TIMEOUT_MS;
  let reported = '';
  for (;;) {
    const isOver = interrupted.aborted || performance.now() >= untilMs;
    try {
      const cluster = await findCluster(kube, request.cluster);
      const result = resultOf(cluster, request);
      if (result !== null) return result;
      if (isOver) throw await withdraw(kube, cluster, request);
      const waitingFor = followView(cluster)?.request?.waitingFor ?? reported;
      if (waitingFor !== reported) onProgress(waitingFor);
      reported = waitingFor;
    } catch (error) {
      if (error instanceof ManagementError) throw error;
      if (isOver && !isConflict(error)) throw unknownOutcome(request, error);
    }
    await sleep(POLL_INTERVAL_MS);
  }
}

/** Returns null while the request is pending. */
function resultOf(cluster: KubeObject, request: OperationRequest): FollowView | null {
  const result = stringAt(findRun(cluster, request), 'result');
  if (result === 'Done') return followView(cluster);
  if (result === '' && isRequested(cluster, request)) return null;
  const message =
    result === ''
      ? `the ${request.name} request was removed or replaced`
      : `cannot ${request.name} ${request.cluster}: ${result.replace(/^Refused: /, '')}`;
  throw new ManagementError('failed', message, request.cluster);
}

/** Removes the request unless it has begun, and returns the error that reports the outcome. */
async function withdraw(
  { client, namespace }: Clusters,
  object: KubeObject,
  { cluster, name }: OperationRequest,
): Promise<ManagementError> {
  const follow = followView(object);
  if (follow?.phase === (name === 'promote' ? 'promoting' : 'demoting')) {
    const message = `${cluster} is still ${PHASE_DESCRIPTIONS[follow.phase]}, and the operation continues`;
    return new ManagementError('timeout', message, cluster);
  }
  const { resourceVersion } = object.metadata;
  await client.merge('MemoryCluster', namespace, cluster, {
    metadata: { resourceVersion, annotations: { [`holdfast.dev/${name}`]: null } },
  });
  const cause =
    follow?.request === undefined
      ? 'the operator has not responded'
      : (follow.request.waitingFor ?? 'its first check had not finished');
  return new ManagementError('timeout', `the ${name} request was withdrawn: ${cause}`, cluster);
}

function unknownOutcome({ cluster, name }: OperationRequest, error: unknown): ManagementError {
  const message = `the request may still run (${errorMessage(error)}): to withdraw it, remove the annotation holdfast.dev/${name}`;
  return new ManagementError('unavailable', message, cluster);
}
