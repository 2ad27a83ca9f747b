/**
 * Builds the placement rules of a member's pod. The operator chooses the zone if it knows any, because a volume is
 * created where its first pod runs and cannot leave that zone.
 */
import { LABELS } from '#api/names.ts';
import type { ZoneSpread } from '#control/topology/zones.ts';

const ZONE = 'topology.kubernetes.io/zone';
const HOST = 'kubernetes.io/hostname';

/** Returns a core/v1 affinity that requires or prefers `zone`, and prefers nodes without other members of the shard. */
export function affinity(
  cluster: string,
  shard: string,
  zone: string,
  zoneSpread: ZoneSpread,
): object {
  const pinned = {
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [inZone(zone)] },
  };
  const drawn = {
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference: inZone(zone) }],
  };
  const node = zone === '' || zoneSpread === 'Disabled' ? undefined : zoneSpread;
  return {
    ...(node === undefined ? {} : { nodeAffinity: node === 'Required' ? pinned : drawn }),
    // Karpenter adds nodes to satisfy a preference, so a term for the whole cluster would cost a node for each member.
    podAntiAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [
        apart({ [LABELS.cluster]: cluster, [LABELS.shard]: shard }),
      ],
    },
  };
}

/** Asks for the shard's pods to be in different zones, including zones that only a node autoscaler knows. */
export function spreadConstraints(
  cluster: string,
  shard: string,
  zoneSpread: ZoneSpread,
): readonly object[] {
  if (zoneSpread === 'Disabled') return [];
  const labelSelector = { matchLabels: { [LABELS.cluster]: cluster, [LABELS.shard]: shard } };
  return [{ topologyKey: ZONE, maxSkew: 1, whenUnsatisfiable: 'ScheduleAnyway', labelSelector }];
}

/** Returns a node selector term for the nodes in any of the zones. */
export function inZone(...values: readonly string[]): object {
  return { matchExpressions: [{ key: ZONE, operator: 'In', values }] };
}

/** Returns a node selector term for the nodes in all other zones. */
export function outsideZones(values: readonly string[]): object {
  return {
    matchExpressions: [
      { key: ZONE, operator: 'Exists' },
      { key: ZONE, operator: 'NotIn', values },
    ],
  };
}

function apart(matchLabels: Readonly<Record<string, string>>): object {
  return { weight: 100, podAffinityTerm: { topologyKey: HOST, labelSelector: { matchLabels } } };
}
