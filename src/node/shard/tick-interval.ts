/**
 * Computes the delay until a member's next tick. A member with recent input or unfinished work ticks every 10 ms. An
 * idle member wakes only for its timers and a few times per election timeout, so it uses almost no CPU.
 */
import type { ServingView } from './clients/serving-view.ts';
import type { MemberState } from './member-state.ts';
import { TICK_MS } from './missed-ticks.ts';

interface TickingMember
  extends Pick<
    MemberState,
    | 'applier'
    | 'expiresInMs'
    | 'gate'
    | 'parking'
    | 'raft'
    | 'slotMigration'
    | 'snapshots'
    | 'state'
    | 'hasCleanupWork'
  > {
  readonly host: Pick<ServingView, 'blocked' | 'pendingReplies' | 'search'>;
}

/** An idle member still ticks this many times per election timeout, to monitor its disk and clocks. */
const TICKS_IN_TIMEOUT = 4;
/** The number of fast ticks after the last input, because ticks finish some of the work that input starts. */
const CALM_TICKS = 30;

export class TickInterval {
  readonly #longestMs: number;
  #calmTicks = 0;

  constructor(electionTimeoutMs: number) {
    this.#longestMs = electionTimeoutMs / TICKS_IN_TIMEOUT;
  }

  /**
   * Records input. Returns true if the member was idle, in which case its next tick must come {@link TICK_MS} from now.
   */
  onInput(): boolean {
    const rested = this.#calmTicks > CALM_TICKS;
    this.#calmTicks = 0;
    return rested;
  }

  /** Returns the milliseconds until the next tick. Call it after each tick. */
  next(member: TickingMember, nowMs: number): number {
    const restMs = restOf(member, nowMs);
    this.#calmTicks = restMs === 0 ? 0 : this.#calmTicks + 1;
    if (this.#calmTicks <= CALM_TICKS) return TICK_MS;
    return Math.max(TICK_MS, Math.min(restMs, this.#longestMs));
  }
}

/** Returns how long the member can go without a tick; 0 if it has work that ticks advance. */
function restOf(member: TickingMember, nowMs: number): number {
  const { raft, applier, gate, host, snapshots, slotMigration } = member;
  const isBusy =
    member.hasCleanupWork ||
    member.parking ||
    member.state === 'pending' ||
    raft.leaderId === '' ||
    applier.appliedIndex !== raft.lastIndex ||
    host.pendingReplies > 0 ||
    host.search.isBusy ||
    gate.isLocked ||
    gate.pause.isOn(nowMs) ||
    snapshots.making ||
    snapshots.fetching ||
    slotMigration.migrations.active ||
    slotMigration.ledger.coming.size > 0;
  if (isBusy) return 0;
  const dueMs = Math.min(raft.dueMs, host.blocked.dueMs) - nowMs;
  return Math.max(1, Math.min(dueMs, member.expiresInMs(nowMs)));
}
