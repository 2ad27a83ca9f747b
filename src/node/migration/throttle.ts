/**
 * Limits the rate at which a slot migration copies keys. The source sends keys in chunks (called loads here), and a
 * client's write on the target queues behind those that are not committed yet. The time that a load takes to be
 * committed is therefore the latency of such a write. The throttle keeps more loads in flight only while that time
 * stays below a multiple of the time of a single load.
 */

const MAX_LOADS = 6;
const TOLERATED_LATENCY = 2;
/** The weight of one load in the usual time of a single load. */
const USUAL_WEIGHT = 0.25;
/** While the source has clients, loads start at least this far apart on average. */
const EVERY_MS = 1.5;
/** Loads may catch up by this much, because a member may continue only at its next tick. */
const CATCH_UP_MS = 10;
/** The source counts as having clients for this long after a command. */
const ACTIVE_MS = 50;

interface Load {
  readonly lastPiece: number;
  readonly copiedMs: number;
  readonly wasAlone: boolean;
}

/** One throttle serves all slices of a migration. Times are monotonic. */
export class Throttle {
  /** The loads in flight, oldest first. */
  #loads: Load[] = [];
  #window = 1;
  /** 0 until a load has been committed. */
  #usualMs = 0;
  #nextMs = Number.NEGATIVE_INFINITY;
  #commandCount = 0;
  #activeUntilMs = Number.NEGATIVE_INFINITY;

  /** Starts a slice, whose pieces are numbered from 1 again. */
  begin(): void {
    this.#loads = [];
  }

  /** @param commandCount the number of commands that the source has run. */
  allows(nowMs: number, commandCount: number): boolean {
    if (commandCount !== this.#commandCount) this.#activeUntilMs = nowMs + ACTIVE_MS;
    this.#commandCount = commandCount;
    if (this.#loads.length + 1 > this.#window) return false;
    return nowMs >= this.#nextMs || nowMs >= this.#activeUntilMs;
  }

  /** Records a load that ends with `piece`, which is 0 if the load was empty. */
  copied(piece: number, nowMs: number): void {
    const wasAlone = this.#loads.length === 0;
    if (piece !== 0) this.#loads.push({ lastPiece: piece, copiedMs: nowMs, wasAlone });
    this.#nextMs = Math.min(Math.max(this.#nextMs, nowMs - CATCH_UP_MS), nowMs) + EVERY_MS;
  }

  /** Records that the target has committed `pieces` pieces. */
  taken(pieces: number, nowMs: number): void {
    while (this.#loads.length > 0 && this.#loads[0].lastPiece <= pieces) {
      const [{ copiedMs, wasAlone }] = this.#loads.splice(0, 1);
      const tookMs = nowMs - copiedMs;
      if (this.#usualMs === 0) this.#usualMs = tookMs;
      const step = tookMs <= TOLERATED_LATENCY * this.#usualMs ? 1 / this.#window : -0.5;
      this.#window = Math.max(1, Math.min(MAX_LOADS, this.#window + step));
      if (wasAlone) this.#usualMs += USUAL_WEIGHT * (tookMs - this.#usualMs);
    }
  }
}
