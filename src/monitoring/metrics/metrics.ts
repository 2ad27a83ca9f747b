/**
 * Declares every metric of a node. The type {@link MetricsSample}, the Prometheus registry (`registry.ts`) and
 * docs/reference/metrics.md derive from this table. To add a metric, add a row here and its value to the sample.
 *
 * The hot path updates only plain numbers; this code runs only at scrape time.
 */
import type { HistogramCounts } from '#base/histogram.ts';

export type MetricType = 'counter' | 'gauge' | 'histogram' | 'info';

export interface MetricRow {
  readonly type: MetricType;
  /** The only label of the metric. It must not collide with a default label or one that Prometheus adds. */
  readonly label?: string;
  /** Replaces `label` in a metric whose sample is a list of {@link Series}. */
  readonly labels?: readonly string[];
  readonly help: string;
}

export interface Series {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Keys are in camelCase. The exported name is in snake_case with the prefix `holdfast_`. */
export const METRICS = {
  info: {
    type: 'info',
    help: 'Always 1. The labels have the version, engine, kind and memberId of this member.',
  },
  role: {
    type: 'gauge',
    label: 'role',
    help: '1 for the current role of this member (primary, replica, log or unformed), 0 for the other roles.',
  },
  commandsTotal: { type: 'counter', label: 'command', help: 'Number of commands executed.' },
  commandErrorsTotal: {
    type: 'counter',
    label: 'command',
    help: 'Number of commands that returned an error.',
  },
  commandDurationSeconds: {
    type: 'histogram',
    label: 'command',
    help: 'Execution time of a command on the command thread, excluding the commit. Sampled from every 16th call.',
  },
  commandsByGroupTotal: {
    type: 'counter',
    label: 'group',
    help: 'Number of commands executed, by their group in COMMAND DOCS (string, hash, sorted-set, …).',
  },
  commandsByAccessTotal: {
    type: 'counter',
    label: 'access',
    help: 'Number of commands executed, by access type (read, write or other).',
  },
  commandDurationByAccessSeconds: {
    type: 'histogram',
    label: 'access',
    help: 'command_duration_seconds aggregated by access type (read, write or other).',
  },
  errorsTotal: {
    type: 'counter',
    label: 'code',
    help: 'Number of error replies by prefix, such as OOM, NOREPLICAS or MOVED.',
  },
  memoryRefusalsTotal: {
    type: 'counter',
    label: 'cause',
    help: 'Number of errors for lack of memory or disk space, by the cause that the error names.',
  },
  deniedTotal: {
    type: 'counter',
    label: 'reason',
    help: 'Number of ACL denials by reason: auth (wrong user name or password), command, key or channel.',
  },
  connections: { type: 'gauge', help: 'Number of open client connections.' },
  connectionsTotal: { type: 'counter', help: 'Number of accepted client connections.' },
  rejectedConnectionsTotal: {
    type: 'counter',
    help: 'Client connections refused because max-connections or the client memory limit was reached.',
  },
  evictedClientsTotal: {
    type: 'counter',
    help: 'Client connections closed because all clients together exceeded their memory limit.',
  },
  waitingClients: {
    type: 'gauge',
    label: 'reason',
    help: 'Client connections whose next command cannot start yet, by what it waits for.',
  },
  clientMemoryBytes: {
    type: 'gauge',
    help: 'Memory used by client connections, their buffers, subscriptions and tracked keys.',
  },
  searchIndexes: { type: 'gauge', help: 'Number of search indexes.' },
  searchDocuments: {
    type: 'gauge',
    help: 'Indexed keys on this member, counted once for each index.',
  },
  searchMemoryBytes: {
    type: 'gauge',
    help: 'Memory used by search indexes. It counts toward maxmemory.',
  },
  searchPendingKeys: {
    type: 'gauge',
    help: 'Keys that wait to be indexed, including those of a backfill. Queries wait for them.',
  },
  searchUnlinkedVectors: {
    type: 'gauge',
    help: 'Vectors that are not in an HNSW graph yet. Each query scans them.',
  },
  searchIndexingFailures: {
    type: 'gauge',
    help: 'Times that a key could not be indexed, since each index was built. FT.INFO shows the last error.',
  },
  clientMemoryLimitBytes: {
    type: 'gauge',
    help: 'Current limit of client_memory_bytes; it follows the free memory of the container. 0: none.',
  },
  forwardedConnections: {
    type: 'gauge',
    help: 'Number of client connections that this member proxies to the primary in standalone mode.',
  },
  following: { type: 'gauge', help: '1 if the shard follows another database and is read-only.' },
  followingStopped: {
    type: 'gauge',
    help: '1 if the shard is read-only and following has stopped permanently.',
  },
  followingLagSeconds: {
    type: 'gauge',
    help: 'Age of the oldest position in the followed database; 0 if the shard does not follow.',
  },
  netInputBytesTotal: { type: 'counter', help: 'Bytes read from clients.' },
  netOutputBytesTotal: { type: 'counter', help: 'Bytes written to clients.' },
  netStaticRead: {
    type: 'gauge',
    help: '1 if client sockets are read into one shared buffer, 0 if they use the standard stream API.',
  },
  nativeIo: {
    type: 'gauge',
    help: '1 if the member uses the native I/O module, 0 if it uses the slower portable path.',
  },
  logDirectIo: {
    type: 'gauge',
    help: '1 if the log is written with direct I/O, 0 if it is written through the page cache.',
  },
  throttledSecondsTotal: {
    type: 'counter',
    help: 'Time in which the primary paused client writes because too many were uncommitted.',
  },
  databaseMemoryUsagePercentage: {
    type: 'gauge',
    help: 'memory_used_bytes as a percentage of maxmemory_bytes; 0 without a limit.',
  },
  memoryUsedBytes: {
    type: 'gauge',
    help: 'Memory used by keys, values and their index, or reserved by the change captures of a primary. With data tiering, it includes tier_cold_bytes.',
  },
  maxmemoryBytes: { type: 'gauge', help: 'Limit of memory_used_bytes; 0 means no limit.' },
  memoryWriteLimitBytes: {
    type: 'gauge',
    help: 'The value of memory_used_bytes above which writes are refused or evict keys now: maxmemory_bytes less the memory that connections borrow and fragmentation takes; 0 means no limit.',
  },
  memoryFragmentationRatio: {
    type: 'gauge',
    help: 'Resident memory of the process divided by the memory that it would use without fragmentation.',
  },
  compactionMovesTotal: {
    type: 'counter',
    help: 'Number of keys relocated by compaction to release fragmented memory.',
  },
  memoryLimitBytes: {
    type: 'gauge',
    help: 'Memory limit of the container, or the memory of the machine if there is no limit.',
  },
  swapUsedBytes: { type: 'gauge', help: 'Memory of the process that is swapped out.' },
  evictionEnabled: {
    type: 'gauge',
    help: '1 if maxmemory-policy evicts keys when the memory is full, 0 if writes are rejected instead.',
  },
  tierResidentLimitBytes: {
    type: 'gauge',
    help: 'Limit of tier_resident_bytes, after buffers; 0 without data tiering.',
  },
  tierResidentBytes: {
    type: 'gauge',
    help: 'The part of memory_used_bytes that is in memory. Values spill above 98% of its limit.',
  },
  tierIneligibleBytes: {
    type: 'gauge',
    help: 'The part of tier_resident_bytes that cannot spill: keys, indexes and ineligible values. Measured while values spill.',
  },
  tierColdBytes: { type: 'gauge', help: 'Memory that the values in the tier file would take.' },
  tierColdKeys: { type: 'gauge', help: 'Keys whose value is in the tier file.' },
  tierFileBytes: { type: 'gauge', help: 'Size of the tier file.' },
  tierFull: { type: 'gauge', help: '1 if the tier file or its volume cannot take more values.' },
  tierSpillsTotal: { type: 'counter', help: 'Number of values moved to the tier file.' },
  tierLoadsTotal: { type: 'counter', help: 'Number of values moved back into memory.' },
  tierBlockingLoadsTotal: {
    type: 'counter',
    help: 'Number of loads that held the command thread, such as those of undeclared script keys and of searches.',
  },
  tierReadBytesTotal: {
    type: 'counter',
    help: 'Bytes read from the tier file for loads, compaction and snapshots.',
  },
  tierWrittenBytesTotal: { type: 'counter', help: 'Bytes written to the tier file.' },
  tierApplyLagSeconds: {
    type: 'gauge',
    help: 'Time that committed entries wait until this tiered replica applies them.',
  },
  captureEventsTotal: {
    type: 'counter',
    labels: ['capture'],
    help: 'Number of events that a change capture created on this member. Only a primary with a capture exports the capture metrics.',
  },
  captureRefusedWritesTotal: {
    type: 'counter',
    labels: ['capture'],
    help: 'Number of writes rejected because a capture with whenFull: Refuse was full.',
  },
  captureStreamState: {
    type: 'gauge',
    labels: ['capture', 'partition', 'state'],
    help: '1 for the current state of a stream (starting, open, full or gap), 0 for the other states.',
  },
  captureBacklogEvents: {
    type: 'gauge',
    labels: ['capture', 'partition'],
    help: 'Events in a stream that at least one consumer group has not acknowledged.',
  },
  captureBacklogBytes: {
    type: 'gauge',
    labels: ['capture', 'partition'],
    help: 'Estimated memory of capture_backlog_events.',
  },
  captureCapacityBytes: {
    type: 'gauge',
    labels: ['capture', 'partition'],
    help: 'Limit of capture_backlog_bytes. A full stream discards events or rejects writes.',
  },
  captureBacklogAgeSeconds: {
    type: 'gauge',
    labels: ['capture', 'partition'],
    help: 'Age of the oldest unacknowledged event; 0 without a backlog.',
  },
  captureCapacityLastsSeconds: {
    type: 'gauge',
    labels: ['capture', 'partition'],
    help: 'How long the free capacity of a stream lasts if no group acknowledges, at the rate of the last one to two minutes; absent without recent events.',
  },
  captureSlowestGroup: {
    type: 'gauge',
    labels: ['capture', 'partition', 'group'],
    help: '1 for the group that has not acknowledged the oldest event; absent without a backlog. The name is cut after 64 characters.',
  },
  captureGapsTotal: {
    type: 'counter',
    labels: ['capture', 'partition'],
    help: 'Number of gap events in the life of a stream. A new primary continues the count.',
  },
  captureOutboxEvents: {
    type: 'gauge',
    labels: ['capture'],
    help: 'Events that wait in this shard until their stream has stored them.',
  },
  captureOutboxBytes: {
    type: 'gauge',
    labels: ['capture'],
    help: 'Memory used by capture_outbox_events.',
  },
  captureOutboxCapacityBytes: {
    type: 'gauge',
    labels: ['capture'],
    help: 'Limit of capture_outbox_bytes. A full outbox discards events or rejects writes.',
  },
  keys: { type: 'gauge', help: 'Keys in the keyspace.' },
  keysWithExpiry: { type: 'gauge', help: 'Keys that have an expiry.' },
  averageTtlSeconds: {
    type: 'gauge',
    help: 'Average remaining time to live of the keys that have an expiry, estimated from a sample.',
  },
  trackedKeys: { type: 'gauge', help: 'Number of keys tracked for client-side caching.' },
  expiredKeysTotal: { type: 'counter', help: 'Number of keys deleted because they expired.' },
  evictedKeysTotal: {
    type: 'counter',
    help: 'Number of keys evicted by maxmemory-policy.',
  },
  keyspaceHitsTotal: {
    type: 'counter',
    help: 'Number of key lookups by read commands that found the key.',
  },
  keyspaceMissesTotal: {
    type: 'counter',
    help: 'Number of key lookups by read commands that did not find the key.',
  },
  logAppendBytesTotal: {
    type: 'counter',
    help: 'Bytes written to the transaction log, without the fillers of 4 KiB sectors.',
  },
  logAppendEntriesTotal: { type: 'counter', help: 'Entries written to the transaction log.' },
  commandThreadCpuSecondsTotal: {
    type: 'counter',
    help: 'CPU time of the command thread. The thread is saturated at a rate of 1.',
  },
  logSyncDurationSeconds: {
    type: 'histogram',
    help: 'Time to make a batch durable on this disk.',
  },
  logUsualSyncSeconds: {
    type: 'gauge',
    help: 'Median sync latency over the last 15 seconds that had writes, including stalled syncs; 0 if unknown.',
  },
  commitDurationSeconds: {
    type: 'histogram',
    help: 'Time until a batch of writes is on disk on a majority of the members, which its replies wait for. Sampled.',
  },
  commitStageDurationSeconds: {
    type: 'histogram',
    label: 'stage',
    help: "Time that a batch of writes spends in each stage of its commit: batching (waiting for the previous batch), replication (the network and the followers' disks) and primary_disk (the rest).",
  },
  clockSkewSeconds: {
    type: 'gauge',
    help: "How far the member's wall clock is ahead of the shard time, which follows a majority of the voters; negative if it is behind. Differences up to 0.25 s can appear as 0.",
  },
  oldestUncommittedSeconds: {
    type: 'gauge',
    help: 'Age of the oldest write that is not yet on disk on a majority of the members; 0 if there is none.',
  },
  logSizeBytes: { type: 'gauge', help: 'Size of the transaction log on its volume.' },
  logDiskSizeBytes: { type: 'gauge', help: 'Size of the volume of the transaction log.' },
  logDiskFreeBytes: { type: 'gauge', help: 'Bytes free on the volume of the transaction log.' },
  logRoomBytes: {
    type: 'gauge',
    help: 'Bytes that the transaction log can still use before writes are rejected.',
  },
  logFirstIndex: {
    type: 'gauge',
    help: 'Index of the oldest entry in the log. Earlier entries are in a snapshot.',
  },
  snapshotIndex: {
    type: 'gauge',
    help: 'Index of the last entry that the newest snapshot file covers; 0 without one.',
  },
  snapshotSizeBytes: { type: 'gauge', help: 'Size of the newest snapshot file.' },
  snapshotTimestampSeconds: {
    type: 'gauge',
    help: 'Unix time of the last snapshot that this member created since it started; 0 if there is none.',
  },
  snapshotDurationSeconds: {
    type: 'gauge',
    help: 'Duration of the last snapshot, from its checkpoint until the file was published.',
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
  raftTerm: { type: 'gauge', help: 'Current Raft term of this member.' },
  raftCommitIndex: { type: 'gauge', help: 'Last index known to be committed.' },
  raftAppliedIndex: { type: 'gauge', help: 'Last index applied to the keyspace.' },
  raftLastIndex: { type: 'gauge', help: 'Last index in the log.' },
  leaseValid: { type: 'gauge', help: '1 while this member holds the lease of the primary.' },
  replicationLagEntries: {
    type: 'gauge',
    label: 'peer',
    help: "Number of entries that a peer's log is behind. Exported only by the primary.",
  },
  replicationLagSeconds: {
    type: 'gauge',
    label: 'peer',
    help: "How long a peer's log has been behind. Exported only by the primary.",
  },
  voters: {
    type: 'gauge',
    help: 'Number of voters in the shard; 0 on members other than the primary.',
  },
  votersInTouch: {
    type: 'gauge',
    help: 'Number of voters that the primary can reach, including itself; 0 on other members.',
  },
  slots: { type: 'gauge', help: "Slots that the member's shard owns." },
  slotsToGo: {
    type: 'gauge',
    help: 'Number of slots that the shard still has to migrate to other shards; 0 on members other than the primary.',
  },
  withheldReplies: {
    type: 'gauge',
    help: 'Number of pending replies that wait for their writes to be committed.',
  },
  leaderChangesTotal: {
    type: 'counter',
    help: 'Number of leader changes that this member observed since it started.',
  },
  peerLinkUp: {
    type: 'gauge',
    label: 'peer',
    help: '1 while the link to a peer is up.',
  },
  pulseLinkUp: {
    type: 'gauge',
    label: 'peer',
    help: '1 while the heartbeat link to a peer is up. Without it, a primary that is busy for longer than an election timeout may be replaced.',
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
    help: "Bytes received and sent on the pod's network interfaces, by direction (in or out).",
  },
  networkPacketsTotal: {
    type: 'counter',
    label: 'direction',
    help: "Packets received and sent on the pod's network interfaces, by direction (in or out).",
  },
  cutOffSubscribersTotal: {
    type: 'counter',
    help: 'Number of subscriber connections closed because too many messages were queued for them.',
  },
  droppedMessagesTotal: {
    type: 'counter',
    help: 'Number of messages for subscribers on other members that were dropped because a queue was full. Those subscribers are disconnected.',
  },
  interruptedSubscribersTotal: {
    type: 'counter',
    help: 'Number of subscribers that were disconnected because they may have missed a message from another member.',
  },
  eventLoopLagSeconds: {
    type: 'gauge',
    help: 'Longest delay of a timer on the command thread since the last scrape.',
  },
  tlsNotAfterTimestampSeconds: {
    type: 'gauge',
    label: 'listener',
    help: 'Unix time at which the certificate in use expires.',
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
      : Row extends { readonly labels: readonly string[] }
        ? readonly Series[]
        : number;

/** The values of one scrape: for each metric, one value, or one for each value of its label. */
export type MetricsSample = { readonly [Key in MetricKey]: SampleOf<(typeof METRICS)[Key]> };

/** Provides the values at scrape time. `sampleOf` collects them from the shard, the log and the network. */
export interface MetricsSource {
  sample(): MetricsSample;
}
