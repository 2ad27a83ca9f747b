/** Reads the scheduler's decision from a placeholder pod. Pure. */
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { SETTLED_MS } from '#operator/controllers/memorycluster/status/pod-failures.ts';

export function isScheduled(pod: KubeObject | undefined): boolean {
  return pod !== undefined && stringAt(pod, 'spec', 'nodeName') !== '' && !hasEnded(pod);
}

export function hasEnded(pod: KubeObject): boolean {
  const phase = stringAt(pod, 'status', 'phase');
  return phase === 'Failed' || phase === 'Succeeded' || 'deletionTimestamp' in pod.metadata;
}

/** Returns the condition in which the scheduler reports that it found no node. */
export function unschedulable(pod: KubeObject | undefined): unknown {
  return listAt(pod, 'status', 'conditions').find(
    (one) => stringAt(one, 'type') === 'PodScheduled' && stringAt(one, 'status') === 'False',
  );
}

/**
 * Returns the scheduler's message once the pod has waited longer than scheduling normally takes, and otherwise ''.
 *
 * @param now RFC 3339
 */
export function whyUnschedulable(pod: KubeObject | undefined, now: string): string {
  const condition = unschedulable(pod);
  const waitedMs = Date.parse(now) - Date.parse(stringAt(condition, 'lastTransitionTime'));
  return waitedMs >= SETTLED_MS ? stringAt(condition, 'message') : '';
}
