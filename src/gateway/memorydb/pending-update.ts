/** Describes a cluster's pending image upgrade as a MemoryDB service update. */
import { hash } from 'node:crypto';
import type { ServiceUpdate } from '@aws-sdk/client-memorydb';
import type { MemoryCluster } from '#api/kinds.ts';

export function pendingUpdate({
  metadata,
  spec,
  status,
}: MemoryCluster): ServiceUpdate | undefined {
  const { image, notBefore } = status?.pendingUpdates ?? {};
  if (image === undefined) return undefined;
  return {
    ClusterName: metadata.name,
    ServiceUpdateName: `holdfast-${hash('sha256', image).slice(0, 12)}`,
    Description: `Upgrade the members to ${image}`,
    Status: notBefore === undefined ? 'in-progress' : 'scheduled',
    Engine: spec.engine,
    AutoUpdateStartDate: notBefore === undefined ? undefined : new Date(notBefore),
  };
}
