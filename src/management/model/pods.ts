/** Summarizes the state of the pod of a member or a backup job. */
import { CONTAINERS } from '#api/names.ts';
import {
  fieldAt,
  isRecord,
  itemNamed,
  type KubeObject,
  listAt,
  numberAt,
  stringAt,
} from '#kube/object.ts';

export interface PodView {
  readonly name: string;
  readonly ready: boolean;
  readonly restarts: number;
  /** The reason that the pod is not ready, or '' if it is ready. */
  readonly problem: string;
}

export function podView(pod: KubeObject, containerName: string = CONTAINERS.member): PodView {
  const container = itemNamed(containerName, pod, 'status', 'containerStatuses');
  const ready = conditionOf(pod, 'Ready');
  const isReady = stringAt(ready, 'status') === 'True';
  return {
    name: pod.metadata.name,
    ready: isReady,
    restarts: numberAt(container, 'restartCount'),
    problem: isReady ? '' : podProblem(pod, container, stringAt(ready, 'message')),
  };
}

function conditionOf(pod: KubeObject, type: string): unknown {
  return listAt(pod, 'status', 'conditions').find((one) => stringAt(one, 'type') === type);
}

function podProblem(pod: KubeObject, container: unknown, message: string): string {
  if (pod.metadata.deletionTimestamp !== undefined) return 'its pod is terminating';
  const scheduled = conditionOf(pod, 'PodScheduled');
  if (stringAt(scheduled, 'status') === 'False') {
    const member = itemNamed(CONTAINERS.member, pod, 'spec', 'containers');
    const memory = stringAt(member, 'resources', 'requests', 'memory');
    const asked = memory === '' ? '' : `, which requests ${memory} of memory,`;
    return `its pod${asked} cannot be scheduled: ${stringAt(scheduled, 'message')}`;
  }
  const waiting = fieldAt(container, 'state', 'waiting');
  if (isRecord(waiting)) {
    const last = fieldAt(container, 'lastState', 'terminated');
    const ended = isRecord(last)
      ? `; last terminated with ${stringAt(last, 'reason')} (exit code ${numberAt(last, 'exitCode')})`
      : '';
    return `${[stringAt(waiting, 'reason'), stringAt(waiting, 'message')].filter(Boolean).join(': ')}${ended}`;
  }
  return message === '' ? 'its pod is not ready' : `its pod is not ready: ${message}`;
}
