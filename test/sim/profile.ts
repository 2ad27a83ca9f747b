/**
 * Derives a run's profile from its seed: the shard layout, the network and disk conditions, and the client load. Each
 * run may use only a subset of the fault kinds, so that runs differ.
 */
import type { Prng } from '#base/prng.ts';
import { BASELINE_LEVEL, FORMAT_LEVEL } from '#protocol/log/entry.ts';
import type { MemberLimits } from '#node/shard/options.ts';
import type { WorkloadOptions } from './clients/workload.ts';
import type { Kind } from './parts/member.ts';
import type { ShardOptions } from './parts/shard-options.ts';

export interface Profile {
  readonly shard: ShardOptions;
  readonly workload: WorkloadOptions;
  /** Some clients read replicas (readers.ts). */
  readonly readers: boolean;
  /** Some clients cache what they read (clients/caching-clients.ts). */
  readonly cachers: boolean;
  /** Some clients are subscribers (listeners.ts). */
  readonly listeners: boolean;
  /** Some clients wait for jobs (workers.ts). */
  readonly workers: boolean;
  readonly network: {
    readonly delayMs: readonly [number, number];
    readonly lossChance: number;
    readonly duplicateChance: number;
  };
  readonly syncMs: readonly [number, number];
  /** If true, wall clocks occasionally jump. */
  readonly wallJumps: boolean;
  /** The length of the fault phase. */
  readonly faultMs: number;
  /** The longest wait between two faults. */
  readonly paceMs: number;
  /** The fraction of the fault kinds that this run uses. */
  readonly faultKinds: number;
  /** The interval between operator reconciles. */
  readonly operatorMs: number;
}

const KINDS: readonly (readonly Kind[])[] = [
  ['data', 'data', 'log'],
  ['data', 'data', 'log'],
  ['data', 'data', 'data'],
  ['data', 'data', 'data'],
  ['data', 'log', 'log'],
  ['data', 'log', 'log'],
  ['data', 'data', 'data', 'data', 'log'],
  ['data', 'data', 'data', 'log', 'log'],
];

function one<T>(random: Prng, of: readonly T[]): T {
  return of[random.below(of.length)];
}

export function drawProfile(seed: number, random: Prng): Profile {
  const electionTimeoutMs = one(random, [100, 200, 200, 400]);
  const limits: Partial<MemberLimits> = {
    maxEntryBytes: one(random, [1 << 20, 1 << 20, 48, 200]),
    maxBatchBytes: one(random, [1 << 20, 512]),
    maxInFlightBytes: one(random, [8 << 20, 2048]),
    leaderlessParkMs: one(random, [0, 600]),
    diskStallMs: one(random, [150, 1000]),
    // Frequent snapshots, so that a member that was briefly down needs one to catch up.
    snapshotLogBytes: one(random, [1 << 30, 1000, 3000, 10_000]),
    // Short enough for the faults to exceed it.
    replicaMaxStalenessMs: seed % 4 === 1 ? 200 : 5000,
    snapshotRestPercent: seed % 6 === 5 ? 400 : 0,
  };
  const wallJumps = random.chance(0.3);
  const kinds = one(random, KINDS);
  const durability = random.chance(0.07) ? 'async' : 'sync';
  const reads = seed % 8 === 3 && durability === 'sync' ? 'log' : 'lease';
  const shard: ShardOptions = {
    seed,
    kinds,
    limits,
    electionTimeoutMs,
    durability,
    reads,
    drift: one(random, [0.001, 0.01, 0.05]),
    wallErrorMs: 10,
    maxBatchBytes: one(random, [1 << 20, 1 << 20, 400, 1000]),
    maxStallMs: one(random, [300, 2000]),
    // Some shards are in the middle of an upgrade. A member that restarts runs the newest version.
    formatLevel: seed % 4 === 2 ? BASELINE_LEVEL : FORMAT_LEVEL,
    database: seed % 8 === 5 ? 3 : 0,
    retainsLog: seed % 5 === 4,
    ioThreads: seed % 7 === 3 || seed % 7 === 5,
    loadsEntries: seed % 3 === 0,
    isTiered: seed % 11 === 10,
  };
  return {
    shard,
    readers: seed % 4 === 1 && shard.durability === 'sync',
    workers: (seed % 8 === 1 || seed % 8 === 4) && shard.durability === 'sync',
    cachers: (seed % 8 === 6 || seed % 8 === 7) && shard.durability === 'sync',
    listeners: (seed % 8 === 4 || seed % 8 === 6) && shard.durability === 'sync',
    workload: {
      clients: 2 + random.below(4),
      thinkMs: one(random, [4, 10, 25]),
      burst: one(random, [1, 3, 6]),
      transactions: one(random, [0.05, 0.3]),
      scripts: seed % 4 === 3,
    },
    network: {
      delayMs: one(random, [
        [0.1, 1],
        [0.1, 1],
        [0.1, 5],
        [2, 12],
      ] as const),
      lossChance: one(random, [0, 0, 0.01, 0.05]),
      duplicateChance: one(random, [0, 0, 0.05]),
    },
    syncMs: one(random, [
      [0.2, 2],
      [0.2, 2],
      [1, 8],
      [4, 20],
    ] as const),
    // With `reads: log`, a suspension may also leave a wall clock behind.
    wallJumps: wallJumps || reads === 'log',
    faultMs: 2500 + random.below(1500),
    paceMs: one(random, [80, 160, 300]),
    faultKinds: one(random, [0.3, 0.6, 1]),
    operatorMs: one(random, [10, 50, 150]),
  };
}
