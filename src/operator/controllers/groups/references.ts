/** Finds the groups that a cluster names, and the clusters that name a group. */
import { stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type { Caches } from '#operator/controllers/context.ts';

export const GROUP_KINDS = ['ParameterGroup', 'SubnetGroup'] as const;
export type GroupKind = (typeof GROUP_KINDS)[number];

/** The field of the MemoryCluster spec that names a group of each kind. */
export const GROUP_FIELDS = {
  ParameterGroup: 'parameterGroupName',
  SubnetGroup: 'subnetGroupName',
} as const;

export function clustersOfGroup(
  caches: Caches,
  kind: GroupKind,
  { metadata }: KubeObject,
): readonly KubeObject[] {
  return caches.MemoryCluster.by(INDEX.namespace, metadata.namespace ?? '').filter(
    (cluster) => stringAt(cluster, 'spec', GROUP_FIELDS[kind]) === metadata.name,
  );
}
