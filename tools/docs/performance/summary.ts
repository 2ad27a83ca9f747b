/** Sorts every comparison of the performance page by whether Holdfast is worse than Valkey, similar or better. */
import type { Measurement } from '#bench/load/measurement.ts';
import { median } from '#bench/measure/median.ts';
import type { LoadResults, Results } from '#bench/page/results.ts';
import { linkTo, table } from '../markdown.ts';
import {
  capitalized,
  factorOf,
  isGeneratorBound,
  latencyLoads,
  nameOf,
  noiseFactors,
  percentAbove,
  rateRatio,
  throughputLoads,
  typical,
} from './loads.ts';

/** Smaller differences never count, even if the control shows less noise. */
const MIN_FACTOR = 1.1;

/** The second element is above 1 if Holdfast is better. */
export type Comparison = readonly [name: string, advantage: number];

/** Returns the cells for worse, similar and better. */
export function sorted(comparisons: readonly Comparison[], threshold: number): string[] {
  const columns: string[][] = [[], [], []];
  for (const [name, advantage] of comparisons) {
    const factor = factorOf(advantage);
    if (factor <= threshold) columns[1].push(name);
    else columns[advantage < 1 ? 0 : 2].push(`${name} (${factor.toFixed(1)}×)`);
  }
  return columns.map((names) => (names.length === 0 ? '' : capitalized(names.join(', '))));
}

function rates(
  loads: readonly LoadResults[],
  peer: 'valkey' | 'replicated' = 'valkey',
): Comparison[] {
  return loads.flatMap((load) => {
    const theirs = load[peer];
    if (theirs === undefined) return [];
    const mark = [load.holdfast, theirs].some(isGeneratorBound) ? '†' : '';
    return [[`${nameOf(load)}${mark}`, rateRatio(load.holdfast, theirs)]];
  });
}

function latencies(results: Results, field: keyof Measurement): Comparison[] {
  return latencyLoads(results).map((load) => [
    nameOf(load),
    typical(load.valkey, field) / typical(load.holdfast, field),
  ]);
}

function resources({ memory, idle }: Results): Comparison[] {
  const {
    holdfast: [ours],
    valkey: [theirs],
  } = idle.figures;
  return [
    ...memory.figures.map(
      ({ name, holdfast, valkey }): Comparison => [
        ITEM_NAMES[name],
        valkey.bytesPerItem / holdfast.bytesPerItem,
      ],
    ),
    ['memory of an idle primary', theirs.residentBytes / ours.residentBytes],
    ['CPU time of an idle primary', theirs.cpuMsPerSecond / ours.cpuMsPerSecond],
  ];
}

const ITEM_NAMES: Readonly<Record<string, string>> = {
  strings: 'strings',
  hashes: 'small hashes',
  set: 'sets',
  zset: 'sorted sets',
};

function backups(results: Results): Comparison[] {
  return Object.entries(results.backups.figures).flatMap(([data, times]): Comparison[] => [
    [`backup of ${data}`, times.saveSeconds / times.backupSeconds],
    [`restart with ${data}`, times.loadSeconds / times.restartSeconds],
    [`restore of ${data}`, times.loadSeconds / times.restoreSeconds],
  ]);
}

function migration(results: Results): Comparison[] {
  const { holdfast, valkey } = results.migration.figures;
  return [
    ['duration', valkey.seconds / holdfast.seconds],
    ['median cutover', median(valkey.during.cutOversMs) / median(holdfast.during.cutOversMs)],
    [
      'longest cutover',
      Math.max(...valkey.during.cutOversMs) / Math.max(...holdfast.during.cutOversMs),
    ],
    ['write p99', valkey.during.p99Ms / holdfast.during.p99Ms],
  ];
}

export function renderSummary(results: Results): string[] {
  const threshold = Math.max(MIN_FACTOR, median(noiseFactors(results)));
  const loads = throughputLoads(results);
  const subjects: [string, Comparison[]][] = [
    [linkTo('Throughput'), rates(loads)],
    [linkTo('Throughput', 'Throughput, if Valkey waits for a replica'), rates(loads, 'replicated')],
    [linkTo('Latency', 'Median latency'), latencies(results, 'p50Ms')],
    [linkTo('Latency', 'p99 latency'), latencies(results, 'p99Ms')],
    [linkTo('Other commands'), rates(results.commands.figures)],
    [linkTo('Writes without durability'), rates(results.async.figures)],
    [linkTo('Memory', 'Memory and idle CPU'), resources(results)],
    [linkTo('Backup, restart and restore'), backups(results)],
    [linkTo('Slot migration'), migration(results)],
  ];
  return [
    `Each number is the factor between Holdfast and Valkey. Results within ${percentAbove(threshold)} count as similar. Compare a small factor with the [noise](#throughput).
† marks a load in which the load generator limited at least one server.`,
    table(
      ['Subject', 'Holdfast is worse', 'Similar', 'Holdfast is better'],
      subjects.map(([subject, comparisons]) => [subject, ...sorted(comparisons, threshold)]),
    ),
  ];
}
