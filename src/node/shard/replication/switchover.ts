/**
 * Implements a switchover, the planned change of primary while clients are active (Raft dissertation §3.10). New
 * commands are parked (they wait without running), the batches already proposed commit, and then Raft transfers
 * leadership. If the target does not take over in time, this member resumes serving. A leader that cannot serve at all
 * transfers leadership without waiting for those commits.
 */
import type { Raft } from '#node/raft/raft.ts';
import type { Peers } from '#node/shard/ports.ts';

export interface SwitchoverRequest {
  /** The configuration and term that the caller decided on; a stale request is refused. */
  readonly configIndex: number;
  readonly term: number;
  /** A memberId; '' for the best caught-up data member. */
  readonly target: string;
  /** How long commands may be parked. */
  readonly timeoutMs: number;
}

export type SwitchoverResult =
  | { readonly kind: 'done'; readonly parkedMs: number; readonly leader: string }
  | { readonly kind: 'refused'; readonly reason: 'NotLeader' | 'Stale' | 'NoTarget' | 'Busy' }
  | { readonly kind: 'timeout' };

/** The interval between transfer attempts by a leader that cannot serve. */
const UNFIT_PAUSE_MS = 200;
/** The same interval for a primary whose disk is full, and how long each attempt may park commands. */
const DISK_FULL_PAUSE_MS = 10_000;
const DISK_FULL_PARKED_MS = 1000;
/**
 * How long the disk must be full first. Other disks may be filling too, and members measure them only once per second.
 */
const DISK_FULL_FOR_MS = 2000;

/** How long to wait for a new leader after stepping down. The successor may be shutting down too. */
const SUCCESSOR_MS = 1500;

interface Running {
  readonly startedMs: number;
  readonly deadlineMs: number;
  readonly term: number;
  readonly target: string;
  readonly settle: (result: SwitchoverResult) => void;
  transferring: boolean;
  /** The time at which the step-down was first observed; 0 before that. */
  steppedDownMs: number;
}

export class Switchover {
  readonly #logMembers: ReadonlySet<string>;
  readonly #raft: Raft;
  readonly #peers: Pick<Peers, 'isUp'>;
  #running: Running | null = null;
  #lastTryMs = -Infinity;
  /** The time since which only this member's disk is full; Infinity otherwise. */
  #diskFullSinceMs = Infinity;

  /** @param logMembers the memberIds of the log members, which are never targets. */
  constructor(raft: Raft, logMembers: ReadonlySet<string>, peers: Pick<Peers, 'isUp'>) {
    this.#logMembers = logMembers;
    this.#peers = peers;
    this.#raft = raft;
  }

  get active(): boolean {
    return this.#running !== null;
  }

  start(request: SwitchoverRequest, nowMs: number): Promise<SwitchoverResult> {
    const raft = this.#raft;
    if (raft.role !== 'leader') return refused('NotLeader');
    if (request.term !== raft.term || request.configIndex !== raft.configIndex) {
      return refused('Stale');
    }
    if (this.#running !== null) return refused('Busy');
    const target = request.target === '' ? this.bestTarget(nowMs) : request.target;
    if (target === '' || !raft.membership.voters.includes(target)) return refused('NoTarget');
    return new Promise((settle) => {
      this.#running = {
        startedMs: nowMs,
        deadlineMs: nowMs + request.timeoutMs,
        term: raft.term,
        target,
        settle,
        transferring: false,
        steppedDownMs: 0,
      };
    });
  }

  /** @param drained everything that this member executed is committed. */
  tick(nowMs: number, drained: boolean): void {
    const running = this.#running;
    if (running === null) return;
    const raft = this.#raft;
    if (raft.role !== 'leader' || raft.term !== running.term) {
      if (running.steppedDownMs === 0) running.steppedDownMs = nowMs;
      const waitedMs = nowMs - running.steppedDownMs;
      if (raft.leaderId === '' && waitedMs < SUCCESSOR_MS && this.#hasConnectedVoter) return;
      this.#running = null;
      const parkedMs = nowMs - running.startedMs;
      running.settle({ kind: 'done', parkedMs, leader: raft.leaderId });
      return;
    }
    if (nowMs >= running.deadlineMs || !this.#hasConnectedVoter) {
      this.#running = null;
      running.settle({ kind: 'timeout' });
      return;
    }
    if (drained && !running.transferring) {
      running.transferring = raft.transferTo(running.target, nowMs);
    } else if (running.transferring && !raft.transferring) {
      running.transferring = false; // Raft abandoned this attempt.
    }
  }

  /** Some other data voter is connected. If all members of a shard stop at once, there is no successor to wait for. */
  get #hasConnectedVoter(): boolean {
    const { voters } = this.#raft.membership;
    return voters.some((id) => !this.#logMembers.has(id) && this.#peers.isUp(id));
  }

  /** Transfers leadership without draining, because this leader cannot serve at all. Pending replies are not sent. */
  transferImmediately(nowMs: number): void {
    if (nowMs - this.#lastTryMs < UNFIT_PAUSE_MS) return;
    this.#lastTryMs = nowMs;
    const target = this.bestTarget(nowMs);
    if (target !== '') this.#raft.transferTo(target, nowMs);
  }

  /**
   * A primary whose disk is too full for writes switches over to a member with `neededBytes` free (rule W7 in
   * docs/internals/write-path.md).
   *
   * @param diskFull this member's disk is full, and a majority has free space.
   */
  startIfDiskFull(diskFull: boolean, neededBytes: number, nowMs: number): void {
    this.#diskFullSinceMs = diskFull ? Math.min(this.#diskFullSinceMs, nowMs) : Infinity;
    if (this.active || nowMs - this.#diskFullSinceMs < DISK_FULL_FOR_MS || !diskFull) return;
    if (nowMs - this.#lastTryMs < DISK_FULL_PAUSE_MS) return;
    this.#lastTryMs = nowMs;
    const target = this.bestTarget(nowMs, neededBytes);
    if (target === '') return;
    const { configIndex, term } = this.#raft;
    void this.start({ configIndex, term, target, timeoutMs: DISK_FULL_PARKED_MS }, nowMs);
  }

  /**
   * Returns the reachable data voter with the longest log, or '' if there is none.
   *
   * @param freeBytes the minimum free space on its disk.
   */
  bestTarget(nowMs: number, freeBytes = 0): string {
    let best = '';
    let bestMatch = -1;
    for (const follower of this.#raft.progress()) {
      if (this.#logMembers.has(follower.id)) continue;
      if (!this.#raft.membership.voters.includes(follower.id)) continue;
      if (nowMs - follower.lastContactMs > 1000 || follower.freeBytes < freeBytes) continue;
      if (follower.match > bestMatch) {
        best = follower.id;
        bestMatch = follower.match;
      }
    }
    return best;
  }
}

function refused(reason: 'NotLeader' | 'Stale' | 'NoTarget' | 'Busy'): Promise<SwitchoverResult> {
  return Promise.resolve({ kind: 'refused', reason });
}
