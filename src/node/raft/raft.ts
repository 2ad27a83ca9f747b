/**
 * The public API of the Raft consensus core. Each member of a shard has one instance, which agrees with its peers on a
 * log of opaque entries. Rule numbers such as R13 refer to ./SPEC.md, and "§" refers to Ongaro's Raft dissertation.
 *
 * The core does no I/O. Its inputs are messages, time, proposals and write completions, and `takeReady` returns the
 * data to write, send and apply. It is deterministic. Calls must not be nested.
 *
 * Times are this member's monotonic milliseconds. The core reads no clock; the caller passes in the current time.
 */
import { invariant, unreachable } from '#base/invariant.ts';
import { Core, type Role } from './core.ts';
import * as election from './election.ts';
import { ENTRY_CONFIG, ENTRY_KIND_MAX } from '#protocol/log/entry.ts';
import * as follower from './follower.ts';
import type { HardState } from './hard-state.ts';
import * as snapshots from './install.ts';
import * as leader from './leader/leader.ts';
import * as transfer from './leader/leadership-transfer.ts';
import type { Membership, MembershipChange, MembershipOutcome } from './membership.ts';
import type { Message } from './message.ts';
import { beginGeneration } from './new-generation.ts';
import { checkOptions, type RaftOptions, type Recovered } from './options.ts';
import type { Ready } from './ready.ts';
import { reconfigure } from './reconfigure.ts';
import { restEndMs } from './rest.ts';
import type { SnapshotMeta } from './snapshot.ts';
import { allowCatchUp } from './leader/catch-up.ts';

export type { Role } from './core.ts';
export type { LogReader, RaftOptions, Recovered } from './options.ts';
export type { Persist, Ready } from './ready.ts';

/** The size limit for the committed entries in one Ready. The rest follow in the next. */
const COMMITTED_BYTES = 4 * 1024 * 1024;

/** A leader's view of one other member. */
export interface FollowerProgress {
  readonly id: string;
  readonly learner: boolean;
  /** The highest index known to be durable on the member. */
  readonly match: number;
  /** The next index to send. */
  readonly next: number;
  /** The time of the member's last reply in this term on the leader's clock, or the start of the term if none. */
  readonly lastContactMs: number;
  readonly bytesInFlight: number;
  /** The member replied within the election timeout and has been sent the entire log, except deferred entries. */
  readonly caughtUp: boolean;
  /** The member rejected entries that it had acknowledged, so its disk was rolled back. It needs a new memberId. */
  readonly lostLog: boolean;
  /** The index of the snapshot offered to the member, or 0 while it receives entries. */
  readonly offeredIndex: number;
  /** The free disk space that the member last reported, or Infinity before its first report. */
  readonly freeBytes: number;
}

export class Raft {
  readonly id: string;
  readonly #core: Core;
  readonly #hardState: () => HardState;
  #lastTickMs: number;
  #wasLate = false;

  constructor(options: RaftOptions, recovered: Recovered, nowMs: number) {
    checkOptions(options);
    this.id = options.id;
    this.#core = new Core(options, recovered, nowMs);
    const core = this.#core;
    this.#hardState = () => core.hardState();
    this.#lastTickMs = nowMs;
  }

  get role(): Role {
    return this.#core.role;
  }

  get term(): number {
    return this.#core.term;
  }

  /** The leader of this term; '' while unknown. */
  get leaderId(): string {
    return this.#core.leaderId;
  }

  /** The index of the oldest retained entry, or lastIndex + 1 if the log is empty. */
  get firstIndex(): number {
    return this.#core.log.firstIndex;
  }

  get lastIndex(): number {
    return this.#core.log.lastIndex;
  }

  get commitIndex(): number {
    return this.#core.log.commitIndex;
  }

  /**
   * The commit index if the current term and vote are durable, and temporarily 0 otherwise. A snapshot may be published
   * only once this has reached its index. Otherwise the snapshot could survive a crash that loses the term in which its
   * entries were committed, and the member could then follow an older leader that lacks those entries (SPEC R13).
   */
  get settledIndex(): number {
    return this.#core.durability.hardStateDurable ? this.#core.log.commitIndex : 0;
  }

  /** The last index of the current log that is durable on this member, or 0 while a log restart is not durable. */
  get durableIndex(): number {
    return this.#core.durability.durableIndex;
  }

  /** The index that would be committed if this leader's own disk had the whole log; 0 on other members. */
  get replicatedIndex(): number {
    const { leadership, log } = this.#core;
    return leadership === null ? 0 : leader.majorityIndex(this.#core, leadership, log.lastIndex);
  }

  /** The size of the entries that were submitted to this member's disk and are not yet durable. */
  get unsyncedBytes(): number {
    return this.#core.durability.unsyncedBytes;
  }

  /** Bytes of the entries kept in memory. */
  get cachedBytes(): number {
    return this.#core.log.cachedBytes;
  }

  /** The current membership: the newest in the log, committed or not. */
  get membership(): Membership {
    return this.#core.memberships.current;
  }

  /** The index of the entry that set {@link membership}, or 0 for the initial one. */
  get configIndex(): number {
    return this.#core.memberships.index;
  }

  /**
   * Returns the membership that a snapshot at `index` must record: that of the newest config entry up to `index`.
   * `index` must be at least the last index passed to {@link applied}.
   */
  membershipAt(index: number): { readonly configIndex: number; readonly membership: Membership } {
    return this.#core.memberships.at(index);
  }

  /** True once this leader has committed an entry of its own term, so its commit index is the newest. */
  get ownTermCommitted(): boolean {
    const { leadership, log } = this.#core;
    return leadership !== null && log.commitIndex >= leadership.firstIndex;
  }

  /** True from `transferTo` until the leadership transfer succeeds (the role changes) or fails. */
  get transferring(): boolean {
    return (this.#core.leadership?.transfer ?? null) !== null;
  }

  /** Returns the term of the entry at `index`, from firstIndex - 1 to lastIndex. The term at index 0 is 0. */
  termAt(index: number): number {
    return this.#core.log.termAt(index);
  }

  /** Processes a message from a peer. */
  step(message: Message, nowMs: number): void {
    this.#advance(nowMs);
    if (message.to === this.id && message.from !== this.id) this.#dispatch(message);
  }

  /** Asks the leader for an append, because only an append carries its commit index. Repeat it until one arrives. */
  requestAppend(): void {
    follower.requestAppend(this.#core);
  }

  /** Runs the timers. Call it no later than {@link dueMs}, and about every 10 ms while there is work in progress. */
  tick(nowMs: number): void {
    const core = this.#core;
    this.#advance(nowMs);
    // After a pause of this process, messages from peers may still be unread. Wait one more interval before treating
    // any peer as unresponsive.
    const late =
      !this.#wasLate && core.nowMs - this.#lastTickMs > core.options.electionTimeoutMs / 2;
    this.#wasLate = late;
    this.#lastTickMs = core.nowMs;
    if (late)
      core.electionDeadlineMs = Math.max(
        core.electionDeadlineMs,
        core.nowMs + core.options.heartbeatMs,
      );
    if (core.leadership !== null) {
      transfer.tickTransfer(core, core.leadership);
      if (core.leadership !== null) leader.tickLeader(core, core.leadership, late);
    } else if (core.nowMs >= core.electionDeadlineMs) {
      election.startPreVote(core);
    }
  }

  /**
   * Takes the place of a {@link tick} on an idle member. Returns the milliseconds for which the core needs no tick,
   * or 0 if it needs one now. Report thread heartbeats first. A resting leader may tick after {@link dueMs}.
   */
  rest(nowMs: number): number {
    this.#advance(nowMs);
    const restMs = restEndMs(this.#core) - nowMs;
    if (restMs <= 0) return 0;
    this.#lastTickMs = nowMs;
    this.#wasLate = false;
    return restMs;
  }

  /** Reports, directly after a {@link tick}, that there is no connection to the leader. */
  leaderIsDisconnected(): void {
    election.startPreVoteIfUnopposed(this.#core);
  }

  /** The time at which the next {@link tick} is due if there is no input before then. */
  get dueMs(): number {
    const core = this.#core;
    const { leadership, electionDeadlineMs } = core;
    return leadership === null ? electionDeadlineMs : leader.heartbeatDueMs(core, leadership);
  }

  /** The time at which {@link endDeferralIfDue} is due, or Infinity. It is usually before the next tick. */
  get deferralEndMs(): number {
    return this.#core.leadership?.deferral.endMs ?? Infinity;
  }

  /** Starts and extends no deferral during the next commits, because another voter is about to be slow. */
  suspendDeferral(): void {
    this.#core.leadership?.deferral.backOff();
  }

  /** Sends deferred entries (R15) if commits have stopped. {@link tick} does this too. */
  endDeferralIfDue(nowMs: number): void {
    this.#advance(nowMs);
    const { leadership } = this.#core;
    if (leadership !== null) leader.endDeferralIfDue(this.#core, leadership);
  }

  /**
   * Appends an application entry (kind 2 to 255) and returns its index. Returns 0 if this member is not the leader or
   * is transferring leadership. `payload` is copied.
   */
  propose(kind: number, payload: Uint8Array, nowMs: number): number {
    this.#advance(nowMs);
    invariant(
      kind > ENTRY_CONFIG && kind <= ENTRY_KIND_MAX,
      'an application entry must have a kind from 2 to 255',
    );
    const { leadership } = this.#core;
    if (leadership === null || leadership.transfer !== null) return 0;
    return leader.appendOwn(this.#core, leadership, kind, payload);
  }

  /**
   * Continues with this member alone, in a new generation that starts with an application entry, and returns that
   * entry's index. Use it only on an administrator's request, when the other members are lost. Entries that only they
   * have are discarded, and their messages must never be accepted again.
   */
  beginGeneration(generation: number, kind: number, payload: Uint8Array, nowMs: number): number {
    this.#advance(nowMs);
    return beginGeneration(this.#core, generation, kind, payload);
  }

  /** Returns the pending work, or null if there is none. Call it until it returns null; work comes in portions. */
  takeReady(): Ready | null {
    const { durability, log, leadership } = this.#core;
    // Trim before returning any entries, because trimmed payloads must not be accessed again.
    this.#core.trimLog();
    if (leadership !== null) leader.replicate(this.#core, leadership);
    const persist = durability.takePersist(this.#hardState);
    const messages = durability.takeMessages();
    const committed = log.takeCommitted(COMMITTED_BYTES);
    const fetch = snapshots.takeFetch(this.#core);
    const nothing = messages.length === 0 && committed.length === 0 && fetch === null;
    return persist === null && nothing ? null : { persist, messages, committed, fetch };
  }

  /** Reports that the write `seq`, and every earlier one, is durable. */
  persisted(seq: number, nowMs: number): void {
    const core = this.#core;
    this.#advance(nowMs);
    for (const message of core.durability.persisted(seq)) {
      if (message.to === this.id) this.#dispatch(message);
      else core.durability.send(message);
    }
    if (core.leadership !== null) leader.commitByCounting(core, core.leadership);
    core.trimLog();
  }

  /** Call it in each event-loop iteration, to bound the work for lagging followers (`leader/catch-up.ts`). */
  allowCatchUp(): void {
    const { leadership } = this.#core;
    if (leadership !== null) allowCatchUp(this.#core, leadership);
  }

  /** A follower waits for the next {@link allowCatchUp}. */
  get holdsCatchUp(): boolean {
    return this.#core.leadership?.holdsCatchUp === true;
  }

  /** Reports that the reader has loaded entries that it did not have at first. */
  entriesLoaded(): void {
    const { leadership } = this.#core;
    if (leadership !== null) leadership.appendDue = true;
  }

  /** Reports that the committed entries up to `index` were applied. Their payloads must not be accessed again. */
  applied(index: number): void {
    this.#core.applied(index);
  }

  /** {@link takeReady} would read committed entries from disk. After a restart, that can be the whole log. */
  get deliversFromDisk(): boolean {
    return this.#core.log.deliversFromDisk;
  }

  /**
   * Omits the entries committed so far from {@link takeReady}, for a host that will read them from disk itself. Returns
   * the index of the last one.
   */
  skipCommitted(): number {
    return this.#core.log.skipCommitted();
  }

  /**
   * Reports that a local snapshot is complete, verified and durable. The log can then be compacted up to its index, and
   * it is offered to followers that need compacted entries. It is ignored if it is not newer than the last one.
   */
  snapshotTaken(meta: SnapshotMeta): void {
    const core = this.#core;
    if (core.snapshot !== null && meta.index <= core.snapshot.index) return;
    invariant(meta.index <= core.log.commitIndex, 'a snapshot must cover only committed entries');
    invariant(core.log.matches(meta.index, meta.term), 'a snapshot must match the log');
    core.snapshot = meta;
  }

  /**
   * Reports that the newest snapshot is damaged. If the log continues from `older`, that snapshot becomes the newest.
   * Otherwise this returns false and changes nothing.
   */
  snapshotLost(older: SnapshotMeta): boolean {
    const core = this.#core;
    const continues = older.index >= core.log.firstIndex - 1;
    if (continues) core.snapshot = older;
    return continues;
  }

  /** The index of the newest snapshot known to the core, or 0 if there is none. */
  get snapshotIndex(): number {
    return this.#core.snapshot?.index ?? 0;
  }

  /**
   * Compacts the log up to `index`, which must not exceed the newest snapshot's index or the applied index. Only
   * durable entries are compacted. Entries before `firstIndex` are never read again, so the caller may delete them from
   * disk.
   */
  compact(index: number): void {
    const { log, snapshot, appliedIndex, durability } = this.#core;
    const last = Math.min(index, durability.durableIndex);
    if (last < log.firstIndex) return;
    invariant(
      snapshot !== null && index <= snapshot.index,
      'compaction must be covered by a snapshot',
    );
    invariant(index <= appliedIndex, 'only applied entries can be compacted');
    log.compact(last);
  }

  /**
   * Reports that a snapshot from {@link Ready.fetch} is durably published. If this returns true, the caller must
   * restore the state machine from it and discard delivered entries that are not yet applied; delivery resumes after
   * the snapshot. If the log lacks the snapshot's last entry, a write restarts the log, and the leader is notified once
   * that is durable. If this returns false, the snapshot is no longer needed and nothing has changed.
   */
  install(meta: SnapshotMeta, nowMs: number): boolean {
    this.#advance(nowMs);
    return snapshots.install(this.#core, meta);
  }

  /**
   * Reports that member `id` acknowledged a thread heartbeat that this member sent at `sentMs` in the current term. It
   * counts like a heartbeat reply, for the lease and for reachability. Report new acknowledgments before `tick`. A time
   * after `nowMs` is ignored.
   */
  threadHeartbeatAcked(id: string, sentMs: number, nowMs: number): void {
    this.#advance(nowMs);
    const { leadership } = this.#core;
    if (leadership !== null) leader.onThreadHeartbeatAck(this.#core, leadership, id, sentMs);
  }

  /**
   * Reports that this member's heartbeat thread acknowledged a leader of `term` at `atMs`. This delays elections and
   * votes like a heartbeat received at that time. Call it before `tick`. A time after `nowMs`, or not after the
   * previously reported time, is ignored.
   */
  threadHeartbeatReceived(term: number, atMs: number, nowMs: number): void {
    this.#advance(nowMs);
    if (term === this.#core.term) follower.onThreadHeartbeat(this.#core, atMs);
  }

  /** Records that member `id` serves reads until `untilMs`, so that {@link sendCommitToReaders} includes it. */
  readersAt(id: string, untilMs: number): void {
    const follower = this.#core.leadership?.find(id);
    if (follower) follower.readersUntilMs = untilMs;
  }

  /** Returns whether any follower serves reads. */
  hasReaders(nowMs: number): boolean {
    const { leadership } = this.#core;
    if (leadership === null) return false;
    for (const { readersUntilMs } of leadership.followers) if (readersUntilMs > nowMs) return true;
    return false;
  }

  /**
   * Sends the commit index to followers that serve reads, unless an append has just carried it. Without this call they
   * receive it with the next entries or after a tick. Returns true if a message was queued.
   */
  sendCommitToReaders(): boolean {
    const { leadership } = this.#core;
    return leadership !== null && leader.sendCommitToReaders(this.#core, leadership);
  }

  /**
   * Returns the free disk bytes that a majority of the voters (counting this leader) has at least, from their latest
   * reports. A voter that has not reported counts as unlimited. On a non-leader, returns this member's own value.
   */
  majorityFreeBytes(): number {
    const { leadership } = this.#core;
    if (leadership === null) return this.#core.freeBytes();
    return leader.majorityFreeBytes(this.#core, leadership);
  }

  /** Like {@link majorityFreeBytes}, but returns the minimum over all members. */
  minFreeBytes(): number {
    let least = this.#core.freeBytes();
    for (const { freeBytes } of this.#core.leadership?.followers ?? []) {
      least = Math.min(least, freeBytes);
    }
    return least;
  }

  /** Returns true while this member is the leader and no other member can have been elected. */
  leaseValid(nowMs: number): boolean {
    return this.#core.leadership?.lease.valid(nowMs) ?? false;
  }

  /** Call when the clock is unreliable. Suspends the lease until a majority acknowledges a round sent after now. */
  dropLease(nowMs?: number): void {
    if (nowMs !== undefined) this.#advance(nowMs);
    this.#core.leadership?.lease.drop(this.#core.nowMs);
  }

  /** Gives up leadership without a target, in the same term. */
  stepDown(nowMs: number): void {
    this.#advance(nowMs);
    if (this.#core.leadership !== null) this.#core.follow(this.#core.term, '');
  }

  /**
   * Transfers leadership to the voter `target`. Returns false if this member is not the leader, a transfer is in
   * progress, or `target` is not another eligible voter. Proposals are refused meanwhile. If the target does not catch
   * up within an election timeout, this member remains the leader. If the target is sent TimeoutNow and does not win
   * within another election timeout, this member starts an election in a higher term.
   */
  transferTo(target: string, nowMs: number): boolean {
    this.#advance(nowMs);
    const { leadership } = this.#core;
    return leadership !== null && transfer.startTransfer(this.#core, leadership, target);
  }

  /** Returns the leader's view of every other member. Empty on a non-leader. */
  progress(): FollowerProgress[] {
    const core = this.#core;
    return (core.leadership?.followers ?? []).map((progress) => ({
      id: progress.id,
      learner: !progress.voter,
      match: progress.match,
      next: progress.next,
      lastContactMs: progress.lastContactMs,
      bytesInFlight: progress.bytesInFlight,
      caughtUp: leader.isCaughtUp(core, progress),
      lostLog: progress.lostLog,
      offeredIndex: progress.offeredIndex,
      freeBytes: progress.freeBytes,
    }));
  }

  /** If false, this member starts no election, not even on TimeoutNow. Used while its disk is stalled. */
  setMayCampaign(on: boolean): void {
    this.#core.mayCampaign = on;
  }

  /** Sets the extra delay before this member starts an election. It applies from the next timer reset. */
  setStandDelay(delayMs: number): void {
    invariant(delayMs >= 0, 'standDelayMs must not be negative');
    this.#core.standDelayMs = delayMs;
  }

  /** Proposes a single-member change, if the current config index is still `plannedFromConfigIndex`. */
  proposeMembership(
    change: MembershipChange,
    plannedFromConfigIndex: number,
    nowMs: number,
  ): MembershipOutcome {
    this.#advance(nowMs);
    return reconfigure(this.#core, change, plannedFromConfigIndex);
  }

  #advance(nowMs: number): void {
    if (nowMs > this.#core.nowMs) this.#core.nowMs = nowMs;
  }

  #dispatch(message: Message): void {
    const core = this.#core;
    switch (message.type) {
      case 'pre-vote':
        election.onPreVote(core, message);
        return;
      case 'vote':
        election.onVote(core, message);
        return;
      case 'append':
      case 'commit':
      case 'heartbeat':
      case 'offer':
        this.#dispatchLeader(message);
        return;
      case 'timeout-now':
        transfer.onTimeoutNow(core, message);
        return;
      case 'pre-vote-reply':
      case 'vote-reply':
      case 'append-reply':
      case 'heartbeat-reply':
        this.#dispatchReply(message);
        return;
      default:
        unreachable(message);
    }
  }

  #dispatchLeader(
    message: Extract<Message, { type: 'append' | 'commit' | 'heartbeat' | 'offer' }>,
  ): void {
    const core = this.#core;
    if (message.term < core.term) {
      follower.refuseEarlierTerm(core, message.from);
      return;
    }
    // Follow a leader even if it is not yet in this member's membership (§4.1).
    if (message.term > core.term) core.follow(message.term, message.from);
    if (message.type === 'append') follower.onAppend(core, message);
    else if (message.type === 'commit') follower.onCommit(core, message);
    else if (message.type === 'heartbeat') follower.onHeartbeat(core, message);
    else snapshots.onOffer(core, message);
  }

  #dispatchReply(message: Extract<Message, { type: `${string}-reply` }>): void {
    const core = this.#core;
    // Ignore replies from non-members, including removed members.
    if (!core.isMember(message.from)) return;
    if (message.type === 'pre-vote-reply' && message.granted) {
      election.onPreVoteReply(core, message);
      return;
    }
    if (message.term > core.term) core.follow(message.term, '');
    if (message.term < core.term) return;
    const { leadership } = core;
    if (message.type === 'vote-reply') {
      election.onVoteReply(core, message);
    } else if (message.type === 'append-reply' && leadership !== null) {
      leader.onAppendReply(core, leadership, message);
      transfer.sendTimeoutNowIfCaughtUp(core, leadership);
    } else if (message.type === 'heartbeat-reply' && leadership !== null) {
      leader.onHeartbeatReply(core, leadership, message);
    }
  }
}
