/** Parses the chart values that give a meaning to subnet IDs and security group IDs. */
import { API_VERSION } from './kinds.ts';
import type { MemoryClusterSpec } from './memorycluster.ts';
import { NETWORK_ID } from './schema/blocks.ts';
import { describeErrors, parseManifest } from './schema/parse.ts';
import type { SubnetTable } from './subnet-group.ts';

export type NetworkPeers = NonNullable<MemoryClusterSpec['access']['from']>;

/** The chart value `securityGroups`: the NetworkPolicy peers of each ID. */
export type SecurityGroupTable = Readonly<Record<string, NetworkPeers>>;

/** Throws if `json` is not a map from IDs to zone names. */
export function parseSubnets(json: string): SubnetTable {
  return parseTable(json, (id, zone) => {
    const { maxLength, pattern } = NETWORK_ID;
    if (typeof zone === 'string' && zone.length <= maxLength && new RegExp(pattern).test(zone))
      return zone;
    throw new Error(`${id}: must be the name of a zone`);
  });
}

/** Throws unless each row is valid as `access.from`. Kubernetes would ignore a misspelled selector and allow more. */
export function parseSecurityGroups(json: string): SecurityGroupTable {
  return parseTable(json, (id, from) => {
    const kind = 'MemoryCluster';
    const spec = { access: { from } };
    const cluster = parseManifest(kind, {
      apiVersion: API_VERSION,
      kind,
      metadata: { name: 'any' },
      spec,
    });
    if (cluster.ok) return cluster.value.spec.access.from ?? [];
    throw new Error(`${id}: ${describeErrors(cluster.errors)}`);
  });
}

function parseTable<T>(
  json: string,
  parseRow: (id: string, row: unknown) => T,
): Readonly<Record<string, T>> {
  const table: unknown = JSON.parse(json);
  if (typeof table !== 'object' || table === null || Array.isArray(table))
    throw new Error('must be a JSON object');
  return Object.fromEntries(Object.entries(table).map(([id, row]) => [id, parseRow(id, row)]));
}
