/**
 * Objects of one cluster that cannot be written, each with the words of whoever refused: kept until it is written
 * or nobody plans it any more. An object is tried again after growing waits, and at once in another form.
 */
import { Backoff } from '#kube/backoff.ts';
import type { Obstacle } from '#operator/controllers/memorycluster/observed.ts';

interface Entry {
  readonly obstacle: Obstacle;
  readonly form: string;
  readonly backoff: Backoff;
  readonly retryAtMs: number;
  readonly isTold: boolean;
}

const FIRST_WAIT_MS = 2000;
/** What a person has put right is noticed in this time. */
const MOST_WAIT_MS = 30_000;

export class Obstacles {
  readonly #entries = new Map<string, Entry>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** In an order that stays. */
  list(): readonly Obstacle[] {
    return [...this.#entries.values()]
      .filter(({ isTold }) => isTold)
      .map(({ obstacle }) => obstacle)
      .toSorted((one, other) => (one.object < other.object ? -1 : 1));
  }

  /** Shall `object` be written? `form` says in which form; it is asked only where that matters. */
  isDue(object: string, form: () => string): boolean {
    const entry = this.#entries.get(object);
    return entry === undefined || this.#nowMs() >= entry.retryAtMs || entry.form !== form();
  }

  /** @param mayPass it is told only when it comes again */
  meet(obstacle: Obstacle, form: string, mayPass: boolean): void {
    const before = this.#entries.get(obstacle.object);
    const backoff = before?.backoff ?? new Backoff(FIRST_WAIT_MS, MOST_WAIT_MS);
    if (before !== undefined && before.form !== form) backoff.reset();
    const retryAtMs = this.#nowMs() + backoff.nextMs();
    const isTold = !mayPass || before !== undefined;
    this.#entries.set(obstacle.object, { obstacle, form, backoff, retryAtMs, isTold });
  }

  /** It has been written. */
  pass(object: string): void {
    this.#entries.delete(object);
  }

  /** Forgets the objects that are not `planned`. */
  keepOnly(planned: ReadonlySet<string>): void {
    for (const object of this.#entries.keys()) {
      if (!planned.has(object)) this.#entries.delete(object);
    }
  }
}
