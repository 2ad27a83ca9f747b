/**
 * Computes each CloudWatch metric of `cloudwatch.ts` from a member's own samples, without Prometheus. NaN means that
 * the metric has no value. The gateway imports the units, so this file does no I/O.
 */
import type { HistogramCounts } from '#base/histogram.ts';
import type { MetricsSample } from './metrics.ts';
import { MODULE_COMMAND_METRICS } from './module-commands.ts';

export interface HistorySample extends MetricsSample {
  readonly residentBytes: number;
  readonly processCpuSecondsTotal: number;
}

type Read = (sample: HistorySample) => number;

/**
 * The point of a minute is the last value of a `gauge`, the value of a `total` over the whole minute, or the highest
 * value of a `peak` over the sampling intervals of the minute.
 */
export type HistoryMetric = { readonly unit: string } & (
  | { readonly kind: 'gauge'; readonly read: Read }
  | {
      readonly kind: 'total' | 'peak';
      between(before: HistorySample, after: HistorySample, seconds: number): number;
    }
);

function gauge(unit: string, read: Read): HistoryMetric {
  return { unit, kind: 'gauge', read };
}

/** A counter that has decreased was reset by CONFIG RESETSTAT. */
function increase(before: number, after: number): number {
  return after < before ? after : after - before;
}

function counter(read: Read, unit = 'Count'): HistoryMetric {
  return { unit, kind: 'total', between: (before, after) => increase(read(before), read(after)) };
}

function perSecond(kind: 'total' | 'peak', unit: string, read: Read): HistoryMetric {
  return {
    unit,
    kind,
    between: (before, after, seconds) =>
      seconds < 1 ? Number.NaN : increase(read(before), read(after)) / seconds,
  };
}

function percentOfTime(readSeconds: Read): HistoryMetric {
  return perSecond('total', 'Percent', (sample) => 100 * readSeconds(sample));
}

function sum(counts: Readonly<Record<string, number>>, labels: RegExp): number {
  const matching = Object.entries(counts).filter(([label]) => labels.test(label));
  return matching.reduce((total, [, count]) => total + count, 0);
}

function commands(...groups: string[]): HistoryMetric {
  return counter((s) => groups.reduce((total, group) => total + s.commandsByGroupTotal[group], 0));
}

function latency(read: (sample: HistorySample) => HistogramCounts): HistoryMetric {
  return {
    unit: 'Microseconds',
    kind: 'total',
    between: (before, after) => 1e6 * p99Seconds(read(before), read(after)),
  };
}

/** Interpolates within a bucket, as Prometheus' `histogram_quantile` does. */
function p99Seconds(before: HistogramCounts, { boundsSeconds, counts }: HistogramCounts): number {
  const added = Array.from(counts, (count, bucket) => increase(before.counts[bucket], count));
  let rank = 0.99 * added.reduce((total, count) => total + count, 0);
  if (rank === 0) return Number.NaN;
  let lower = 0;
  for (const [bucket, upper] of boundsSeconds.entries()) {
    if (rank <= added[bucket]) return lower + ((upper - lower) * rank) / added[bucket];
    rank -= added[bucket];
    lower = upper;
  }
  return lower;
}

function longestLagSeconds({ replicationLagSeconds }: HistorySample): number {
  const lags = Object.values(replicationLagSeconds);
  return lags.length === 0 ? Number.NaN : Math.max(...lags);
}

/** A following shard with at most this lag is in sync with its source. */
export const IN_SYNC_SECONDS = 60;

function isOutOfSync(s: HistorySample): boolean {
  return s.following === 1 && (s.followingStopped === 1 || s.followingLagSeconds > IN_SYNC_SECONDS);
}

export const HISTORY_METRICS: Readonly<Record<string, HistoryMetric>> = {
  DatabaseMemoryUsagePercentage: gauge('Percent', (s) => s.databaseMemoryUsagePercentage),
  PrimaryLinkHealthStatus: gauge('Count', (s) => Number(!isOutOfSync(s))),
  BytesUsedForMemoryDB: gauge('Bytes', (s) => s.memoryUsedBytes),
  DatabaseCapacityUsagePercentage: gauge('Percent', (s) => s.databaseMemoryUsagePercentage),
  MemoryFragmentationRatio: gauge('None', (s) => s.memoryFragmentationRatio),
  ActiveDefragHits: counter((s) => s.compactionMovesTotal),
  CurrItems: gauge('Count', (s) => s.keys),
  DB0AverageTTL: gauge('Milliseconds', (s) => 1000 * s.averageTtlSeconds),
  KeyspaceHits: counter((s) => s.keyspaceHitsTotal),
  KeyspaceMisses: counter((s) => s.keyspaceMissesTotal),
  KeysTracked: gauge('Count', (s) => s.trackedKeys),
  Evictions: counter((s) => s.evictedKeysTotal),
  Reclaimed: counter((s) => s.expiredKeysTotal),
  CurrConnections: gauge('Count', (s) => s.connections),
  NewConnections: counter((s) => s.connectionsTotal),
  EngineCPUUtilization: percentOfTime((s) => s.commandThreadCpuSecondsTotal),
  IsPrimary: gauge('Count', (s) => s.role['primary']),
  ReplicationLag: gauge('Seconds', longestLagSeconds),
  ReplicationBytes: counter((s) => s.peerOutputBytesTotal, 'Bytes'),
  MaxReplicationThroughput: perSecond('peak', 'Bytes/Second', (s) => s.peerOutputBytesTotal),
  ReplicationDelayedWriteCommands: percentOfTime((s) => s.throttledSecondsTotal),
  SuccessfulReadRequestLatency: latency((s) => s.commandDurationByAccessSeconds['read']),
  SuccessfulWriteRequestLatency: latency((s) => s.commitDurationSeconds),
  ErrorCount: counter((s) => sum(s.errorsTotal, /^(?!MOVED$|ASK$)/)),
  AuthenticationFailures: counter((s) => s.deniedTotal['auth']),
  CommandAuthorizationFailures: counter((s) => s.deniedTotal['command']),
  KeyAuthorizationFailures: counter((s) => s.deniedTotal['key']),
  BytesReadFromDisk: counter((s) => s.tierReadBytesTotal, 'Bytes'),
  BytesWrittenToDisk: counter((s) => s.tierWrittenBytesTotal, 'Bytes'),
  NumItemsReadFromDisk: counter((s) => s.tierLoadsTotal),
  NumItemsWrittenToDisk: counter((s) => s.tierSpillsTotal),
  EvalBasedCmds: counter((s) => sum(s.commandsTotal, /^(?:eval|fcall)/)),
  GeoSpatialBasedCmds: commands('geo'),
  GetTypeCmds: counter((s) => s.commandsByAccessTotal['read']),
  SetTypeCmds: counter((s) => s.commandsByAccessTotal['write']),
  HashBasedCmds: commands('hash'),
  HyperLogLogBasedCmds: commands('hyperloglog'),
  JsonBasedCmds: commands('json'),
  KeyBasedCmds: commands('generic'),
  ListBasedCmds: commands('list'),
  PubSubBasedCmds: commands('pubsub'),
  SearchBasedCmds: commands('search'),
  ...Object.fromEntries(
    MODULE_COMMAND_METRICS.map(([name, pattern]) => [
      name,
      counter((s) => sum(s.commandsTotal, new RegExp(`^${pattern}$`))),
    ]),
  ),
  SearchNumberOfIndexes: gauge('Count', (s) => s.searchIndexes),
  SearchNumberOfIndexedKeys: gauge('Count', (s) => s.searchDocuments),
  SearchTotalIndexSize: gauge('Bytes', (s) => s.searchMemoryBytes),
  SetBasedCmds: commands('set'),
  SortedSetBasedCmds: commands('sorted-set'),
  StreamBasedCmds: commands('stream'),
  StringBasedCmds: commands('string', 'bitmap'),
  CPUUtilization: percentOfTime((s) => s.processCpuSecondsTotal),
  FreeableMemory: gauge('Bytes', (s) => s.memoryLimitBytes - s.residentBytes),
  SwapUsage: gauge('Bytes', (s) => s.swapUsedBytes),
  NetworkBytesIn: counter((s) => s.networkBytesTotal['in'], 'Bytes'),
  NetworkBytesOut: counter((s) => s.networkBytesTotal['out'], 'Bytes'),
  NetworkPacketsIn: counter((s) => s.networkPacketsTotal['in']),
  NetworkPacketsOut: counter((s) => s.networkPacketsTotal['out']),
  NetworkMaxBytesIn: perSecond('peak', 'Bytes', (s) => s.networkBytesTotal['in']),
  NetworkMaxBytesOut: perSecond('peak', 'Bytes', (s) => s.networkBytesTotal['out']),
  NetworkMaxPacketsIn: perSecond('peak', 'Count', (s) => s.networkPacketsTotal['in']),
  NetworkMaxPacketsOut: perSecond('peak', 'Count', (s) => s.networkPacketsTotal['out']),
};
