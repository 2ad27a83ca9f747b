/**
 * The Raft state of one member, and the transitions that all roles share. Role-specific logic is in election.ts,
 * follower.ts, leader/ and reconfigure.ts. The public API is in raft.ts.
 *
 * Invariants: the term never decreases; a vote in a term never changes; `leadership` is non-null exactly while the role
 * is leader; `granted` holds votes only while the role is pre-candidate or candidate.
 */
import { invariant } from '#base/invariant.ts';
import { Durability } from './durability.ts';
import { ENTRY_CONFIG, type Entry } from '#protocol/log/entry.ts';
import type { HardState } from './hard-state.ts';
import type { Leadership } from './leader/leadership.ts';
import { Tally } from './leader/quorum.ts';
import { decodeMembership, MembershipHistory } from './membership.ts';
import { checkRecovered, type RaftOptions, type Recovered } from './options.ts';
import { RaftLog } from './raft-log.ts';
import type { SnapshotMeta, SnapshotOffer } from './snapshot.ts';

/**
 * The random extension of the election timeout, as a fraction of it (dissertation §9.3). It is large enough to make
 * split votes rare, and small enough to keep failover short.
 */
const TIMEOUT_JITTER = 0.5;

/**
 * The maximum election backoff factor. From the second consecutive election without a winner, the timeout doubles each
 * time, because votes may take long to persist on slow disks.
 */
const MAX_BACKOFF = 8;

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

export class Core {
  readonly id: string;
  readonly options: RaftOptions;
  readonly log: RaftLog;
  readonly durability: Durability;
  readonly memberships: MembershipHistory;
  readonly tally = new Tally();
  /** The latest time passed in by the caller. Never decreases. */
  nowMs: number;
  term: number;
  vote: string;
  role: Role = 'follower';
  /** The leader of `term`; '' while unknown. */
  leaderId = '';
  /** The last term known to have had a leader. Initially the term at startup. */
  ledTerm: number;
  leadership: Leadership | null = null;
  /** The members that granted this member's current pre-vote or vote request. */
  granted: Set<string> = new Set();
  /** The time at which a non-leader starts an election, unless it receives a message from a leader first. */
  electionDeadlineMs = 0;
  /** This member grants no vote until this time, because a leader's lease may depend on that. */
  promisedUntilMs: number;
  /** The last time that the heartbeat thread acknowledged a leader's heartbeat. */
  threadHeartbeatMs = -Infinity;
  /** The state machine has applied the entries up to this index and no longer needs them. */
  appliedIndex: number;
  /** This member's newest durable snapshot. It limits log compaction and is the one offered to followers. */
  snapshot: SnapshotMeta | null;
  /** A snapshot to fetch once the term in which it was offered is durable. */
  fetch: SnapshotOffer | null = null;
  /** The last snapshot offer that has not been acknowledged: its leader, term and send time. */
  pendingOffer: { readonly leader: string; readonly term: number; readonly sentMs: number } | null =
    null;
  mayCampaign = true;
  standDelayMs: number;

  constructor(options: RaftOptions, recovered: Recovered, nowMs: number) {
    this.id = options.id;
    this.options = options;
    this.nowMs = nowMs;
    this.standDelayMs = options.standDelayMs;
    checkRecovered(recovered);
    const { snapshot } = recovered;
    this.snapshot = snapshot;
    this.appliedIndex = snapshot?.index ?? 0;
    this.log = new RaftLog(recovered, options.reader, options.maxCachedBytes);
    this.durability = new Durability(recovered.lastIndex);
    this.memberships =
      snapshot === null
        ? new MembershipHistory(0, recovered.membership)
        : new MembershipHistory(snapshot.configIndex, snapshot.membership);
    for (const entry of recovered.configEntries) {
      if (entry.index <= this.appliedIndex) continue;
      this.memberships.add(entry.index, decodeMembership(entry.payload));
    }
    this.term = recovered.hardState.term;
    this.vote = recovered.hardState.vote;
    if (this.log.lastTerm > this.term) {
      // A write's entries reached the disk but its hard state did not, so no vote of that term was ever sent.
      this.term = this.log.lastTerm;
      this.vote = '';
      this.durability.hardStateChanged();
    }
    this.ledTerm = this.term;
    // This member may have acknowledged a leader just before it stopped.
    this.promisedUntilMs = nowMs + options.electionTimeoutMs;
    this.restartElectionTimer();
  }

  get isVoter(): boolean {
    return this.memberships.current.voters.includes(this.id);
  }

  isMember(id: string): boolean {
    const { voters, learners } = this.memberships.current;
    return voters.includes(id) || learners.includes(id);
  }

  hardState(): HardState {
    const commit = Math.min(this.log.commitIndex, this.durability.durableIndex);
    return { term: this.term, vote: this.vote, commit };
  }

  /** Resets the election timer to a new randomized timeout. */
  restartElectionTimer(): void {
    this.electionDeadlineMs = this.nowMs + this.randomElectionTimeout();
  }

  /** Returns a randomized election timeout in milliseconds, including backoff and the configured delay. */
  randomElectionTimeout(): number {
    const { electionTimeoutMs, random } = this.options;
    const spread = 1 + TIMEOUT_JITTER * (random.uint32() / 0x1_0000_0000);
    const failedElections = Math.max(0, this.term - this.ledTerm - 1);
    const backoff = Math.min(MAX_BACKOFF, 2 ** failedElections);
    return electionTimeoutMs * spread * backoff + this.standDelayMs;
  }

  /** Becomes a follower in `term`, of `leaderId` if that is known. */
  follow(term: number, leaderId: string): void {
    invariant(term >= this.term, 'the term must not decrease');
    if (term > this.term) {
      this.term = term;
      this.vote = '';
      this.durability.hardStateChanged();
    }
    if (this.role !== 'follower') this.restartElectionTimer();
    this.role = 'follower';
    this.leaderId = leaderId;
    if (leaderId !== '') this.ledTerm = term;
    this.leadership = null;
    // Clearing allocates a new table, and a follower gets here for every append.
    if (this.granted.size > 0) this.granted.clear();
  }

  /** Votes for `candidate` in the current term. */
  voteFor(candidate: string): void {
    if (this.vote === candidate) return;
    invariant(this.vote === '', 'a vote in a term must not change');
    this.vote = candidate;
    this.durability.hardStateChanged();
  }

  /**
   * Returns true while a vote in `term` (at least the current term) could break a lease that depends on this member. A
   * leader counts as its own follower. Once this returns false, the heartbeat thread makes no more promises to a leader
   * of an earlier term. Call it immediately before voting.
   */
  isPromised(term: number): boolean {
    if (this.role === 'leader' || this.nowMs < this.promisedUntilMs) return true;
    // Checked last, because it suspends the heartbeat thread's acknowledgments.
    return this.nowMs < this.options.votePort.beforeVote(term);
  }

  /** Appends an entry to the in-memory log and queues it for writing. */
  append(entry: Entry): void {
    this.durability.append(this.log.append(entry));
    if (entry.kind === ENTRY_CONFIG) {
      this.memberships.add(entry.index, decodeMembership(entry.payload));
    }
  }

  /** Evicts cached entries that exceed the memory limit or that all followers have. */
  trimLog(): void {
    let replicatedIndex = this.log.lastIndex;
    if (this.leadership !== null) {
      for (const { match } of this.leadership.followers)
        replicatedIndex = Math.min(replicatedIndex, match);
    }
    this.log.trim(this.durability.durableIndex, this.appliedIndex, replicatedIndex);
  }

  /** Resets the log and the membership to a snapshot. The log is then empty and starts after the snapshot. */
  restart({ index, term, configIndex, membership }: SnapshotMeta): void {
    this.log.restart(index, term);
    this.durability.restart(index, term);
    this.memberships.restart(configIndex, membership);
  }

  /** Removes the entries from index `from` on from the log, the pending writes and the membership history. */
  truncate(from: number): void {
    this.log.truncate(from);
    this.durability.truncate(from);
    this.memberships.truncate(from);
  }

  /** Records that the state machine has applied the entries up to `index`. */
  applied(index: number): void {
    if (index <= this.appliedIndex) return;
    this.appliedIndex = index;
    this.memberships.applied(index);
  }

  /** Returns the free bytes on this member's disk, clamped to the range that messages can carry. */
  freeBytes(): number {
    const bytes = Math.floor(this.options.freeBytes());
    return Math.min(Math.max(bytes, 0), Number.MAX_SAFE_INTEGER);
  }
}
