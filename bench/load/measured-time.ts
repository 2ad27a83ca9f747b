/** Measures throughput and latency in a client process for a fixed time, after a short warm-up. */
import { Latencies } from './latencies.ts';
import type { Observed } from './measurement.ts';

const WARM_UP_MS = 300;

export class MeasuredTime {
  readonly #seconds: number;
  readonly #latencies = new Latencies();
  readonly #startMs = performance.now();
  #done = 0;
  /** The time at which the warm-up ended, or 0 before that. */
  #fromMs = 0;
  #doneBefore = 0;
  #cpuBefore = process.cpuUsage();

  constructor(seconds: number) {
    this.#seconds = seconds;
  }

  /**
   * Records that `operations` sent at `sentMs` have completed. Returns the result once the time is up, and null before.
   */
  done(sentMs: number, operations: number): Observed | null {
    const nowMs = performance.now();
    this.#done += operations;
    if (this.#fromMs === 0) {
      if (nowMs - this.#startMs > WARM_UP_MS) {
        this.#fromMs = nowMs;
        this.#doneBefore = this.#done;
        this.#cpuBefore = process.cpuUsage();
      }
      return null;
    }
    this.#latencies.add(nowMs - sentMs);
    const elapsedMs = nowMs - this.#fromMs;
    if (elapsedMs <= this.#seconds * 1000) return null;
    const { user, system } = process.cpuUsage(this.#cpuBefore);
    return {
      perSecond: ((this.#done - this.#doneBefore) * 1000) / elapsedMs,
      p50Ms: this.#latencies.percentile(0.5),
      p99Ms: this.#latencies.percentile(0.99),
      commands: this.#done,
      generatorCpu: (user + system) / 1000 / elapsedMs,
    };
  }
}
