/** Derives the options of the member and of its Raft core from the node's option table. */
import type { CommandLimits } from '#engine/commands/memory-limits.ts';
import { ServerSettings } from '#engine/commands/server/settings.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { budgetOf, type MemoryBudget } from '#protocol/config/budget.ts';
import type { Options } from '#protocol/config/options.ts';
import { printParameters, withParameters } from '#protocol/config/parameters.ts';
import { DATABASE_COUNT } from '#storage/keyspace/databases.ts';
import type { EncodingLimits } from '#storage/keyspace/encodings.ts';
import type { RaftOptions } from '#node/raft/options.ts';
import { PUSH_LIMITS } from '#node/session/push/push-queue.ts';
import type { MemberLimits, MemberOptions } from './options.ts';
import { mayRest } from './tick-interval.ts';
import type { Ownership } from './slots/ownership.ts';

const MIB = 1024 * 1024;
/**
 * The limit on unacknowledged entry bytes per follower. A large unit is sent in pieces of this size, each after the
 * previous one is on the follower's disk. Copying it all at once would block the command thread.
 */
const MAX_SENT_AHEAD_BYTES = 16 * MIB;

/**
 * The number of election timeouts for which commands wait for a primary. Cluster clients understand CLUSTERDOWN and can
 * try another member. Standalone clients are disconnected instead and may be slow to reconnect, so they wait longer.
 */
const CLUSTER_PARK_TIMEOUTS = 3;
const STANDALONE_PARK_TIMEOUTS = 25;

/**
 * A shard that does not own all slots always uses cluster mode. Otherwise it would accept the keys of other shards.
 *
 * @param maxPayloadBytes the largest entry payload that this disk accepts.
 */
export function memberOptionsOf(
  options: Options,
  maxPayloadBytes: number,
  { isWhole }: Pick<Ownership, 'isWhole'>,
): Pick<
  MemberOptions,
  | 'clusterMode'
  | 'durability'
  | 'engine'
  | 'limits'
  | 'parameters'
  | 'reads'
  | 'sessionLimits'
  | 'zone'
> {
  const clusterMode = options.clusterMode === 'yes' || !isWhole;
  const budget = budgetOf(options);
  return {
    clusterMode,
    durability: options.durability,
    reads: options.reads,
    engine: engineOf(options.engine, options.engineVersion),
    zone: options.zone,
    limits: {
      maxEntryBytes: Math.min(options.maxBatchBytes, Math.floor(maxPayloadBytes / 2)),
      maxBatchBytes: options.maxBatchBytes,
      maxInFlightBytes: options.maxInFlightBytes,
      maxPendingBytes: options.maxWithheldReplyBytes,
      diskReserveBytes: options.diskReserveBytes,
      diskStallMs: options.diskStallMs,
      asyncLossBoundMs: options.asyncLossBoundMs,
      clockJumpMs: options.clockJumpMs,
      leaderlessParkMs:
        options.electionTimeoutMs *
        (clusterMode ? CLUSTER_PARK_TIMEOUTS : STANDALONE_PARK_TIMEOUTS),
      replicaMaxStalenessMs: options.replicaMaxStalenessMs,
      maxmemoryBytes: options.maxmemory,
      maxResidentBytes: options.maxResidentBytes,
      memoryLimitBytes: options.memoryLimit,
      snapshotLogBytes: options.snapshotLogBytes,
      snapshotLogPercent: options.snapshotLogPercent,
      snapshotRestPercent: options.snapshotRestPercent,
    },
    parameters: (logged) => printParameters(withParameters(options, logged)),
    sessionLimits: {
      bulkBytes: budget.valueBytes,
      queryBufferBytes: budget.requestBytes,
      unauthenticatedQueryBufferBytes: MIB,
      pendingReplyBytes: options.maxUnsentReplyBytes,
      pushes: PUSH_LIMITS,
      maxUnreadBytes: Number.POSITIVE_INFINITY,
      subscriptionBytes: options.maxSubscriptionBytes,
      scriptStallMs: options.maxStallMs / 2,
    },
  };
}

/** The member's budget, with the parameters that can override it. */
export function memberBudget(limits: MemberLimits, settings: ServerSettings): MemoryBudget {
  return budgetOf(
    {
      memoryLimit: limits.memoryLimitBytes ?? 0,
      maxmemory: limits.maxResidentBytes || limits.maxmemoryBytes,
    },
    settings.maxStringBytes,
    settings.number('client-query-buffer-limit'),
  );
}

export function commandLimitsOf(budget: MemoryBudget): CommandLimits {
  const { valueBytes, keyBytes, requestBytes, replyBytes, writeBytes, overshootBytes } = budget;
  return {
    bulkBytes: valueBytes,
    keyBytes,
    queryBufferBytes: requestBytes,
    replyBytes,
    writeBytes,
    overshootBytes,
  };
}

/** Returns the Raft options, except for the member's ID and ports. */
export function raftOptionsOf(
  options: Options,
): Omit<RaftOptions, 'id' | 'random' | 'reader' | 'freeBytes' | 'votePort'> {
  return {
    electionTimeoutMs: options.electionTimeoutMs,
    heartbeatMs: options.heartbeatMs,
    mayRest: mayRest(options),
    leaseFraction: options.leasePercent / 100,
    standDelayMs: options.standDelayMs,
    maxAppendBytes: options.maxAppendBytes,
    // The link to each follower keeps two send buffers of about this size.
    maxInFlightBytes: Math.min(
      MAX_SENT_AHEAD_BYTES,
      Math.max(options.maxBatchBytes, Math.floor(options.maxInFlightBytes / 8)),
    ),
    maxCachedBytes: options.maxLogCacheBytes,
  };
}

/** Returns the settings that a member uses until it has applied those of the log. */
export function settingsOf(options: MemberOptions, encodings: EncodingLimits): ServerSettings {
  const { limits } = options;
  const settings = new ServerSettings(encodings, limits.maxResidentBytes);
  settings.set('maxmemory', String(limits.maxmemoryBytes));
  settings.set('cluster-enabled', options.clusterMode ? 'yes' : 'no');
  settings.set('databases', String(options.clusterMode ? 1 : DATABASE_COUNT));
  settings.applyParameters(options.parameters({}));
  return settings;
}

/** Returns the extra election delay of a member that could not serve clients if it won. */
export function electionDelayOf({ identity, raft }: MemberOptions, rebuilding: boolean): number {
  if (identity.kind === 'log') return raft.standDelayMs;
  return rebuilding ? raft.standDelayMs / 2 : 0;
}
