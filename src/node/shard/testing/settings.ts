/** The limits and process information of simulated members that are the same for every seed. */
import type { SessionLimits } from '#node/session/host.ts';
import { PUSH_LIMITS } from '#node/session/push/push-queue.ts';
import type { MemberLimits, ProcessInfo } from '#node/shard/options.ts';

export const LIMITS: MemberLimits = {
  maxEntryBytes: 1 << 20,
  maxBatchBytes: 1 << 20,
  maxInFlightBytes: 8 << 20,
  maxPendingBytes: 8 << 20,
  diskReserveBytes: 1 << 20,
  diskStallMs: 1000,
  asyncLossBoundMs: 1000,
  clockJumpMs: 250,
  leaderlessParkMs: 600,
  replicaMaxStalenessMs: 5000,
  maxmemoryBytes: 0,
  snapshotLogBytes: 1 << 30,
  snapshotLogPercent: 0,
  snapshotRestPercent: 0,
};

export const RAFT_SETTINGS = {
  leaseFraction: 0.8,
  standDelayMs: 100,
  maxAppendBytes: 1 << 18,
  maxInFlightBytes: 4 << 20,
  // The cache is small, so that entry memory is reused many times.
  maxCachedBytes: 1 << 10,
};

export const SESSION_LIMITS: SessionLimits = {
  bulkBytes: 1 << 29,
  queryBufferBytes: 1 << 30,
  scriptStallMs: 2500,
  unauthenticatedQueryBufferBytes: 1 << 20,
  pendingReplyBytes: 1 << 20,
  pushes: PUSH_LIMITS,
  maxUnreadBytes: Number.POSITIVE_INFINITY,
  subscriptionBytes: 1 << 20,
};

export const PROCESS: ProcessInfo = {
  processId: 1,
  runId: '0'.repeat(40),
  operatingSystem: 'simulated',
  executable: '',
  clientHost: '',
  clientPort: 6379,
  clientTls: false,
  io: { path: 'portable', isLogDirect: false },
  ioThreads: { count: 0, sockets: 0, reads: 0, writes: 0 },
  peers: { links: 0, inputBytes: 0, outputBytes: 0 },
  logBytes: 0,
  startedSeconds: 0,
  uptimeSeconds: 1,
  residentBytes: 0,
  systemBytes: 0,
  cpu: { userSeconds: 0, systemSeconds: 0, mainUserSeconds: 0, mainSystemSeconds: 0 },
  maxConnections: 1000,
  connectionsReceived: 0,
  connectionsRefused: 0,
};
