/** Describes membership changes for conditions and messages. Pure. */
import { truncatedList } from '#api/truncated-list.ts';
import type { MembershipStep } from '#control/topology/membership.ts';
import { isReshaping, type ShardView } from '#control/topology/shard.ts';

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
