/** Finds the members whose resources can be deleted. Pure. */
import type { Member } from '#control/topology/members.ts';
import { type Evidence, whyUnsafe } from './gate.ts';

/** Returns the members of removed shards, and the other unwanted members that no shard needs. */
export function departedMembers(
  memberList: readonly Member[],
  evidence: Evidence,
): readonly Member[] {
  return memberList.filter(
    (member) =>
      member.leaving === true &&
      (evidence.retired.has(member.shard) ||
        whyUnsafe({ step: 'remove-member', member }, evidence) === ''),
  );
}
