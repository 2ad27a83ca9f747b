/** Computes retry delays with jitter, so that simultaneous failures are not retried simultaneously. */

/** Returns a number in [0, 1). */
export type Random = () => number;

/**
 * Exponential backoff that doubles from `firstMs` up to `maxMs`. Each delay is random between 50% and 100% of that
 * value. Reset it on success.
 */
export class Backoff {
  readonly #firstMs: number;
  readonly #maxMs: number;
  readonly #random: Random;
  #failures = 0;

  constructor(firstMs: number, maxMs: number, random: Random = Math.random) {
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
    this.#random = random;
  }

  /** The number of {@link nextMs} calls since the last reset. */
  get failures(): number {
    return this.#failures;
  }

  /** The next wait in milliseconds, at least `atLeastMs` (a server's Retry-After). */
  nextMs(atLeastMs = 0): number {
    const ceiling = Math.min(this.#maxMs, this.#firstMs * 2 ** Math.min(this.#failures, 30));
    this.#failures++;
    return Math.max(atLeastMs, Math.round(ceiling * (0.5 + 0.5 * this.#random())));
  }

  reset(): void {
    this.#failures = 0;
  }
}

/** Returns `ms`, randomly changed by up to `fraction` of it in either direction. */
export function jittered(ms: number, fraction = 0.2, random: Random = Math.random): number {
  return Math.round(ms * (1 - fraction + 2 * fraction * random()));
}

/** Resolves after `ms`, or at once when `signal` is aborted. */
export function delay(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) {
      resolve();
      return;
    }
    const done = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal.addEventListener('abort', done, { once: true });
  });
}
