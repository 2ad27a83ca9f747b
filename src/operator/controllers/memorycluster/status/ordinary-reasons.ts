/** Separates faults from the unhealthy conditions that a requested operation or setting causes. Pure. */
import { isDeferral } from '#api/conditions/conditions.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { smallestStorageBytes } from '#control/resources/memory.ts';

const ORDINARY: ReadonlySet<string> = new Set([
  'Restoring',
  'Suspended',
  'Resuming',
  'LoadBalancerPending',
  'Disabled',
]);

/** Returns true if the condition deserves no Warning Event. */
export function isOrdinary(
  { reason }: { readonly reason: string },
  { conditions }: MemoryClusterStatus,
  view: ClusterView | null,
): boolean {
  if (ORDINARY.has(reason) || isDeferral(reason)) return true;
  // The volumes are only too small until they have grown to the size in the spec.
  if (reason === 'TooSmall' && view !== null)
    return smallestStorageBytes(view.context.spec) >= view.memory.wantedStorageBytes;
  // A missing majority stalls the cluster unless its members are still starting.
  if (reason === 'MajorityLost') return !conditions.some(({ type }) => type === 'Stalled');
  return reason === 'MembersUnknown' && conditions.some((other) => other.reason === 'Resuming');
}
