/**
 * Tracks the objects of one cluster that could not be written, each with its error message. An entry is kept until the
 * object is written or is no longer planned. The write is retried with backoff, or immediately if the planned object
 * changes.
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
/** Maximum retry delay. An administrator's fix is noticed within this time. */
const MOST_WAIT_MS = 30_000;

export class Obstacles {
  readonly #entries = new Map<string, Entry>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Returns the errors to report, sorted by object. */
  list(): readonly Obstacle[] {
    return [...this.#entries.values()]
      .filter(({ isTold }) => isTold)
      .map(({ obstacle }) => obstacle)
      .toSorted((one, other) => (one.object < other.object ? -1 : 1));
  }

  /**
   * Returns true if `object` should be written now. `form` serializes the planned write and is called only if needed.
   */
  isDue(object: string, form: () => string): boolean {
    const entry = this.#entries.get(object);
    return entry === undefined || this.#nowMs() >= entry.retryAtMs || entry.form !== form();
  }

  /**
   * Records a failed write.
   *
   * @param mayPass if true, the error may be transient and is reported only when it recurs
   */
  meet(obstacle: Obstacle, form: string, mayPass: boolean): void {
    const before = this.#entries.get(obstacle.object);
    const backoff = before?.backoff ?? new Backoff(FIRST_WAIT_MS, MOST_WAIT_MS);
    if (before !== undefined && before.form !== form) backoff.reset();
    const retryAtMs = this.#nowMs() + backoff.nextMs();
    const isTold = !mayPass || before !== undefined;
    this.#entries.set(obstacle.object, { obstacle, form, backoff, retryAtMs, isTold });
  }

  /** Clears the error after a successful write. */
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
