/**
 * Implements the leader role. The leader replicates its log, commits entries that are durable on a majority, renews its
 * lease, and steps down if it cannot reach a majority (CheckQuorum, Raft dissertation §6.2).
 *
 * Entries are sent to followers without waiting for the leader's own disk. The leader's copy counts toward the majority
 * only once it is durable (§10.2.1). Only entries of the leader's own term are committed by counting copies (§3.6.2).
 */
import { invariant } from '#base/invariant.ts';
import type { Core } from '#node/raft/core.ts';
import { ENTRY_CONFIG, ENTRY_NOOP, type Entry, entryBytes } from '#protocol/log/entry.ts';
import type { AppendReply, HeartbeatReply } from '#node/raft/message.ts';
import { Leadership } from './leadership.ts';
import type { Progress } from './progress.ts';
import { remainingAllowance } from './catch-up.ts';

/** The size limit for the entries in a probe. It is small because a probe is likely to be rejected. */
const PROBE_BYTES = 16 * 1024;

/** The core resumes heartbeats if no thread heartbeat is acknowledged for this fraction of an election timeout. */
const THREAD_HEARTBEAT_SILENCE = 0.5;

/** The interval between the heartbeats of a leader that may rest (`../rest.ts`), in election timeouts. */
export const RESTING_TIMEOUTS = 2.5;

const NO_PAYLOAD = new Uint8Array(0);
const NO_ENTRIES: readonly Entry[] = [];

/** Makes a candidate that has won a majority the leader. */
export function becomeLeader(core: Core): void {
  const { electionTimeoutMs, leaseFraction, deferrable = new Set<string>() } = core.options;
  const firstIndex = core.log.lastIndex + 1;
  const leaseMs = electionTimeoutMs * leaseFraction;
  const leadership = new Leadership(firstIndex, leaseMs, deferrable, core.nowMs);
  core.role = 'leader';
  core.leaderId = core.id;
  core.ledTerm = core.term;
  core.granted.clear();
  core.leadership = leadership;
  leadership.adopt(core.memberships.current, core.id, firstIndex, core.nowMs);
  renewLease(core, leadership);
  appendOwn(core, leadership, ENTRY_NOOP, NO_PAYLOAD);
}

/** Appends a new entry in the leader's term and returns its index. */
export function appendOwn(
  core: Core,
  leadership: Leadership,
  kind: number,
  payload: Uint8Array,
): number {
  const index = core.log.lastIndex + 1;
  core.append({ index, term: core.term, kind, payload });
  leadership.deferral.appended(index, payload.length, core.nowMs);
  leadership.appendedBytes += payload.length;
  leadership.appendDue = true;
  if (kind === ENTRY_CONFIG) {
    leadership.adopt(core.memberships.current, core.id, index, core.nowMs);
    renewLease(core, leadership);
  }
  return index;
}

/** Sends heartbeats and checks that a majority is reachable. A `late` tick skips that check. */
export function tickLeader(core: Core, leadership: Leadership, late: boolean): void {
  if (!late && core.nowMs - majorityContactMs(core, leadership) >= core.options.electionTimeoutMs) {
    core.follow(core.term, '');
    return;
  }
  endDeferralIfDue(core, leadership);
  scheduleCommitUpdate(core, leadership);
  if (core.nowMs < heartbeatDueMs(core, leadership)) return;
  leadership.heartbeatSentMs = core.nowMs;
  for (const follower of leadership.followers) sendHeartbeat(core, follower);
}

/** Resumes replication to deferred voters if commits have stopped. */
export function endDeferralIfDue(core: Core, leadership: Leadership): void {
  if (core.nowMs < leadership.deferral.endMs) return;
  leadership.deferral.expire(core.log);
  leadership.appendDue = true;
}

/**
 * Returns when the next heartbeats are due. They are at least an election timeout apart while they carry no new
 * information (every follower has the entire log and the commit index) and thread heartbeats renew the lease.
 */
export function heartbeatDueMs(core: Core, leadership: Leadership): number {
  const { electionTimeoutMs, heartbeatMs, mayRest } = core.options;
  if (!isQuiescent(core, leadership)) return leadership.heartbeatSentMs + heartbeatMs;
  return leadership.heartbeatSentMs + electionTimeoutMs * (mayRest === true ? RESTING_TIMEOUTS : 1);
}

/** Returns true if the core's heartbeats would only duplicate those of the heartbeat thread. */
export function isQuiescent(
  { log, nowMs, options }: Core,
  { followers, lease }: Leadership,
): boolean {
  if (log.commitIndex < log.lastIndex || !lease.valid(nowMs)) return false;
  const silenceCutoffMs = nowMs - THREAD_HEARTBEAT_SILENCE * options.electionTimeoutMs;
  for (const { match, sentCommit, threadHeartbeatSentMs, readersUntilMs } of followers) {
    if (match < log.lastIndex || sentCommit < log.commitIndex) return false;
    if (threadHeartbeatSentMs < silenceCutoffMs || readersUntilMs > nowMs) return false;
  }
  return true;
}

function sendHeartbeat(core: Core, follower: Progress): void {
  const { log } = core;
  const shared = Math.min(follower.match, log.commitIndex);
  const commit = shared < log.firstIndex - 1 ? 0 : shared;
  core.durability.send({
    type: 'heartbeat',
    from: core.id,
    to: follower.id,
    term: core.term,
    commit,
    commitTerm: commit === 0 ? 0 : log.termAt(commit),
    sentMs: core.nowMs,
  });
}

/**
 * Schedules a separate message with the commit index for followers that have not received it by this tick. Normally it
 * is piggybacked on the next entries, because a separate message per batch would cost as much as the batch.
 */
function scheduleCommitUpdate(core: Core, leadership: Leadership): void {
  for (const follower of leadership.followers) {
    if (follower.sentCommit >= core.log.commitIndex) continue;
    follower.commitDue = true;
    leadership.appendDue = true;
  }
}

/**
 * Sends the commit index to followers that serve reads, unless an append has already carried it. A follower that has
 * not been sent all committed entries receives it with the remaining ones. Returns true if a message was queued.
 */
export function sendCommitToReaders(core: Core, leadership: Leadership): boolean {
  const commit = core.log.commitIndex;
  let sent = false;
  for (const follower of leadership.followers) {
    if (follower.sentCommit >= commit || follower.readersUntilMs <= core.nowMs) continue;
    if (follower.state !== 'replicate' || follower.next <= commit) continue;
    follower.sentCommit = commit;
    const { id: from, term, log } = core;
    const commitTerm = log.termAt(commit);
    core.durability.send({ type: 'commit', from, to: follower.id, term, commit, commitTerm });
    sent = true;
  }
  return sent;
}

/** Handles an append reply of the current term. */
export function onAppendReply(core: Core, leadership: Leadership, message: AppendReply): void {
  const follower = leadership.find(message.from);
  if (follower === null) return;
  contact(core, leadership, follower, message);
  if (message.accepted) {
    invariant(
      message.index <= core.log.lastIndex,
      'a follower must not acknowledge an index beyond the log of the leader',
    );
    if (follower.accepted(message.index, core.nowMs)) commitByCounting(core, leadership);
  } else {
    const agree = core.log.lastAtOrBelowTerm(message.hintIndex, message.hintTerm);
    follower.refused(message.index, agree, message.sentMs);
  }
  leadership.appendDue = true;
}

/** Handles a heartbeat reply of the current term. */
export function onHeartbeatReply(
  core: Core,
  leadership: Leadership,
  message: HeartbeatReply,
): void {
  const follower = leadership.find(message.from);
  if (follower === null) return;
  contact(core, leadership, follower, message);
  follower.heartbeatAnswered(message.sentMs);
  leadership.appendDue = true;
}

/**
 * Records that voter `id` acknowledged a thread heartbeat that this member sent in the current term. After TimeoutNow
 * has been sent, acknowledgments of this term are ignored (rule R6.3 in ../SPEC.md).
 */
export function onThreadHeartbeatAck(
  core: Core,
  leadership: Leadership,
  id: string,
  sentMs: number,
): void {
  if (leadership.transfer?.timeoutNowSent === true) return;
  const follower = leadership.find(id);
  if (follower?.voter !== true) return;
  follower.threadHeartbeatSentMs = Math.max(follower.threadHeartbeatSentMs, sentMs);
  acknowledged(core, leadership, follower, sentMs);
}

/** Returns the highest index that a majority of the voters has on disk, if the leader has `ownIndex`. */
export function majorityIndex({ tally }: Core, leadership: Leadership, ownIndex: number): number {
  tally.clear();
  tally.add(ownIndex);
  for (const follower of leadership.followers) if (follower.voter) tally.add(follower.match);
  return tally.reached();
}

/** Commits the highest entry that is durable on a majority of the voters, if it is from the current term. */
export function commitByCounting(core: Core, leadership: Leadership): void {
  const { log } = core;
  const index = majorityIndex(core, leadership, core.durability.durableIndex);
  // Terms never decrease along the log, so every entry from firstIndex on is from the current term.
  if (index < leadership.firstIndex || index <= log.commitIndex) return;
  core.log.commitTo(index);
  leadership.deferral.committed(leadership.followers, log, core.nowMs);
  leadership.appendDue = true;
}

/** Sends each follower its missing entries, as far as flow control allows. */
export function replicate(core: Core, leadership: Leadership): void {
  if (!leadership.appendDue) return;
  leadership.appendDue = false;
  for (const follower of leadership.followers) replicateTo(core, leadership, follower);
}

/** Returns the free disk space that a majority of the voters has at least. An unreported value counts as unlimited. */
export function majorityFreeBytes(core: Core, leadership: Leadership): number {
  const { tally } = core;
  tally.clear();
  tally.add(core.freeBytes());
  for (const follower of leadership.followers) if (follower.voter) tally.add(follower.freeBytes);
  return tally.reached();
}

/** Returns true if `follower` is reachable and has been sent the entire log, apart from deferred entries. */
export function isCaughtUp(core: Core, follower: Progress): boolean {
  return (
    follower.state === 'replicate' &&
    (follower.next === core.log.lastIndex + 1 || follower.deferred) &&
    core.nowMs - follower.lastContactMs < core.options.electionTimeoutMs
  );
}

function replicateTo(core: Core, leadership: Leadership, follower: Progress): void {
  const { log, options } = core;
  if (follower.lostLog || follower.deferred) return;
  if (follower.next < log.firstIndex) {
    if (follower.state !== 'snapshot' || !follower.waiting) offerSnapshot(core, follower);
    return;
  }
  if (follower.state === 'probe') {
    if (follower.waiting) return;
    const hasEntries = follower.next <= log.lastIndex;
    const maxBytes = Math.min(PROBE_BYTES, options.maxAppendBytes);
    const entries = hasEntries ? log.sliceIfLoaded(follower.next, maxBytes) : NO_ENTRIES;
    if (hasEntries && entries.length === 0) return;
    follower.waiting = true;
    sendAppend(core, follower, entries);
    return;
  }
  let sent = false;
  while (follower.next <= log.lastIndex && follower.bytesInFlight < options.maxInFlightBytes) {
    const lags = follower.next <= log.commitIndex;
    const maxBytes = lags
      ? Math.min(follower.catchUpBytes, options.maxAppendBytes)
      : options.maxAppendBytes;
    leadership.holdsCatchUp ||= maxBytes <= 0;
    const entries = maxBytes > 0 ? log.sliceIfLoaded(follower.next, maxBytes) : NO_ENTRIES;
    if (entries.length === 0) break;
    sendAppend(core, follower, entries);
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    follower.sent(entries[entries.length - 1].index, bytes);
    if (lags) follower.catchUpBytes = remainingAllowance(follower.catchUpBytes, bytes);
    sent = true;
  }
  // If no entries are in flight, send the commit index in an empty append.
  const idle =
    follower.commitDue && follower.match === log.lastIndex && follower.sentCommit < log.commitIndex;
  if (!sent && (follower.emptyAppendDue || idle)) sendAppend(core, follower, NO_ENTRIES);
  follower.emptyAppendDue = false;
  follower.commitDue = false;
}

/** Offers the newest snapshot to a follower that needs compacted entries (§5.3). */
function offerSnapshot(core: Core, follower: Progress): void {
  const { snapshot: meta, log, id: from, term, nowMs: sentMs } = core;
  invariant(
    meta !== null && meta.index >= log.firstIndex - 1,
    'a snapshot must cover all compacted entries',
  );
  follower.offered(meta.index, sentMs);
  core.durability.send({ type: 'offer', from, to: follower.id, term, meta, sentMs });
}

/** Sends `entries`, which start at `follower.next`. */
function sendAppend(core: Core, follower: Progress, entries: readonly Entry[]): void {
  const { log } = core;
  const { next } = follower;
  follower.sentCommit = log.commitIndex;
  core.durability.send({
    type: 'append',
    from: core.id,
    to: follower.id,
    term: core.term,
    prevIndex: next - 1,
    prevTerm: log.termAt(next - 1),
    commit: log.commitIndex,
    sentMs: core.nowMs,
    entries,
  });
}

function contact(
  core: Core,
  leadership: Leadership,
  follower: Progress,
  message: AppendReply | HeartbeatReply,
): void {
  follower.contact(core.nowMs, message.freeBytes);
  acknowledged(core, leadership, follower, message.sentMs);
}

/** Records the follower's promise not to vote for the message sent at `sentMs`, if this leader could have sent it. */
function acknowledged(
  core: Core,
  leadership: Leadership,
  follower: Progress,
  sentMs: number,
): void {
  if (sentMs < leadership.startedMs || sentMs > core.nowMs) return;
  follower.acked(sentMs);
  if (follower.voter) renewLease(core, leadership);
}

/** Recomputes the lease from the current voters. It must also be called when the voters change. */
function renewLease(core: Core, leadership: Leadership): void {
  const { tally } = core;
  tally.clear();
  tally.add(Infinity);
  for (const follower of leadership.followers) {
    if (follower.voter) tally.add(follower.ackedSentMs);
  }
  leadership.lease.renew(tally.reached());
}

/** Returns the latest time at or after which a majority of the voters has been in contact. */
function majorityContactMs(core: Core, leadership: Leadership): number {
  const { tally } = core;
  tally.clear();
  tally.add(core.nowMs);
  for (const follower of leadership.followers) {
    if (follower.voter) tally.add(follower.lastContactMs);
  }
  return tally.reached();
}
