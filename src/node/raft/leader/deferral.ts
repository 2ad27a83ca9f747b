/**
 * Decides when the leader defers entries for a voter that its commits do not need. The voter then receives many entries
 * in one append, which saves a message, an acknowledgment and a disk sync for each of the others.
 *
 * To Raft, a deferral is only a delayed message, so safety does not depend on it. These rules limit its cost in latency
 * (rule R15 in ../SPEC.md):
 * - A deferral starts only if commits are fast and frequent, and one has just succeeded without the voter although the
 *   voter was sent the entry. A voter that makes commits faster is therefore not deferred.
 * - It ends with the first entry after {@link MAX_DEFERRAL_MS}. All voters get that entry at the same time, so its
 *   commit shows again which of them are the fastest.
 * - It expires when no commit has succeeded for {@link COMMIT_GAP_MS}. If the voter then completes the overdue commit,
 *   the deferral has delayed a write, and none starts during the next {@link BACKOFF_COMMITS} commits.
 */
import type { RaftLog } from '#node/raft/raft-log.ts';
import type { Progress } from './progress.ts';

/** If every commit takes longer, disks and network dominate its cost, and a third voter reduces their jitter. */
export const FAST_COMMIT_MS = 2;
/** One fast commit in this period is enough, because a busy CPU lengthens the others. */
const FAST_COMMIT_VALID_MS = 1000;
export const COMMIT_GAP_MS = 4;
export const MAX_DEFERRAL_MS = 25;
/** A larger backlog saves little, and would delay the voter when a commit needs it. */
export const MAX_DEFERRED_BYTES = 256 * 1024;
export const BACKOFF_COMMITS = 500;

type LogPosition = Pick<RaftLog, 'commitIndex' | 'lastIndex'>;

export class Deferral {
  /** The time at which the deferral expires unless another commit succeeds. Infinity if no voter is deferred. */
  endMs = Infinity;
  readonly #deferrable: ReadonlySet<string>;
  /** The voters of the current or last deferral. */
  readonly #voters: Progress[] = [];
  #startedMs = 0;
  #bytes = 0;
  #committedMs = -Infinity;
  /** One entry at a time is timed from its append to its commit. Infinity if there is none. */
  #timedIndex = Infinity;
  #timedFromMs = 0;
  #fastUntilMs = -Infinity;
  /** The last deferral expired while an entry was waiting for its commit. */
  #isOverdue = false;
  #backoffCommits = 0;

  /** @param deferrable the members that may be deferred. */
  constructor(deferrable: ReadonlySet<string>) {
    this.#deferrable = deferrable;
  }

  /** Counts a new entry, and ends the deferral if it has reached a limit. */
  appended(index: number, bytes: number, nowMs: number): void {
    if (this.#timedIndex === Infinity) {
      this.#timedIndex = index;
      this.#timedFromMs = nowMs;
    }
    if (this.endMs === Infinity) return;
    this.#bytes += bytes;
    if (nowMs - this.#startedMs >= MAX_DEFERRAL_MS || this.#bytes > MAX_DEFERRED_BYTES) this.#end();
  }

  /** Starts or extends a deferral after the commit index has advanced. */
  committed(followers: readonly Progress[], log: LogPosition, nowMs: number): void {
    if (log.commitIndex >= this.#timedIndex) {
      this.#timedIndex = Infinity;
      const isFast = nowMs - this.#timedFromMs < FAST_COMMIT_MS;
      if (isFast) this.#fastUntilMs = nowMs + FAST_COMMIT_VALID_MS;
    }
    if (this.#isOverdue) this.#backOffIfNeeded(log.commitIndex);
    const isFrequent = nowMs - this.#committedMs < COMMIT_GAP_MS;
    this.#committedMs = nowMs;
    if (this.#backoffCommits > 0) this.#backoffCommits--;
    else if (this.endMs < Infinity) this.endMs = nowMs + COMMIT_GAP_MS;
    else if (isFrequent && nowMs < this.#fastUntilMs) this.#start(followers, log, nowMs);
  }

  /** Ends the deferral because {@link endMs} has passed. */
  expire({ commitIndex, lastIndex }: LogPosition): void {
    this.#isOverdue = commitIndex < lastIndex;
    this.#end();
  }

  backOff(): void {
    this.#backoffCommits = BACKOFF_COMMITS;
  }

  #backOffIfNeeded(commitIndex: number): void {
    this.#isOverdue = false;
    const wasNeeded = this.#voters.some(({ match }) => match >= commitIndex);
    if (wasNeeded) this.backOff();
  }

  #start(followers: readonly Progress[], log: LogPosition, nowMs: number): void {
    this.#voters.length = 0;
    for (const follower of followers) {
      const { id, voter, state, match, next } = follower;
      const wasNotNeeded = state === 'replicate' && next > log.lastIndex && match < log.commitIndex;
      if (!voter || !wasNotNeeded || !this.#deferrable.has(id)) continue;
      follower.deferred = true;
      this.#voters.push(follower);
    }
    if (this.#voters.length === 0) return;
    this.endMs = nowMs + COMMIT_GAP_MS;
    this.#startedMs = nowMs;
    this.#bytes = 0;
  }

  #end(): void {
    this.endMs = Infinity;
    for (const voter of this.#voters) voter.deferred = false;
  }
}
