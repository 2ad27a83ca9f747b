/**
 * Schedules three methods of a member on the Node event loop. `tick` does the periodic work and runs on a timer. `turn`
 * runs once all client input of an event-loop iteration has been read, so that those commands share a batch. `react`
 * runs right after peer input or a disk completion, before more input is read.
 */
import type { Clock } from '#base/clock.ts';
import type { Member } from '#node/shard/member.ts';
import { TICK_MS } from '#node/shard/missed-ticks.ts';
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
  #turnScheduled = false;
  #reactionScheduled = false;

  constructor(options: LoopOptions) {
    this.#options = options;
    this.#pace = new TickInterval(options.electionTimeoutMs);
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
    setImmediate(this.#turn);
  }

  /** Schedules `react` to run before more input is read. */
  wakeAtOnce(): void {
    if (this.#reactionScheduled) return;
    this.#reactionScheduled = true;
    process.nextTick(this.#react);
  }

  #tickAfter(delayMs: number): void {
    clearTimeout(this.#nextTick);
    this.#nextTick = setTimeout(this.#tick, delayMs);
  }

  readonly #tick = (): void => {
    const member = this.#options.member();
    if (member === null) return;
    const { clock, ticked } = this.#options;
    const nowMs = clock.monotonicMs();
    member.tick();
    ticked(member, nowMs);
    const restMs = this.#pace.next(member, clock.monotonicMs());
    // Round up, because timers count whole milliseconds and one that fires slightly early would need a second timer.
    this.#tickAfter(restMs > TICK_MS ? Math.ceil(restMs) + 1 : restMs);
  };

  readonly #turn = (): void => {
    this.#turnScheduled = false;
    this.#options.member()?.turn();
  };

  readonly #react = (): void => {
    this.#reactionScheduled = false;
    const member = this.#options.member();
    if (member === null) return;
    const { ranges } = member.ownership;
    member.react();
    if (ranges !== member.ownership.ranges) this.#options.slotsChanged(member);
  };
}
