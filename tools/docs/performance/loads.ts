/** Names the loads of the performance page, and reduces their rounds to the figures that it shows. */
import { GENERATOR_BUSY, ratioQuartiles } from '#bench/load/comparison.ts';
import type { Measurement } from '#bench/load/measurement.ts';
import { formatNumber } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import type { LoadResults, Results } from '#bench/page/results.ts';

const TITLES: Readonly<Record<string, string>> = {
  'set-c1': 'SET from one client',
  'set-p1': 'SET',
  'set-half': 'SET at half load',
  'set-p16': 'pipelined SET',
  'set-1k': 'pipelined SET of 1 KiB',
  'get-p1': 'GET',
  'get-p16': 'pipelined GET',
  'hset-p16': 'HSET',
  'hgetall-p16': 'HGETALL of 8 fields',
  'zadd-p16': 'ZADD',
  'zrange-p16': 'ZRANGE of 100 members',
  'xadd-p16': 'XADD',
  'evalsha-limit-p16': 'rate limiter script',
  'bullmq-add-p16': 'adding a BullMQ job',
  blpop: 'RPUSH to a waiting BLPOP',
};

/** Returns the name of a load for use inside a sentence. */
export function nameOf({ name }: LoadResults): string {
  if (!(name in TITLES)) throw new Error(`add a title for the load ${name}`);
  return TITLES[name];
}

export function capitalized(text: string): string {
  return text[0].toUpperCase() + text.slice(1);
}

export function titleOf(load: LoadResults): string {
  return capitalized(nameOf(load));
}

/** Returns loads of the default shard, in the order of `names`. */
export function shardLoads({ shard }: Results, ...names: string[]): LoadResults[] {
  return names.map((name) => {
    const load = shard.figures.loads.find((one) => one.name === name);
    if (load === undefined) throw new Error(`the results lack the load ${name}`);
    return load;
  });
}

export function throughputLoads(results: Results): LoadResults[] {
  return shardLoads(results, 'get-p1', 'get-p16', 'set-c1', 'set-p1', 'set-p16', 'set-1k');
}

export function latencyLoads(results: Results): LoadResults[] {
  return shardLoads(results, 'get-p1', 'set-c1', 'set-half', 'set-p1');
}

/** Returns the median of one field over the rounds. */
export function typical(rounds: readonly Measurement[], field: keyof Measurement): number {
  return median(rounds.map((round) => round[field]));
}

/** Formats a rate with three significant digits, because the noise is larger than the fourth. */
function formatRate(perSecond: number): string {
  return formatNumber(Number(perSecond.toPrecision(3)));
}

export function isGeneratorBound(rounds: readonly Measurement[]): boolean {
  return typical(rounds, 'generatorCpu') >= GENERATOR_BUSY;
}

export function rateCell(rounds: readonly Measurement[] | undefined): string {
  if (rounds === undefined) return '';
  return `${formatRate(typical(rounds, 'perSecond'))}${isGeneratorBound(rounds) ? '†' : ''}`;
}

/** Explains the mark of {@link rateCell}, if a load has it. */
export function generatorNote(loads: readonly LoadResults[]): string[] {
  const all = loads.flatMap(({ holdfast, valkey, replicated = [] }) => [
    holdfast,
    valkey,
    replicated,
  ]);
  return all.some(isGeneratorBound)
    ? ['† The load generator was saturated, so the server may be faster.']
    : [];
}

export function latencyCell(rounds: readonly Measurement[] | undefined): string {
  if (rounds === undefined) return '';
  return [typical(rounds, 'p50Ms'), typical(rounds, 'p99Ms')].map(formatNumber).join(' / ');
}

/** Returns the median of the rounds' throughput ratios. */
export function rateRatio(ours: readonly Measurement[], theirs: readonly Measurement[]): number {
  return ratioQuartiles(ours, theirs)[1];
}

/** Returns how many times larger one of two values is than the other, given their ratio. */
export function factorOf(ratio: number): number {
  return Math.max(ratio, 1 / ratio);
}

/** Returns, for each load, the factor between the throughputs of the two equal Holdfast shards. */
export function noiseFactors(results: Results): number[] {
  return throughputLoads(results).flatMap(({ holdfast, control }) =>
    control === undefined ? [] : [factorOf(rateRatio(holdfast, control))],
  );
}

/** Formats a factor such as 1.1 as `10 %`. */
export function percentAbove(factor: number): string {
  return `${Math.round((factor - 1) * 100)} %`;
}
