/** Computes retry delays. With jitter, simultaneous failures are not retried simultaneously. */

/** Returns a number in [0, 1). */
export type Random = () => number;

/** Returns `firstMs`, doubled for each earlier failure, but at most `maxMs`. */
export function backoffMs(earlierFailures: number, firstMs: number, maxMs: number): number {
  return Math.min(firstMs * 2 ** Math.min(earlierFailures, 30), maxMs);
}

/** Counts failures, and returns random delays between 50% and 100% of {@link backoffMs}. Reset it on success. */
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
    const ceiling = backoffMs(this.#failures++, this.#firstMs, this.#maxMs);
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
