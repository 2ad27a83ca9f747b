/**
 * Limits the acknowledged writes that can be lost with the primary under `durability: async`. The limit, called the
 * bound, is a duration (`async-loss-bound-ms`).
 *
 * The age of the oldest uncommitted write decides:
 * - Below half the bound, writes run and their replies wait only for the lease.
 * - From half the bound, new writes wait for commits to catch up, which slows a client that outpaces the disks.
 * - From the full bound, no write is acknowledged before its commit.
 *
 * All writes that a failure loses were therefore acknowledged within one period of that length. Writes are refused only
 * if nothing has been committed for the whole bound, which means that a majority is down or its disks are stalled.
 *
 * Each batch has a nearly fixed cost for the disk and the command thread, and normally no reply waits for it. A small
 * batch therefore collects effects for one fiftieth of the bound before it is proposed, if that is at least 10 ms.
 */
import type { Batches } from './batches.ts';

/** The largest fraction of the bound that one check can add to the time without commits. */
const CHECK_FRACTION = 0.25;
/** The interval between two batches, as a fraction of the bound. */
const BATCH_PART = 0.02;
/**
 * A shorter interval is not used. Without client input only the tick closes a batch, which would be too late for a
 * small bound.
 */
const MIN_APART_MS = 10;
/** A batch of this size closes immediately. A larger one would save almost nothing and would not fit the CPU cache. */
const LARGE_BATCH_BYTES = 256 * 1024;

export class LossBound {
  /** Writes are waiting, and nothing has been committed for the length of the bound. */
  stuck = false;
  readonly #batches: Batches;
  readonly #boundMs: number;
  readonly #apartMs: number;
  #committedIndex = 0;
  #checkedMs = 0;
  #silentMs = 0;

  constructor(batches: Batches, boundMs: number) {
    this.#batches = batches;
    this.#boundMs = boundMs;
    const apartMs = boundMs * BATCH_PART;
    this.#apartMs = apartMs < MIN_APART_MS ? 0 : apartMs;
  }

  /** Whether the open batch, which has `openBytes`, should keep collecting effects. */
  collects(nowMs: number, openBytes: number): boolean {
    return openBytes < LARGE_BATCH_BYTES && nowMs - this.#batches.closedMs < this.#apartMs;
  }

  /** Whether new writes must wait. If commits are {@link stuck}, writes are refused instead. */
  delaysWrites(nowMs: number): boolean {
    return !this.stuck && this.isNear(nowMs);
  }

  /** Whether the oldest uncommitted write has reached half the bound. */
  isNear(nowMs: number): boolean {
    return nowMs - this.#batches.oldestMs >= this.#boundMs / 2;
  }

  /** Whether writes may be acknowledged only after their commit. */
  isReached(nowMs: number): boolean {
    return nowMs - this.#batches.oldestMs >= this.#boundMs;
  }

  /**
   * Checks commit progress; call it at every tick. A busy thread may not have read recent acknowledgments yet, so a
   * long interval since the last check counts only in part.
   *
   * @param isBatchHeld a paused script keeps the open batch from closing, so the disks and the majority are not at
   *   fault.
   */
  check(nowMs: number, committedIndex: number, isBatchHeld = false): void {
    const sinceMs = Math.min(nowMs - this.#checkedMs, this.#boundMs * CHECK_FRACTION);
    const { inFlightCount, oldestMs } = this.#batches;
    const isIdle = isBatchHeld ? inFlightCount === 0 : oldestMs === Infinity;
    const hasProgress = committedIndex !== this.#committedIndex || isIdle;
    this.#silentMs = hasProgress ? 0 : this.#silentMs + sinceMs;
    this.#checkedMs = nowMs;
    this.#committedIndex = committedIndex;
    this.stuck = this.#silentMs >= this.#boundMs;
  }
}
