/**
 * Decides when a link pings and when its peer counts as dead. TCP alone would need minutes to detect that.
 *
 * On a watched link, both sides send something in every tick. Links within a shard are watched. Links between shards
 * are far more numerous and mostly idle, so they stay silent: a side pings only to acknowledge other frames, and
 * expects input only after it has sent such frames. It sends a ping request for that purpose after a long silence, and
 * in a check of all links.
 *
 * A link whose peer is overdue raises an alarm, upon which this member and its peers check all their links. Every
 * member thus finds a failure, although few were using their link to it. A check raises no further alarm.
 */

/** The number of ticks without expected input after which a link is closed. */
export const QUIET_TICKS = 6;
/** The number of ticks without expected input after which a link raises an alarm. */
const OVERDUE_TICKS = 3;
/** The number of ticks after which an unused link requests a ping. Firewalls drop connections that idle longer. */
export const UNUSED_TICKS = 120;
const NOT_WAITING = -1;

export type LivenessAction = 'none' | 'ping' | 'request' | 'close';

export class Liveness {
  isWatched = true;
  /** Ticks since the last input. */
  #silentTicks = 0;
  /** Ticks since input became due. */
  #waitedTicks = NOT_WAITING;
  #isChecking = false;
  #owesPing = false;

  /** The last tick has made the peer overdue. */
  get raisesAlarm(): boolean {
    return this.#waitedTicks === OVERDUE_TICKS && !this.#isChecking;
  }

  /** Records input, which may be a part of a frame. */
  received(isOnlyPings: boolean): void {
    this.#silentTicks = 0;
    this.#waitedTicks = NOT_WAITING;
    this.#isChecking = false;
    if (!isOnlyPings && !this.isWatched) this.#owesPing = true;
  }

  /** Records an outgoing frame other than a ping. */
  sent(): void {
    this.#owesPing = false;
    if (this.#waitedTicks === NOT_WAITING) this.#waitedTicks = 0;
  }

  /** Includes the link in a check of all links. Returns true if it must send a ping request. */
  check(): boolean {
    if (this.isWatched || this.#waitedTicks !== NOT_WAITING) return false;
    this.#isChecking = true;
    return true;
  }

  tick(): LivenessAction {
    const owesPing = this.#owesPing;
    this.#owesPing = this.isWatched;
    this.#silentTicks++;
    if (this.isWatched) this.#waitedTicks = this.#silentTicks;
    else if (this.#waitedTicks !== NOT_WAITING) this.#waitedTicks++;
    else if (this.#silentTicks >= UNUSED_TICKS) return 'request';
    if (this.#waitedTicks > QUIET_TICKS) return 'close';
    return owesPing ? 'ping' : 'none';
  }
}
