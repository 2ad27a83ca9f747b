/**
 * Detects a backup job's pod whose node has failed. Kubernetes never replaces such a pod: a Job with a failure policy
 * waits until the kubelet confirms that the pod has ended.
 *
 * The pod may still be running behind a network partition. That is safe, because every task tolerates a second run at
 * the same time. The pod is never deleted by force, so Kubernetes does not attach its volume to a second node.
 */
import type { KubeClient } from '#kube/client.ts';
import { ApiError, isNotFound } from '#kube/errors.ts';
import { listAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { hasEnded } from './job-state.ts';

/** Kubernetes needs up to 50 s to notice a failed node. This delay comes on top, for a kubelet that only restarts. */
export const LOST_AFTER_MS = 20_000;

/** Returns why `pod` will not finish, or '' if it may. */
export async function whyLost(client: KubeClient, pod: KubeObject, nowMs: number): Promise<string> {
  const { name, creationTimestamp = '', deletionTimestamp = '' } = pod.metadata;
  const node = stringAt(pod, 'spec', 'nodeName');
  const hasLasted = (since: string): boolean => nowMs - Date.parse(since) >= LOST_AFTER_MS;
  if (node === '' || hasEnded(pod) || !hasLasted(creationTimestamp)) return '';
  const lost = (fault: string): string =>
    `pod ${name} is being replaced: its node ${node} ${fault}`;
  // The deletion time includes the grace period. This case needs no permission to read nodes.
  if (hasLasted(deletionTimestamp)) return lost('does not stop it');
  // Kubernetes marks all pods of a failed node as not ready.
  if (stringAt(readiness(pod), 'status') === 'True') return '';
  try {
    const ready = readiness(await client.get('Node', '', node));
    const isDown = stringAt(ready, 'status') !== 'True';
    return isDown && hasLasted(stringAt(ready, 'lastTransitionTime')) ? lost('is not ready') : '';
  } catch (error) {
    if (isNotFound(error)) return lost('no longer exists');
    if (error instanceof ApiError && error.status === 403) return '';
    throw error;
  }
}

function readiness(object: KubeObject): unknown {
  return listAt(object, 'status', 'conditions').find((one) => stringAt(one, 'type') === 'Ready');
}
