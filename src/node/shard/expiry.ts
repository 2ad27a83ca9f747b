/**
 * Implements active expiry: a primary deletes expired keys in short slices. Their share of the time grows while there
 * is a backlog and the number of keys does not fall, so that deletion keeps up with new keys.
 */
import type { Clock } from '#base/clock.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { TimeSlices, TICK_MS } from './time-slices.ts';

const KEYS_IN_A_STEP = 25;
const MIN_SHARE = 0.2;
const MAX_SHARE = 0.6;
/** A backlog that does not shrink reaches the highest share after this time. */
const RISE_MS = 4000;

export class Expiry {
  /** Keys may be due. */
  hasWork = false;
  readonly #keyspace: Keyspace;
  readonly #slices: TimeSlices;
  /** The lowest number of keys during this backlog, and when it was reached. */
  #lowestSize = 0;
  #lowestAtMs = 0;
  #tickedMs = 0;

  constructor(keyspace: Keyspace, clock: Clock) {
    this.#keyspace = keyspace;
    this.#slices = new TimeSlices(clock, () => {
      this.hasWork = keyspace.expireSlice(KEYS_IN_A_STEP) >= KEYS_IN_A_STEP;
      return this.hasWork;
    });
  }

  /** @param effort `active-expire-effort`, 1 to 10. */
  tick(nowMs: number, effort: number): void {
    const { size } = this.#keyspace;
    const keepsUp = !this.hasWork || size < this.#lowestSize;
    if (keepsUp) {
      this.#lowestSize = size;
      this.#lowestAtMs = nowMs;
    }
    // Late ticks show that clients use all of the thread, and deleting a key may take as long as writing it.
    const isLate = !keepsUp && nowMs - this.#tickedMs > 2 * TICK_MS;
    const urgency = isLate
      ? 1
      : Math.min(1, (effort - 1) / 9 + (nowMs - this.#lowestAtMs) / RISE_MS);
    this.#tickedMs = nowMs;
    this.hasWork = true;
    this.#slices.allow(MIN_SHARE + urgency * (MAX_SHARE - MIN_SHARE));
  }

  /** Deletes the keys that were due first. Returns true if it needs another event-loop iteration. */
  turn(mayDelete: boolean): boolean {
    if (mayDelete) {
      this.#keyspace.beginCommand();
      return this.#slices.run();
    }
    this.hasWork = false;
    this.#slices.allow(0);
    return false;
  }
}
