/**
 * Members whose volume went with its node: that is not a node of this Kubernetes any more, and no other can have the
 * volume. After a while (half an hour) their claim is marked as one that was left behind, so that they begin anew with
 * an empty disk, as after any lost one; it stays, for a person who still finds something in it. Pure.
 */
import type { EventInput } from '#operator/runtime/recorder.ts';
import type { Member } from '#operator/topology/members.ts';
import { usableZones } from '#operator/topology/zones.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { claimOf } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { PodFacts } from '#operator/controllers/memorycluster/observed.ts';
import {
  chosenNode,
  VOLUME_ELSEWHERE,
} from '#operator/controllers/memorycluster/membership/placement.ts';

interface GoneVolume {
  readonly member: string;
  readonly node: string;
  readonly claim: string;
  readonly uid: string;
}

/** @param now RFC 3339 */
export function goneVolumes(view: ClusterView, now: string): readonly GoneVolume[] {
  // Who may not read nodes knows of none that it is gone.
  if (view.observed.nodes.size === 0) return [];
  return view.shards.flatMap(({ primary, members }) => {
    // Without a primary nobody new can join, and the old disk may be the last.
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

/** No node has the volume, and another one could have a new one. */
function isOutOfReach(
  { observed, intent, zones }: ClusterView,
  { name }: Member,
  { unschedulable }: PodFacts,
): boolean {
  if (VOLUME_ELSEWHERE.test(unschedulable)) return true;
  // Of a member that is bound to its zone the scheduler asks no node of others for volumes.
  if (unschedulable === '' || intent.zoneSpread !== 'Required') return false;
  const zone = zones.get(name) ?? '';
  const usable = usableZones(intent.spec.topology.zones, observed.zones);
  return !usable.includes(zone) && ![...observed.nodes.values()].includes(zone);
}

export function replacementOf({ claim, uid }: GoneVolume): Action {
  return { type: 'mark-retired', kind: 'PersistentVolumeClaim', name: claim, uid, state: 'true' };
}

export function tellOf({ member, node, claim, uid }: GoneVolume): EventInput {
  const note = `the node ${node} is gone, and with it the volume of ${member}, which gets a new one; the claim ${claim} stays`;
  return { type: 'Warning', reason: 'VolumeGone', action: 'Replace', note, occasion: uid };
}
