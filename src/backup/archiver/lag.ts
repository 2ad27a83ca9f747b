/**
 * Measures how long ago a shard's archive was last complete. It uses the monotonic clock, because the archiver's wall
 * clock and the shard time can differ or jump.
 */
import { type Chain, lastPositionOf, lastTimeOf } from '#backup/timeline/chain.ts';

/** Older readings only matter while uploads fail, and are then replaced. */
const MAX_READINGS = 64;

export class Lag {
  readonly #monotonicMs: () => number;
  /** The archive has every entry that was committed before this monotonic time. */
  #completeMs: number;
  /** The shard time of the last stored entry; 0 if there is none. */
  #shardTimeMs: number;
  /** When the reader first found each index at the end of the log, oldest first. */
  #readings: { readonly index: number; readonly atMs: number }[] = [];

  /** @param shardTimeMs the end of the stored chain, or 0. Only the wall clock can tell its age. */
  constructor(shardTimeMs: number, monotonicMs = () => performance.now()) {
    this.#monotonicMs = monotonicMs;
    this.#shardTimeMs = shardTimeMs;
    const ageMs = shardTimeMs === 0 ? 0 : Math.max(0, Date.now() - shardTimeMs);
    this.#completeMs = monotonicMs() - ageMs;
  }

  get valueMs(): number {
    return Math.round(this.#monotonicMs() - this.#completeMs);
  }

  /** The reader has all committed entries, which end at `index`. */
  caughtUp(index: number): void {
    if (this.#readings.at(-1)?.index === index) return;
    this.#readings = [...this.#readings, { index, atMs: this.#monotonicMs() }].slice(-MAX_READINGS);
  }

  stored(chain: Chain): void {
    const { index } = lastPositionOf(chain);
    const reading = this.#readings.findLast((one) => one.index === index);
    // Within a backlog, the archive advances as far as the shard time does.
    const passedMs = this.#shardTimeMs === 0 ? 0 : lastTimeOf(chain) - this.#shardTimeMs;
    const reachedMs = reading?.atMs ?? this.#completeMs + passedMs;
    this.#completeMs = Math.min(Math.max(this.#completeMs, reachedMs), this.#monotonicMs());
    this.#shardTimeMs = lastTimeOf(chain);
  }
}
