/**
 * Implements leadership transfer to a chosen voter (Raft dissertation §3.10).
 *
 * 1. After `startTransfer`, the leader accepts no proposals. If the target does not catch up within an election
 *    timeout, the transfer is canceled and the leader continues.
 * 2. When the target has the entire log on disk, the leader sends it TimeoutNow. From then on the leader has no lease
 *    in its term, because members vote for the target at once instead of waiting for that lease to end.
 * 3. If the leader is still the leader an election timeout after TimeoutNow, it starts an election in the next term
 *    itself. This invalidates a delayed TimeoutNow, which belongs to the old term.
 */
import type { Core } from '#node/raft/core.ts';
import { campaign } from '#node/raft/election.ts';
import type { TimeoutNow } from '#node/raft/message.ts';
import type { Leadership } from './leadership.ts';

/**
 * Starts a leadership transfer. Returns false if a transfer is in progress, `target` is not another voter, it has lost
 * its log, or it needs a snapshot first (which is slow, and would block proposals meanwhile).
 */
export function startTransfer(core: Core, leadership: Leadership, target: string): boolean {
  if (leadership.transfer !== null) return false;
  const follower = leadership.find(target);
  if (follower === null || !follower.voter || follower.lostLog) return false;
  if (follower.state === 'snapshot') return false;
  const deadlineMs = core.nowMs + core.options.electionTimeoutMs;
  leadership.transfer = { target, deadlineMs, timeoutNowSent: false };
  sendTimeoutNowIfCaughtUp(core, leadership);
  return true;
}

/** Sends TimeoutNow to the target once it has the entire log on disk. */
export function sendTimeoutNowIfCaughtUp(core: Core, leadership: Leadership): void {
  const { transfer } = leadership;
  if (transfer === null || transfer.timeoutNowSent) return;
  const target = leadership.find(transfer.target);
  if (target === null || target.match !== core.log.lastIndex) return;
  transfer.timeoutNowSent = true;
  transfer.deadlineMs = core.nowMs + core.options.electionTimeoutMs;
  leadership.lease.surrender();
  const { id: from, term } = core;
  core.durability.send({ type: 'timeout-now', from, to: transfer.target, term });
}

/** Ends a transfer that has timed out: continues as leader, or starts an election if TimeoutNow was sent. */
export function tickTransfer(core: Core, leadership: Leadership): void {
  const { transfer } = leadership;
  if (transfer === null || core.nowMs < transfer.deadlineMs) return;
  if (transfer.timeoutNowSent) campaign(core, true);
  else leadership.transfer = null;
}

/** Handles TimeoutNow, by which the leader of the current term transfers leadership to this member. */
export function onTimeoutNow(core: Core, message: TimeoutNow): void {
  if (message.term !== core.term || core.role === 'leader') return;
  if (core.isVoter && core.mayCampaign) campaign(core, true);
}
