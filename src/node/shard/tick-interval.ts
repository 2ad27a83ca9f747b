/**
 * When a member ticks next. While clients, a log or a keyspace keep it busy that is every few milliseconds. A member at
 * rest is woken only for what time alone brings: an idle one costs next to nothing.
 */
import type { ClientsState } from './clients/clients-state.ts';
import type { MemberState } from './member-state.ts';
import { TICK_MS } from './missed-ticks.ts';

interface TickingMember
  extends Pick<
    MemberState,
    'applier' | 'expiresInMs' | 'parking' | 'raft' | 'slotMoves' | 'snapshots' | 'state' | 'tidies'
  > {
  readonly host: Pick<ClientsState, 'blocked' | 'pause' | 'runner' | 'withheldReplies'>;
}

/** A member at rest ticks so often in an election timeout though nothing is due: it watches disks and clocks. */
const TICKS_IN_TIMEOUT = 4;
/** So many of these pass after the last input before it rests: some of what an input sets off is seen to by ticks. */
const CALM_TICKS = 30;

export class Pace {
  readonly #longestMs: number;
  #calmTicks = 0;

  constructor(electionTimeoutMs: number) {
    this.#longestMs = electionTimeoutMs / TICKS_IN_TIMEOUT;
  }

  /** Input came. True when the member rested: its next tick is to come {@link TICK_MS} from now. */
  stir(): boolean {
    const rested = this.#calmTicks > CALM_TICKS;
    this.#calmTicks = 0;
    return rested;
  }

  /** To be asked after a tick: milliseconds until the next. */
  next(member: TickingMember, nowMs: number): number {
    const restMs = restOf(member, nowMs);
    this.#calmTicks = restMs === 0 ? 0 : this.#calmTicks + 1;
    if (this.#calmTicks <= CALM_TICKS) return TICK_MS;
    return Math.max(TICK_MS, Math.min(restMs, this.#longestMs));
  }
}

/** For how long a member could do without a tick; 0 when something is under way that ticks move on. */
function restOf(member: TickingMember, nowMs: number): number {
  const { raft, applier, host, snapshots, slotMoves } = member;
  const { scripts } = host.runner;
  const isBusy =
    member.tidies ||
    member.parking ||
    member.state === 'pending' ||
    raft.leaderId === '' ||
    applier.appliedIndex !== raft.lastIndex ||
    host.withheldReplies > 0 ||
    scripts.paused ||
    host.pause.isOn(nowMs) ||
    snapshots.making ||
    snapshots.fetching ||
    slotMoves.moves.active ||
    slotMoves.ledger.coming.size > 0;
  if (isBusy) return 0;
  const dueMs = Math.min(raft.dueMs, host.blocked.dueMs) - nowMs;
  return Math.max(1, Math.min(dueMs, member.expiresInMs(nowMs)));
}
