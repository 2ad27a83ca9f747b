/**
 * Defines the Raft messages that members exchange for elections and log replication. A message may be lost, delayed,
 * duplicated or reordered; every handler tolerates that.
 *
 * `term` is the sender's term, except in a pre-vote and in a reply that grants one, where it is the term in which the
 * candidate would campaign. `sentMs` is the leader's monotonic time in milliseconds, which followers echo without
 * interpreting it. Clocks of different members are never compared.
 */
import type { Entry } from '#protocol/log/entry.ts';
import type { SnapshotMeta } from './snapshot.ts';

/** The `sentMs` of a reply to a leader of an earlier term. Such a reply acknowledges and promises nothing. */
export const NOTHING_SENT_MS = -Number.MAX_VALUE;

interface Envelope {
  /** The sender's memberId. */
  readonly from: string;
  /** The receiver's memberId. */
  readonly to: string;
  readonly term: number;
}

/** Asks whether the receiver would vote for the sender. It changes no state on the receiver (dissertation §9.6). */
export interface PreVote extends Envelope {
  readonly type: 'pre-vote';
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** The reply to a {@link PreVote}. */
export interface PreVoteReply extends Envelope {
  readonly type: 'pre-vote-reply';
  readonly granted: boolean;
}

/** RequestVote for `term` (§3.4). It is sent only after the sender's vote for itself is durable. */
export interface Vote extends Envelope {
  readonly type: 'vote';
  readonly lastIndex: number;
  readonly lastTerm: number;
  /**
   * True for a leadership transfer. The leader of `term - 1` has given up its lease, so the request bypasses promises
   * made to earlier leaders (§3.10).
   */
  readonly leadershipTransfer: boolean;
}

/** The reply to a {@link Vote}. A grant is sent only after the vote is durable. */
export interface VoteReply extends Envelope {
  readonly type: 'vote-reply';
  readonly granted: boolean;
}

/** AppendEntries: zero or more entries that follow (prevIndex, prevTerm) (§3.5). */
export interface Append extends Envelope {
  readonly type: 'append';
  readonly prevIndex: number;
  readonly prevTerm: number;
  /** The leader's commit index. The receiver commits only as far as this message proves that the logs match. */
  readonly commit: number;
  /** The time at which the leader created this message, on its own clock. */
  readonly sentMs: number;
  readonly entries: readonly Entry[];
}

/**
 * The reply to an {@link Append}. An acceptance is sent only after the entries are durable. A rejection is also sent
 * for a {@link Heartbeat} that names an entry that the follower lacks (rule R10 in ./SPEC.md), and to request an
 * append.
 */
export interface AppendReply extends Envelope {
  readonly type: 'append-reply';
  /** The `sentMs` of the request. The follower promises not to vote for an election timeout after receiving it. */
  readonly sentMs: number;
  readonly accepted: boolean;
  /** If accepted, the follower has the leader's log up to this index. If not, the request's `prevIndex` or `commit`. */
  readonly index: number;
  /** If rejected, the logs can match only at or below this index, where the follower has `hintTerm`. */
  readonly hintIndex: number;
  readonly hintTerm: number;
  /** The free bytes on the follower's disk, as an integer. */
  readonly freeBytes: number;
}

/** A periodic message that asserts the sender's leadership of `term`. */
export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat';
  /** A committed index that the receiver is known to have, or 0 if there is none. */
  readonly commit: number;
  /** The term of that entry, or 0. The receiver checks it, because its disk may have been rolled back. */
  readonly commitTerm: number;
  readonly sentMs: number;
}

/**
 * Sends the commit index to a follower that serves reads (`Raft.sendCommitToReaders`) when no append carries it. There
 * is no reply. If it is lost, the next append or heartbeat carries the same information.
 */
export interface Commit extends Envelope {
  readonly type: 'commit';
  /** An index that the receiver was sent, and that entry's term. */
  readonly commit: number;
  readonly commitTerm: number;
}

/** The reply to a {@link Heartbeat}, with the same promise not to vote as an {@link AppendReply}. */
export interface HeartbeatReply extends Envelope {
  readonly type: 'heartbeat-reply';
  readonly sentMs: number;
  /** As in an {@link AppendReply}. */
  readonly freeBytes: number;
}

/**
 * Offers a snapshot to a follower that needs compacted entries (§5). The follower fetches the file separately. Once it
 * has the entries that the snapshot covers, immediately or later, it replies as to an append up to `meta.index`. Until
 * then it replies as to a heartbeat.
 */
export interface Offer extends Envelope {
  readonly type: 'offer';
  readonly meta: SnapshotMeta;
  readonly sentMs: number;
}

/** Transfers leadership: the receiver starts an election immediately (§3.10). */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeout-now';
}

export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | Commit
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | Offer
  | TimeoutNow;
