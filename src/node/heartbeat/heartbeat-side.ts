/**
 * The pulse thread's half of the pulse, without its sockets and timers: which pulse is sent, whether one that came
 * is answered, and what an answer means. Times are arguments; the simulator runs this as an actor of its own.
 *
 * A pulse says "the sender leads this term and its command thread lives"; an answer to it promises, like one to a
 * heartbeat of the core, no vote for the shortest election timeout. Both sides stop when it would hide more than a
 * busy command thread: each when its own is stuck (`stall.ts`), a follower also when its core, while it ran, has not
 * heard of the leader itself for `maxStallMs` and an election timeout: then the peer link is gone. Of a leader that
 * says it is busy for long nothing else can be heard, so a follower bears with it for longer.
 *
 * The order of the steps in {@link PulseSide.answers} is what safety rests on; `cell.ts` says why.
 */
import { LONGEST_STALLS, type ProcessorWait, Stall } from './stall.ts';
import {
  CONTACT,
  decodeState,
  HEARD,
  PROMISE,
  readStamp,
  slotWord,
  STATE,
  TICK,
  toUs,
  type Words,
  writeStamp,
} from './cell.ts';

export interface PulseTiming {
  /** The shortest election timeout: what an answer promises. */
  readonly electionTimeoutMs: number;
  /** How often a leader's pulse goes out. */
  readonly heartbeatMs: number;
  /** Longest silence of the command thread for which the pulse goes on, without what it waits for a processor. */
  readonly maxStallMs: number;
}

/** What goes over the wire, and comes back unchanged as the answer. */
export interface Beat {
  readonly term: number;
  /** By the sender's clock, in whole microseconds. */
  readonly sentUs: number;
  /** The sender's command thread is in a long turn, or was until lately: its core says nothing meanwhile. */
  readonly busy: boolean;
}

export class PulseSide {
  readonly #words: Words;
  readonly #timing: PulseTiming;
  readonly #stall: Stall;
  /** The last pulse sent: nobody can have answered a later one. */
  #sent: Beat = { term: 0, sentUs: 0, busy: false };
  /** Until then pulses say that this member is busy: its core needs some time to be heard again. */
  #busyUntilUs = 0;
  #promisedUs: number;
  #heardUs: number;

  constructor(words: Words, timing: PulseTiming, waitedUs: ProcessorWait) {
    this.#words = words;
    this.#timing = timing;
    this.#stall = new Stall(words, timing.maxStallMs, 2 * timing.heartbeatMs, waitedUs);
    // a thread before this one may have promised more
    this.#promisedUs = Number(words.load(PROMISE));
    this.#heardUs = Number(words.load(HEARD));
  }

  /** While it does there is a pulse to send, unless its command thread is stuck. */
  get leads(): boolean {
    return decodeState(this.#words.load(STATE)).standing === 'leads';
  }

  /** The pulse to send to every other member now; null when this one does not lead or its command thread is stuck. */
  beat(nowMs: number): Beat | null {
    const { term, standing } = decodeState(this.#words.load(STATE));
    if (standing !== 'leads') return null;
    const nowUs = toUs(nowMs);
    if (this.#stall.isStuck(nowUs)) return null;
    const maxStallUs = this.#timing.maxStallMs * 1000;
    if (this.#stall.silentUs(nowUs) > maxStallUs / 2) this.#busyUntilUs = nowUs + maxStallUs;
    this.#sent = { term, sentUs: nowUs, busy: nowUs < this.#busyUntilUs };
    return this.#sent;
  }

  /**
   * A leader's pulse came: true when it is to be answered. `nowMs` was read after it came.
   */
  answers(pulse: Beat, nowMs: number): boolean {
    const words = this.#words;
    const nowUs = toUs(nowMs);
    const state = words.load(STATE);
    const { term, standing } = decodeState(state);
    if (standing !== 'follows' || term !== pulse.term) return false;
    if (this.#stall.isStuck(nowUs)) return false;
    const { electionTimeoutMs, maxStallMs } = this.#timing;
    // what has come since its last tick the core could not hear
    const listenedUs = Math.min(nowUs, Number(words.load(TICK))) - Number(words.load(CONTACT));
    const mostMs = pulse.busy ? LONGEST_STALLS * maxStallMs : maxStallMs;
    if (listenedUs > (mostMs + electionTimeoutMs) * 1000) return false;
    // a millisecond on top: no rounding on the way to the vote shortens what was promised
    this.#promisedUs = Math.max(this.#promisedUs, nowUs + (electionTimeoutMs + 1) * 1000);
    words.store(PROMISE, BigInt(this.#promisedUs));
    if (words.load(STATE) !== state) return false;
    if (nowUs > this.#heardUs) {
      this.#heardUs = nowUs;
      writeStamp(words, HEARD, term, nowUs);
    }
    return true;
  }

  /**
   * The member of `slot` answered. False when it answers what was never sent: it does not speak this protocol.
   */
  answered(slot: number, { term, sentUs }: Beat): boolean {
    if (term > this.#sent.term || (term === this.#sent.term && sentUs > this.#sent.sentUs))
      return false;
    if (term < this.#sent.term) return true;
    const word = slotWord(slot);
    if (sentUs > readStamp(this.#words, word, term)) writeStamp(this.#words, word, term, sentUs);
    return true;
  }
}
