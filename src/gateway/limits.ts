/** Limits the rate and the concurrency of calls, so that one caller can exhaust neither the gateway nor Kubernetes. */
import { throttled } from './protocol/fault.ts';

/** A full bucket holds the tokens of this many seconds. */
const BURST_SECONDS = 5;
const MAX_BUCKETS = 10_000;

/** A token bucket for each key. The least recently used bucket is dropped when there are too many. */
export class RateLimit {
  readonly perSecond: number;
  readonly #buckets = new Map<string, { readonly tokens: number; readonly atMs: number }>();

  constructor(perSecond: number) {
    this.perSecond = perSecond;
  }

  take(key: string, nowMs: number): boolean {
    const capacity = this.perSecond * BURST_SECONDS;
    const last = this.#buckets.get(key) ?? { tokens: capacity, atMs: nowMs };
    const refill = (Math.max(0, nowMs - last.atMs) / 1000) * this.perSecond;
    const tokens = Math.min(capacity, last.tokens + refill);
    this.#buckets.delete(key);
    this.#buckets.set(key, { tokens: tokens >= 1 ? tokens - 1 : tokens, atMs: nowMs });
    if (this.#buckets.size > MAX_BUCKETS) {
      const [oldest] = this.#buckets.keys();
      this.#buckets.delete(oldest);
    }
    return tokens >= 1;
  }
}

const MAX_RUNNING = 8;
const MAX_RUNNING_PER_KEY = 3;
const MAX_WAITING_PER_KEY = 32;

/** Runs a bounded number of calls at once, which bounds the memory for their objects. Other calls wait in order. */
export class CallQueue {
  readonly #running: string[] = [];
  readonly #waiting: { readonly key: string; readonly start: () => void }[] = [];

  async run<T>(key: string, work: () => T | Promise<T>): Promise<T> {
    if (this.#waiting.filter((call) => call.key === key).length >= MAX_WAITING_PER_KEY) {
      throw throttled(`${MAX_WAITING_PER_KEY} calls of this caller are already waiting`);
    }
    await new Promise<void>((start) => {
      this.#waiting.push({ key, start });
      this.#startNext();
    });
    try {
      return await work();
    } finally {
      this.#running.splice(this.#running.indexOf(key), 1);
      this.#startNext();
    }
  }

  #startNext(): void {
    const index = this.#waiting.findIndex(
      ({ key }) => this.#running.filter((other) => other === key).length < MAX_RUNNING_PER_KEY,
    );
    if (index < 0 || this.#running.length >= MAX_RUNNING) return;
    const [{ key, start }] = this.#waiting.splice(index, 1);
    this.#running.push(key);
    start();
  }
}
