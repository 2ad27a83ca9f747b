/**
 * Replaces a member's volume if its Kubernetes node was removed and no other node can access the volume. After a delay
 * (30 minutes by default) the PersistentVolumeClaim is labeled as retired, which makes the operator create a new one.
 * The member then rejoins with an empty disk, as after any disk loss. The old claim is kept in case an administrator
 * can still recover data from it. Pure.
 */
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { claimOf } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import {
  chosenNode,
  memberZoneSpread,
  VOLUME_ELSEWHERE,
} from '#operator/controllers/memorycluster/membership/placement.ts';
import type { ObservedPod } from '#operator/controllers/memorycluster/observed.ts';
import type { EventInput } from '#control/status/event.ts';
import type { Member } from '#control/topology/members.ts';
import { usableZones } from '#control/topology/zones.ts';

interface GoneVolume {
  readonly member: string;
  readonly node: string;
  readonly claim: string;
  readonly uid: string;
}

/** @param now RFC 3339 */
export function goneVolumes(view: ClusterView, now: string): readonly GoneVolume[] {
  // Without permission to read nodes, the operator cannot know that a node is gone.
  if (view.observed.nodes.size === 0) return [];
  return view.shards.flatMap(({ primary, members }) => {
    // Without a primary no new member can join, and the old disk may hold the last copy.
    return primary === undefined ? [] : members.flatMap((member) => volumeOf(view, member, now));
  });
}

function volumeOf(view: ClusterView, member: Member, now: string): readonly GoneVolume[] {
  const { observed, claimGenerations } = view;
  const { goneNodeMs } = observed.operator;
  const pod = observed.members.get(member.name)?.pod ?? null;
  if (pod === null || member.leaving === true || !isOutOfReach(view, member, pod)) return [];
  if (!(Date.parse(now) - Date.parse(pod.unscheduledSince) >= goneNodeMs)) return [];
  const claim = claimOf(observed, member, claimGenerations.get(member.name) ?? 1);
  const node = chosenNode(claim);
  if (claim === undefined || node === '' || observed.nodes.has(node)) return [];
  const { name, uid = '' } = claim.metadata;
  return [{ member: member.name, node, claim: name, uid }];
}

/** Returns true if no node can access the volume, but a new volume could be provisioned on another node. */
function isOutOfReach(
  view: ClusterView,
  { name }: Member,
  { unschedulable }: ObservedPod,
): boolean {
  const { observed, intent, zones } = view;
  if (VOLUME_ELSEWHERE.test(unschedulable)) return true;
  // If a member is bound to a zone, the scheduler does not check volume affinity on nodes in other zones.
  if (unschedulable === '' || memberZoneSpread(view, { name }) !== 'Required') return false;
  const zone = zones.get(name) ?? '';
  const usable = usableZones(intent.spec.topology.zones, observed.zones);
  return !usable.includes(zone) && ![...observed.nodes.values()].includes(zone);
}

export function replacementOf({ claim, uid }: GoneVolume): Action {
  return { type: 'mark-retired', kind: 'PersistentVolumeClaim', name: claim, uid, state: 'true' };
}

export function goneVolumeEvent({ member, node, claim, uid }: GoneVolume): EventInput {
  const note = `node ${node} no longer exists, so ${member} lost its volume and gets a new one; claim ${claim} is kept`;
  return { type: 'Warning', reason: 'VolumeGone', action: 'Replace', note, occasion: uid };
}
