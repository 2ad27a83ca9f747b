/**
 * Tracks the objects of one cluster that could not be written, each with its error message. An entry is kept until the
 * object is written or is no longer planned. The write is retried with backoff, or immediately if the planned object
 * changes.
 */
import { Backoff } from '#service/retry/backoff.ts';
import type { ApplyError } from '#operator/controllers/memorycluster/observed.ts';

interface Entry {
  readonly applyError: ApplyError;
  readonly form: string;
  readonly backoff: Backoff;
  readonly retryAtMs: number;
  readonly isReported: boolean;
}

const FIRST_WAIT_MS = 2000;
/** Maximum retry delay. An administrator's fix is noticed within this time. */
const MAX_WAIT_MS = 30_000;

export class ApplyErrorTracker {
  readonly #entries = new Map<string, Entry>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Returns the errors to report, sorted by object. */
  list(): readonly ApplyError[] {
    return [...this.#entries.values()]
      .filter(({ isReported }) => isReported)
      .map(({ applyError }) => applyError)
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
   * @param mayBeTransient if true, the error may be transient and is reported only when it recurs
   */
  record(applyError: ApplyError, form: string, mayBeTransient: boolean): void {
    const before = this.#entries.get(applyError.object);
    const backoff = before?.backoff ?? new Backoff(FIRST_WAIT_MS, MAX_WAIT_MS);
    if (before !== undefined && before.form !== form) backoff.reset();
    const retryAtMs = this.#nowMs() + backoff.nextMs();
    const isReported = !mayBeTransient || before !== undefined;
    this.#entries.set(applyError.object, { applyError, form, backoff, retryAtMs, isReported });
  }

  /** Clears the error after a successful write. */
  clear(object: string): void {
    this.#entries.delete(object);
  }

  /** Forgets the objects that are not `planned`. */
  keepOnly(planned: ReadonlySet<string>): void {
    for (const object of this.#entries.keys()) {
      if (!planned.has(object)) this.#entries.delete(object);
    }
  }
}
