/** The interface through which commands access the member that runs them. `#node/shard` implements it. */
import type { SlotRange } from '#base/slot.ts';
import type { CaptureStatus } from '#protocol/capture/status.ts';
import type { AclLog } from '#protocol/acl/log.ts';
import type { UserTable } from '#protocol/acl/users.ts';
import type { Subscriber, Subscriptions } from '#engine/pubsub/subscriptions.ts';
import type { SearchService } from '#engine/search/distributed/service.ts';
import type { CommandIndex } from './command-index.ts';
import type { FunctionsPort } from './scripting/functions-port.ts';
import type { ScriptsPort } from './scripting/scripts-port.ts';
import type { HotKeys } from './server/hot-keys/tracker.ts';
import type { InfoCommandStatistics, InfoData } from './server/info-data.ts';
import type { ServerSettings } from './server/settings.ts';
import type { SlowCommands } from './server/slow-commands.ts';
import type { EngineIdentity } from './server/version.ts';
import type { SessionPort } from './session-port.ts';
import type { MemoryGate } from './memory-gate.ts';

/** Selects connections for CLIENT KILL and CLIENT LIST. An absent field matches every connection. */
export interface ClientFilter {
  readonly ids?: ReadonlySet<number>;
  readonly address?: string;
  readonly localAddress?: string;
  readonly userName?: string;
  readonly type?: 'normal' | 'master' | 'replica' | 'pubsub';
  readonly skipId?: number;
  readonly minAgeMs?: number;
}

/** A member of the cluster as CLUSTER SLOTS, SHARDS and NODES show it. */
export interface ClusterMember {
  /** 40 hexadecimal digits (Redis' node id). */
  readonly nodeId: string;
  readonly host: string;
  readonly ip: string;
  readonly port: number;
  readonly tls: boolean;
  readonly busPort: number;
  readonly role: 'master' | 'replica';
  readonly online: boolean;
  readonly replicationOffset: number;
}

export interface ClusterShard {
  /** Inclusive ranges, ascending. */
  readonly slots: readonly SlotRange[];
  readonly epoch: number;
  /** 40 hexadecimal digits, the same for all members (CLUSTER MYSHARDID). */
  readonly shardId: string;
  /** If false, the shard has no known primary, and the first member is only advertised as `master`. */
  readonly hasPrimary: boolean;
  /** The primary or advertised primary comes first, if there is one. Log members are never included. */
  readonly members: readonly ClusterMember[];
}

/** Operations that are available only if the member runs with `enable-test-commands`. */
export interface TestPort {
  /** If true, expired keys are deleted in the background. Otherwise they are deleted only on access. */
  activeExpire: boolean;
  /** Scripts may call DEBUG. */
  scriptsMayDebug: boolean;
  /** Applies changed settings to the member. */
  settingsChanged(): void;
  /** Blocks the command thread for this long, like a slow command. */
  sleep(durationMs: number): void;
  /** Resets the INFO counters to 0. */
  resetStatistics(): void;
  /**
   * Starts rebuilding the keyspace from the log, including everything executed so far. Other commands wait meanwhile.
   * Returns the batch number that the reply must wait for in order to be sent after the rebuild, or 0 if this member
   * cannot reload now.
   */
  reload(): number;
}

/** Publishes Pub/Sub messages and exposes the subscriptions. */
export interface PublisherPort {
  /** The subscriptions of this member's connections. */
  readonly subscriptions: Pick<Subscriptions<Subscriber>, 'count' | 'topic' | 'topics'>;
  /** Returns true if `count` more subscriptions, whose names total `nameBytes`, fit within the limit. */
  hasCapacity(count: number, nameBytes: number): boolean;
  /**
   * Publishes to the subscribers of a channel on all members, or to the subscribers of a shard channel on the members
   * of this shard. Returns the number of receiving subscriptions on this member.
   */
  publish(channel: Uint8Array, payload: Uint8Array, ofShard: boolean): number;
}

export interface NodePort {
  readonly settings: ServerSettings;
  readonly memory: MemoryGate;
  /** Null unless test commands are enabled. */
  readonly tests: TestPort | null;
  readonly commands: CommandIndex;
  /** The server name and version that HELLO, INFO and LOLWUT report. */
  readonly engine: EngineIdentity;
  /** The availability zone; '' if it is unknown. */
  readonly zone: string;
  /** False in standalone mode, in which clients see a single Redis without slots. */
  readonly clusterMode: boolean;
  readonly users: UserTable;
  readonly aclLog: AclLog;
  /** Statistics of the commands that have run on this member. */
  readonly statistics: InfoCommandStatistics;
  readonly publisher: PublisherPort;
  readonly scripts: ScriptsPort;
  readonly functions: FunctionsPort;
  readonly search: SearchService;
  captureStatus(): readonly CaptureStatus[];
  readonly role: 'master' | 'replica';
  /** Returns true if `command` reports the primary's role to this client, even on a replica. */
  reportsPrimary?(command: string, session: SessionPort): boolean;
  /** The slow log and latency events of this member. */
  readonly slowCommands: SlowCommands;
  readonly hotKeys: HotKeys;
  /** Returns this member's role, and the addresses of its primary or replicas for the clients of `listener`. */
  replication(listener: string): InfoData['replication'];
  /** The time of this member's last snapshot, or of its start if it has created none, in Unix seconds. */
  readonly lastSnapshotSeconds: number;
  /** Collects the data for INFO. This iterates over every connection. */
  infoData(): InfoData;
  /** Returns `count` cryptographically secure random bytes. */
  randomBytes(count: number): Uint8Array;
  /**
   * The INFO text of `sections` ('default', 'all', 'everything' or names), CRLF line ends, with the addresses that
   * `client` can use.
   */
  info(sections: readonly string[], client: Pick<SessionPort, 'listener' | 'localAddress'>): string;
  /** This node's 40-digit id. */
  readonly nodeId: string;
  readonly clusterState: 'ok' | 'fail';
  readonly currentEpoch: number;
  /** Returns all shards, with the endpoints of `listener`. This member is included once its shard is formed. */
  clusterShards(listener: string): readonly ClusterShard[];
  countKeysInSlot(slot: number): number;
  /** Returns true if this member's shard serves the slot, and therefore has all of its keys. */
  owns(slot: number): boolean;
  keysInSlot(slot: number, limit: number): readonly Uint8Array[];
  clients(filter: ClientFilter): readonly SessionPort[];
  /** Closes the connections that match; returns how many. */
  killClients(filter: ClientFilter): number;
  /** Ends the blocking command of connection `id`, if any, with an error or as if it had timed out. */
  unblockClient(id: number, withError: boolean): boolean;
  /** Delays writes for `durationMs`. If `reads` is true, delays all commands that access keys. */
  pauseClients(durationMs: number, reads: boolean): void;
  unpauseClients(): void;
  /** Returns true if this member has all effects up to batch `write` (0 for none) on disk. */
  holds(write: number): boolean;
  /**
   * Counts the connected replicas that have all effects up to batch `write` on disk, according to their acknowledgments
   * to this primary in the current term. For 0, counts all connected replicas.
   */
  replicasHolding(write: number): number;
  /**
   * The shard time, in milliseconds since the Unix epoch. It decides expiry (rule W8 in docs/internals/write-path.md).
   */
  readonly shardTimeMs: number;
}
