/**
 * Every metric of a node, declared once. The type {@link MetricsSample}, the Prometheus registry
 * (`registry.ts`) and docs/METRICS.md follow from this table; a new metric is one row here and the
 * figure in whoever provides the sample.
 *
 * The hot path keeps plain numbers; nothing here runs except at a scrape.
 */
import type { HistogramCounts } from '#base/histogram.ts';

export type MetricType = 'counter' | 'gauge' | 'histogram' | 'info';

export interface MetricRow {
  readonly type: MetricType;
  /** At most one, except for `info`. None that is on every line, or that Prometheus adds. */
  readonly label?: string;
  /** The label's name in the release before, given beside it for one more release. */
  readonly formerLabel?: string;
  readonly help: string;
}

/** Keys are the metric's name in camelCase; on the wire `holdfast_` and snake_case. */
export const METRICS = {
  info: {
    type: 'info',
    help: 'Version, engine, kind and memberId of this member as labels; always 1.',
  },
  role: {
    type: 'gauge',
    label: 'role',
    help: '1 for the role that this member has (primary, replica, log, unformed), 0 for the others.',
  },
  commandsTotal: { type: 'counter', label: 'command', help: 'Commands run.' },
  commandErrorsTotal: {
    type: 'counter',
    label: 'command',
    help: 'Commands that were answered with an error.',
  },
  commandDurationSeconds: {
    type: 'histogram',
    label: 'command',
    help: 'Time that a command took on the command thread, without the wait for its entry; from every sixteenth run.',
  },
  commandsByGroupTotal: {
    type: 'counter',
    label: 'group',
    help: 'Commands run, by the group that COMMAND DOCS has them in (string, hash, sorted-set…).',
  },
  commandsByAccessTotal: {
    type: 'counter',
    label: 'access',
    help: 'Commands run, by what they do with keys: read, write, or other for neither.',
  },
  commandDurationByAccessSeconds: {
    type: 'histogram',
    label: 'access',
    help: 'command_duration_seconds of all commands that read, that write, and of the others.',
  },
  errorsTotal: {
    type: 'counter',
    label: 'code',
    help: 'Error replies by their first word, such as OOM, NOREPLICAS or MOVED.',
  },
  deniedTotal: {
    type: 'counter',
    label: 'reason',
    help: 'Refused for want of rights: auth (wrong name or password), command, key, channel.',
  },
  connections: { type: 'gauge', help: 'Client connections open.' },
  connectionsTotal: { type: 'counter', help: 'Client connections accepted.' },
  rejectedConnectionsTotal: {
    type: 'counter',
    help: 'Client connections refused because max-connections or the client memory limit was reached.',
  },
  evictedClientsTotal: {
    type: 'counter',
    help: 'Client connections closed because all clients together exceeded their memory limit.',
  },
  clientMemoryBytes: {
    type: 'gauge',
    help: 'Memory used by client connections, their buffers, subscriptions and tracked keys.',
  },
  clientMemoryLimitBytes: {
    type: 'gauge',
    help: 'Current limit of client_memory_bytes; it is higher while the keyspace is not full. 0: none.',
  },
  forwardedConnections: {
    type: 'gauge',
    help: 'Client connections that came by this member of a plain cluster and that the primary serves.',
  },
  netInputBytesTotal: { type: 'counter', help: 'Bytes read from clients.' },
  netOutputBytesTotal: { type: 'counter', help: 'Bytes written to clients.' },
  netStaticRead: {
    type: 'gauge',
    help: '1 when clients are read into one shared buffer, 0 when by the public path.',
  },
  throttledSecondsTotal: {
    type: 'counter',
    help: 'Time in which the primary took no writes from clients, since too many waited for their commit.',
  },
  databaseMemoryUsagePercentage: {
    type: 'gauge',
    help: 'memory_used_bytes as a percentage of maxmemory_bytes; 0 without a limit.',
  },
  memoryUsedBytes: { type: 'gauge', help: 'Memory of keys, values and their index.' },
  maxmemoryBytes: { type: 'gauge', help: 'Limit of memory_used_bytes; 0: none.' },
  memoryFragmentationRatio: {
    type: 'gauge',
    help: 'Memory of the process as a multiple of what it would have without the gaps between keys and values.',
  },
  compactionMovesTotal: {
    type: 'counter',
    help: 'Keys that were moved to give half-empty memory back.',
  },
  memoryLimitBytes: {
    type: 'gauge',
    help: 'Memory that the process may have: the limit of its container, or what the machine has.',
  },
  swapUsedBytes: { type: 'gauge', help: 'Memory of the process that is swapped out.' },
  evictionEnabled: {
    type: 'gauge',
    help: '1 when the maxmemory-policy deletes keys to make room, 0 when writes are refused instead.',
  },
  keys: { type: 'gauge', help: 'Keys in the keyspace.' },
  keysWithExpiry: { type: 'gauge', help: 'Keys that have an expiry.' },
  averageTtlSeconds: {
    type: 'gauge',
    help: 'How long those have left on average, estimated from some.',
  },
  trackedKeys: { type: 'gauge', help: 'Keys that clients have in a cache of their own.' },
  expiredKeysTotal: { type: 'counter', help: 'Keys deleted because their time was over.' },
  evictedKeysTotal: {
    type: 'counter',
    help: 'Keys deleted by the maxmemory-policy, to make room for others.',
  },
  keyspaceHitsTotal: { type: 'counter', help: 'Lookups of keys by reads that found them.' },
  keyspaceMissesTotal: { type: 'counter', help: 'Lookups of keys by reads that did not.' },
  logAppendBytesTotal: { type: 'counter', help: 'Bytes written to the transaction log.' },
  logAppendEntriesTotal: { type: 'counter', help: 'Entries written to the transaction log.' },
  commandThreadCpuSecondsTotal: {
    type: 'counter',
    help: 'Processor time of the thread that runs commands; at 1 a second it can do no more.',
  },
  logSyncDurationSeconds: {
    type: 'histogram',
    help: 'Time to make a batch durable on this disk.',
  },
  logUsualSyncSeconds: {
    type: 'gauge',
    help: 'What a sync takes at present: the median of the last 15 seconds with writes, those of a disk that stands still too; 0 when unknown.',
  },
  commitDurationSeconds: {
    type: 'histogram',
    help: 'Time until a batch of writes is on disk in a majority, which their replies wait for; from some batches.',
  },
  oldestUncommittedSeconds: {
    type: 'gauge',
    help: 'Age of the oldest write that is not on disk in a majority yet; 0 when all are.',
  },
  logSizeBytes: { type: 'gauge', help: 'Bytes that the transaction log takes on its volume.' },
  logDiskSizeBytes: { type: 'gauge', help: 'Size of the volume of the transaction log.' },
  logDiskFreeBytes: { type: 'gauge', help: 'Bytes free on the volume of the transaction log.' },
  logRoomBytes: {
    type: 'gauge',
    help: 'Bytes that the transaction log can take before writes are refused.',
  },
  logFirstIndex: {
    type: 'gauge',
    help: 'Index of the oldest entry that the log still has; what came before is in a snapshot.',
  },
  snapshotIndex: {
    type: 'gauge',
    help: 'Index of the last entry that the newest snapshot file covers; 0 without one.',
  },
  snapshotSizeBytes: { type: 'gauge', help: 'Bytes in the newest snapshot file.' },
  snapshotTimestampSeconds: {
    type: 'gauge',
    help: 'When this member last made a snapshot since its start, in seconds since the Unix epoch; 0: never.',
  },
  snapshotDurationSeconds: {
    type: 'gauge',
    help: 'How long that snapshot took, from its checkpoint to the file under its name.',
  },
  snapshotMismatchesTotal: {
    type: 'counter',
    help: 'Snapshots whose digest differed from that of the primary at the same log entry.',
  },
  applyConflictsTotal: {
    type: 'counter',
    help: 'Committed effects that did not fit the keyspace and were skipped. The member logs their keys.',
  },
  keyspaceRepairsTotal: {
    type: 'counter',
    help: 'Times that this member reloaded its keyspace from a snapshot of the primary because the digests differed.',
  },
  raftTerm: { type: 'gauge', help: 'Term of the shard as this member knows it.' },
  raftCommitIndex: { type: 'gauge', help: 'Last index known to be committed.' },
  raftAppliedIndex: { type: 'gauge', help: 'Last index applied to the keyspace.' },
  raftLastIndex: { type: 'gauge', help: 'Last index in the log.' },
  leaseValid: { type: 'gauge', help: '1 while this member may answer as primary.' },
  replicationLagEntries: {
    type: 'gauge',
    label: 'peer',
    formerLabel: 'member',
    help: "Entries that a member's log is behind; on the primary only.",
  },
  replicationLagSeconds: {
    type: 'gauge',
    label: 'peer',
    help: "For how long a member's log has lacked something; on the primary only.",
  },
  voters: { type: 'gauge', help: 'Members that vote in the shard; 0 on all but its primary.' },
  votersInTouch: {
    type: 'gauge',
    help: 'Of those, how many answer the primary, itself included; 0 on all others.',
  },
  slots: { type: 'gauge', help: "Slots that the member's shard owns." },
  slotsToGo: {
    type: 'gauge',
    help: 'Slots that the shard has yet to give to others; 0 on all but its primary.',
  },
  withheldReplies: { type: 'gauge', help: 'Replies that wait for their entry to be committed.' },
  leaderChangesTotal: { type: 'counter', help: 'Changes of the known leader since start.' },
  peerLinkUp: {
    type: 'gauge',
    label: 'peer',
    formerLabel: 'member',
    help: '1 while the link to a member is up.',
  },
  pulseLinkUp: {
    type: 'gauge',
    label: 'peer',
    formerLabel: 'member',
    help: '1 while the pulse of a member is connected; without it a member that is busy for longer than an election timeout may lose its shard.',
  },
  peerDroppedFramesTotal: {
    type: 'counter',
    help: 'Messages to members dropped because their link was down or its queue full.',
  },
  peerInputBytesTotal: { type: 'counter', help: 'Bytes read from other members.' },
  peerOutputBytesTotal: { type: 'counter', help: 'Bytes written to other members.' },
  networkBytesTotal: {
    type: 'counter',
    label: 'direction',
    help: "Bytes that came in and went out by the pod's network interfaces: in, out.",
  },
  networkPacketsTotal: { type: 'counter', label: 'direction', help: 'The same in packets.' },
  cutOffSubscribersTotal: {
    type: 'counter',
    help: 'Connections closed because too many messages for them were waiting.',
  },
  droppedMessagesTotal: {
    type: 'counter',
    help: 'Messages for subscribers at other members that were dropped, as there was no room for them.',
  },
  eventLoopLagSeconds: {
    type: 'gauge',
    help: 'Longest delay of a timer on the command thread since the last scrape.',
  },
  tlsNotAfterTimestampSeconds: {
    type: 'gauge',
    label: 'listener',
    help: 'When the certificate in use ends (Unix time).',
  },
} as const satisfies Record<string, MetricRow>;

export type MetricKey = keyof typeof METRICS;

type SampleOf<Row extends MetricRow> = Row['type'] extends 'info'
  ? Readonly<Record<string, string>>
  : Row['type'] extends 'histogram'
    ? Row extends { readonly label: string }
      ? Readonly<Record<string, HistogramCounts>>
      : HistogramCounts
    : Row extends { readonly label: string }
      ? Readonly<Record<string, number>>
      : number;

/** The figures of one scrape: a number, or one for each value of the metric's label. */
export type MetricsSample = { readonly [Key in MetricKey]: SampleOf<(typeof METRICS)[Key]> };

/** Gives the figures when Prometheus asks; `main.ts` joins those of shard, log and net. */
export interface MetricsSource {
  sample(): MetricsSample;
}
