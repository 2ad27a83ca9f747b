/** Loads vectors into Holdfast and searches them through the network. CPU time covers all threads of the member. */
import { Redis } from 'ioredis';
import { median } from '#bench/measure/median.ts';
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { until, untilQuiet } from '#bench/measure/until.ts';
import type { Server } from '#bench/servers/server.ts';
import type { Measurement, Plan, QueryMeasurement } from './measurement.ts';
import type { Dataset, Truth } from './python.ts';

export const PIPELINE = 16;
const WRITE_PIPELINE = 256;
const INDEX = 'vectors';
const POLL_MS = 200;

export class SearchLoad {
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

  async measure(): Promise<Measurement> {
    const { dimensions, vectors } = this.#data;
    const { m, efConstruction, recalls } = this.#plan;
    const field = `v VECTOR HNSW 10 TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC COSINE M ${m} EF_CONSTRUCTION ${efConstruction}`;
    await untilQuiet(this.#pid);
    await this.#client.call('FT.CREATE', INDEX, 'SCHEMA', ...field.split(' '));
    const insertRate = await this.#rateOf(() => this.#write(vectors));
    const indexBytes = await this.#info('space_usage');
    const queries: QueryMeasurement[] = [];
    for (const recall of recalls) queries.push(await this.#atRecall(recall));
    return { insertRate, indexBytes, queries };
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

  async #atRecall(target: number): Promise<QueryMeasurement> {
    const { efs, rounds, seconds, warmUpSeconds } = this.#plan;
    let ef = 0;
    let recall = 0;
    for (ef of efs) {
      recall = await this.#recall(ef, this.#data.neighbors);
      if (recall >= target) break;
    }
    await this.#searchFor(ef, warmUpSeconds);
    const rates: number[] = [];
    while (rates.length < rounds)
      rates.push(await this.#rateOf(() => this.#searchFor(ef, seconds)));
    return { ef, recall, rate: median(rates) };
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
