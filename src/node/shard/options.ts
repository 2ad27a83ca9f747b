/** Defines what a member receives at startup: its options, its limits and its I/O interfaces (`ports.ts`). */
import type { Clock } from '#base/clock.ts';
import type { AuditPort, TokenPort } from '#protocol/acl/login.ts';
import type { LinksDown } from '#node/cluster/links-down.ts';
import type { SlotMap } from '#node/cluster/slot-map.ts';
import type { CommandIndex } from '#engine/commands/command-index.ts';
import type { InfoData } from '#engine/commands/server/info-data.ts';
import type { EngineIdentity } from '#engine/commands/server/version.ts';
import type { RaftOptions } from '#node/raft/options.ts';
import type { LuaParts, SessionLimits } from '#node/session/host.ts';
import type { VectorPlatform } from '#engine/vectors/platform.ts';
import type { TierOptions } from '#storage/keyspace/tier/tier.ts';
import type { MemberIdentity } from './identity.ts';
import type { MemberEvents } from './info/events.ts';
import type { Disk, Forwarder, Peers, HeartbeatPort, SnapshotFiles } from './ports.ts';
import type { Ownership } from './slots/ownership.ts';

/** The state that decides whether the member runs commands as the primary. */
export type ServingState =
  /** Follower, candidate, or a leader that may not serve (a log member). */
  | 'replica'
  /** Leader whose own term has no committed entry yet, or whose keyspace is behind. */
  | 'pending'
  /** The serving primary. */
  | 'primary';

export interface MemberLimits {
  /** The maximum bytes of effects in one entry; a larger unit is logged in parts. */
  readonly maxEntryBytes: number;
  /** The open batch closes at this size even while another is being synced. */
  readonly maxBatchBytes: number;
  /**
   * Client sockets are not read while proposed but uncommitted batches exceed this many bytes (rule W9 in
   * docs/internals/write-path.md).
   */
  readonly maxInFlightBytes: number;
  /** Sockets are not read while the pending replies of all connections exceed this many bytes (W9). */
  readonly maxPendingBytes: number;
  /** Free disk bytes below which writes are refused (W7). */
  readonly diskReserveBytes: number;
  /** If the oldest unsynced write is older than this, the member starts a switchover and starts no election (W7). */
  readonly diskStallMs: number;
  /** With async durability: when the oldest uncommitted write reaches this age, writes wait for their commit. */
  readonly asyncLossBoundMs: number;
  /**
   * The difference between the wall and monotonic clocks at which the lease is dropped (W5). `clockToleranceMs`
   * (clock-guard.ts) may lower it.
   */
  readonly clockJumpMs: number;
  /**
   * How long commands are parked while an election is under way, before they are answered CLUSTERDOWN: most
   * clients then see a slow reply instead of an error.
   */
  readonly leaderlessParkMs: number;
  /** A replica refuses reads after this long without contact with its leader. */
  readonly replicaMaxStalenessMs: number;
  /** `maxmemory` in bytes; 0 for none. */
  readonly maxmemoryBytes: number;
  /** `max-resident-bytes`; 0 or absent without data tiering. */
  readonly maxResidentBytes?: number;
  /** The memory of the whole process in bytes; 0 or absent for no limit. */
  readonly memoryLimitBytes?: number;
  /** The minimum bytes of log between two snapshots. */
  readonly snapshotLogBytes: number;
  /** The same minimum, as a percentage of the keyspace's memory. */
  readonly snapshotLogPercent: number;
  /** The pause after a snapshot, as a percentage of its duration; 0 for none. */
  readonly snapshotRestPercent: number;
  /** The work in one step of a search. The simulator lowers it, so that faults occur between steps. */
  readonly searchStepUnits?: number;
}

export interface MemberOptions {
  readonly identity: MemberIdentity;
  /** The server name and version reported to clients. */
  readonly engine: EngineIdentity;
  /** The availability zone reported to clients. */
  readonly zone?: string;
  readonly limits: MemberLimits;
  /** False in standalone mode, in which this shard owns all slots and clients do not see them. */
  readonly clusterMode: boolean;
  /** async: a reply waits for its command and the lease, not for the commit (lifts W1, W2 and W10). */
  readonly durability: 'sync' | 'async';
  /** log: the primary's replies from the keyspace wait for a log entry. Requires sync durability. */
  readonly reads: 'lease' | 'log';
  readonly sessionLimits: SessionLimits;
  /** Returns the effective parameters by their Redis names. Those from the log override the process's own. */
  readonly parameters: (logged: Readonly<Record<string, string>>) => ReadonlyMap<string, string>;
  /**
   * `standDelayMs` is the election delay of a log member. A data member without its keyspace uses half; others use
   * none.
   */
  readonly raft: RaftOptions;
  /** The hash seed for hazards and the key index: any 64 bits. It need not match other members. */
  readonly hashSeed: readonly [number, number];
  readonly commands: CommandIndex;
  /** This shard's slots. */
  readonly ownership: Ownership;
  /** The slots of all shards, from gossip. */
  readonly map: SlotMap;
  /** If absent, only silence shows that a member is gone. */
  readonly linksDown?: () => LinksDown;
  readonly process: () => ProcessInfo;
  /** Returns cryptographically secure random bytes. */
  readonly randomBytes: (count: number) => Uint8Array;
  /** Blocks the thread. Present only with `enable-test-commands`, and enables the test forms of CONFIG and DEBUG. */
  readonly stall?: (durationMs: number) => void;
}

/** Information about the member's process, for INFO. */
export interface ProcessInfo {
  readonly processId: number;
  /** 40 hexadecimal digits, new with each start. */
  readonly runId: string;
  readonly operatingSystem: string;
  readonly executable: string;
  readonly clientHost: string;
  readonly clientPort: number;
  readonly clientTls: boolean;
  readonly io: InfoData['io'];
  readonly ioThreads: InfoData['ioThreads'];
  readonly peers: InfoData['peers'];
  /** The size of the transaction log on disk. */
  readonly logBytes: number;
  /** The time at which the process started, in seconds since the Unix epoch. */
  readonly startedSeconds: number;
  readonly uptimeSeconds: number;
  readonly residentBytes: number;
  readonly systemBytes: number;
  readonly cpu: InfoData['cpu'];
  readonly maxConnections: number;
  readonly connectionsReceived: number;
  readonly connectionsRefused: number;
}

export interface MemberPorts {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly snapshots: SnapshotFiles;
  readonly peers: Peers;
  readonly events: MemberEvents;
  readonly lua: LuaParts;
  readonly vectors: VectorPlatform;
  /** If absent, all values stay in memory. */
  readonly tier?: Omit<TierOptions, 'onProgress'> | undefined;
  /** If absent, every login token is refused. */
  readonly tokens?: TokenPort;
  readonly audit?: AuditPort;
  /** The heartbeat thread. If absent, only the Raft core sends heartbeats. */
  readonly heartbeat?: HeartbeatPort;
  /** If absent, only the primary serves clients in standalone mode. */
  readonly forwarder?: Forwarder;
  /** Reports that this member is from an earlier generation than its shard and must give up its memberId. */
  outdated?(): void;
  /** Asks the server to call {@link Member.turn} after it has read the input that has already arrived. */
  wake(): void;
  /** Asks the server to call {@link Member.react} as soon as the current call returns. */
  wakeAtOnce(): void;
  /** Asks the server to call {@link Member.turn} at this monotonic time, unless such a request is already pending. */
  wakeAt(timeMs: number): void;
}
