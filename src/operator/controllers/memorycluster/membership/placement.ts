/**
 * Chooses the zone in which each member's pod should run. A member whose volume exists stays in the volume's zone, and
 * a member without a volume may be reassigned. Pure.
 */
import { ANNOTATIONS } from '#api/names.ts';
import { stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { DesiredState } from '#operator/controllers/memorycluster/accept.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { Member } from '#control/topology/members.ts';
import { assignZones, usableZones } from '#control/topology/zones.ts';

/** Matches the message of older and newer schedulers when a volume is not accessible from a node. */
export const VOLUME_ELSEWHERE = /volume node affinity|PersistentVolume's node affinity/;

/** Returns the zones by member name. A member without an entry runs where its volume is, or anywhere. */
export function placeMembers(
  observed: Observed,
  { spec, zoneSpread }: DesiredState,
  memberList: readonly Member[],
  claimOf: (member: Member) => KubeObject | undefined,
): ReadonlyMap<string, string> {
  if (zoneSpread === 'Disabled') return new Map();
  const usable = usableZones(spec.topology.zones, observed.zones);
  const fixed = new Map<string, string>();
  // Leaving members do not count, so new members can use their zones.
  const members = memberList.filter(({ leaving = false }) => !leaving);
  const free = members.filter((member) => {
    const claim = claimOf(member);
    const zone = zoneOf(claim);
    if (!isPlaced(claim)) {
      if (zone !== '' && (usable.length === 0 || usable.includes(zone))) {
        fixed.set(member.name, zone);
      }
      return true;
    }
    const volumeZone = zoneOfVolume(observed, member, claim);
    if (volumeZone !== '') fixed.set(member.name, volumeZone);
    return volumeZone !== '';
  });
  const assigned = assignZones(free, usable, fixed);
  const leaving = memberList.filter((member) => member.leaving === true && zoneOf(claimOf(member)));
  if (leaving.length === 0) return assigned;
  return new Map([...assigned, ...leaving.map((one) => [one.name, zoneOf(claimOf(one))] as const)]);
}

/**
 * Returns the zone of an existing volume: the claim's annotation, unless the scheduler cannot find the volume there; ''
 * if unknown.
 */
function zoneOfVolume(observed: Observed, member: Member, claim: KubeObject | undefined): string {
  const pod = observed.members.get(member.name)?.pod ?? null;
  const noted = zoneOf(claim) || (pod?.zone ?? '');
  if (!VOLUME_ELSEWHERE.test(pod?.unschedulable ?? '')) return noted;
  const ofNode = observed.nodes.get(chosenNode(claim)) ?? '';
  if (ofNode !== '') return ofNode;
  // Some StorageClasses provision a volume before its pod exists, in a zone that they choose.
  return observed.records.has(member.shard) ? noted : '';
}

function zoneOf(claim: KubeObject | undefined): string {
  return claim?.metadata.annotations?.[ANNOTATIONS.zone] ?? '';
}

/** Returns true if the volume exists or is being provisioned for the node that the scheduler selected. */
function isPlaced(claim: KubeObject | undefined): boolean {
  return stringAt(claim, 'spec', 'volumeName') !== '' || chosenNode(claim) !== '';
}

/** Returns the node for which the volume was provisioned, or '' if there is none. */
export function chosenNode(claim: KubeObject | undefined): string {
  return claim?.metadata.annotations?.['volume.kubernetes.io/selected-node'] ?? '';
}
