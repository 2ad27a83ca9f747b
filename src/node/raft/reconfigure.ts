/**
 * Proposes membership changes, one member per entry (dissertation §4.1 to §4.3). At most one change is uncommitted at a
 * time, and none is allowed before the leader has committed an entry of its own term. Otherwise two configs with
 * disjoint majorities could each elect a leader (the single-server change bug found in Raft in 2015).
 */
import type { Core } from './core.ts';
import { ENTRY_CONFIG } from '#protocol/log/entry.ts';
import { appendOwn, isCaughtUp } from './leader/leader.ts';
import { majorityOf } from './leader/quorum.ts';
import {
  changeMembership,
  encodeMembership,
  type MembershipChange,
  type MembershipOutcome,
  type MembershipRefusal,
} from './membership.ts';

/** Appends the config entry that makes `change`, unless a rule forbids it. */
export function reconfigure(
  core: Core,
  change: MembershipChange,
  plannedFrom: number,
): MembershipOutcome {
  const { leadership, memberships } = core;
  if (leadership === null) return { refused: 'NotLeader' };
  if (leadership.transfer !== null) return { refused: 'Transferring' };
  if (plannedFrom !== memberships.index) return { refused: 'StaleConfig' };
  if (memberships.index > core.log.commitIndex) return { refused: 'ChangePending' };
  if (core.log.commitIndex < leadership.firstIndex) return { refused: 'OwnTermUncommitted' };
  // The leader never removes itself. It must transfer leadership first.
  const next = change.id === core.id ? null : changeMembership(memberships.current, change);
  if (next === null) return { refused: 'InvalidChange' };
  const refused =
    next.voters === memberships.current.voters
      ? null
      : checkLiveMajority(core, change, next.voters);
  if (refused !== null) return { refused };
  return { index: appendOwn(core, leadership, ENTRY_CONFIG, encodeMembership(next)) };
}

/** Returns null if the group could make progress immediately with `voters`, and otherwise the reason why not. */
function checkLiveMajority(
  core: Core,
  change: MembershipChange,
  voters: readonly string[],
): MembershipRefusal | null {
  let live = 0;
  for (const id of voters) {
    const follower = core.leadership?.find(id) ?? null;
    const ok = id === core.id || (follower !== null && isCaughtUp(core, follower));
    if (ok) live++;
    else if (id === change.id) return 'NotCaughtUp';
  }
  return live >= majorityOf(voters.length) ? null : 'NoLiveMajority';
}
