/** Collects the metric values from all parts of a node into one sample for a scrape. */
import { Histogram } from '#base/histogram.ts';
import type { Member } from '#node/shard/member.ts';
import type { ProcessInfo } from '#node/shard/options.ts';
import { captureMetrics } from './capture.ts';
import { commandMetrics, type CommandGroups } from './commands.ts';
import { hostMetrics } from './host.ts';
import { tierMetrics } from './tier.ts';
import type { MetricsSample } from '#monitoring/metrics/metrics.ts';

export interface SampleSources {
  /** Null before bootstrap. */
  readonly member: Member | null;
  readonly commands: CommandGroups;
  readonly durationBoundsSeconds: readonly number[];
  readonly role: 'primary' | 'replica' | 'log' | 'unformed';
  readonly info: Readonly<Record<string, string>>;
  readonly io: ProcessInfo['io'];
  readonly clients: {
    readonly open: number;
    readonly accepted: number;
    readonly rejected: number;
    readonly inputBytes: number;
    readonly outputBytes: number;
  } | null;
  /** Null before the log is open. */
  readonly log: {
    readonly statistics: { readonly appendedBytes: number; readonly appendedEntries: number };
    readonly sizeBytes: number;
    readonly totalBytes: number;
    readonly diskFreeBytes: number;
    readonly freeBytes: number;
  } | null;
  /** Writes are rejected if the log has less free space than this. */
  readonly diskReserveBytes: number;
  readonly syncDurations: Histogram;
  readonly usualSyncSeconds: number;
  readonly maxmemoryBytes: number;
  readonly linkStates: Readonly<Record<string, number>>;
  readonly heartbeatStates: Readonly<Record<string, number>>;
  readonly traffic: { readonly inputBytes: number; readonly outputBytes: number };
  readonly droppedFrames: number;
  readonly droppedMessages: number;
  readonly loopLagSeconds: number;
  /** The expiry time of each listener's certificate, in seconds since the Unix epoch. */
  readonly notAfterSeconds: Readonly<Record<string, number>>;
  readonly nowMs: number;
  /** Name of a member by its memberId. */
  nameOf(memberId: string): string;
}

/** A follower that has not responded for this long is unreachable. The leader contacts it several times a second. */
const REACHABLE_MS = 3000;
const NO_DURATIONS = new Histogram();
const ROLES = ['primary', 'replica', 'log', 'unformed'] as const;

export function sampleOf(sources: SampleSources): MetricsSample {
  const { member, clients, io } = sources;
  const raft = member?.raft;
  const reservedBytes = member?.keyspace.captures.unusedBytes ?? 0;
  const used = (member?.keyspace.memoryBytes ?? 0) + reservedBytes;
  const maxmemoryBytes = member?.host.settings.maxmemoryBytes ?? sources.maxmemoryBytes;
  const newest = member?.snapshots.newest ?? null;
  const search = member?.host.search.totals();
  return {
    info: sources.info,
    role: Object.fromEntries(ROLES.map((role) => [role, role === sources.role ? 1 : 0])),
    ...commandMetrics(member?.host.statistics ?? null, sources),
    ...keyspaceMetrics(member),
    ...tierMetrics(member),
    ...captureMetrics(member?.captures.status() ?? []),
    ...hostMetrics(member?.keyspace.reservedBytes ?? 0, member?.keyspace.heldBytes ?? 0),
    ...logMetrics(sources),
    logUsualSyncSeconds: sources.usualSyncSeconds,
    ...replicationMetrics(member, sources),
    ...slotMetrics(member),
    searchIndexes: search?.indexes ?? 0,
    searchDocuments: search?.documents ?? 0,
    searchMemoryBytes: search?.memoryBytes ?? 0,
    searchPendingKeys: search?.pendingKeys ?? 0,
    searchUnlinkedVectors: search?.unlinkedVectors ?? 0,
    searchIndexingFailures: search?.failures ?? 0,
    deniedTotal: member?.host.aclLog.denied ?? {},
    trackedKeys: member?.host.clientTracking.keys.size ?? 0,
    connections: clients?.open ?? 0,
    connectionsTotal: clients?.accepted ?? 0,
    rejectedConnectionsTotal: clients?.rejected ?? 0,
    evictedClientsTotal: member?.host.clientMemory.evictedCount ?? 0,
    waitingClients: {
      ...member?.host.waits.counts,
      large_request: member?.host.clientMemory.requests.waitingCount ?? 0,
    },
    clientMemoryBytes: member?.host.clientMemory.usedBytes ?? 0,
    clientMemoryLimitBytes: member?.host.clientMemory.limitBytes ?? 0,
    netInputBytesTotal: clients?.inputBytes ?? 0,
    netOutputBytesTotal: clients?.outputBytes ?? 0,
    netStaticRead: clients !== null && io.path === 'native' ? 1 : 0,
    nativeIo: io.path === 'native' ? 1 : 0,
    logDirectIo: io.isLogDirect ? 1 : 0,
    databaseMemoryUsagePercentage: maxmemoryBytes > 0 ? (100 * used) / maxmemoryBytes : 0,
    memoryUsedBytes: used,
    memoryWriteLimitBytes:
      member && maxmemoryBytes > 0 ? member.host.node.memory.dataLimitBytes + reservedBytes : 0,
    maxmemoryBytes,
    snapshotIndex: newest?.index ?? 0,
    snapshotSizeBytes: newest?.sizeBytes ?? 0,
    snapshotTimestampSeconds: member?.snapshots.lastMadeSeconds ?? 0,
    snapshotDurationSeconds: (member?.snapshots.lastTookMs ?? 0) / 1000,
    snapshotMismatchesTotal: member?.snapshots.mismatches ?? 0,
    applyConflictsTotal: member?.convergence.conflicts ?? 0,
    keyspaceRepairsTotal: member?.convergence.repairs ?? 0,
    raftTerm: raft?.term ?? 0,
    raftCommitIndex: raft?.commitIndex ?? 0,
    raftAppliedIndex: member?.applier.appliedIndex ?? 0,
    raftLastIndex: raft?.lastIndex ?? 0,
    leaseValid: member?.leaseHolds() === true ? 1 : 0,
    clockSkewSeconds: (member?.time.skewMs() ?? 0) / 1000,
    forwardedConnections: member?.host.proxying.count ?? 0,
    withheldReplies: member?.host.pendingReplies ?? 0,
    leaderChangesTotal: member?.role.leaderChanges ?? 0,
    peerLinkUp: sources.linkStates,
    pulseLinkUp: sources.heartbeatStates,
    peerInputBytesTotal: sources.traffic.inputBytes,
    peerOutputBytesTotal: sources.traffic.outputBytes,
    peerDroppedFramesTotal: sources.droppedFrames,
    cutOffSubscribersTotal: member?.host.pushes.cutOff ?? 0,
    interruptedSubscribersTotal: member?.host.relays.disconnected ?? 0,
    droppedMessagesTotal: sources.droppedMessages + (member?.host.relays.dropped ?? 0),
    eventLoopLagSeconds: sources.loopLagSeconds,
    tlsNotAfterTimestampSeconds: sources.notAfterSeconds,
  };
}

function keyspaceMetrics(member: Member | null) {
  const keyspace = member?.keyspace;
  const statistics = keyspace?.statistics;
  return {
    following: member?.host.following.mode.isFollowing === true ? 1 : 0,
    followingStopped: member?.host.following.isStopped === true ? 1 : 0,
    followingLagSeconds: (member?.host.following.lagMs(member.host.clock.wallMs()) ?? 0) / 1000,
    keys: keyspace?.size ?? 0,
    keysWithExpiry: keyspace?.expiringCount ?? 0,
    averageTtlSeconds: (keyspace?.averageTtlMs ?? 0) / 1000,
    evictionEnabled: keyspace?.eviction.isOff === false ? 1 : 0,
    compactionMovesTotal: keyspace?.compactionMoves ?? 0,
    expiredKeysTotal: statistics?.expired ?? 0,
    evictedKeysTotal: statistics?.evicted ?? 0,
    keyspaceHitsTotal: statistics?.hits ?? 0,
    keyspaceMissesTotal: statistics?.misses ?? 0,
  };
}

function logMetrics({ member, log, diskReserveBytes, syncDurations }: SampleSources) {
  return {
    logAppendBytesTotal: log?.statistics.appendedBytes ?? 0,
    logAppendEntriesTotal: log?.statistics.appendedEntries ?? 0,
    logSyncDurationSeconds: syncDurations,
    logSizeBytes: log?.sizeBytes ?? 0,
    logDiskSizeBytes: log?.totalBytes ?? 0,
    logDiskFreeBytes: log?.diskFreeBytes ?? 0,
    logRoomBytes: Math.max(0, (log?.freeBytes ?? 0) - diskReserveBytes),
    logFirstIndex: member?.raft.firstIndex ?? 0,
  };
}

/** Returns the leader's view of its followers, and the commit latency. */
function replicationMetrics(member: Member | null, sources: SampleSources) {
  const replicationLagEntries: Record<string, number> = {};
  const replicationLagSeconds: Record<string, number> = {};
  let voters = 0;
  let votersInTouch = 0;
  if (member?.raft.role === 'leader') {
    const { raft } = member;
    voters = raft.membership.voters.length;
    if (raft.membership.voters.includes(raft.id)) votersInTouch++;
    for (const follower of raft.progress()) {
      const name = sources.nameOf(follower.id);
      replicationLagEntries[name] = raft.lastIndex - follower.match;
      replicationLagSeconds[name] = member.lags.secondsBehind(follower.match);
      const { learner, lastContactMs, lostLog, offeredIndex } = follower;
      // A follower that is waiting for a snapshot or has lost its log cannot contribute to a majority yet.
      const helps = !learner && !lostLog && offeredIndex === 0;
      if (helps && sources.nowMs - lastContactMs < REACHABLE_MS) votersInTouch++;
    }
  }
  return {
    replicationLagEntries,
    replicationLagSeconds,
    voters,
    votersInTouch,
    commitDurationSeconds: member?.lags.commits ?? NO_DURATIONS,
    commitStageDurationSeconds: member?.lags.stages.durations ?? {},
    oldestUncommittedSeconds: member?.lags.uncommittedSeconds ?? 0,
    throttledSecondsTotal: member?.lags.throttledSeconds ?? 0,
  };
}

function slotMetrics(member: Member | null) {
  let slots = 0;
  for (const [first, last] of member?.ownership.spans ?? []) slots += last - first + 1;
  const slotsToGo = member?.state === 'primary' ? member.slotMigration.status().slotsToGo : 0;
  return { slots, slotsToGo };
}
