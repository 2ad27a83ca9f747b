/** Checks whether an operator is running for a cluster. An idle operator writes nothing, so only its pods show that. */
import { LABELS, OPERATOR_NAME } from '#api/names.ts';
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { operatorProblem } from '#management/model/causes.ts';
import type { Finding } from '#management/model/cluster.ts';
import { type Kube, tryRead } from './kube.ts';

/**
 * Returns null if the operator is running, or if that is unknown. Most users may not list the operator's pods, so a
 * failed request is not reported.
 */
export async function inspectOperator(kube: Kube, cluster: KubeObject): Promise<Finding | null> {
  const { name, namespace = kube.namespace } = cluster.metadata;
  const labelSelector = `${LABELS.name}=${OPERATOR_NAME}`;
  const podsIn = (scope: string) =>
    tryRead('', [], async () => (await kube.client.list('Pod', scope, { labelSelector })).items);
  let problem: Finding | null = null;
  if (listAt(cluster, 'status', 'conditions').length > 0) {
    const policy = await tryRead('', [], () => kube.client.get('NetworkPolicy', namespace, name));
    const home = operatorNamespaceOf(policy);
    const pods = home === '' ? null : await podsIn(home);
    problem = pods && operatorProblem(pods, namespace);
    if (problem === null) return null;
  }
  // The operator may have been installed in another namespace since it wrote the policy.
  const pods = await podsIn('');
  return pods === null ? problem : operatorProblem(pods, namespace);
}

/** Returns the namespace from which a cluster's policy admits the operator; '' if the operator runs elsewhere. */
function operatorNamespaceOf(policy: KubeObject | null): string {
  const peer = listAt(policy, 'spec', 'ingress')
    .flatMap((rule) => listAt(rule, 'from'))
    .find((one) => stringAt(one, 'podSelector', 'matchLabels', LABELS.name) === OPERATOR_NAME);
  return stringAt(peer, 'namespaceSelector', 'matchLabels', 'kubernetes.io/metadata.name');
}
