/**
 * The logic of the heartbeat thread, without sockets or timers: which heartbeat to send, whether to acknowledge a
 * received one, and how to record an acknowledgment. The caller passes in the time, so the simulator can run this code.
 *
 * A heartbeat from this thread means that the sender leads this term and its command thread is alive. As with a
 * heartbeat of the Raft core, an acknowledgment is a promise not to vote for the minimum election timeout.
 *
 * These heartbeats prevent an election while a command thread is busy (for example with a long command), but they must
 * not hide a real failure:
 * - The thread stops sending and acknowledging if its own command thread is stuck, which means that it has not ticked
 *   for too long (`stall.ts`).
 * - A follower also stops acknowledging if its Raft core, while running, has received nothing from the leader for
 *   `maxStallMs` plus an election timeout, which means that the link for Raft messages is down. The follower waits
 *   longer if the heartbeat has the busy flag, because the leader's command thread then cannot send Raft messages.
 *
 * Safety depends on the order of the steps in {@link HeartbeatSide.onHeartbeat}; see `cell.ts`.
 */
import {
  CONTACT,
  decodeState,
  LAST_ACK,
  PROMISE,
  readStamp,
  slotWord,
  STATE,
  TICK,
  toUs,
  type Words,
  writeStamp,
} from './cell.ts';
import { MAX_STALL_FACTOR, type CpuWait, StallDetector } from './stall.ts';

/** Heartbeats per election timeout. Three are enough, because a dedicated thread is rarely late. */
export const HEARTBEATS_PER_TIMEOUT = 3;
/** The same rate for the default lease. A shorter lease needs more heartbeats per election timeout. */
const HEARTBEATS_PER_LEASE = 2.4;

export function heartbeatIntervalMs(electionTimeoutMs: number, leasePercent: number): number {
  const leaseMs = (electionTimeoutMs * leasePercent) / 100;
  return Math.min(electionTimeoutMs / HEARTBEATS_PER_TIMEOUT, leaseMs / HEARTBEATS_PER_LEASE);
}

export interface HeartbeatTiming {
  /** The minimum election timeout, which is the duration of the promise made by an acknowledgment. */
  readonly electionTimeoutMs: number;
  /** The interval between a leader's heartbeats. */
  readonly heartbeatMs: number;
  /** How long heartbeats continue without a tick of the command thread, excluding time that it waits for a CPU. */
  readonly maxStallMs: number;
}

/** A heartbeat message. The acknowledgment echoes it unchanged. */
export interface Beat {
  readonly term: number;
  /** The send time on the sender's clock, in whole microseconds. */
  readonly sentUs: number;
  /** The sender's command thread is or recently was in a long event-loop iteration, so its Raft core sends nothing. */
  readonly busy: boolean;
}

export class HeartbeatSide {
  readonly #words: Words;
  readonly #timing: HeartbeatTiming;
  readonly #stall: StallDetector;
  /** The last heartbeat sent. No valid acknowledgment can be newer. */
  #sent: Beat = { term: 0, sentUs: 0, busy: false };
  /** Heartbeats carry the busy flag until this time, because the Raft core needs time to reach followers again. */
  #busyUntilUs = 0;
  #promisedUs: number;
  #lastAckUs: number;

  constructor(words: Words, timing: HeartbeatTiming, waitedUs: CpuWait) {
    this.#words = words;
    this.#timing = timing;
    this.#stall = new StallDetector(words, timing.maxStallMs, 2 * timing.heartbeatMs, waitedUs);
    // A previous heartbeat thread may have made a promise that is still valid.
    this.#promisedUs = Number(words.load(PROMISE));
    this.#lastAckUs = Number(words.load(LAST_ACK));
  }

  /** Whether this member leads. If so, heartbeats are sent unless the command thread is stuck. */
  get leads(): boolean {
    return decodeState(this.#words.load(STATE)).role === 'leads';
  }

  /** Returns the heartbeat to send to all other members, or null if not the leader or the command thread is stuck. */
  beat(nowMs: number): Beat | null {
    const { term, role } = decodeState(this.#words.load(STATE));
    if (role !== 'leads') return null;
    const nowUs = toUs(nowMs);
    if (this.#stall.isStuck(nowUs)) return null;
    const maxStallUs = this.#timing.maxStallMs * 1000;
    if (this.#stall.silentUs(nowUs) > maxStallUs / 2) this.#busyUntilUs = nowUs + maxStallUs;
    this.#sent = { term, sentUs: nowUs, busy: nowUs < this.#busyUntilUs };
    return this.#sent;
  }

  /** Handles a leader's heartbeat and returns whether to acknowledge it. Read `nowMs` after the heartbeat arrives. */
  onHeartbeat(heartbeat: Beat, nowMs: number): boolean {
    const words = this.#words;
    const nowUs = toUs(nowMs);
    const state = words.load(STATE);
    const { term, role } = decodeState(state);
    if (role !== 'follows' || term !== heartbeat.term) return false;
    if (this.#stall.isStuck(nowUs)) return false;
    const { electionTimeoutMs, maxStallMs } = this.#timing;
    // The core could not process messages that arrived after its last tick, so that time does not count.
    const listenedUs = Math.min(nowUs, Number(words.load(TICK))) - Number(words.load(CONTACT));
    const maxMs = heartbeat.busy ? MAX_STALL_FACTOR * maxStallMs : maxStallMs;
    if (listenedUs > (maxMs + electionTimeoutMs) * 1000) return false;
    // The extra millisecond ensures that rounding before the vote check cannot shorten the promise.
    this.#promisedUs = Math.max(this.#promisedUs, nowUs + (electionTimeoutMs + 1) * 1000);
    words.store(PROMISE, BigInt(this.#promisedUs));
    if (words.load(STATE) !== state) return false;
    if (nowUs > this.#lastAckUs) {
      this.#lastAckUs = nowUs;
      writeStamp(words, LAST_ACK, term, nowUs);
    }
    return true;
  }

  /**
   * Records an acknowledgment from the member in `slot`. Returns false if that heartbeat was never sent, which is a
   * protocol violation.
   */
  onAck(slot: number, { term, sentUs }: Beat): boolean {
    if (term > this.#sent.term || (term === this.#sent.term && sentUs > this.#sent.sentUs))
      return false;
    if (term < this.#sent.term) return true;
    const word = slotWord(slot);
    if (sentUs > readStamp(this.#words, word, term)) writeStamp(this.#words, word, term, sentUs);
    return true;
  }
}
