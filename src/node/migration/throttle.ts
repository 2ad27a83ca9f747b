/**
 * Limits the rate at which a slot migration copies keys. The source sends one chunk of keys (called a load here), waits
 * until the target has committed it, and then pauses for as long as that took, up to 50 ms. A client's write therefore
 * queues behind at most one chunk, and slow or busy disks, links and CPUs slow the migration automatically.
 */

/** The minimum interval between the starts of two loads. */
const EVERY_MS = 8;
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
    this.#nextMs = nowMs + EVERY_MS;
  }

  /** Records that the target has committed `pieces` pieces. */
  taken(pieces: number, nowMs: number): void {
    if (this.#piece === 0 || pieces < this.#piece) return;
    this.#piece = 0;
    const restMs = Math.min(nowMs - this.#copiedMs, LONGEST_REST_MS);
    this.#nextMs = Math.max(this.#nextMs, nowMs + restMs);
  }
}
