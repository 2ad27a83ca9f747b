/** Detects whether other NetworkPolicies restrict the egress of a cluster's members. Pure. */
import { matchesSelector } from '#kube/label-selector.ts';
import { fieldAt, listAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { clusterLabels } from '#control/resources/manifest.ts';

/** Drops the rules of a policy. A Kubernetes cluster can have thousands of policies, and only their scope matters. */
export function policyScope(policy: KubeObject): KubeObject {
  const { apiVersion, kind } = policy;
  const { name, namespace = '', resourceVersion = '' } = policy.metadata;
  const spec = {
    podSelector: fieldAt(policy, 'spec', 'podSelector'),
    policyTypes: listAt(policy, 'spec', 'policyTypes'),
  };
  return { apiVersion, kind, metadata: { name, namespace, resourceVersion }, spec };
}

/**
 * Returns true if every member's pod is selected by a policy for egress. Egress rules for the members can then only
 * allow more. Before any pod exists, the labels that all members share decide.
 */
export function isEgressRestricted(
  policies: readonly KubeObject[],
  cluster: string,
  pods: readonly KubeObject[],
): boolean {
  const selectors = policies
    .filter((policy) => listAt(policy, 'spec', 'policyTypes').includes('Egress'))
    .map((policy) => fieldAt(policy, 'spec', 'podSelector'));
  const members =
    pods.length === 0
      ? [clusterLabels(cluster)]
      : pods.map(({ metadata }) => metadata.labels ?? {});
  return members.every((labels) => selectors.some((one) => matchesSelector(one, labels)));
}
