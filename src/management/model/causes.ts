/** Reduces the problems of a cluster to their cause, if the cause is outside the cluster: its nodes or the operator. */
import { fieldAt, type KubeObject, listAt } from '#kube/object.ts';
import type { Finding, MemberView } from './cluster.ts';
import { podView } from './pods.ts';

/** Reasons that only list members that do not respond. */
const SYMPTOMS: ReadonlySet<string> = new Set(['VoterMissing', 'Unreachable']);
const WATCH_FLAG = '--watch-namespaces=';

/**
 * Puts the finding about nodes that are down first, and drops the findings that it explains. They stay if a member
 * that the outage does not affect is unreachable too.
 */
export function withOutageFirst(
  outage: Finding | undefined,
  problems: readonly Finding[],
  members: readonly MemberView[],
): readonly Finding[] {
  if (outage === undefined) return problems;
  const affected = new Set(outage.message.split(/,? /));
  const omitted = Number(/ and (\d+) more$/.exec(outage.message)?.[1] ?? 0);
  const others = members.filter(
    ({ name, state }) => state === 'unreachable' && !affected.has(name),
  );
  const explainsAll = others.length <= omitted;
  return [outage, ...problems.filter(({ reason }) => !explainsAll || !SYMPTOMS.has(reason))];
}

/** Returns the problem if none of the operator's `pods` is ready and watches `namespace`; otherwise null. */
export function operatorProblem(pods: readonly KubeObject[], namespace: string): Finding | null {
  const watching = pods.filter((pod) => watches(pod, namespace));
  if (watching.some((pod) => podView(pod).ready)) return null;
  const finding = { condition: 'Operator', reason: 'OperatorDown' };
  const effect =
    'Until then, running members keep serving and failing over, but nothing is changed, repaired or backed up.';
  if (pods.length > 0 && watching.length === 0) {
    const message = `the operator does not watch namespace ${namespace}`;
    const remedy = `Add the namespace to the chart value watchNamespaces. ${effect}`;
    return { ...finding, reason: 'NotWatched', message, remedy };
  }
  const pod = watching.at(0);
  const message = `the operator is not running: ${pod === undefined ? 'it has no pod' : podView(pod).problem}`;
  const fix =
    pod === undefined
      ? 'Install the chart, or scale its Deployment up.'
      : `Run kubectl describe pod -n ${pod.metadata.namespace ?? ''} ${pod.metadata.name}, and fix the pod.`;
  return { ...finding, message, remedy: `${fix} ${effect}` };
}

function watches(pod: KubeObject, namespace: string): boolean {
  const flag = listAt(pod, 'spec', 'containers')
    .flatMap((container) => fieldAt(container, 'args'))
    .find((one): one is string => typeof one === 'string' && one.startsWith(WATCH_FLAG));
  const listed = flag?.slice(WATCH_FLAG.length) ?? '';
  return listed === '' || listed.split(',').includes(namespace);
}
