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

/** The states that a cluster passes while its members start after a suspension. */
const WHILE_RESUMING: ReadonlySet<string> = new Set(['MajorityLost', 'MembersUnknown']);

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
  return WHILE_RESUMING.has(reason) && conditions.some((other) => other.reason === 'Resuming');
}
