/**
 * Both ends of a move digest its keys at the same time and in steps, so that comparing them in the end holds nobody
 * up. Nothing that must be right rests on it: what a round has left is digested when the keys are compared.
 */
import type { Digests, MoveFrame } from './frames.ts';
import type { Digesting, MoveHost } from './host.ts';
import { SAID_AGAIN_MS } from './timing.ts';

/** So much is digested before clients have their turn. */
const STEP_BYTES = 256 * 1024;
/** For so long a first answer is waited for: a target of an older version gives none. */
const ANSWER_MS = 20;
/** And for so long one that has said that it is at it. */
const TRUSTED_MS = 1000;

/** One step, with a turn for the next; true when there is none. */
export function digestOn(host: MoveHost, digesting: Digesting): boolean {
  if (digesting.step(STEP_BYTES)) return true;
  host.wake();
  return false;
}

/** At the source. */
export class DigestRound {
  /** When either end was last known to get on with it. */
  workedMs = Number.NEGATIVE_INFINITY;
  readonly #host: MoveHost;
  readonly #own: Digesting;
  readonly #to: string;
  readonly #request: Digests;
  #askedMs = Number.NEGATIVE_INFINITY;
  #awaitedUntilMs = Number.NEGATIVE_INFINITY;
  #isTargetDone = false;

  constructor(host: MoveHost, own: Digesting, to: string, request: Digests) {
    this.#host = host;
    this.#own = own;
    this.#to = to;
    this.#request = request;
  }

  /** True when nobody is at it. The target is not asked for what takes one step. */
  run(nowMs: number): boolean {
    if (!digestOn(this.#host, this.#own)) this.workedMs = nowMs;
    else if (this.#isTargetDone || nowMs > this.#awaitedUntilMs) return true;
    if (nowMs - this.#askedMs >= SAID_AGAIN_MS) {
      if (this.#awaitedUntilMs === Number.NEGATIVE_INFINITY)
        this.#awaitedUntilMs = nowMs + ANSWER_MS;
      this.#askedMs = nowMs;
      this.#host.send(this.#to, this.#request);
    }
    return false;
  }

  heard(frame: MoveFrame, nowMs: number): void {
    if (frame.type !== 'digesting' && frame.type !== 'digested') return;
    const hasAll = frame.pieces >= this.#request.pieces;
    if (frame.type === 'digested') this.#isTargetDone ||= hasAll;
    else this.#awaitedUntilMs = nowMs + TRUSTED_MS;
    // one that cannot commit the pieces gets nowhere
    if (hasAll) this.workedMs = nowMs;
  }
}
