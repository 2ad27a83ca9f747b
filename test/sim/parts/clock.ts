/**
 * Simulates a machine's two clocks. The monotonic clock runs at its own rate and stops while the machine is suspended.
 * The wall clock follows a time service: it has a small error, can jump, and keeps running during a suspension.
 */
import type { Clock } from '#base/clock.ts';
import type { World } from './world.ts';

/** The true wall time at the start of a simulation. */
export const EPOCH_MS = 1_700_000_000_000;

export class SimClock implements Clock {
  readonly #world: World;
  /** The rate of the monotonic clock relative to true time, close to 1. */
  #rate: number;
  #startMs: number;
  /** The wall clock time minus the true time since the simulation started. */
  wallOffsetMs = EPOCH_MS;
  /** How long the machine was suspended since it started, in true time. */
  suspendedMs = 0;

  constructor(world: World, rate: number) {
    this.#world = world;
    this.#rate = rate;
    this.#startMs = world.nowMs;
  }

  monotonicMs(): number {
    return 10_000 + (this.#world.nowMs - this.#startMs - this.suspendedMs) * this.#rate;
  }

  wallMs(): number {
    return this.wallOffsetMs + this.#world.nowMs;
  }

  /** Resets the monotonic clock for a new process, with a new rate. The wall clock is unaffected. */
  restart(rate: number): void {
    this.#rate = rate;
    this.#startMs = this.#world.nowMs;
    this.suspendedMs = 0;
  }
}
