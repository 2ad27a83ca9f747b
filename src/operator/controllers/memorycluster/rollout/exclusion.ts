/**
 * One disruptive step at a time: healthy members are not restarted while slots move. Pure, and remembers nothing.
 *
 * Restarts go first, since moves can stop after any slice and may need what a restart brings. No wait is circular:
 * a restart waits only for the slices that are on their way, which end or are given up by themselves, and slots wait
 * only for restarts that no stuck member holds up.
 */
import type { Member } from '#operator/topology/members.ts';
import { hasFullDisk, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';

/** A pod that was only made again, by a drain for instance, is ready by then. */
export const UNREADY_MS = 300_000;

export const SLOTS_WAIT = 'slots wait until the restarts are over';

/** By what primaries say, not by what they were told: that may not have reached them. */
export function areSlotsMoving({ shards }: ClusterView): boolean {
  return shards.some(({ primary }) => {
    const { slotsToGo = 0, moving = null } = primary?.status.moves ?? {};
    return slotsToGo > 0 || moving !== null;
  });
}

/**
 * It is not healthy, and not just on its way back.
 *
 * @param now RFC 3339
 */
export function isStuck(view: ClusterView, member: Member, now: string): boolean {
  const { members, troubles, obstacles, live } = view.observed;
  const facts = members.get(member.name);
  if (isHealthy(facts)) return false;
  if (hasFullDisk(facts) || troubles.some((one) => one.member === member.name)) return true;
  const pod = facts?.pod ?? null;
  if (pod === null) return !live.has(`StatefulSet/${member.name}`) && obstacles.length > 0;
  if (pod.deleting && pod.ready) return false;
  return pod.unschedulable !== '' || Date.parse(now) - Date.parse(pod.readySince) >= UNREADY_MS;
}

/**
 * Shards without slots that have a stuck member, such as new ones that find no nodes. No client needs them, so no
 * restart elsewhere waits for them.
 *
 * @param now RFC 3339
 */
export function strandedShards(view: ClusterView, now: string): ReadonlySet<string> {
  const empty = view.shards.filter((shard) => !view.settled.includes(shard));
  const stranded = empty.filter(({ members }) => members.some((one) => isStuck(view, one, now)));
  return new Set(stranded.map(({ name }) => name));
}

/** Are all healthy that a restart has to wait for? */
export function areHealthy(
  { members, observed }: ClusterView,
  stranded: ReadonlySet<string>,
): boolean {
  return members.every(
    ({ name, shard }) => stranded.has(shard) || isHealthy(observed.members.get(name)),
  );
}
