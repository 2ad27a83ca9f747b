/** Shares the results of expensive reads, including failures, between callers that poll. */

/** An outdated result is still returned for this long, while it is refreshed in the background. */
const GRACE_MS = 5000;

interface Result<T> {
  readonly settled: Promise<T>;
  readonly outdatedAtMs: number;
}

export class SharedReads<T> {
  readonly #results = new Map<string, Result<T>>();
  readonly #running = new Map<string, Promise<T>>();
  readonly #nowMs: () => number;

  /** The default clock also advances while the machine sleeps. */
  constructor(nowMs: () => number = Date.now) {
    this.#nowMs = nowMs;
  }

  /** Calls `read` at most once in `intervalMs` for each key. */
  get(key: string, intervalMs: number, read: () => Promise<T>): Promise<T> {
    const nowMs = this.#nowMs();
    for (const [other, { outdatedAtMs }] of this.#results) {
      if (nowMs >= outdatedAtMs + GRACE_MS) this.#results.delete(other);
    }
    const result = this.#results.get(key);
    if (result !== undefined && nowMs < result.outdatedAtMs) return result.settled;
    const running = this.#running.get(key) ?? this.#track(key, intervalMs, read());
    return result?.settled ?? running;
  }

  #track(key: string, intervalMs: number, running: Promise<T>): Promise<T> {
    const store = (): void => {
      this.#running.delete(key);
      this.#results.set(key, { settled: running, outdatedAtMs: this.#nowMs() + intervalMs });
    };
    this.#running.set(key, running);
    running.then(store, store);
    return running;
  }
}
