/**
 * Is the command thread busy, or stuck? A thread that waits for a processor on a loaded machine is no worse than the
 * machine, so that time does not count. How long it has been silent in all counts too, up to a limit: who gets next
 * to no processor serves nobody.
 */
import { TICK, type Words } from './cell.ts';

/** How often `maxStallMs` a thread may be silent in all, waiting included. */
export const LONGEST_STALLS = 4;

/**
 * How long the command thread has been ready to run without a processor since it began, in microseconds. Always 0
 * where the system does not tell.
 */
export type ProcessorWait = () => number;

export class Stall {
  readonly #words: Words;
  readonly #maxUs: number;
  /** A turn that lasts longer is looked at: a member at rest is silent for nearly as long. */
  readonly #briefUs: number;
  readonly #waitedUs: ProcessorWait;
  /** The tick after which it is silent, and what it had waited by the first look at that. */
  #tickUs = 0;
  #waitedBeforeUs = 0;

  constructor(words: Words, maxStallMs: number, briefMs: number, waitedUs: ProcessorWait) {
    this.#words = words;
    this.#maxUs = maxStallMs * 1000;
    this.#briefUs = briefMs * 1000;
    this.#waitedUs = waitedUs;
  }

  /** To be asked with every pulse: what the thread waited before the first look at a turn counts as its own. */
  isStuck(nowUs: number): boolean {
    const silentUs = this.silentUs(nowUs);
    if (silentUs <= this.#briefUs) return false;
    const tickUs = nowUs - silentUs;
    if (tickUs !== this.#tickUs) {
      this.#tickUs = tickUs;
      this.#waitedBeforeUs = this.#waitedUs();
    }
    if (silentUs <= this.#maxUs) return false;
    if (silentUs > LONGEST_STALLS * this.#maxUs) return true;
    return silentUs - (this.#waitedUs() - this.#waitedBeforeUs) > this.#maxUs;
  }

  /** For how long the command thread has not ticked. */
  silentUs(nowUs: number): number {
    return nowUs - Number(this.#words.load(TICK));
  }
}
