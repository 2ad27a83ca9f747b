/**
 * Builds the affinity of a member's pod. The operator chooses the zone instead of the scheduler, because a volume is
 * created where its first pod runs, and the data then stays in that zone permanently.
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

/** Returns a node selector term for the nodes of a zone. */
export function inZone(zone: string): object {
  return { matchExpressions: [{ key: ZONE, operator: 'In', values: [zone] }] };
}

function apart(matchLabels: Readonly<Record<string, string>>): object {
  return { weight: 100, podAffinityTerm: { topologyKey: HOST, labelSelector: { matchLabels } } };
}
