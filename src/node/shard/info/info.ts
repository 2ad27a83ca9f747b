/** Collects the data for INFO from the member and its process. */
import { endpointOf } from '#protocol/slots/descriptor.ts';
import type { InfoData, InfoReplica } from '#engine/commands/server/info-data.ts';
import type { ServerSettings } from '#engine/commands/server/settings.ts';
import { memoryOfSession } from '#node/session/connection/client-info.ts';
import type { ServingView } from '#node/shard/clients/serving-view.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { MemberOptions, ProcessInfo } from '#node/shard/options.ts';
import { isConnectedReplica } from './presence.ts';

export type InfoMember = Pick<
  MemberState,
  | 'applier'
  | 'batches'
  | 'keyspace'
  | 'leaderContactMs'
  | 'leaseHolds'
  | 'raft'
  | 'settings'
  | 'snapshots'
  | 'state'
>;
export type InfoHost = Pick<
  ServingView,
  | 'aclLog'
  | 'blocked'
  | 'clientTracking'
  | 'clientMemory'
  | 'clock'
  | 'following'
  | 'rateSampler'
  | 'proxying'
  | 'freshReplica'
  | 'functions'
  | 'limits'
  | 'loaded'
  | 'node'
  | 'publisher'
  | 'runner'
  | 'scripts'
  | 'search'
  | 'sessions'
  | 'settings'
  | 'statistics'
  | 'pendingBytes'
>;

/** @param listener selects the addresses of other members */
export function infoOf(
  member: InfoMember,
  host: InfoHost,
  options: MemberOptions,
  listener: string,
): InfoData {
  const { identity, limits } = options;
  const processInfo = options.process();
  const { keyspace } = member;
  const { subscriptions } = host.publisher;
  let inputBufferBytes = 0;
  let outputBufferBytes = 0;
  let clientBytes = 0;
  let blockedForTime = 0;
  for (const session of host.sessions.values()) {
    inputBufferBytes = Math.max(inputBufferBytes, session.heldInputBytes);
    outputBufferBytes = Math.max(
      outputBufferBytes,
      session.pendingBytes + session.connection.bufferedBytes + (session.pushes?.bytes ?? 0),
    );
    clientBytes += memoryOfSession(session);
    if (session.blocked && Number.isFinite(session.blockedUntilMs)) blockedForTime++;
  }
  return {
    engine: options.engine,
    clusterMode: options.clusterMode,
    version: identity.version,
    processId: processInfo.processId,
    runId: processInfo.runId,
    operatingSystem: processInfo.operatingSystem,
    executable: processInfo.executable,
    zone: options.zone ?? '',
    bindHost: processInfo.clientHost,
    tcpPort: processInfo.clientPort,
    tls: processInfo.clientTls,
    durability: options.durability,
    io: processInfo.io,
    ioThreads: processInfo.ioThreads,
    peers: processInfo.peers,
    nowMs: host.clock.wallMs(),
    uptimeSeconds: processInfo.uptimeSeconds,
    loading: !host.loaded,
    clients: {
      connected: host.sessions.size,
      max: processInfo.maxConnections,
      blocked: host.blocked.count,
      blockedForTime,
      awaitedKeys: host.runner.waker.awaitedKeys,
      awaitedDeletions: host.runner.waker.awaitedDeletions,
      tracking: host.clientTracking.size,
      inputBufferBytes,
      outputBufferBytes,
      memoryBytes: clientBytes,
      limitBytes: host.clientMemory.limitBytes,
      evicted: host.clientMemory.evictedCount,
      maxValueBytes: host.limits.bulkBytes,
      maxRequestBytes: host.limits.queryBufferBytes,
      maxReplyBytes: host.limits.replyBytes,
      received: processInfo.connectionsReceived,
      refused: processInfo.connectionsRefused,
    },
    tracking: {
      keys: host.clientTracking.keys.size,
      items: host.clientTracking.keys.items,
      prefixes: host.clientTracking.prefixCount,
    },
    memory: {
      usedBytes: keyspace.memoryBytes,
      heldBytes: keyspace.heldBytes,
      reservedBytes: keyspace.reservedBytes,
      strandedBytes: keyspace.strandedBytes,
      objectsToFree: keyspace.lazyFreeCounts.pending,
      objectsFreed: keyspace.lazyFreeCounts.freed,
      peakBytes: host.rateSampler.peakBytes(keyspace.memoryBytes),
      residentBytes: processInfo.residentBytes,
      maxmemoryBytes: host.settings.maxmemoryBytes,
      writeLimitBytes: host.settings.maxmemoryBytes && host.node.memory.dataLimitBytes,
      policy: host.settings.get('maxmemory-policy'),
      systemBytes: processInfo.systemBytes,
      logBufferBytes: member.batches.inFlightBytes + keyspace.effects.length,
      compactionMoves: keyspace.compactionMoves,
    },
    tier: keyspace.tier?.statistics ?? null,
    scripts: {
      count: host.scripts.count,
      textBytes: host.scripts.textBytes,
      functions: host.functions.count,
      libraries: keyspace.libraries.all.size,
      libraryBytes: keyspace.libraries.bytes,
      scriptBytes: host.scripts.interpreterBytes,
      functionBytes: host.functions.bytes,
    },
    persistence: persistenceOf(member, processInfo, host.clock.monotonicMs()),
    replication: replicationOf(member, host, options, listener),
    cpu: processInfo.cpu,
    statistics: host.statistics,
    rates: host.rateSampler.rates,
    percentiles: percentilesOf(host.settings),
    denied: host.aclLog.denied,
    keyspace: {
      databases: keyspace.databases(),
      expired: keyspace.statistics.expired,
      evicted: keyspace.statistics.evicted,
      hits: keyspace.statistics.hits,
      misses: keyspace.statistics.misses,
    },
    pubsub: {
      channels: subscriptions.count('channel'),
      patterns: subscriptions.count('pattern'),
      shardChannels: subscriptions.count('shard-channel'),
    },
    search: host.search.totals(),
    holdfast: {
      cluster: identity.cluster,
      shard: identity.shard,
      member: identity.name,
      member_id: identity.memberId,
      state: member.state,
      durability: options.durability,
      reads: options.reads,
      async_loss_bound_ms: options.durability === 'async' ? limits.asyncLossBoundMs : 0,
      oldest_uncommitted_ms: Number.isFinite(member.batches.oldestMs)
        ? Math.max(0, Math.round(host.clock.monotonicMs() - member.batches.oldestMs))
        : 0,
      raft_term: member.raft.term,
      raft_commit_index: member.raft.commitIndex,
      raft_applied_index: member.applier.appliedIndex,
      raft_last_index: member.raft.lastIndex,
      log_first_index: member.raft.firstIndex,
      snapshot_index: member.snapshots.newest?.index ?? 0,
      snapshot_size_bytes: member.snapshots.newest?.sizeBytes ?? 0,
      settings_revision: member.settings?.revision ?? 0,
      lease_valid: member.leaseHolds() ? 1 : 0,
      forwarded_connections: host.proxying.count,
      withheld_reply_bytes: host.pendingBytes,
      in_flight_bytes: member.batches.inFlightBytes,
      change_captures: (member.settings?.captures ?? []).map(({ name }) => name).join(),
      following: host.following.mode.isFollowing ? 1 : 0,
      following_epoch: host.following.mode.epoch,
      following_stopped: host.following.isStopped ? 1 : 0,
      following_lag_ms: host.following.lagMs(host.clock.wallMs()),
    },
  };
}

export function persistenceOf(
  { snapshots, raft }: InfoMember,
  { startedSeconds, logBytes }: ProcessInfo,
  nowMs: number,
): InfoData['persistence'] {
  const { madeCount, makingSinceMs, newest } = snapshots;
  return {
    healthy: true,
    lastSnapshotSeconds: madeCount === 0 ? startedSeconds : snapshots.lastMadeSeconds,
    lastSnapshotTookSeconds: madeCount === 0 ? -1 : Math.round(snapshots.lastTookMs / 1000),
    runningSnapshotSeconds:
      makingSinceMs === null ? -1 : Math.floor((nowMs - makingSinceMs) / 1000),
    snapshots: madeCount,
    snapshotBytes: newest?.sizeBytes ?? 0,
    logBytes,
    entriesSinceSnapshot: raft.commitIndex - (newest?.index ?? 0),
  };
}

function percentilesOf(settings: ServerSettings): readonly number[] {
  if (settings.get('latency-tracking') === 'no') return [];
  const texts = settings.get('latency-tracking-info-percentiles').split(' ');
  return texts.filter((text) => text !== '').map(Number);
}

/** Omits the members that have no address for the clients of `listener`. */
export function replicationOf(
  member: InfoMember,
  host: InfoHost,
  options: MemberOptions,
  listener: string,
): InfoData['replication'] {
  const { identity, map, linksDown } = options;
  const { raft } = member;
  const now = host.clock.monotonicMs();
  const descriptor = map.shard(identity.shard);
  const addressOf = (memberId: string): { host: string; port: number } | undefined => {
    const found = descriptor?.members.find((candidate) => candidate.memberId === memberId);
    return found && endpointOf(found, listener);
  };
  const replicas: InfoReplica[] = [];
  for (const follower of raft.progress()) {
    const endpoint = addressOf(follower.id);
    if (endpoint === undefined || !isConnectedReplica(follower, options, now)) continue;
    const lagSeconds = Math.max(0, (now - follower.lastContactMs) / 1000);
    replicas.push({ ...endpoint, offset: follower.match, lagSeconds });
  }
  const primary = raft.role === 'leader' ? undefined : addressOf(raft.leaderId);
  return {
    role: raft.role === 'leader' ? 'master' : 'replica',
    replicationId: identity.clusterId.replaceAll('-', '').padEnd(40, '0').slice(0, 40),
    offset: raft.role === 'leader' ? raft.lastIndex : member.applier.appliedIndex,
    firstOffset: raft.firstIndex,
    primary:
      primary === undefined
        ? null
        : {
            host: primary.host,
            port: primary.port,
            up: host.freshReplica && linksDown?.().has(raft.leaderId) !== true,
          },
    silentSeconds:
      member.leaderContactMs > 0
        ? Math.max(0, Math.floor((now - member.leaderContactMs) / 1000))
        : -1,
    fetching: member.snapshots.fetching,
    replicas,
  };
}

/**
 * A client that a replica proxies takes that replica's address for the primary's. If the replica is advertised under
 * the same address, as in local mode, the two members exchange addresses in the reply. Otherwise one address would have
 * both roles, and a client that discovers members from the reply would never learn the primary's.
 */
export function seenFrom(
  { listener, localAddress }: { readonly listener: string; readonly localAddress: string },
  replication: InfoData['replication'],
  { identity, map }: MemberOptions,
): InfoData['replication'] {
  const self = map.shard(identity.shard)?.members.find((one) => one.memberId === identity.memberId);
  const own = self && endpointOf(self, listener);
  if (own === undefined) return replication;
  const replicas = replication.replicas.map((replica) =>
    `${replica.host}:${replica.port}` === localAddress ? { ...replica, ...own } : replica,
  );
  return { ...replication, replicas };
}
