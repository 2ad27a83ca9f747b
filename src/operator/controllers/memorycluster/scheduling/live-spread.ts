/** Reads the zone rules back from a member's StatefulSet. Pure. */
import { fieldAt, type KubeObject, listAt } from '#kube/object.ts';
import type { ZoneSpread } from '#control/topology/zones.ts';

/** Returns false for a StatefulSet with `zoneSpread: Disabled`, and for one that 0.2.0 or an earlier release wrote. */
export function hasSpreadConstraints(set: KubeObject | undefined): boolean {
  return listAt(set, 'spec', 'template', 'spec', 'topologySpreadConstraints').length > 0;
}

/** Returns the policy that a member's StatefulSet enforces. */
export function zoneSpreadOf(set: KubeObject | undefined): ZoneSpread {
  const node = fieldAt(set, 'spec', 'template', 'spec', 'affinity', 'nodeAffinity');
  if (fieldAt(node, 'requiredDuringSchedulingIgnoredDuringExecution') !== undefined)
    return 'Required';
  return node !== undefined || hasSpreadConstraints(set) ? 'Preferred' : 'Disabled';
}
