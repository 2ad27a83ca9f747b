/** Computes a cluster's load from two rounds of scrapes of its members. */
import type { ShardStatus } from '#api/memorycluster-status.ts';
import type { ChartPoint } from '#management/model/chart-point.ts';
import type { MemberMetrics } from '#management/model/metrics.ts';

export interface Scrape extends MemberMetrics {
  readonly timeMs: number;
}

/** The scrapes by member name. */
export type Scrapes = ReadonlyMap<string, Scrape>;

type Quantity = Exclude<keyof Scrape, 'role' | 'lag' | 'tier' | 'captures' | 'evicts'>;
/** Returns the increase of one member's counter between the rounds. */
type Increase = (counter: Quantity) => number;

const COUNTERS = ['commandsTotal', 'timedCommands', 'commits', 'syncs'] as const;

export function chartPoint(
  timeMs: number,
  shards: readonly ShardStatus[],
  before: Scrapes,
  after: Scrapes,
): ChartPoint {
  const members = [...after.values()];
  const increases = [...after].flatMap(([name, now]): Increase[] => {
    const was = before.get(name);
    if (was === undefined || was.timeMs >= now.timeMs) return [];
    const hasRestarted = COUNTERS.some((counter) => now[counter] < was[counter]);
    return hasRestarted ? [] : [(counter) => now[counter] - was[counter]];
  });
  return {
    timeMs,
    commandsPerSecond: sum(increases.map((of) => (1000 * of('commandsTotal')) / of('timeMs'))),
    commandMs: meanMs(increases, 'commandSeconds', 'timedCommands'),
    commitMs: meanMs(increases, 'commitSeconds', 'commits'),
    memoryBytes: sumOfShards(shards, after, 'memoryBytes'),
    maxmemoryBytes: sumOfShards(shards, after, 'maxmemoryBytes'),
    keys: sumOfShards(shards, after, 'keys'),
    connections: sum(members.map(({ connections }) => connections)),
    diskUsedPercent: max(members.map(({ freeDiskFraction }) => 100 * (1 - freeDiskFraction))),
    syncMs: max(increases.flatMap((one) => meanMs([one], 'syncSeconds', 'syncs') ?? [])),
  };
}

/** Returns null if a shard with slots is missing, because a partial sum would suggest that data was lost. */
function sumOfShards(
  shards: readonly ShardStatus[],
  scrapes: Scrapes,
  gauge: Quantity,
): number | null {
  const values: number[] = [];
  for (const { members, slots } of shards) {
    const data = members.filter(({ kind }) => kind === 'data');
    const value = max(data.flatMap(({ name }) => scrapes.get(name)?.[gauge] ?? []));
    if (value !== null) values.push(value);
    else if (slots.length > 0) return null;
  }
  return sum(values);
}

function meanMs(increases: readonly Increase[], seconds: Quantity, count: Quantity): number | null {
  const total = (counter: Quantity): number => sum(increases.map((of) => of(counter))) ?? 0;
  return total(count) === 0 ? null : (1000 * total(seconds)) / total(count);
}

function sum(values: readonly number[]): number | null {
  return values.length === 0 ? null : values.reduce((total, value) => total + value);
}

function max(values: readonly number[]): number | null {
  return values.length === 0 ? null : Math.max(...values);
}
