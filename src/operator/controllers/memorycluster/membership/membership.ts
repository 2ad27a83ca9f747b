/**
 * Members that come back with an empty disk take their old place, new ones come and others go: the next step of each
 * shard as an action. What the step is, `#operator/topology/membership.ts` decides, the same as in local mode. Pure.
 */
import { andMore } from '#api/truncated-list.ts';
import type { EventInput } from '#operator/runtime/recorder.ts';
import type { MembershipStep } from '#operator/topology/membership.ts';
import { isReshaping } from '#operator/topology/shard.ts';
import type { ShardView } from '#operator/topology/shard.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { isNew } from './addresses.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';

/**
 * One step for each shard that has one.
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
    if (step.step === 'hand-over') {
      if (isNew(view, step.member, now)) return [];
      const { leader, memberId, configIndex, term } = step;
      const command = null;
      return [{ type: 'hand-over', member: leader, configIndex, term, target: memberId, command }];
    }
    if (step.step !== 'change') return [];
    const { leader, change, memberId, configIndex, term } = step;
    return [{ type: 'change-membership', member: leader, change, memberId, configIndex, term }];
  });
}

/** One Event for each member whose damaged data is set aside in this reconcile. */
export function rebuildEvents(view: ClusterView): readonly EventInput[] {
  return view.shards.flatMap(({ membership: step, members }): EventInput[] => {
    if (step?.step !== 'set-aside' || step.reason !== 'damaged') return [];
    const { member, memberId } = step;
    const code = members.find(({ name }) => name === member)?.status?.damage?.code ?? '';
    const note = `${member} has damaged data (${code}): it is kept in removed-${memberId} on its volume, and the member is rebuilt from the others`;
    return [
      { type: 'Warning', reason: 'DataDamaged', action: 'Replace', note, occasion: memberId },
    ];
  });
}

/** With two voters none may go, so a shard is protected as if it had three. */
export const LEAST_VOTERS = 3;

/**
 * Pods that a drain must leave alone all but one: raised before a promotion, lowered when a member that was removed is
 * gone. Who has no vote is never ready, so its pod counts for nothing; who was removed may still be.
 */
export function votersToProtect({
  members,
  voters,
  departed,
  membership,
}: Pick<ShardView, 'members' | 'voters' | 'departed' | 'membership'>): number {
  if (voters.length === 0) return members.length;
  const promoting = membership?.step === 'change' && membership.change === 'promote' ? 1 : 0;
  return Math.max(LEAST_VOTERS, voters.length + promoting + departed.length);
}

/** What is being done about the members of the shard, in words; null when nothing is. */
export function replacing(shard: ShardView): string | null {
  const { membership, newcomers, departed } = shard;
  const step = membership === null ? null : describe(membership, shard);
  if (step !== null || !isReshaping(shard)) return step;
  if (newcomers.length > 0) return `${andMore(newcomers)} is being made`;
  return departed.length > 0 ? `${andMore(departed)} has left and is taken away` : null;
}

function describe(step: MembershipStep, { members, newcomers }: ShardView): string | null {
  switch (step.step) {
    case 'join':
      return `${step.member} has an empty disk and joins`;
    case 'set-aside':
      if (step.reason === 'damaged') return `${step.member} has damaged data and is rebuilt`;
      return step.reason === 'removed'
        ? `the disk of ${step.member} was removed from its shard; it starts anew`
        : `the disk of ${step.member} has not got what it acknowledged; it starts anew`;
    case 'change': {
      const name = step.member || step.memberId;
      const isLeaving = members.some((member) => member.name === name && member.leaving === true);
      if (isLeaving) return `${name} leaves its shard`;
      return newcomers.includes(name) && step.change === 'add-learner'
        ? `${name} is new and gets the log`
        : CHANGES[step.change](name);
    }
    case 'hand-over':
      return `${step.leader} leaves its shard, and hands over to ${step.member} before`;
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
  'add-learner': (member: string) => `${member} has a new disk and gets the log`,
  promote: (member: string) => `${member} has the log and gets its vote`,
  remove: (member: string) => `${member} votes; its old disk is taken out`,
} as const;
