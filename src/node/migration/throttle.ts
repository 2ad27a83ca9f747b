/**
 * When more keys of a move are copied. One load is on its way at a time, and after it the move rests for as long as it
 * took: so a client's write never queues behind more than that, and disks, links or processors that are slow or busy
 * slow the move down by themselves.
 */

/** From the start of one load to that of the next at least. */
const EVERY_MS = 8;
/** What took longer was lost, or met an election. */
const LONGEST_REST_MS = 50;

/** Times are monotonic. */
export class Throttle {
  /** The last piece of the load that is on its way; 0 when none is. */
  #piece = 0;
  #copiedMs = 0;
  #nextMs = Number.NEGATIVE_INFINITY;

  allows(nowMs: number): boolean {
    return this.#piece === 0 && nowMs >= this.#nextMs;
  }

  /** A load was copied that ends with this piece; 0 when there was nothing to send. */
  copied(piece: number, nowMs: number): void {
    this.#piece = piece;
    this.#copiedMs = nowMs;
    this.#nextMs = nowMs + EVERY_MS;
  }

  /** The target has committed so many pieces. */
  taken(pieces: number, nowMs: number): void {
    if (this.#piece === 0 || pieces < this.#piece) return;
    this.#piece = 0;
    const restMs = Math.min(nowMs - this.#copiedMs, LONGEST_REST_MS);
    this.#nextMs = Math.max(this.#nextMs, nowMs + restMs);
  }
}
