/**
 * The zone of each member, as its pod is bound to it. A volume that is somewhere stays there; a member whose volume
 * is nowhere yet may go elsewhere. Pure.
 */
import { stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { ANNOTATIONS } from '#api/names.ts';
import type { Member } from '#operator/topology/members.ts';
import { assignZones, usableZones } from '#operator/topology/zones.ts';
import type { Intent } from '#operator/controllers/memorycluster/accept.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

/** What the scheduler says when a volume cannot be had on a node, in the words of older and newer versions. */
export const VOLUME_ELSEWHERE = /volume node affinity|PersistentVolume's node affinity/;

/** By member; who is not in it goes where its volume is, or anywhere. */
export function placeMembers(
  observed: Observed,
  { spec, zoneSpread }: Intent,
  roster: readonly Member[],
  claimOf: (member: Member) => KubeObject | undefined,
): ReadonlyMap<string, string> {
  if (zoneSpread === 'Disabled') return new Map();
  const usable = usableZones(spec.topology.zones, observed.zones);
  const fixed = new Map<string, string>();
  // Where somebody leaves there is room for who comes.
  const members = roster.filter(({ leaving = false }) => !leaving);
  const free = members.filter((member) => {
    const claim = claimOf(member);
    const zone = zoneOf(claim);
    if (!isPlaced(claim)) {
      if (zone !== '' && (usable.length === 0 || usable.includes(zone))) {
        fixed.set(member.name, zone);
      }
      return true;
    }
    const place = zoneOfVolume(observed, member, claim);
    if (place !== '') fixed.set(member.name, place);
    return place !== '';
  });
  const assigned = assignZones(free, usable, fixed);
  const leaving = roster.filter((member) => member.leaving === true && zoneOf(claimOf(member)));
  if (leaving.length === 0) return assigned;
  return new Map([...assigned, ...leaving.map((one) => [one.name, zoneOf(claimOf(one))] as const)]);
}

/** Of a volume that is somewhere: what its claim says, unless the scheduler does not find it there; '' when unknown. */
function zoneOfVolume(observed: Observed, member: Member, claim: KubeObject | undefined): string {
  const pod = observed.members.get(member.name)?.pod ?? null;
  const noted = zoneOf(claim) || (pod?.zone ?? '');
  if (!VOLUME_ELSEWHERE.test(pod?.unschedulable ?? '')) return noted;
  const ofNode = observed.nodes.get(chosenNode(claim)) ?? '';
  if (ofNode !== '') return ofNode;
  // Some classes make a volume before there is a pod, in a zone of their own choice.
  return observed.records.has(member.shard) ? noted : '';
}

function zoneOf(claim: KubeObject | undefined): string {
  return claim?.metadata.annotations?.[ANNOTATIONS.zone] ?? '';
}

/** Its volume is somewhere, or is being made where the scheduler chose. */
function isPlaced(claim: KubeObject | undefined): boolean {
  return stringAt(claim, 'spec', 'volumeName') !== '' || chosenNode(claim) !== '';
}

/** The node for which the volume was made; '' when it was made for none. */
export function chosenNode(claim: KubeObject | undefined): string {
  return claim?.metadata.annotations?.['volume.kubernetes.io/selected-node'] ?? '';
}
