/**
 * Prevents restarts of healthy members and slot migrations from running at the same time. Pure and stateless.
 *
 * A migration transfers its slots in slices of a few thousand keys and can pause between any two. Restarts therefore
 * take priority; the migration may also need the memory or version that a restart provides. The two cannot deadlock. A
 * restart waits only for the slices in transit, which complete or abort by themselves. A migration does not wait for
 * restarts that are blocked by a stuck member (one that is unhealthy and not simply restarting).
 */
import { hasFullDisk, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { Member } from '#control/topology/members.ts';

/** A pod that was merely recreated, for example by a drain, is ready within this time. */
export const UNREADY_MS = 300_000;

export const SLOTS_WAIT = 'slot migration is paused until the restarts finish';

/** Uses the state that the primaries report, because the operator's last instruction may not have reached them. */
export function areSlotsMigrating({ shards }: ClusterView): boolean {
  return shards.some(({ primary }) => {
    const { slotsToGo = 0, moving = null } = primary?.status.moves ?? {};
    return slotsToGo > 0 || moving !== null;
  });
}

/**
 * Returns true if the member is unhealthy and is not simply restarting.
 *
 * @param now RFC 3339
 */
export function isStuck(view: ClusterView, member: Member, now: string): boolean {
  const { members, podFailures, applyErrors, live } = view.observed;
  const observedMember = members.get(member.name);
  if (isHealthy(observedMember)) return false;
  if (hasFullDisk(observedMember) || podFailures.some((one) => one.member === member.name))
    return true;
  const pod = observedMember?.pod ?? null;
  if (pod === null) return !live.has(`StatefulSet/${member.name}`) && applyErrors.length > 0;
  if (pod.deleting && pod.ready) return false;
  return pod.unschedulable !== '' || Date.parse(now) - Date.parse(pod.readySince) >= UNREADY_MS;
}

/**
 * Returns the shards without slots that have a stuck member, such as new shards that cannot be scheduled. No client
 * needs them, so restarts in other shards do not wait for them.
 *
 * @param now RFC 3339
 */
export function strandedShards(view: ClusterView, now: string): ReadonlySet<string> {
  const settled = new Set(view.settled);
  const empty = view.shards.filter((shard) => !settled.has(shard));
  const stranded = empty.filter(({ members }) => members.some((one) => isStuck(view, one, now)));
  return new Set(stranded.map(({ name }) => name));
}

/** Returns true if all members that a restart must wait for are healthy. */
export function areHealthy(
  { members, observed }: ClusterView,
  stranded: ReadonlySet<string>,
): boolean {
  return members.every(
    ({ name, shard }) => stranded.has(shard) || isHealthy(observed.members.get(name)),
  );
}
