/**
 * Maps the CloudWatch metrics of a MemoryDB node to PromQL over Holdfast's metrics, for users who migrate their
 * dashboards and alarms. `test/metrics` runs each expression against a real Prometheus.
 */
import { MODULE_COMMAND_METRICS } from './module-commands.ts';
import { HISTORY_METRICS, IN_SYNC_SECONDS } from './history-metrics.ts';

/** The CloudWatch unit of each metric whose history data members keep. */
export const CLOUDWATCH_UNITS: ReadonlyMap<string, string> = new Map(
  Object.entries(HISTORY_METRICS).map(([name, { unit }]) => [name, unit]),
);

export interface CloudWatchRow {
  /** The CloudWatch metric names. A row has several names only if they have no equivalent. */
  readonly names: readonly string[];
  /** PromQL that returns one series for each member, in CloudWatch's unit; null if there is no equivalent. */
  readonly expression: string | null;
  /** Explains a difference, or why there is no equivalent. */
  readonly note?: string;
}

function counted(name: string, metric: string): CloudWatchRow {
  return { names: [name], expression: `increase(${metric}[1m])` };
}

function group(name: string, groups: string): CloudWatchRow {
  return counted(name, `holdfast_commands_by_group_total{group="${groups}"}`);
}

function latency(name: string, metric: string, note: string): CloudWatchRow {
  return { names: [name], expression: `1e6 * histogram_quantile(0.99, rate(${metric}[1m]))`, note };
}

function burst(name: string, metric: string): CloudWatchRow {
  return {
    names: [name],
    expression: `max_over_time(irate(${metric}[1m])[1m:15s])`,
    note: 'The resolution is the scrape interval.',
  };
}

function none(names: readonly string[], note: string): CloudWatchRow {
  return { names, expression: null, note };
}

export const CLOUDWATCH: readonly CloudWatchRow[] = [
  {
    names: ['DatabaseMemoryUsagePercentage'],
    expression: 'holdfast_database_memory_usage_percentage',
  },
  {
    names: ['PrimaryLinkHealthStatus'],
    expression: `(holdfast_following_lag_seconds <= bool ${IN_SYNC_SECONDS}) * (1 - holdfast_following_stopped)`,
    note: '0 if the cluster follows another database and is not in sync with it; otherwise 1. For the links between members, use `holdfast_peer_link_up`.',
  },
  { names: ['BytesUsedForMemoryDB'], expression: 'holdfast_memory_used_bytes' },
  {
    names: ['DatabaseCapacityUsagePercentage'],
    expression: 'holdfast_database_memory_usage_percentage',
    note: 'Both count cold values too. For the memory alone, use `holdfast_tier_resident_bytes`.',
  },
  { names: ['MemoryFragmentationRatio'], expression: 'holdfast_memory_fragmentation_ratio' },
  counted('ActiveDefragHits', 'holdfast_compaction_moves_total'),
  { names: ['CurrItems'], expression: 'holdfast_keys' },
  {
    names: ['DB0AverageTTL'],
    expression: '1000 * holdfast_average_ttl_seconds',
    note: 'Covers all databases.',
  },
  counted('KeyspaceHits', 'holdfast_keyspace_hits_total'),
  counted('KeyspaceMisses', 'holdfast_keyspace_misses_total'),
  { names: ['KeysTracked'], expression: 'holdfast_tracked_keys' },
  counted('Evictions', 'holdfast_evicted_keys_total'),
  counted('Reclaimed', 'holdfast_expired_keys_total'),
  { names: ['CurrConnections'], expression: 'holdfast_connections' },
  counted('NewConnections', 'holdfast_connections_total'),
  {
    names: ['EngineCPUUtilization'],
    expression: '100 * rate(holdfast_command_thread_cpu_seconds_total[1m])',
  },
  { names: ['IsPrimary'], expression: 'holdfast_role{role="primary"}' },
  {
    names: ['ReplicationLag'],
    expression: 'holdfast_replication_lag_seconds',
    note: 'Exported by the primary; `peer` names the replica or log member.',
  },
  counted('ReplicationBytes', 'holdfast_peer_output_bytes_total'),
  {
    names: ['MaxReplicationThroughput'],
    expression: 'max_over_time(rate(holdfast_peer_output_bytes_total[1m])[5m:15s])',
  },
  {
    names: ['ReplicationDelayedWriteCommands'],
    expression: '100 * rate(holdfast_throttled_seconds_total[1m])',
    note: 'The percentage of time in which writes were throttled, not the number of delayed writes.',
  },
  none(
    ['MultiRegionClusterReplicationLag'],
    'For a standby, use `holdfast_following_lag_seconds`.',
  ),
  latency(
    'SuccessfulReadRequestLatency',
    'holdfast_command_duration_by_access_seconds_bucket{access="read"}',
    'The 99th percentile.',
  ),
  latency(
    'SuccessfulWriteRequestLatency',
    'holdfast_commit_duration_seconds_bucket',
    'The 99th percentile of the commit latency. The command itself adds a few microseconds.',
  ),
  {
    names: ['ErrorCount'],
    expression: 'sum without (code) (increase(holdfast_errors_total{code!~"MOVED|ASK"}[1m]))',
  },
  counted('AuthenticationFailures', 'holdfast_denied_total{reason="auth"}'),
  counted('CommandAuthorizationFailures', 'holdfast_denied_total{reason="command"}'),
  counted('KeyAuthorizationFailures', 'holdfast_denied_total{reason="key"}'),
  counted('BytesReadFromDisk', 'holdfast_tier_read_bytes_total'),
  counted('BytesWrittenToDisk', 'holdfast_tier_written_bytes_total'),
  counted('NumItemsReadFromDisk', 'holdfast_tier_loads_total'),
  counted('NumItemsWrittenToDisk', 'holdfast_tier_spills_total'),
  {
    names: ['EvalBasedCmds'],
    expression:
      'sum without (command) (increase(holdfast_commands_total{command=~"eval.*|fcall.*"}[1m]))',
  },
  group('GeoSpatialBasedCmds', 'geo'),
  counted('GetTypeCmds', 'holdfast_commands_by_access_total{access="read"}'),
  counted('SetTypeCmds', 'holdfast_commands_by_access_total{access="write"}'),
  group('HashBasedCmds', 'hash'),
  group('HyperLogLogBasedCmds', 'hyperloglog'),
  group('JsonBasedCmds', 'json'),
  group('KeyBasedCmds', 'generic'),
  group('ListBasedCmds', 'list'),
  group('PubSubBasedCmds', 'pubsub'),
  group('SearchBasedCmds', 'search'),
  ...MODULE_COMMAND_METRICS.map(([name, pattern]) => ({
    names: [name],
    expression: `sum without (command) (increase(holdfast_commands_total{command=~"${pattern}"}[1m]))`,
  })),
  { names: ['SearchNumberOfIndexes'], expression: 'holdfast_search_indexes' },
  { names: ['SearchNumberOfIndexedKeys'], expression: 'holdfast_search_documents' },
  { names: ['SearchTotalIndexSize'], expression: 'holdfast_search_memory_bytes' },
  group('SetBasedCmds', 'set'),
  group('SortedSetBasedCmds', 'sorted-set'),
  group('StreamBasedCmds', 'stream'),
  {
    names: ['StringBasedCmds'],
    expression:
      'sum without (group) (increase(holdfast_commands_by_group_total{group=~"string|bitmap"}[1m]))',
  },
  {
    names: ['CPUUtilization'],
    expression: '100 * rate(process_cpu_seconds_total[1m])',
    note: 'A percentage of one CPU: two busy CPUs are 200.',
  },
  {
    names: ['FreeableMemory'],
    expression: 'holdfast_memory_limit_bytes - process_resident_memory_bytes',
  },
  { names: ['SwapUsage'], expression: 'holdfast_swap_used_bytes' },
  counted('NetworkBytesIn', 'holdfast_network_bytes_total{direction="in"}'),
  counted('NetworkBytesOut', 'holdfast_network_bytes_total{direction="out"}'),
  counted('NetworkPacketsIn', 'holdfast_network_packets_total{direction="in"}'),
  counted('NetworkPacketsOut', 'holdfast_network_packets_total{direction="out"}'),
  burst('NetworkMaxBytesIn', 'holdfast_network_bytes_total{direction="in"}'),
  burst('NetworkMaxBytesOut', 'holdfast_network_bytes_total{direction="out"}'),
  burst('NetworkMaxPacketsIn', 'holdfast_network_packets_total{direction="in"}'),
  burst('NetworkMaxPacketsOut', 'holdfast_network_packets_total{direction="out"}'),
  none(
    [
      'NetworkBandwidthInAllowanceExceeded',
      'NetworkBandwidthOutAllowanceExceeded',
      'NetworkConntrackAllowanceExceeded',
      'NetworkPacketsPerSecondAllowanceExceeded',
    ],
    'These are limits of AWS instances, which a pod cannot observe.',
  ),
];

/** Renders the CloudWatch section of docs/reference/metrics.md. */
export function renderCloudWatch(): string[] {
  return [
    '## Equivalents of MemoryDB metrics',
    '',
    'Each expression returns the CloudWatch node metric for each member, in the same unit. Counts are per minute. Scrape at least every',
    '30 seconds, or use a range longer than `[1m]`.',
    '',
    '| CloudWatch | Prometheus | Notes |',
    '|---|---|---|',
    ...CLOUDWATCH.map(({ names, expression, note = '' }) => {
      const shown = names.map((name) => `\`${name}\``).join(', ');
      const ours = expression === null ? 'none' : `\`${expression.replaceAll('|', '\\|')}\``;
      return `| ${shown} | ${ours} | ${note} |`;
    }),
    '',
    '## Metric history',
    '',
    'Each data member also computes the metrics of this table itself and keeps one point per minute for 24 hours. The AWS gateway reads',
    'them as JSON from `/metrics/history?names=A,B&start=SECONDS&end=SECONDS` on the metrics port. A restart clears the history.',
    '',
    '- The member takes a sample every 15 seconds and for each request. A gauge keeps the last sample of the minute.',
    '- The counts of the current minute are incomplete. A minute without a sample has no point, nor has a latency without requests.',
    '- `ReplicationLag` exists only on the primary, which reports the longest lag among its peers.',
    '- `MaxReplicationThroughput` and the `NetworkMax…` metrics are per second, in the busiest 15 seconds of the minute.',
  ];
}
