/**
 * Decides whether a command thread that has stopped ticking is merely busy, so that heartbeats continue, or stuck, so
 * that they stop and the shard can replace this member as leader.
 *
 * The thread is stuck after `maxStallMs` without a tick. Time spent waiting for a CPU does not count, because it
 * reflects the load on the machine. There is also a higher limit that includes those waits, because a thread that gets
 * almost no CPU cannot serve clients.
 */
import { TICK, type Words } from './cell.ts';

/** The limit on the total time without a tick, including CPU waits, as a multiple of `maxStallMs`. */
export const MAX_STALL_FACTOR = 4;

/**
 * Returns the total time in microseconds that the command thread has been runnable but waiting for a CPU. Always 0 if
 * the operating system does not report it.
 */
export type CpuWait = () => number;

export class StallDetector {
  readonly #words: Words;
  readonly #maxUs: number;
  /** Only longer gaps between ticks are examined. An idle member has gaps of almost this length. */
  readonly #briefUs: number;
  readonly #waitedUs: CpuWait;
  /** The last tick before the current gap, and the total CPU wait when that gap was first examined. */
  #tickUs = 0;
  #waitedBeforeUs = 0;

  constructor(words: Words, maxStallMs: number, briefMs: number, waitedUs: CpuWait) {
    this.#words = words;
    this.#maxUs = maxStallMs * 1000;
    this.#briefUs = briefMs * 1000;
    this.#waitedUs = waitedUs;
  }

  /** Call for every heartbeat: CPU waits before a gap is first examined count as stall time. */
  isStuck(nowUs: number): boolean {
    const silentUs = this.silentUs(nowUs);
    if (silentUs <= this.#briefUs) return false;
    const tickUs = nowUs - silentUs;
    if (tickUs !== this.#tickUs) {
      this.#tickUs = tickUs;
      this.#waitedBeforeUs = this.#waitedUs();
    }
    if (silentUs <= this.#maxUs) return false;
    if (silentUs > MAX_STALL_FACTOR * this.#maxUs) return true;
    return silentUs - (this.#waitedUs() - this.#waitedBeforeUs) > this.#maxUs;
  }

  /** Returns the time since the command thread's last tick. */
  silentUs(nowUs: number): number {
    return nowUs - Number(this.#words.load(TICK));
  }
}
