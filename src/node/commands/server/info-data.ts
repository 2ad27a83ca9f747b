/** What INFO is made of: the node gathers it, `info-sections.ts` turns it into Redis' fields. */
import type { DatabaseFacts } from '#node/keyspace/keyspace.ts';
import type { EngineIdentity } from './version.ts';

export interface InfoReplica {
  readonly host: string;
  readonly port: number;
  readonly online: boolean;
  /** Log index that it has. */
  readonly offset: number;
  /** Seconds since it was last heard of. */
  readonly lagSeconds: number;
}

export interface CommandLatencies {
  readonly total: number;
  /** So many percent took no longer than this, in microseconds. */
  percentile(percent: number): number;
  /** Pairs of microseconds and how many took no longer. */
  cumulative(): readonly (readonly [number, number])[];
}

/** Counters by command id; see `CommandStatistics` of the session room. */
export interface InfoCommandStatistics {
  readonly calls: Float64Array;
  readonly rejected: Float64Array;
  readonly failed: Float64Array;
  readonly microseconds: Float64Array;
  readonly errors: ReadonlyMap<string, number>;
  readonly processed: number;
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** Bouts of input, and of output, of one connection. */
  readonly reads: number;
  readonly writes: number;
  readonly errorReplies: number;
  /** Connections closed for what they sent, and for what they left unread. */
  readonly queryCuts: number;
  readonly replyCuts: number;
  /** Of the event loop that had something to do. */
  readonly turns: number;
  readonly turnMicroseconds: number;
  /** How long runs of a command took; null when there were none. */
  latenciesOf(id: number): CommandLatencies | null;
}

export interface InfoData {
  readonly engine: EngineIdentity;
  readonly clusterMode: boolean;
  readonly version: string;
  readonly processId: number;
  /** 40 hexadecimal digits, new with each start. */
  readonly runId: string;
  readonly operatingSystem: string;
  readonly tcpPort: number;
  /** Milliseconds since the Unix epoch. */
  readonly nowMs: number;
  readonly uptimeSeconds: number;
  readonly loading: boolean;
  readonly clients: {
    readonly connected: number;
    readonly max: number;
    readonly blocked: number;
    /** Of these, those whose time will be over. */
    readonly blockedForTime: number;
    /** Keys that somebody waits for. */
    readonly awaitedKeys: number;
    /** Those that are told of changes (CLIENT TRACKING). */
    readonly tracking: number;
    readonly inputBufferBytes: number;
    readonly outputBufferBytes: number;
    /** What all connections take together. */
    readonly memoryBytes: number;
    /** The limit of all clients' memory, 0 for none, and the connections that were closed for it. */
    readonly limitBytes: number;
    readonly evicted: number;
    /** The limits of one argument and of one reply. */
    readonly maxValueBytes: number;
    readonly maxReplyBytes: number;
    readonly received: number;
    readonly refused: number;
  };
  /** What is remembered for {@link clients}`.tracking`. */
  readonly tracking: {
    readonly keys: number;
    /** Pairs of a key and a client. */
    readonly items: number;
    readonly prefixes: number;
  };
  readonly memory: {
    /** What keys and values take. */
    readonly usedBytes: number;
    /** With what is deleted and not freed yet. */
    readonly heldBytes: number;
    /** Taken from the system for them. */
    readonly reservedBytes: number;
    readonly peakBytes: number;
    readonly residentBytes: number;
    readonly maxmemoryBytes: number;
    readonly policy: string;
    readonly systemBytes: number;
    /** Effects and entries that are not committed yet. */
    readonly logBufferBytes: number;
  };
  readonly scripts: {
    /** Scripts that are kept, and their texts. */
    readonly count: number;
    readonly textBytes: number;
    readonly functions: number;
    readonly libraries: number;
    readonly libraryBytes: number;
    /** Memory of the interpreters: that of scripts, and that of functions. */
    readonly scriptBytes: number;
    readonly functionBytes: number;
  };
  readonly persistence: {
    readonly healthy: boolean;
    /** Seconds since the Unix epoch of the last snapshot file; 0 for none. */
    readonly lastSnapshotSeconds: number;
    /** How long that took to make; -1 for none. */
    readonly lastSnapshotTookSeconds: number;
    /** A snapshot is being made. */
    readonly snapshotRunning: boolean;
    /** Entries of the log since the last snapshot. */
    readonly entriesSinceSnapshot: number;
  };
  readonly replication: {
    readonly role: 'master' | 'replica';
    /** 40 hexadecimal digits: the shard's. */
    readonly replicationId: string;
    readonly offset: number;
    /** The first index that the log still has. */
    readonly firstOffset: number;
    /** Of a replica: its primary, when one is known. */
    readonly primary: {
      readonly host: string;
      readonly port: number;
      readonly up: boolean;
      /** Seconds since it was last heard of. */
      readonly silentSeconds: number;
    } | null;
    readonly replicas: readonly InfoReplica[];
  };
  /** Of the process, and of the thread that runs commands. */
  readonly cpu: {
    readonly userSeconds: number;
    readonly systemSeconds: number;
    readonly mainUserSeconds: number;
    readonly mainSystemSeconds: number;
  };
  readonly statistics: InfoCommandStatistics;
  /** In a second, lately. */
  readonly rates: {
    readonly commands: number;
    readonly inputBytes: number;
    readonly outputBytes: number;
  };
  /** Percentiles of latencies that are shown. */
  readonly percentiles: readonly number[];
  readonly denied: Readonly<Record<'auth' | 'command' | 'key' | 'channel', number>>;
  readonly keyspace: {
    /** Those that have keys. */
    readonly databases: readonly DatabaseFacts[];
    readonly expired: number;
    readonly evicted: number;
    readonly hits: number;
    readonly misses: number;
  };
  /** That somebody here is subscribed to. */
  readonly pubsub: {
    readonly channels: number;
    readonly patterns: number;
    readonly shardChannels: number;
  };
  /** Names in snake case. */
  readonly holdfast: Readonly<Record<string, string | number>>;
}
