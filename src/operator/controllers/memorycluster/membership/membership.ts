/**
 * Turns each shard's next membership step (replacing a lost disk, adding a member or removing one) into an action.
 * `#control/topology/membership.ts` chooses the step, for both the operator and local mode. Pure.
 */
import { truncatedList } from '#api/truncated-list.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { EventInput } from '#control/status/event.ts';
import type { MembershipStep } from '#control/topology/membership.ts';
import { isReshaping } from '#control/topology/shard.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { isAddressPropagating } from './addresses.ts';

/**
 * Returns at most one action for each shard.
 *
 * @param now RFC 3339
 */
export function membershipActions(view: ClusterView, now: string): readonly Action[] {
  return view.shards.flatMap(({ record, membership: step }): Action[] => {
    if (step === null || record === undefined) return [];
    if (step.step === 'join') return [{ type: 'join', member: step.member, record }];
    if (step.step === 'set-aside') {
      const { member, memberId, reason, configIndex, term } = step;
      return [{ type: 'set-aside', member, memberId, reason, configIndex, term }];
    }
    if (step.step === 'switchover') {
      if (isAddressPropagating(view, step.member, now)) return [];
      const { leader, memberId, configIndex, term } = step;
      const command = null;
      return [{ type: 'switchover', member: leader, configIndex, term, target: memberId, command }];
    }
    if (step.step !== 'change') return [];
    const { leader, change, memberId, configIndex, term } = step;
    return [{ type: 'change-membership', member: leader, change, memberId, configIndex, term }];
  });
}

/** Returns an Event for each member whose damaged data is archived in this reconcile. */
export function rebuildEvents(view: ClusterView): readonly EventInput[] {
  return view.shards.flatMap(({ membership: step, members }): EventInput[] => {
    if (step?.step !== 'set-aside' || step.reason !== 'damaged') return [];
    const { member, memberId } = step;
    const code = members.find(({ name }) => name === member)?.status?.damage?.code ?? '';
    const note = `${member} has damaged data (${code}) and is rebuilt from the other members; the data is kept in removed-${memberId} on its volume`;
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

/** Describes the shard's membership change in progress; null if there is none. */
export function replacing(shard: ShardView): string | null {
  const { membership, newcomers, departed } = shard;
  const step = membership === null ? null : describe(membership, shard);
  if (step !== null || !isReshaping(shard)) return step;
  if (newcomers.length > 0) return `${truncatedList(newcomers)} is being created`;
  return departed.length > 0
    ? `${truncatedList(departed)} has left its shard and is being deleted`
    : null;
}

function describe(step: MembershipStep, { members, newcomers }: ShardView): string | null {
  switch (step.step) {
    case 'join':
      return `${step.member} is joining with an empty disk`;
    case 'set-aside':
      if (step.reason === 'damaged') return `${step.member} has damaged data and is being rebuilt`;
      return step.reason === 'removed'
        ? `the disk of ${step.member} was removed from its shard; the member is being rebuilt`
        : `the disk of ${step.member} lost acknowledged log entries; the member is being rebuilt`;
    case 'change': {
      const name = step.member || step.memberId;
      const isLeaving = members.some((member) => member.name === name && member.leaving === true);
      if (isLeaving) return `${name} is leaving its shard`;
      return newcomers.includes(name) && step.change === 'add-learner'
        ? `${name} is new and is receiving the log`
        : CHANGES[step.change](name);
    }
    case 'switchover':
      return `${step.leader} is switching over to ${step.member} before it leaves its shard`;
    case 'wait':
      return step.why;
    case 'settled':
    case 'leaderless':
      return null;
    default:
      return step satisfies never;
  }
}

const CHANGES = {
  'add-learner': (member: string) => `${member} has a new disk and is receiving the log`,
  promote: (member: string) => `${member} has caught up and is being promoted to voter`,
  remove: (member: string) => `${member} is a voter; its old member ID is being removed`,
} as const;
