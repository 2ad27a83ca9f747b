/** Reads the pods of a cluster's members and their Prometheus metrics through the Kubernetes API. */
import { APP_NAME, CONTAINERS, LABELS, METRICS_PORT } from '#api/names.ts';
import { pathOf } from '#kube/kinds.ts';
import { fieldAt, itemNamed, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { type MemberMetrics, parseMemberMetrics } from '#management/model/metrics.ts';
import { forEachLimited } from '#service/concurrency/concurrency.ts';
import { type Kube, tryRead } from './kube.ts';

/** Returns the pods by member name. If they cannot be listed, returns null and adds the reason to `hidden`. */
export async function listMemberPods(
  { client }: Kube,
  namespace: string,
  cluster: string,
  hidden: string[],
): Promise<ReadonlyMap<string, KubeObject> | null> {
  const labelSelector = `${LABELS.cluster}=${cluster},${LABELS.name}=${APP_NAME}`;
  const list = await tryRead('pods', hidden, () =>
    client.list('Pod', namespace, { labelSelector }),
  );
  if (list === null) return null;
  return new Map(
    list.items.flatMap((pod) => {
      const { labels = {} } = pod.metadata;
      const member = labels[LABELS.member];
      return member === undefined || labels[LABELS.cluster] !== cluster ? [] : [[member, pod]];
    }),
  );
}

/** The maximum number of members that are scraped concurrently. */
const MAX_CONCURRENT_SCRAPES = 20;
const DEADLINE_MS = 5000;

/** Scrapes the members through the API server's proxy. The result omits members that do not respond. */
export async function scrapeMembers(
  kube: Kube,
  pods: ReadonlyMap<string, KubeObject>,
  hidden: string[],
): Promise<Map<string, MemberMetrics>> {
  const found = new Map<string, MemberMetrics>();
  const responsive = [...pods].filter(([, pod]) => mayRespond(pod));
  await forEachLimited(responsive, MAX_CONCURRENT_SCRAPES, async ([member, { metadata }]) => {
    const text = await tryRead('memory and lag', hidden, () => metricsText(kube, metadata));
    if (text !== null) found.set(member, parseMemberMetrics(text));
  });
  return found;
}

/** Returns false if the pod is unscheduled, waiting or terminating, so that a request cannot succeed. */
export function mayRespond(pod: KubeObject): boolean {
  const container = itemNamed(CONTAINERS.member, pod, 'status', 'containerStatuses');
  const isUnschedulable = listAt(pod, 'status', 'conditions').some(
    (one) => stringAt(one, 'type') === 'PodScheduled' && stringAt(one, 'status') === 'False',
  );
  const isWaiting = fieldAt(container, 'state', 'waiting') !== undefined;
  return !isUnschedulable && !isWaiting && pod.metadata.deletionTimestamp === undefined;
}

export async function metricsText(
  { client }: Kube,
  { namespace = '', name }: KubeObject['metadata'],
): Promise<string> {
  const path = `${pathOf('Pod', namespace, name)}:${METRICS_PORT}/proxy/metrics`;
  return client.text({ method: 'GET', path, accept: 'text/plain', deadlineMs: DEADLINE_MS });
}
