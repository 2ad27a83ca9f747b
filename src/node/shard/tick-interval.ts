/**
 * Decides when a member ticks. Each wake-up of an idle process runs with cold CPU caches, so the rate has three steps:
 * - A busy member, which has recent input or unfinished work, ticks every 10 ms.
 * - An idle member ticks for its timers, and four times per election timeout.
 * - A member that has been idle for a while rests, as long as its Raft core allows it (`../raft/rest.ts`). It ticks for
 *   its timers and every few election timeouts. In between, it only checks that thread heartbeats continue.
 */
import type { Clock } from '#base/clock.ts';
import { RESTING_TIMEOUTS } from '#node/raft/leader/leader.ts';
import type { ServingView } from './clients/serving-view.ts';
import type { MemberState } from './member-state.ts';
import { TICK_MS } from './time-slices.ts';

interface TickingMember
  extends Pick<
    MemberState,
    | 'applier'
    | 'captures'
    | 'expiresInMs'
    | 'gate'
    | 'leaderContactMs'
    | 'parking'
    | 'raft'
    | 'slotMigration'
    | 'snapshots'
    | 'state'
    | 'hasCleanupWork'
  > {
  readonly host: Pick<ServingView, 'blocked' | 'clientMemory' | 'pendingReplies' | 'search'> & {
    readonly proxying: { readonly count: number };
  };
  readonly logRetentionBytes: number;
  checkHeartbeats(): void;
}

/** An idle member still ticks this many times per election timeout, to monitor its disk and clocks. */
const TICKS_IN_TIMEOUT = 4;
/** The number of fast ticks after the last input, because ticks finish some of the work that input starts. */
const CALM_TICKS = 30;
/** The number of further ticks without an event after which a member rests. */
const IDLE_TICKS = 4 * TICKS_IN_TIMEOUT;
/** A member rests only if the limits that count from a tick or a Raft heartbeat are this many election timeouts. */
const LIMIT_TIMEOUTS = 10;

/** Returns true if a rest is short compared with the limits that it uses up. */
export function mayRest(options: {
  readonly electionTimeoutMs: number;
  readonly maxStallMs: number;
  readonly replicaMaxStalenessMs: number;
}): boolean {
  const { electionTimeoutMs, maxStallMs, replicaMaxStalenessMs } = options;
  return Math.min(maxStallMs, replicaMaxStalenessMs) >= LIMIT_TIMEOUTS * electionTimeoutMs;
}

export class TickInterval {
  readonly #clock: Clock;
  readonly #idleMs: number;
  readonly #restingMs: number;
  #calmTicks = 0;
  /** The member's {@link progressOf} at the last tick. */
  #progress = 0;
  #isResting = false;
  /** During a rest: the time of the last tick, and the time at which a timer needs the next one. */
  #tickedMs = 0;
  #timerMs = 0;

  constructor(clock: Clock, electionTimeoutMs: number) {
    this.#clock = clock;
    this.#idleMs = electionTimeoutMs / TICKS_IN_TIMEOUT;
    this.#restingMs = electionTimeoutMs * RESTING_TIMEOUTS;
  }

  /**
   * Records input. Returns true if the member was idle, in which case its next tick must come {@link TICK_MS} from now.
   */
  onInput(): boolean {
    const wasIdle = this.#calmTicks > CALM_TICKS;
    this.#calmTicks = 0;
    this.#isResting = false;
    return wasIdle;
  }

  /** Records an event that needs ticks at the idle rate. Returns true if it ends a rest; see {@link onInput}. */
  onEvent(): boolean {
    const wasResting = this.#isResting;
    this.#calmTicks = Math.min(this.#calmTicks, CALM_TICKS + 1);
    this.#isResting = false;
    return wasResting;
  }

  /** Call it after input from a peer or the disk. Returns true if that input ends a rest; see {@link onInput}. */
  onReaction(member: TickingMember): boolean {
    if (!this.#isResting) return false;
    member.checkHeartbeats();
    const isUnchanged = progressOf(member) === this.#progress && this.#restMs(member) > 0;
    return isUnchanged && timerDelayMs(member, this.#clock.monotonicMs()) > 0
      ? false
      : this.onEvent();
  }

  /** Call it when the delay has passed. Returns a further delay if the member keeps resting, or 0 if it must tick. */
  extendRest(member: TickingMember): number {
    if (!this.#isResting) return 0;
    member.checkHeartbeats();
    const restMs = this.#restMs(member);
    const nowMs = this.#clock.monotonicMs();
    // The periodic tick waits for a check, so that it needs no wake-up of its own.
    if (nowMs >= Math.min(this.#tickedMs + this.#restingMs, member.raft.dueMs)) return 0;
    const delayMs = Math.min(restMs, this.#timerMs - nowMs);
    return delayMs < 1 ? 0 : delayMs;
  }

  /** Returns the milliseconds until the next tick, or until {@link extendRest}. Call it after each tick. */
  next(member: TickingMember): number {
    const nowMs = this.#clock.monotonicMs();
    const timerMs = timerDelayMs(member, nowMs);
    this.#calmTicks = timerMs === 0 ? 0 : this.#calmTicks + 1;
    this.#isResting = false;
    if (this.#calmTicks <= CALM_TICKS) return TICK_MS;
    const progress = progressOf(member);
    if (progress !== this.#progress) this.onEvent();
    this.#progress = progress;
    const restMs = this.#calmTicks > CALM_TICKS + IDLE_TICKS ? this.#restMs(member) : 0;
    if (restMs === 0) {
      return Math.max(TICK_MS, Math.min(timerMs, member.raft.dueMs - nowMs, this.#idleMs));
    }
    this.#isResting = true;
    this.#tickedMs = nowMs;
    this.#timerMs = nowMs + timerMs;
    return Math.max(TICK_MS, Math.min(timerMs, restMs));
  }

  /** Returns how long the member may rest from now; 0 if it may not. */
  #restMs({ raft, host, leaderContactMs, logRetentionBytes }: TickingMember): number {
    // Ticks log the time for the change feed, and account for the memory of proxied clients.
    if (logRetentionBytes > 0 || host.proxying.count > 0) return 0;
    const nowMs = this.#clock.monotonicMs();
    // A replica without Raft heartbeats is about to become stale, which a tick reports to its clients.
    if (raft.role !== 'leader' && nowMs - leaderContactMs > 2 * this.#restingMs) return 0;
    return raft.rest(nowMs);
  }
}

/** Returns a number that changes with the member's term, log and commit index. */
function progressOf({ raft }: TickingMember): number {
  return raft.term + raft.lastIndex + raft.commitIndex;
}

/** Returns the time until the member's next timer, apart from Raft's; 0 if it has work that ticks advance. */
function timerDelayMs(member: TickingMember, nowMs: number): number {
  const { raft, applier, gate, host, snapshots, slotMigration } = member;
  const isBusy =
    member.hasCleanupWork ||
    member.parking ||
    member.state === 'pending' ||
    raft.leaderId === '' ||
    applier.appliedIndex !== raft.lastIndex ||
    host.pendingReplies > 0 ||
    host.clientMemory.isContended ||
    host.search.isBusy ||
    gate.isLocked ||
    gate.pause.isOn(nowMs) ||
    snapshots.making ||
    snapshots.fetching ||
    slotMigration.migrations.active ||
    slotMigration.ledger.coming.size > 0;
  const captureMs = member.captures.dueInMs(nowMs);
  if (isBusy || captureMs === 0) return 0;
  return Math.max(1, Math.min(host.blocked.dueMs - nowMs, member.expiresInMs(nowMs), captureMs));
}
