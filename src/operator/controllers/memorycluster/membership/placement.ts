/**
 * Chooses the zone in which each member's pod should run. A member whose volume exists stays in the volume's zone, and
 * a member without a volume may be reassigned. Pure.
 */
import { ANNOTATIONS, claimName } from '#api/names.ts';
import { stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { DesiredState } from '#operator/controllers/memorycluster/accept.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { zoneSpreadOf } from '#operator/controllers/memorycluster/scheduling/live-spread.ts';
import type { Member } from '#control/topology/members.ts';
import { assignZones, usableZones, type ZoneSpread } from '#control/topology/zones.ts';
import { isRetired, isTerminating } from '#operator/controllers/memorycluster/storage/claims.ts';

/** Matches the message of older and newer schedulers when a volume is not accessible from a node. */
export const VOLUME_ELSEWHERE = /volume node affinity|PersistentVolume's node affinity/;

/** The inputs of placement. `claimGenerations` identifies each member's current claim, which may not exist yet. */
interface Placing {
  readonly observed: Observed;
  readonly intent: DesiredState;
  readonly claimGenerations: ReadonlyMap<string, number>;
}

/** Returns the zones by member name. A member without an entry runs where its volume is, or anywhere. */
export function placeMembers(
  placing: Placing,
  memberList: readonly Member[],
): ReadonlyMap<string, string> {
  const { observed, intent } = placing;
  if (intent.zoneSpread === 'Disabled') return new Map();
  const usable = usableZones(intent.spec.topology.zones, observed.zones);
  const fixed = new Map<string, string>();
  // Leaving members do not count, so new members can use their zones.
  const members = memberList.filter(({ leaving = false }) => !leaving);
  const free = members.filter((member) => {
    const claim = claimAt(placing, member);
    if (!isPlaced(claim)) {
      const zone =
        zoneOf(claim) || destinationOf(placing, member) || zoneOfDeleted(placing, member);
      if (zone !== '' && (usable.length === 0 || usable.includes(zone))) {
        fixed.set(member.name, zone);
      }
      return true;
    }
    const volumeZone = zoneOfVolume(placing, member, claim);
    if (volumeZone !== '') fixed.set(member.name, volumeZone);
    return volumeZone !== '';
  });
  const assigned = new Map(assignZones(free, usable, fixed));
  for (const member of memberList) {
    const claim = claimAt(placing, member);
    if (zoneOf(claim) !== '') {
      if (member.leaving === true) assigned.set(member.name, zoneOf(claim));
    } else if (claim !== undefined && memberZoneSpread(placing, member) === 'Preferred') {
      // The scheduler places a member that was created while no zone was known. A late preference would restart the
      // member, or draw all members to the pool's first node.
      if (isPlaced(claim) || intent.spec.topology.zones.length === 0) assigned.delete(member.name);
    }
  }
  return assigned;
}

/** Returns true if the operator may move members out of crowded zones; see scheduling/zone-move.ts. */
export function allowsZoneMoves({ spec, zoneSpread }: DesiredState): boolean {
  return zoneSpread !== 'Disabled' && spec.topology.zoneSpread !== 'Preferred';
}

/** Returns the policy of one member's pod. A moved member requires its zone, or it could return to the crowded one. */
export function memberZoneSpread(placing: Placing, member: Pick<Member, 'name'>): ZoneSpread {
  const { observed, intent } = placing;
  if (intent.zoneSpread !== 'Preferred' || !allowsZoneMoves(intent)) return intent.zoneSpread;
  const isPinned = zoneSpreadOf(observed.live.get(`StatefulSet/${member.name}`)) === 'Required';
  return isPinned || destinationOf(placing, member) !== '' ? 'Required' : 'Preferred';
}

/** Returns the zone for which the member's previous claim was retired, or ''. */
function destinationOf(placing: Placing, member: Pick<Member, 'name'>): string {
  return claimAt(placing, member, -1)?.metadata.annotations?.[ANNOTATIONS.nextZone] ?? '';
}

/** A claim that replaces a deleted one stays in its zone, so that the shard is spread throughout the replacement. */
function zoneOfDeleted(placing: Placing, member: Pick<Member, 'name'>): string {
  const previous = claimAt(placing, member, -1);
  return previous !== undefined && isTerminating(previous) && !isRetired(previous)
    ? zoneOf(previous)
    : '';
}

function claimAt(
  { observed, claimGenerations }: Placing,
  { name }: Pick<Member, 'name'>,
  offset = 0,
): KubeObject | undefined {
  const generation = (claimGenerations.get(name) ?? 1) + offset;
  return observed.live.get(`PersistentVolumeClaim/${claimName(name, generation)}`);
}

/**
 * Returns the zone of an existing volume: the claim's annotation, unless the pod shows that the volume is elsewhere; ''
 * if unknown.
 */
function zoneOfVolume(placing: Placing, member: Member, claim: KubeObject | undefined): string {
  const { observed } = placing;
  const pod = observed.members.get(member.name)?.pod ?? null;
  const running = pod !== null && pod.claim === claim?.metadata.name ? pod.zone : '';
  // The annotation may be from a time when the zone was only a preference.
  if (running !== '' && memberZoneSpread(placing, member) === 'Required') return running;
  const noted = zoneOf(claim) || running;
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
