/** Builds the view of a cluster's health from the Kubernetes API and the members' metrics. */
import type { KubeObject } from '#kube/object.ts';
import { clusterView, type ClusterView } from '#management/model/cluster.ts';
import { latestEvents } from '#management/model/events.ts';
import { podView } from '#management/model/pods.ts';
import { listEvents } from './events.ts';
import { type Kube, tryRead } from './kube.ts';
import { listMemberPods, scrapeMembers } from './members.ts';
import { inspectOperator } from './operator.ts';

/** Reads the pods, events and metrics of a cluster. Data that cannot be read is listed in the view's `hidden`. */
export async function inspectCluster(kube: Kube, object: KubeObject): Promise<ClusterView> {
  const { name, namespace = kube.namespace } = object.metadata;
  const hidden: string[] = [];
  const [pods, events, operator] = await Promise.all([
    listMemberPods(kube, namespace, name, hidden),
    tryRead('events', hidden, () => listEvents(kube.client, namespace)),
    inspectOperator(kube, object),
  ]);
  return clusterView({
    object,
    pods: pods && new Map([...pods].map(([member, pod]) => [member, podView(pod)])),
    metrics: await scrapeMembers(kube, pods ?? new Map(), hidden),
    events: latestEvents(events ?? [], name, Date.now()),
    operator,
    hidden,
  });
}
