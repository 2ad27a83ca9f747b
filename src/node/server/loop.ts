/**
 * Schedules three methods of a member on the Node event loop. `tick` does the periodic work and runs on a timer. `turn`
 * runs once all client input of an event-loop iteration has been read, so that those commands share a batch. `react`
 * runs right after peer input or a disk completion, before more input is read.
 */
import type { Clock } from '#base/clock.ts';
import { afterCallback, afterInput, beginCallback, endCallback } from '#node/io/callback-tasks.ts';
import type { Member } from '#node/shard/member.ts';
import { TICK_MS } from '#node/shard/time-slices.ts';
import { TickInterval } from '#node/shard/tick-interval.ts';

export interface LoopOptions {
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  /** Returns the member, or null if there is none, which stops the ticks. */
  readonly member: () => Member | null;
  /** Called after each tick with the monotonic time at which it began. */
  readonly ticked: (member: Member, nowMs: number) => void;
  /** Called if `react` has changed the shard's slots. */
  readonly slotsChanged: (member: Member) => void;
}

export class Loop {
  readonly #options: LoopOptions;
  readonly #pace: TickInterval;
  #nextTick: NodeJS.Timeout | undefined;
  #tickDelayMs = 0;
  #turnScheduled = false;
  #reactionScheduled = false;
  #timedTurnScheduled = false;

  constructor(options: LoopOptions) {
    this.#options = options;
    this.#pace = new TickInterval(options.clock, options.electionTimeoutMs);
  }

  /** Starts ticking. The member must exist. */
  start(): void {
    this.#tickAfter(TICK_MS);
  }

  /** Schedules `turn` for when all input of this event-loop iteration has been read. */
  wake(): void {
    if (this.#turnScheduled) return;
    if (this.#pace.onInput()) this.#tickAfter(TICK_MS);
    this.#turnScheduled = true;
    afterInput(this.#turn);
  }

  /** Ends the member's rest, for an event that only ticks follow up. */
  endRest(): void {
    if (this.#pace.onEvent()) this.#tickAfter(TICK_MS);
  }

  /** Schedules `react` to run before more input is read. */
  wakeAtOnce(): void {
    if (this.#reactionScheduled) return;
    this.#reactionScheduled = true;
    afterCallback(this.#react);
  }

  /** Schedules `turn` for a monotonic time, unless an earlier call is still pending. */
  wakeAt(timeMs: number): void {
    if (this.#timedTurnScheduled) return;
    this.#timedTurnScheduled = true;
    setTimeout(this.#timedTurn, Math.max(1, Math.ceil(timeMs - this.#options.clock.monotonicMs())));
  }

  #tickAfter(delayMs: number): void {
    if (delayMs === this.#tickDelayMs) {
      // A busy member repeats the same delay, and reusing the timer is cheaper than replacing it.
      this.#nextTick?.refresh();
      return;
    }
    clearTimeout(this.#nextTick);
    this.#nextTick = setTimeout(this.#tick, delayMs);
    this.#tickDelayMs = delayMs;
  }

  readonly #tick = (): void => {
    const member = this.#options.member();
    if (member === null) return;
    let delayMs = this.#pace.extendRest(member);
    if (delayMs === 0) {
      const { clock, ticked } = this.#options;
      const nowMs = clock.monotonicMs();
      member.tick();
      ticked(member, nowMs);
      delayMs = this.#pace.next(member);
    }
    // Round up, because timers count whole milliseconds and one that fires slightly early would need a second timer.
    this.#tickAfter(delayMs === TICK_MS ? delayMs : Math.ceil(delayMs) + 1);
  };

  readonly #turn = (): void => {
    this.#turnScheduled = false;
    beginCallback();
    this.#options.member()?.turn();
    endCallback();
  };

  /** Timers run before input is read, so the turn is scheduled for afterwards. */
  readonly #timedTurn = (): void => {
    this.#timedTurnScheduled = false;
    this.wake();
  };

  readonly #react = (): void => {
    this.#reactionScheduled = false;
    const member = this.#options.member();
    if (member === null) return;
    const { ranges } = member.ownership;
    member.react();
    if (ranges !== member.ownership.ranges) this.#options.slotsChanged(member);
    if (this.#pace.onReaction(member)) this.#tickAfter(TICK_MS);
  };
}
