/**
 * Resolves a cluster's groups into `parameters`, `topology.zones` and `access.from`, so that the rest of the plan needs
 * no knowledge of groups. A missing or invalid group keeps the values in `status.effective`. Pure.
 */
import type { GROUP_REFUSALS } from '#api/conditions/groups.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { NetworkPeers } from '#api/network-tables.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { listAt, numberAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

export type GroupValues = Pick<
  NonNullable<MemoryClusterStatus['effective']>,
  'groupParameters' | 'groupZones' | 'securityGroupIds'
>;

interface GroupRefusal {
  readonly reason: keyof typeof GROUP_REFUSALS;
  readonly message: string;
}

export interface ResolvedGroups {
  readonly spec: MemoryClusterSpec;
  /** The values to record in `status.effective`. */
  readonly values: GroupValues;
  readonly refusals: readonly GroupRefusal[];
}

interface Resolved<T> {
  readonly value: T | undefined;
  readonly refusal?: GroupRefusal;
}

export function resolveGroups(observed: Observed, spec: MemoryClusterSpec): ResolvedGroups {
  const parameters = resolveParameters(observed, spec);
  const zones = resolveZones(observed, spec);
  const ids = resolveSecurityGroups(observed, spec);
  const from = clientPeers(observed, spec, ids.value);
  return {
    spec: {
      ...spec,
      parameters: { ...parameters.value, ...spec.parameters },
      topology: { ...spec.topology, zones: zones.value ?? spec.topology.zones },
      access: from === undefined ? spec.access : { ...spec.access, from },
    },
    values: {
      ...(parameters.value === undefined ? {} : { groupParameters: parameters.value }),
      ...(zones.value === undefined ? {} : { groupZones: zones.value }),
      ...(ids.value === undefined ? {} : { securityGroupIds: ids.value }),
    },
    refusals: [parameters, zones, ids].flatMap(({ refusal }) => refusal ?? []),
  };
}

/** A missing group is not a refusal, because earlier releases accepted any `parameterGroupName`. */
function resolveParameters(
  { groups: { parameters: group }, previous }: Observed,
  { parameterGroupName: name }: MemoryClusterSpec,
): Resolved<MemoryClusterSpec['parameters']> {
  if (group === null) return { value: undefined };
  const last = previous?.effective?.groupParameters;
  if (group === 'missing') return { value: last };
  if (group.problem === null) return { value: group.parameters };
  const message = `ParameterGroup ${name}: ${group.problem.message}`;
  return { value: last, refusal: { reason: 'ParameterGroupInvalid', message } };
}

function resolveZones(
  { groups: { subnets: group }, previous }: Observed,
  { subnetGroupName: name }: MemoryClusterSpec,
): Resolved<readonly string[]> {
  if (group === null) return { value: undefined };
  const last = previous?.effective?.groupZones;
  if (group === 'missing') {
    const message = `SubnetGroup ${name} not found: create it, or correct subnetGroupName`;
    return { value: last, refusal: { reason: 'SubnetGroupNotFound', message } };
  }
  if (group.problem === null) return { value: group.zones };
  const message = `SubnetGroup ${name}: ${group.problem.message}`;
  return { value: last, refusal: { reason: 'SubnetGroupInvalid', message } };
}

function resolveSecurityGroups(
  { operator, previous }: Observed,
  { securityGroupIds: ids }: MemoryClusterSpec,
): Resolved<readonly string[]> {
  const unknown = ids.filter((id) => !Object.hasOwn(operator.securityGroups, id));
  if (unknown.length === 0) return { value: ids.length === 0 ? undefined : ids };
  const message = `securityGroupIds: unknown ID ${truncatedList(unknown)}: correct it, or add it to the chart value securityGroups`;
  return {
    value: previous?.effective?.securityGroupIds,
    refusal: { reason: 'SecurityGroupUnknown', message },
  };
}

/** Returns the value for `access.from`. An accepted ID that was since removed from the chart allows no peers. */
function clientPeers(
  observed: Observed,
  spec: MemoryClusterSpec,
  acceptedIds: readonly string[] | undefined,
): NetworkPeers | undefined {
  const { from } = spec.access;
  if (spec.securityGroupIds.length === 0) return from;
  // If unknown IDs replace access.from, its default would allow more clients than before.
  if (acceptedIds === undefined) return from ?? livePeers(observed, spec.port);
  const table = observed.operator.securityGroups;
  return [
    ...(from ?? []),
    ...acceptedIds.flatMap((id) => (Object.hasOwn(table, id) ? table[id] : [])),
  ];
}

/** Returns the clients that the NetworkPolicy allows now, or undefined if it allows all. */
function livePeers({ live, object }: Observed, port: number): NetworkPeers | undefined {
  const rules = listAt(live.get(`NetworkPolicy/${object.metadata.name}`), 'spec', 'ingress');
  const rule = rules.find((one) => numberAt(listAt(one, 'ports')[0], 'port') === port);
  if (rule === undefined) return [];
  const peers = listAt(rule, 'from') as NetworkPeers;
  return peers.length === 0 ? undefined : peers;
}
