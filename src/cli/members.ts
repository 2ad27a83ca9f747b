/** Reads the pods of a cluster's members and their Prometheus metrics through the Kubernetes API. */
import { APP_NAME, LABELS, METRICS_PORT } from '#api/names.ts';
import { figuresOf, type MemberFigures } from '#cli/words/metrics.ts';
import { pathOf } from '#kube/kinds.ts';
import { fieldAt, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { ifAllowed, type Kube } from './kube.ts';

/** Returns the pods by member name. If they cannot be listed, returns null and adds the reason to `hidden`. */
export async function podsOf(
  { client }: Kube,
  namespace: string,
  cluster: string,
  hidden: string[],
): Promise<ReadonlyMap<string, KubeObject> | null> {
  const labelSelector = `${LABELS.cluster}=${cluster},${LABELS.name}=${APP_NAME}`;
  const list = await ifAllowed('pods', hidden, () =>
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
const AT_ONCE = 20;
const DEADLINE_MS = 5000;

/** Scrapes the members through the API server's proxy. The result omits members that do not respond. */
export async function figuresOfMembers(
  kube: Kube,
  pods: ReadonlyMap<string, KubeObject>,
  hidden: string[],
): Promise<Map<string, MemberFigures>> {
  const found = new Map<string, MemberFigures>();
  const queue = [...pods].filter(([, pod]) => mayAnswer(pod));
  const worker = async (): Promise<void> => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const [member, { metadata }] = next;
      const text = await ifAllowed('memory and lag', hidden, () => metricsText(kube, metadata));
      if (text !== null) found.set(member, figuresOf(text));
    }
  };
  await Promise.all(Array.from({ length: Math.min(AT_ONCE, queue.length) }, worker));
  return found;
}

/** Returns false if the pod is unscheduled, waiting or terminating, so that a request cannot succeed. */
export function mayAnswer(pod: KubeObject): boolean {
  const [container] = listAt(pod, 'status', 'containerStatuses');
  const hasNoNode = listAt(pod, 'status', 'conditions').some(
    (one) => stringAt(one, 'type') === 'PodScheduled' && stringAt(one, 'status') === 'False',
  );
  const isWaiting = fieldAt(container, 'state', 'waiting') !== undefined;
  return !hasNoNode && !isWaiting && pod.metadata.deletionTimestamp === undefined;
}

export async function metricsText(
  { client }: Kube,
  { namespace = '', name }: KubeObject['metadata'],
): Promise<string> {
  const path = `${pathOf('Pod', namespace, name)}:${METRICS_PORT}/proxy/metrics`;
  return client.text({ method: 'GET', path, accept: 'text/plain', deadlineMs: DEADLINE_MS });
}
