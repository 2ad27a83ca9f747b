/** Loads vectors into Holdfast and searches them through the network. CPU time covers all threads of the member. */
import { Redis } from 'ioredis';
import { until } from '#base/testing/eventually.ts';
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { untilQuiet } from '#bench/measure/until.ts';
import type { Server } from '#bench/servers/server.ts';
import type { Build, Engine, Plan } from './measurement.ts';
import type { Dataset, Truth } from './python.ts';

export const PIPELINE = 16;
const WRITE_PIPELINE = 256;
const INDEX = 'vectors';
const POLL_MS = 200;
/** V8 optimizes the functions that run once for each query only after this many. */
const WARM_UP_QUERIES = 40_000;

export class SearchLoad implements Engine {
  readonly #client: Redis;
  readonly #pid: number;
  readonly #data: Dataset;
  readonly #plan: Plan;

  constructor(server: Server, data: Dataset, plan: Plan) {
    this.#client = new Redis({ host: '127.0.0.1', port: server.port, protocol: 2 });
    [this.#pid] = server.pids();
    this.#data = data;
    this.#plan = plan;
  }

  async build(): Promise<Build> {
    const { dimensions, vectors } = this.#data;
    const { m, efConstruction } = this.#plan;
    const field = `v VECTOR HNSW 10 TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC COSINE M ${m} EF_CONSTRUCTION ${efConstruction}`;
    await untilQuiet(this.#pid);
    await this.#client.call('FT.CREATE', INDEX, 'SCHEMA', ...field.split(' '));
    const insertRate = await this.#rateOf(() => this.#write(vectors));
    return { insertRate, indexBytes: await this.#info('space_usage') };
  }

  async warmUp(): Promise<void> {
    const { efs } = this.#plan;
    for (let left = WARM_UP_QUERIES; left > 0;) left -= (await this.#search(efs[0])).length;
  }

  recall(ef: number): Promise<number> {
    return this.#recall(ef, this.#data.neighbors);
  }

  queryRate(ef: number): Promise<number> {
    return this.#rateOf(() => this.#searchFor(ef, this.#plan.seconds));
  }

  /** Replaces half the vectors, and returns the recall at each of `efs`. */
  async recallsAfterReplacement(efs: readonly number[]): Promise<number[]> {
    await this.#write(this.#data.replacements);
    await untilQuiet(this.#pid);
    return Promise.all(efs.map((ef) => this.#recall(ef, this.#data.neighborsAfterReplacement)));
  }

  close(): void {
    this.#client.disconnect();
  }

  /** `work` resolves with its number of operations. */
  async #rateOf(work: () => Promise<number>): Promise<number> {
    const before = cpuNanoseconds(this.#pid);
    const count = await work();
    return (count * 1e9) / (cpuNanoseconds(this.#pid) - before);
  }

  async #write(vectors: readonly Buffer[]): Promise<number> {
    await this.#send(
      vectors.map((vector, key) => ['HSET', key, 'v', vector]),
      WRITE_PIPELINE,
    );
    // A search returns only after all earlier writes are indexed.
    await this.#client.call('FT.SEARCH', INDEX, '*', 'LIMIT', 0, 0);
    await until(
      async () => (await this.#info('num_unlinked_vectors')) === 0,
      'vectors to be linked',
      POLL_MS,
    );
    return vectors.length;
  }

  async #info(name: string): Promise<number> {
    const reply = (await this.#client.call('FT.INFO', INDEX)) as unknown[];
    if (!reply.includes(name)) throw new Error(`FT.INFO has no ${name}`);
    return Number(reply[reply.indexOf(name) + 1]);
  }

  async #recall(ef: number, truth: Truth): Promise<number> {
    const replies = await this.#search(ef);
    const hits = truth.flatMap((keys, query) =>
      keys.filter((key) => replies[query].includes(String(key))),
    );
    return hits.length / truth.flat().length;
  }

  async #searchFor(ef: number, seconds: number): Promise<number> {
    const endMs = performance.now() + seconds * 1000;
    let count = 0;
    while (performance.now() < endMs) count += (await this.#search(ef)).length;
    return count;
  }

  async #search(ef: number): Promise<unknown[][]> {
    const { queries, neighbors } = this.#data;
    const text = `*=>[KNN ${neighbors[0].length} @v $q EF_RUNTIME ${ef}]`;
    const commands = queries.map((query) => [
      'FT.SEARCH',
      INDEX,
      text,
      'NOCONTENT',
      'PARAMS',
      2,
      'q',
      query,
    ]);
    return (await this.#send(commands, PIPELINE)) as unknown[][];
  }

  async #send(commands: readonly unknown[][], depth: number): Promise<unknown[]> {
    const replies: unknown[] = [];
    for (let at = 0; at < commands.length; at += depth) {
      const calls = commands.slice(at, at + depth).map((command) => ['call', ...command]);
      for (const [error, reply] of (await this.#client.pipeline(calls).exec()) ?? []) {
        if (error !== null) throw error;
        replies.push(reply);
      }
    }
    return replies;
  }
}
