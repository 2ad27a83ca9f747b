/** Runs redis-benchmark for a given time, by converting the time to the request count that redis-benchmark requires. */
import type { Server } from '#bench/servers/server.ts';
import type { Observed } from './measurement.ts';
import { benchmark, type BenchmarkLoad } from './redis-benchmark.ts';

const MIN_REQUESTS = 2_000;
const MIN_ROUND_REQUESTS = 500;
const LEARN_SECONDS = 4;

export class PacedBenchmark {
  readonly #server: Server;
  readonly #load: BenchmarkLoad;
  #perSecond = 0;

  constructor(server: Server, load: BenchmarkLoad) {
    this.#server = server;
    this.#load = load;
  }

  /** Calibrates the rate with a short run, which is also a warm-up. A tiny run first bounds its duration. */
  async learn(): Promise<void> {
    const { pipeline, connections } = this.#load;
    const requests = MIN_REQUESTS * pipeline * (connections === 1 ? 1 : 2);
    const { perSecond } = await benchmark(
      this.#server,
      this.#load,
      Math.max(100, 2 * pipeline * connections),
    );
    const bounded = Math.min(requests, Math.ceil(perSecond * LEARN_SECONDS));
    this.#perSecond = (await benchmark(this.#server, this.#load, bounded)).perSecond;
  }

  requests(seconds: number): number {
    return Math.max(MIN_ROUND_REQUESTS, Math.round(this.#perSecond * seconds));
  }

  async run(seconds: number): Promise<Observed> {
    const observed = await benchmark(this.#server, this.#load, this.requests(seconds));
    this.#perSecond = observed.perSecond;
    return observed;
  }
}
