/** Types for the data behind INFO. The member collects it, and `info-sections.ts` converts it to Redis fields. */
import type { TierStatistics } from '#storage/keyspace/tier/tier.ts';
import type { DatabaseStats } from '#storage/keyspace/keyspace.ts';
import type { SearchTotals } from '#engine/search/distributed/service.ts';
import type { EngineIdentity } from './version.ts';

/** A replica that is connected and receives the log. */
export interface InfoReplica {
  readonly host: string;
  readonly port: number;
  /** The last log index that the replica has. */
  readonly offset: number;
  /** Seconds since the last message from the replica. */
  readonly lagSeconds: number;
}

export interface CommandLatencies {
  readonly total: number;
  /** Returns the latency at this percentile, in microseconds. */
  percentile(percent: number): number;
  /** Returns a cumulative histogram: pairs of microseconds and the number of calls that took at most that long. */
  cumulative(): readonly (readonly [number, number])[];
}

/** Counters indexed by command ID; see `CommandStatistics` in the session module. */
export interface InfoCommandStatistics {
  readonly calls: Float64Array;
  readonly rejected: Float64Array;
  readonly failed: Float64Array;
  readonly microseconds: Float64Array;
  readonly errors: ReadonlyMap<string, number>;
  readonly processed: number;
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** The number of read events and write events on connections. */
  readonly reads: number;
  readonly writes: number;
  readonly errorReplies: number;
  /** Connections closed for exceeding the query buffer limit and the output buffer limit, respectively. */
  readonly queryCuts: number;
  readonly replyCuts: number;
  /** Event-loop iterations that did work. */
  readonly turns: number;
  readonly turnMicroseconds: number;
  /** Returns the latencies of a command, or null if none were recorded. */
  latenciesOf(id: number): CommandLatencies | null;
}

export interface InfoData {
  readonly engine: EngineIdentity;
  readonly clusterMode: boolean;
  readonly version: string;
  readonly processId: number;
  /** 40 hexadecimal digits, regenerated at each start. */
  readonly runId: string;
  readonly operatingSystem: string;
  /** The path of the Node.js program. */
  readonly executable: string;
  readonly zone: string;
  /** The address, port and protocol of the client listener. */
  readonly bindHost: string;
  readonly tcpPort: number;
  readonly tls: boolean;
  readonly durability: 'sync' | 'async';
  readonly io: {
    readonly path: 'native' | 'portable';
    /** The log is written with direct I/O. */
    readonly isLogDirect: boolean;
  };
  readonly ioThreads: {
    /** The number of I/O threads, without the command thread. */
    readonly count: number;
    /** The number of sockets that they own. */
    readonly sockets: number;
    readonly reads: number;
    readonly writes: number;
  };
  /** The links to other members, which carry the log, snapshots, gossip and Pub/Sub messages. */
  readonly peers: {
    readonly links: number;
    readonly inputBytes: number;
    readonly outputBytes: number;
  };
  /** Milliseconds since the Unix epoch. */
  readonly nowMs: number;
  readonly uptimeSeconds: number;
  readonly loading: boolean;
  readonly clients: {
    readonly connected: number;
    readonly max: number;
    readonly blocked: number;
    /** The blocked clients that have a timeout. */
    readonly blockedForTime: number;
    /** The keys that blocked clients wait for. */
    readonly awaitedKeys: number;
    /** Those keys whose deletion also ends a wait. */
    readonly awaitedDeletions: number;
    /** The clients that have CLIENT TRACKING on. */
    readonly tracking: number;
    readonly inputBufferBytes: number;
    readonly outputBufferBytes: number;
    /** The total memory of all connections. */
    readonly memoryBytes: number;
    /** The limit on the total memory of clients (0 for none), and the number of connections closed for exceeding it. */
    readonly limitBytes: number;
    readonly evicted: number;
    /** The limits of one argument, one request and one reply. */
    readonly maxValueBytes: number;
    readonly maxRequestBytes: number;
    readonly maxReplyBytes: number;
    readonly received: number;
    readonly refused: number;
  };
  /** The size of the tracking table for CLIENT TRACKING. */
  readonly tracking: {
    readonly keys: number;
    /** Pairs of a key and a client. */
    readonly items: number;
    readonly prefixes: number;
  };
  readonly memory: {
    /** The memory used by keys and values. */
    readonly usedBytes: number;
    /** Like `usedBytes`, but includes data that is deleted and not yet freed. */
    readonly heldBytes: number;
    /** The memory reserved from the operating system for keys and values. */
    readonly reservedBytes: number;
    /** Fragmented memory that compaction could not return, and that therefore counts toward `maxmemory`. */
    readonly strandedBytes: number;
    /** The deleted values that wait to be freed in steps, and those that were freed in that way. */
    readonly objectsToFree: number;
    readonly objectsFreed: number;
    readonly peakBytes: number;
    readonly residentBytes: number;
    readonly maxmemoryBytes: number;
    /** The limit that applies to writes now; 0 for none. */
    readonly writeLimitBytes: number;
    readonly policy: string;
    readonly systemBytes: number;
    /** Effects and entries that are not committed yet. */
    readonly logBufferBytes: number;
    /** The number of allocations that compaction has moved. */
    readonly compactionMoves: number;
  };
  /** Null without data tiering. */
  readonly tier: TierStatistics | null;
  readonly scripts: {
    /** The number of cached scripts and the size of their source. */
    readonly count: number;
    readonly textBytes: number;
    readonly functions: number;
    readonly libraries: number;
    readonly libraryBytes: number;
    /** The memory of the script interpreter and of the function interpreter. */
    readonly scriptBytes: number;
    readonly functionBytes: number;
  };
  readonly persistence: {
    readonly healthy: boolean;
    /** The time of the last snapshot or, as in Redis, of the process start if there is none, in Unix seconds. */
    readonly lastSnapshotSeconds: number;
    /** The time taken to create that snapshot, or -1 if there is none. */
    readonly lastSnapshotTookSeconds: number;
    /** The duration so far of the snapshot that is being created, or -1 if there is none. */
    readonly runningSnapshotSeconds: number;
    /** The number of snapshots created since the process started. */
    readonly snapshots: number;
    /** The sizes of the newest snapshot and of the transaction log. */
    readonly snapshotBytes: number;
    readonly logBytes: number;
    /** Entries of the log since the last snapshot. */
    readonly entriesSinceSnapshot: number;
  };
  readonly replication: {
    readonly role: 'master' | 'replica';
    /** The shard's replication ID, as 40 hexadecimal digits. */
    readonly replicationId: string;
    readonly offset: number;
    /** The first index that the log still has. */
    readonly firstOffset: number;
    /** On a replica, its primary, if known. */
    readonly primary: {
      readonly host: string;
      readonly port: number;
      readonly up: boolean;
    } | null;
    /** On a replica: seconds since the last message from a primary, or -1 if there has been none. */
    readonly silentSeconds: number;
    /** True while this member fetches a snapshot from another member. */
    readonly fetching: boolean;
    readonly replicas: readonly InfoReplica[];
  };
  /** The CPU time of the process and of the command thread. */
  readonly cpu: {
    readonly userSeconds: number;
    readonly systemSeconds: number;
    readonly mainUserSeconds: number;
    readonly mainSystemSeconds: number;
  };
  readonly statistics: InfoCommandStatistics;
  /** Recent rates, per second. */
  readonly rates: {
    readonly commands: number;
    readonly inputBytes: number;
    readonly outputBytes: number;
    /** Event-loop iterations, and the microseconds that they took. */
    readonly turns: number;
    readonly turnMicroseconds: number;
  };
  /** The latency percentiles to report. */
  readonly percentiles: readonly number[];
  readonly denied: Readonly<Record<'auth' | 'command' | 'key' | 'channel', number>>;
  readonly keyspace: {
    /** The non-empty databases. */
    readonly databases: readonly DatabaseStats[];
    readonly expired: number;
    readonly evicted: number;
    readonly hits: number;
    readonly misses: number;
  };
  /** The number of channels and patterns with subscribers on this member. */
  readonly pubsub: {
    readonly channels: number;
    readonly patterns: number;
    readonly shardChannels: number;
  };
  readonly search: SearchTotals;
  /** The fields of the Holdfast section, with names in snake case. */
  readonly holdfast: Readonly<Record<string, string | number>>;
}
