/** Runs a member in the event loop: ticks, a turn after clients' input, a reaction after peers' and the disk's. */
import type { Clock } from '#base/clock.ts';
import type { Member } from '#node/shard/member.ts';
import { TICK_MS } from '#node/shard/missed-ticks.ts';
import { Pace } from '#node/shard/tick-interval.ts';

export interface LoopOptions {
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  /** Null while there is none; ticks end then. */
  readonly member: () => Member | null;
  /** After the tick that began at this monotonic time. */
  readonly ticked: (member: Member, nowMs: number) => void;
  /** The shard has other slots than before a reaction. */
  readonly slotsChanged: (member: Member) => void;
}

export class Loop {
  readonly #options: LoopOptions;
  readonly #pace: Pace;
  #nextTick: NodeJS.Timeout | undefined;
  #turnScheduled = false;
  #reactionScheduled = false;

  constructor(options: LoopOptions) {
    this.#options = options;
    this.#pace = new Pace(options.electionTimeoutMs);
  }

  /** There is a member from now on. */
  start(): void {
    this.#tickAfter(TICK_MS);
  }

  /** A turn follows when all input of this round of the event loop is read. */
  wake(): void {
    if (this.#turnScheduled) return;
    if (this.#pace.stir()) this.#tickAfter(TICK_MS);
    this.#turnScheduled = true;
    setImmediate(this.#turn);
  }

  /** A reaction follows before more input is read. */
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
    // timers count whole milliseconds: one that ends just before something is due is followed by another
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
