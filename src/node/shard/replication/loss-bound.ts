/**
 * `durability: async`: how much that was acknowledged a lost primary may take with it.
 *
 * While the oldest uncommitted write is young, replies wait for nothing but the lease. From half the bound on further
 * writes wait until commits catch up; from the bound on no write is acknowledged before its commit. So what is lost was
 * acknowledged within the bound, and who writes faster than disks are slows down. Only when nothing at all has been
 * committed for as long as the bound are writes refused: then a majority is gone, or its disks are stuck.
 *
 * A batch costs the disk and this thread nearly the same, however small it is. As nobody waits for one, the next is
 * closed when a fiftieth part of the bound has passed.
 */
import type { Batches } from './batches.ts';

/** The part of the bound for which one look at the commits counts at most. */
const LOOK_PART = 0.25;
/** The part of the bound that is between two batches. */
const BATCH_PART = 0.02;
/**
 * If that is less there is nothing between them: when no client sends anything, only the tick closes a batch, and that
 * would be late for a small bound.
 */
const LEAST_APART_MS = 10;
/** A batch of so many bytes waits no longer: from there on more in it saves next to nothing, and leaves the cache. */
const LARGE_BATCH_BYTES = 256 * 1024;

export class LossBound {
  /** Nothing has been committed for as long as the bound, though something waits for it. */
  stuck = false;
  readonly #batches: Batches;
  readonly #boundMs: number;
  readonly #apartMs: number;
  #committedIndex = 0;
  #lookedMs = 0;
  #silentMs = 0;

  constructor(batches: Batches, boundMs: number) {
    this.#batches = batches;
    this.#boundMs = boundMs;
    const apartMs = boundMs * BATCH_PART;
    this.#apartMs = apartMs < LEAST_APART_MS ? 0 : apartMs;
  }

  /** The open batch, of so many bytes, is to take in more before it is closed. */
  collects(nowMs: number, openBytes: number): boolean {
    return openBytes < LARGE_BATCH_BYTES && nowMs - this.#batches.closedMs < this.#apartMs;
  }

  /** Writes are to wait: the oldest uncommitted one is half as old as it may become. */
  isNear(nowMs: number): boolean {
    return nowMs - this.#batches.oldestMs >= this.#boundMs / 2;
  }

  /** No write may be acknowledged that is not committed. */
  isReached(nowMs: number): boolean {
    return nowMs - this.#batches.oldestMs >= this.#boundMs;
  }

  /**
   * To be called with every tick. A thread that was busy has yet to read what others have committed meanwhile, so the
   * time since the last look does not count in full.
   * @param isBatchHeld a paused script keeps the open batch from closing, so disks and majority are not at fault.
   */
  look(nowMs: number, committedIndex: number, isBatchHeld = false): void {
    const sinceMs = Math.min(nowMs - this.#lookedMs, this.#boundMs * LOOK_PART);
    const { inFlightCount, oldestMs } = this.#batches;
    const isIdle = isBatchHeld ? inFlightCount === 0 : oldestMs === Infinity;
    const news = committedIndex !== this.#committedIndex || isIdle;
    this.#silentMs = news ? 0 : this.#silentMs + sinceMs;
    this.#lookedMs = nowMs;
    this.#committedIndex = committedIndex;
    this.stuck = this.#silentMs >= this.#boundMs;
  }
}
