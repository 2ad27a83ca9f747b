/**
 * The leader lease: the period in which a leader can serve reads without contacting followers (Raft dissertation
 * §6.4.1).
 *
 * A member that acknowledges a heartbeat or append promises not to vote for the minimum election timeout, counted from
 * when it received the message. That is after the send time, so once a majority has acknowledged, no other leader can
 * be elected before `sendTime + electionTimeout`. The lease lasts only `leaseFraction` of that timeout, because the
 * followers' clocks may run faster than the leader's (rule R6 in ../SPEC.md).
 */
export class Lease {
  readonly #lengthMs: number;
  /** The latest send time that a majority has acknowledged. */
  #fromMs = -Infinity;
  /** Rounds sent at or before this time do not count, because the clock was unreliable. */
  #floorMs = -Infinity;
  #surrendered = false;

  /** @param lengthMs the minimum election timeout multiplied by the lease fraction. */
  constructor(lengthMs: number) {
    this.#lengthMs = lengthMs;
  }

  /**
   * Sets the latest send time that a majority of the current voters has acknowledged, or Infinity if this member alone
   * is a majority. The value may decrease when the membership changes.
   */
  renew(fromMs: number): void {
    this.#fromMs = fromMs;
  }

  /** Ends the lease until a majority acknowledges a round sent after `nowMs`. */
  drop(nowMs: number): void {
    this.#floorMs = Math.max(this.#floorMs, nowMs);
  }

  /** Ends the lease permanently, because another member was sent TimeoutNow. */
  surrender(): void {
    this.#surrendered = true;
  }

  /** Returns true while no other member can have been elected. */
  valid(nowMs: number): boolean {
    return (
      !this.#surrendered && this.#fromMs > this.#floorMs && nowMs < this.#fromMs + this.#lengthMs
    );
  }
}
