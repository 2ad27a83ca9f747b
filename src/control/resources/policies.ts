/** Builds a cluster's disruption budgets, network policy and ServiceAccount. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import {
  ADMIN_PORT,
  disruptionBudgetName,
  externalPort,
  LABELS,
  METRICS_PORT,
  OPERATOR_NAME,
  PEER_PORT,
  HEARTBEAT_PORT,
  SENTINEL_PORT,
} from '#api/names.ts';
import type { ClusterContext, Manifest } from './manifest.ts';
import { clusterSelector, ownedMetadata, shardLabels, withoutEmpty } from './manifest.ts';
import { hasSentinel } from './services.ts';

/**
 * Allows one unavailable voter per shard. Unhealthy pods count as unavailable (the default policy), so a drain cannot
 * evict a second voter.
 * @param voters the current count. It is raised before a promotion and lowered after a removal.
 */
export function disruptionBudget(context: ClusterContext, shard: string, voters: number): Manifest {
  return {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: ownedMetadata(context, disruptionBudgetName(context.name, shard), {
      labels: shardLabels(context.name, shard),
    }),
    spec: {
      minAvailable: voters - 1,
      selector: { matchLabels: { ...clusterSelector(context.name), [LABELS.shard]: shard } },
    },
  };
}

/** Allows DNS at any address, which includes a cache on the node. Some clusters serve it on 5353 behind the Service. */
export const DNS_EGRESS = {
  ports: [53, 5353].flatMap((port) => ['UDP', 'TCP'].map((protocol) => ({ port, protocol }))),
};

export interface PolicyInputs {
  /** Another policy restricts the egress of the members. */
  readonly isEgressRestricted?: boolean;
  /** Clients outside Kubernetes may connect. Their port admits any source, because load balancers replace addresses. */
  readonly isExposed?: boolean;
  /** Without `access.from`, clients may connect from anywhere instead of only from the cluster's namespace. */
  readonly admitsAnySource?: boolean;
}

/**
 * Builds the members' policy. Metrics are open to all, because Prometheus may run anywhere.
 *
 * Egress rules deny all traffic that no policy allows, such as that of a sidecar. By default, they are therefore added
 * only if another policy has that effect already.
 */
export function networkPolicy(
  context: ClusterContext,
  { isEgressRestricted = false, isExposed = false, admitsAnySource = false }: PolicyInputs = {},
): Manifest {
  const { egressRules = 'Auto', from = [] } = context.spec.access;
  const hasEgress = egressRules === 'Auto' ? isEgressRestricted : egressRules === 'Always';
  const members = { podSelector: { matchLabels: clusterSelector(context.name) } };
  const clients = clientPeers(context.spec, admitsAnySource);
  const clientPorts = [context.spec.port, ...(hasSentinel(context.spec) ? [SENTINEL_PORT] : [])];
  const ingress = [
    ...(clients === 'none' ? [] : clientPorts.map((port) => allow(port, clients))),
    ...(isExposed ? [allow(externalPort(context.spec.port), [])] : []),
    // `kubectl holdfast connect` runs redis-cli in a member's pod, and redis-cli follows redirects to other members.
    ...(from.length === 0 ? [] : [allow(context.spec.port, [members])]),
    allow(PEER_PORT, [members]),
    allow(HEARTBEAT_PORT, [members]),
    allow(METRICS_PORT, []),
    allow(ADMIN_PORT, adminPeers(context)),
  ];
  const memberPorts = [PEER_PORT, HEARTBEAT_PORT, context.spec.port].map((port) => ({
    port,
    protocol: 'TCP',
  }));
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: ownedMetadata(context, context.name, {
      annotations: {
        'kubernetes.io/description': `Admits clients from ${reachableFrom(context, admitsAnySource)}.`,
      },
    }),
    spec: {
      podSelector: { matchLabels: clusterSelector(context.name) },
      policyTypes: hasEgress ? ['Ingress', 'Egress'] : ['Ingress'],
      ingress,
      ...(hasEgress ? { egress: [{ ports: memberPorts, to: [members] }, DNS_EGRESS] } : {}),
    },
  };
}

/** An empty list of peers allows all sources, as in the Kubernetes API, so denying all needs its own value. */
function clientPeers(
  { access }: MemoryClusterSpec,
  admitsAnySource: boolean,
): readonly object[] | 'none' {
  if (access.from === undefined) return admitsAnySource ? [] : [{ podSelector: {} }];
  if (access.from.length === 0) return 'none';
  return access.from.map((peer) =>
    Object.fromEntries(
      Object.entries(peer).map(([name, part]: [string, object]) => [name, withoutEmpty(part)]),
    ),
  );
}

/** Describes the clients that the policy admits. The operator cannot detect whether the policy is enforced. */
export function reachableFrom(
  { spec, namespace }: ClusterContext,
  admitsAnySource: boolean,
): string {
  const clients = clientPeers(spec, admitsAnySource);
  if (clients.length === 0) return 'anywhere';
  const groups = spec.securityGroupIds.length > 0 ? 'securityGroupIds and ' : '';
  const peers =
    spec.access.from === undefined ? `namespace ${namespace}` : `the peers in ${groups}access.from`;
  const sources = clients === 'none' ? `nowhere (${groups}access.from: no peers)` : peers;
  return `${sources}, if the network plugin enforces NetworkPolicies; otherwise anywhere`;
}

/**
 * Allows the operator and the cluster's backup jobs, or all sources if the operator runs outside this Kubernetes
 * cluster.
 */
function adminPeers({ name, operatorNamespace }: ClusterContext): readonly object[] {
  if (operatorNamespace === '') return [];
  return [
    { podSelector: { matchLabels: { [LABELS.backupJobOf]: name } } },
    {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': operatorNamespace } },
      podSelector: { matchLabels: { [LABELS.name]: OPERATOR_NAME } },
    },
  ];
}

function allow(port: number, from: readonly object[]): object {
  return { ports: [{ port, protocol: 'TCP' }], ...(from.length === 0 ? {} : { from }) };
}

/** Returns the pods' ServiceAccount, which has no permissions, or undefined if the user supplies one. */
export function serviceAccount(context: ClusterContext): Manifest | undefined {
  if (context.spec.serviceAccountName !== '') return undefined;
  return {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: ownedMetadata(context, context.name),
    automountServiceAccountToken: false,
  };
}
