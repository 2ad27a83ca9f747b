/** The options of a simulated shard (shard.ts). */
import type { CommandIndex } from '#engine/commands/command-index.ts';
import type { MemberLimits } from '#node/shard/options.ts';
import type { Kind } from './member.ts';
import type { SimNetwork } from './network.ts';
import type { World } from './world.ts';

export interface ShardOptions {
  readonly seed: number;
  /** A member reads it when it starts. */
  readonly clusterId?: string;
  /** If true, `log-retention-bytes` is set, so an idle primary logs its time. */
  readonly retainsLog?: boolean;
  /** The kinds of the first voters. Defaults to two data members and a log member. */
  readonly kinds?: readonly Kind[];
  readonly limits?: Partial<MemberLimits>;
  readonly electionTimeoutMs?: number;
  /** Defaults to `sync`. */
  readonly durability?: 'sync' | 'async';
  /** Defaults to `lease`. */
  readonly reads?: 'lease' | 'log';
  /** False for standalone mode. Defaults to true. */
  readonly clusterMode?: boolean;
  /** The command table. Defaults to that of engine version 7.2, with the test commands. */
  readonly commands?: CommandIndex;
  /** The database that every connection starts in. */
  readonly database?: number;
  /** If true, clients connect through a simulated I/O thread (io-thread.ts). */
  readonly ioThreads?: boolean;
  /** The leader must wait for entries that it reads from disk for a follower. */
  readonly loadsEntries?: boolean;
  /** The maximum rate error of a monotonic clock, as a fraction. Defaults to 0.01. */
  readonly drift?: number;
  /** The maximum error of a wall clock. */
  readonly wallErrorMs?: number;
  /** The maximum bytes of entries in one disk write. */
  readonly maxBatchBytes?: number;
  /** If true, data members spill every value (tier.ts). TIER_EAGER=1 has that effect on all shards. */
  readonly isTiered?: boolean;
  /** With `isTiered`, values spill only when memory reaches this limit. */
  readonly residentBytes?: number;
  /** The format level that members can read at first. Defaults to the newest. */
  readonly formatLevel?: number;
  /** If set, members have a heartbeat thread that covers stalls of up to this length. */
  readonly maxStallMs?: number;
  /** The number of that thread's heartbeats in an election timeout. Defaults to 8. */
  readonly threadHeartbeats?: number;
  /** Returns the initial snapshot for these voters, at index 1 and term 1. By default the shard starts empty. */
  readonly begin?: (voters: readonly string[]) => Uint8Array;
  /** The shard's part in a cluster of several shards. By default it is the only shard. */
  readonly part?: ClusterPart;
}

/** The settings of a shard that shares its simulated world with other shards. */
export interface ClusterPart {
  readonly shard: string;
  readonly slots: readonly (readonly [number, number])[];
  readonly world: World;
  readonly network: SimNetwork;
  /** The number of members in the shards that were created before this one. */
  readonly before: number;
}
