/**
 * Adds what membership changes need on Kubernetes: a wait for the addresses of a new primary, Events, and the size of
 * the disruption budget. Pure.
 */
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { EventInput } from '#control/status/event.ts';
import { membershipAction } from '#control/shards/actions.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { isAddressPropagating } from './addresses.ts';

/**
 * Returns at most one action for each shard.
 *
 * @param now RFC 3339
 */
export function membershipActions(view: ClusterView, now: string): readonly Action[] {
  return view.shards.flatMap((shard) => {
    const step = shard.membership;
    if (step?.step === 'switchover' && isAddressPropagating(view, step.member, now)) return [];
    return membershipAction(shard) ?? [];
  });
}

/** Returns an Event for each member whose damaged data is archived in this reconcile. */
export function rebuildEvents(view: ClusterView): readonly EventInput[] {
  return view.shards.flatMap(({ membership: step, members }): EventInput[] => {
    if (step?.step !== 'set-aside' || step.reason !== 'damaged') return [];
    const { member, memberId } = step;
    const code = members.find(({ name }) => name === member)?.status?.damage?.code ?? '';
    const note = `${member} has damaged data (${code}) and is rebuilt from the other members; the data is kept in removed-${memberId} on its volume until the member needs the space`;
    return [
      { type: 'Warning', reason: 'DataDamaged', action: 'Replace', note, occasion: memberId },
    ];
  });
}

/** A shard with two voters cannot lose either, so its disruption budget is computed as if it had three. */
export const MIN_VOTERS = 3;

/**
 * Returns the number of pods that the disruption budget counts; a drain may evict only one of them. The number rises
 * before a promotion and falls when a removed member's pod is gone. A learner's pod is never ready and does not count,
 * but a removed member's pod may still be ready.
 */
export function votersToProtect({
  members,
  voters,
  departed,
  membership,
}: Pick<ShardView, 'members' | 'voters' | 'departed' | 'membership'>): number {
  if (voters.length === 0) return members.length;
  const promoting = membership?.step === 'change' && membership.change === 'promote' ? 1 : 0;
  return Math.max(MIN_VOTERS, voters.length + promoting + departed.length);
}
