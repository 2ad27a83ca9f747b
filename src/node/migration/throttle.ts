/**
 * Limits the rate at which a slot migration copies keys. The source sends one chunk of keys (called a load here) and
 * waits until the target has committed it, so a client's write queues behind at most one chunk. If the commit was slow,
 * the source also pauses, which leaves busy disks, links and CPUs to clients.
 */

/** The minimum average interval between the starts of two loads. */
const EVERY_MS = 3;
/** Loads may catch up by this much, because a member without clients continues only at its next tick. */
const CATCH_UP_MS = 10;
/** The pause after a load is the time by which its commit exceeded this. */
const QUICK_MS = 10;
/** The longest pause. A load that took longer was lost or delayed by an election. */
const LONGEST_REST_MS = 50;

/** Times are monotonic. */
export class Throttle {
  /** The last piece of the load in flight, or 0 if there is none. */
  #piece = 0;
  #copiedMs = 0;
  #nextMs = Number.NEGATIVE_INFINITY;

  allows(nowMs: number): boolean {
    return this.#piece === 0 && nowMs >= this.#nextMs;
  }

  /** Records a load that ends with `piece`, which is 0 if the load was empty. */
  copied(piece: number, nowMs: number): void {
    this.#piece = piece;
    this.#copiedMs = nowMs;
    this.#nextMs = Math.max(this.#nextMs, nowMs - CATCH_UP_MS) + EVERY_MS;
  }

  /** Records that the target has committed `pieces` pieces. */
  taken(pieces: number, nowMs: number): void {
    if (this.#piece === 0 || pieces < this.#piece) return;
    this.#piece = 0;
    const restMs = Math.min(nowMs - this.#copiedMs - QUICK_MS, LONGEST_REST_MS);
    this.#nextMs = Math.max(this.#nextMs, nowMs + restMs);
  }
}
