/**
 * Implements the follower role, which replicates the leader's log (Raft dissertation §3.5). Each reply to the current
 * leader is also a promise not to vote for the minimum election timeout, on which the leader's lease depends (rule R6
 * in ./SPEC.md).
 */
import { invariant } from '#base/invariant.ts';
import type { Core } from './core.ts';
import { type Append, type Commit, type Heartbeat, NOTHING_SENT_MS } from './message.ts';

/** Handles an append message of the current term. */
export function onAppend(core: Core, message: Append): void {
  followLeader(core, message.from);
  const { log } = core;
  const { prevIndex } = message;
  if (!log.matches(prevIndex, message.prevTerm)) {
    refuse(core, message, prevIndex, message.prevTerm);
    return;
  }
  const { entries } = message;
  let at = 0;
  while (at < entries.length && log.matches(entries[at].index, entries[at].term)) at++;
  if (at < entries.length) {
    if (entries[at].index <= log.lastIndex) core.truncate(entries[at].index);
    for (; at < entries.length; at++) core.append(entries[at]);
  }
  const index = prevIndex + entries.length;
  core.log.commitTo(Math.min(message.commit, index));
  accept(core, message.from, index, message.sentMs);
}

/** Acknowledges the leader's log up to `index`, once it is durable. */
export function accept(core: Core, leader: string, index: number, sentMs: number): void {
  core.durability.sendWhenPersisted({
    type: 'append-reply',
    from: core.id,
    to: leader,
    term: core.term,
    sentMs,
    accepted: true,
    index,
    hintIndex: 0,
    hintTerm: 0,
    freeBytes: core.freeBytes(),
  });
}

/** Handles a heartbeat of the current term. */
export function onHeartbeat(core: Core, message: Heartbeat): void {
  followLeader(core, message.from);
  const { commit, commitTerm } = message;
  if (commit > core.log.commitIndex) {
    if (core.log.matches(commit, commitTerm)) core.log.commitTo(commit);
    // The leader names only entries that this member has acknowledged, so the entry was lost (SPEC R10).
    else refuse(core, message, commit, commitTerm);
  }
  sendHeartbeatReply(core, message.from, message.sentMs);
}

/** Handles a commit message of the current term. */
export function onCommit(core: Core, { from, commit, commitTerm }: Commit): void {
  followLeader(core, from);
  // If the entry does not match, the append that carries it is still in transit or was lost.
  if (commit > core.log.commitIndex && core.log.matches(commit, commitTerm)) {
    core.log.commitTo(commit);
  }
}

/** Sends a heartbeat reply that acknowledges the leader's message sent at `sentMs`. */
export function sendHeartbeatReply(core: Core, to: string, sentMs: number): void {
  const { id: from, term } = core;
  const freeBytes = core.freeBytes();
  core.durability.send({ type: 'heartbeat-reply', from, to, term, sentMs, freeBytes });
}

/**
 * Replies to a leader of an earlier term so that it learns the current term. Otherwise a member whose term ran ahead
 * could never rejoin: its pre-votes are ignored, and it ignores the leader. The reply carries no send time and is not
 * an acknowledgment, because by the time it arrives the recipient may lead the current term, even in a new process.
 */
export function refuseEarlierTerm(core: Core, leader: string): void {
  sendHeartbeatReply(core, leader, NOTHING_SENT_MS);
}

/**
 * Makes the leader send an append, by rejecting the entry after the log. Leaders of every version then probe this
 * member. The rejection promises nothing, and cannot be taken for a lost log (SPEC R10).
 */
export function requestAppend(core: Core): void {
  const { log, leaderId } = core;
  if (core.role !== 'follower' || leaderId === '') return;
  refuse(core, { from: leaderId, sentMs: NOTHING_SENT_MS }, log.lastIndex + 1, core.term);
}

/**
 * Records that the heartbeat thread acknowledged the current term's leader at `atMs`, which is a promise not to vote.
 */
export function onThreadHeartbeat(core: Core, atMs: number): void {
  if (core.role === 'leader' || atMs <= core.threadHeartbeatMs || atMs > core.nowMs) return;
  core.threadHeartbeatMs = atMs;
  const promisedUntilMs = atMs + core.options.electionTimeoutMs;
  if (promisedUntilMs <= core.nowMs) return;
  core.follow(core.term, core.leaderId);
  core.electionDeadlineMs = Math.max(core.electionDeadlineMs, atMs + core.randomElectionTimeout());
  core.promisedUntilMs = Math.max(core.promisedUntilMs, promisedUntilMs);
}

/** Follows the leader of the current term, resets the election timer and renews the promise not to vote. */
export function followLeader(core: Core, leader: string): void {
  invariant(core.role !== 'leader', 'a term must have at most one leader');
  core.follow(core.term, leader);
  core.restartElectionTimer();
  core.promisedUntilMs = core.nowMs + core.options.electionTimeoutMs;
}

/**
 * Rejects `message` because the log lacks entry `prevIndex` of `prevTerm`. The reply hints at the highest index at
 * which the logs can match, skipping an entire local term at a time.
 */
function refuse(
  core: Core,
  message: Pick<Append, 'from' | 'sentMs'>,
  prevIndex: number,
  prevTerm: number,
): void {
  const { log } = core;
  const agreeIndex = log.lastAtOrBelowTerm(Math.min(prevIndex, log.lastIndex), prevTerm);
  // Entries before the first index are committed, so the logs match there.
  const hintIndex = Math.max(agreeIndex, log.firstIndex - 1);
  core.durability.send({
    type: 'append-reply',
    from: core.id,
    to: message.from,
    term: core.term,
    sentMs: message.sentMs,
    accepted: false,
    index: prevIndex,
    hintIndex,
    hintTerm: log.termAt(hintIndex),
    freeBytes: core.freeBytes(),
  });
}
