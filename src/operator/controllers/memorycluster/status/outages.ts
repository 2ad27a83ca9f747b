/** Finds the nodes and zones that are down, so that the status can name the cause of missing members. Pure. */
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import { podName } from '#api/names.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { listAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ObservedMember, Outage } from '#operator/controllers/memorycluster/observed.ts';
import type { ObservedNode } from '#control/topology/eligible-nodes.ts';

type Nodes = ReadonlyMap<string, ObservedNode>;

/** Kubernetes sets one of these taints while a node's condition Ready is not true. */
const DOWN_TAINTS = ['node.kubernetes.io/unreachable', 'node.kubernetes.io/not-ready'];

function isDown(node: ObservedNode | undefined): boolean {
  return node?.taints.some(({ key }) => DOWN_TAINTS.includes(key)) === true;
}

/** Returns the pods of the members that do not respond, by member name. */
export function silentPods(
  members: Iterable<ObservedMember>,
  pods: ReadonlyMap<string, KubeObject>,
): ReadonlyMap<string, KubeObject> {
  return new Map(
    [...members].flatMap(({ name, status }) => {
      const pod = pods.get(podName(name));
      return status === null && pod !== undefined ? [[name, pod]] : [];
    }),
  );
}

/**
 * Returns true if a pod shows that its node went down after `nodes` was read. Kubernetes then marks the pod as not
 * ready, while the kubelet's last report, that its containers are ready, remains.
 */
export function areNodesOutdated(silent: ReadonlyMap<string, KubeObject>, nodes: Nodes): boolean {
  return [...silent.values()].some((pod) => {
    const holds = (type: string): boolean =>
      listAt(pod, 'status', 'conditions').some(
        (one) => stringAt(one, 'type') === type && stringAt(one, 'status') === 'True',
      );
    const node = nodes.get(stringAt(pod, 'spec', 'nodeName'));
    return holds('ContainersReady') && !holds('Ready') && node !== undefined && !isDown(node);
  });
}

export function outagesOf(
  silent: ReadonlyMap<string, KubeObject>,
  nodes: Nodes,
): readonly Outage[] {
  let liveZones: ReadonlySet<string> | undefined;
  return [...silent].flatMap(([member, pod]): Outage[] => {
    const name = stringAt(pod, 'spec', 'nodeName');
    const node = nodes.get(name);
    if (node === undefined || !isDown(node)) return [];
    const { zone } = node;
    liveZones ??= new Set(nodes.values().flatMap((other) => (isDown(other) ? [] : [other.zone])));
    const isZone = zone !== '' && !liveZones.has(zone);
    return [isZone ? { member, kind: 'zone', name: zone } : { member, kind: 'node', name }];
  });
}

/** Returns the condition `NodesDown`, or null if no member is on a node that is down. */
export function nodesDown(
  outages: readonly Outage[],
): ConditionIntent<typeof CLUSTER_CONDITIONS> | null {
  if (outages.length === 0) return null;
  const causes = [...new Set(outages.map(({ kind, name }) => `${kind} ${name}`))].toSorted();
  const members = truncatedList(outages.map(({ member }) => member));
  return {
    type: 'NodesDown',
    status: 'True',
    reason: outages.some(({ kind }) => kind === 'zone') ? 'ZoneDown' : 'NodeDown',
    message: `${truncatedList(causes)} ${causes.length === 1 ? 'is' : 'are'} down, which affects ${members}`,
  };
}
