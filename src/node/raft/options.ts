/** Defines and validates the options and the recovered disk state with which a member's Raft core starts. */
import { invariant } from '#base/invariant.ts';
import type { Prng } from '#base/prng.ts';
import type { Entry } from '#protocol/log/entry.ts';
import type { HardState } from './hard-state.ts';
import type { Membership } from './membership.ts';
import { logContinuesFrom, type SnapshotMeta } from './snapshot.ts';

/** Read-only access to the log on disk, for entries that the core no longer keeps in memory. */
export interface LogReader {
  /**
   * Returns entries [from, toExclusive): as many as fit in `maxBytes`, but at least the first. It is called only for
   * entries that were reported as persisted and not truncated since, so they exist.
   */
  read(from: number, toExclusive: number, maxBytes: number): Entry[];
  /**
   * Like {@link read}, but returns no entries if that would wait for the disk. The host then loads them, and calls
   * `Raft.entriesLoaded` afterwards. The `maxBytes` of the call that started the load applies. If it is absent, `read`
   * never waits.
   */
  readIfLoaded?(from: number, toExclusive: number, maxBytes: number): Entry[];
}

/**
 * The interface to the heartbeat thread, which acknowledges the current leader while the command thread is busy. Each
 * acknowledgment is a promise not to vote, like one from the core (rule R6 in ./SPEC.md).
 */
export interface VotePort {
  /**
   * Called before a vote or pre-vote in `term` is granted. It must first publish that this member is about to leave all
   * earlier terms, and only then read the heartbeat thread's promise. Returns the monotonic time in milliseconds until
   * which the member must not vote, or -Infinity if there is no promise. The published state lasts until the caller of
   * Raft publishes the current term, which it does after each call.
   */
  beforeVote(term: number): number;
}

/** The implementation for a member without a heartbeat thread. */
export const NO_HEARTBEAT_THREAD: VotePort = { beforeVote: () => -Infinity };

export interface RaftOptions {
  /** This member's memberId. */
  id: string;
  /** Randomizes the election timeouts. Each member needs a different seed. */
  random: Prng;
  /** The minimum election timeout t. Each timeout is drawn from [t, 1.5t). It must be equal on all members. */
  electionTimeoutMs: number;
  /** The heartbeat interval. It should be well below `leaseFraction * electionTimeoutMs`. */
  heartbeatMs: number;
  /** An idle member may rest (`rest.ts`). Default: false. */
  mayRest?: boolean;
  /**
   * The lease duration as a fraction of `electionTimeoutMs`, below 1. The clock rates of two members must differ by
   * less than this factor.
   */
  leaseFraction: number;
  /** An extra delay after the election timeout before this member starts an election. Used for log members. */
  standDelayMs: number;
  /** The size limit for the entries in one append message. A single entry may exceed it. */
  maxAppendBytes: number;
  /** The size limit for unacknowledged entries sent to one follower. */
  maxInFlightBytes: number;
  /** The size limit for cached entries, in addition to those that are not yet persisted and applied. */
  maxCachedBytes: number;
  /**
   * The members that may receive entries late while commits do not need them (`leader/deferral.ts`), and that delay
   * their own elections. Default: none.
   */
  deferrable?: ReadonlySet<string>;
  reader: LogReader;
  /** Returns the free bytes on this member's disk. Each reply reports the value to the leader (rule W7). */
  freeBytes: () => number;
  votePort: VotePort;
}

/**
 * The state found on disk at startup. An empty disk has term 0, firstIndex 1 and lastIndex 0. The caller must already
 * have restarted a log that does not continue from its snapshot (`logContinuesFrom`).
 */
export interface Recovered {
  hardState: HardState;
  /** 1 if the log was never compacted. Otherwise `snapshot` covers at least the compacted entries. */
  firstIndex: number;
  /** The term of entry firstIndex - 1; 0 when there is none. */
  termBefore: number;
  /** firstIndex - 1 when there are no entries. */
  lastIndex: number;
  /** Runs of equal terms that cover [firstIndex, lastIndex], ascending. */
  terms: readonly { from: number; term: number }[];
  /** The newest intact, verified snapshot. The caller restores it, and Raft delivers the entries after it. */
  snapshot: SnapshotMeta | null;
  /** The membership from the bootstrap record. It applies before the first config entry if there is no snapshot. */
  membership: Membership;
  /** The config entries in the log, ascending. */
  configEntries: readonly Entry[];
}

/** Stops the process if the options would violate a safety rule. Options that are merely slow are accepted. */
export function checkOptions(options: RaftOptions): void {
  const { electionTimeoutMs, heartbeatMs, leaseFraction } = options;
  invariant(options.id !== '', 'id must not be empty');
  invariant(electionTimeoutMs >= 1, 'electionTimeoutMs must be at least 1');
  invariant(leaseFraction > 0 && leaseFraction < 1, 'leaseFraction must be above 0 and below 1');
  invariant(
    heartbeatMs > 0 && heartbeatMs < electionTimeoutMs * leaseFraction,
    'heartbeatMs must be positive and shorter than the lease',
  );
  invariant(options.standDelayMs >= 0, 'standDelayMs must not be negative');
  invariant(
    options.maxAppendBytes > 0 && options.maxInFlightBytes > 0 && options.maxCachedBytes >= 0,
    'byte limits must be positive',
  );
}

/** Stops the process if the recovered state could not have been written by this core. */
export function checkRecovered(recovered: Recovered): void {
  const { firstIndex, lastIndex, termBefore, terms, snapshot, hardState } = recovered;
  invariant(
    firstIndex >= 1 && lastIndex >= firstIndex - 1,
    'the log must have a valid index range',
  );
  invariant(firstIndex > 1 || termBefore === 0, 'the term before entry 1 must be 0');
  invariant(
    lastIndex < firstIndex ? terms.length === 0 : terms[0]?.from === firstIndex,
    'term runs must cover the log',
  );
  let before = { from: 0, term: termBefore - 1 };
  for (const run of terms) {
    invariant(run.from > before.from && run.term > before.term, 'term runs must ascend');
    before = run;
  }
  if (snapshot === null) {
    invariant(firstIndex === 1, 'a compacted log must have a snapshot');
    return;
  }
  const { index, configIndex } = snapshot;
  invariant(index >= firstIndex - 1, 'there must be no gap between the snapshot and the log');
  invariant(logContinuesFrom(recovered, snapshot), 'the log must continue from its snapshot');
  invariant(hardState.term >= snapshot.term, 'the snapshot term must not exceed the stored term');
  invariant(configIndex <= index, 'the config index of a snapshot must not exceed its index');
  let folded = 0;
  for (const entry of recovered.configEntries) if (entry.index <= index) folded = entry.index;
  invariant(
    folded === 0 || folded === configIndex,
    'the log and the snapshot must agree on the membership',
  );
}
