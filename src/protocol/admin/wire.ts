/**
 * Request and response types of a member's admin API (mTLS, port 9443, JSON). The operator must work with the members
 * of the previous release, so a new field is optional here, and both sides ignore unknown fields.
 */
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import type { CaptureStatus } from '#protocol/capture/status.ts';
import type { SlotRange } from '#base/slot.ts';
import type { TokenTrust } from '#protocol/acl/login.ts';

export type { TokenTrust };

export interface DiskStatus {
  /** True if this disk ever belonged to a shard, even if the member has no bootstrap record now. */
  readonly everFormed: boolean;
  readonly healthy: boolean;
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** GET /v1/status */
export interface MemberStatus {
  readonly member: string;
  readonly memberId: string;
  readonly clusterId: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
  readonly version: string;
  /** The highest `engineVersion` that the member accepts. Only the operator of 0.3.0 reads it. */
  readonly newestEngineVersion: string;
  /** True if the member has a bootstrap record and so belongs to a shard. */
  readonly formed: boolean;
  /** The bootstrap record stored on the member's disk. */
  readonly record: BootstrapRecord | null;
  /** The member cannot open its data, and neither votes nor serves. */
  readonly damage: { readonly code: string; readonly message: string } | null;
  readonly disk: DiskStatus;
  readonly role: 'primary' | 'replica' | 'log' | 'unformed';
  /**
   * The member votes, has caught up and has free disk space. Stricter than `/readyz`, which a primary passes with a
   * full disk.
   */
  readonly ready: boolean;
  readonly term: number;
  /** memberId; empty when unknown. */
  readonly leader: string;
  readonly lease: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** Term of the last entry. */
  readonly lastTerm: number;
  readonly configIndex: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** The leader's view of every other member; empty on followers. */
  readonly followers: readonly FollowerStatus[];
  /** Ranges by their first and last slot: `"0-5460"`. */
  readonly slots: readonly string[];
  /** Revision of the users and parameters that the member has applied; 0 before the first. */
  readonly settingsRevision: number;
  /** The applied settings have `tokenTrust`. Only the operator of 0.3.0 reads it. */
  readonly hasTokenTrust: boolean;
  /** The change captures in the applied settings. */
  readonly captures: readonly CaptureStatus[];
  /** The member runs with `durability: async`, and therefore captures no changes. */
  readonly isAsync: boolean;
  /** Always true. Without it, the operator of 0.3.0 stops archiving. */
  readonly hasFeed: boolean;
  /** In bytes. */
  readonly addressUnit: number;
  /** Present once the member has received a signal to stop. */
  readonly isStopping?: boolean;
  /** Epoch 0 on a log member. */
  readonly following: { readonly epoch: number; readonly isFollowing: boolean };
  /** Users in the settings that the member skipped, with the reason. An older node may not know a newer command. */
  readonly refusedUsers: readonly { readonly name: string; readonly message: string }[];
  /** How far the member's wall clock is ahead of the shard time; negative if behind. Version 0.3.0 omits it. */
  readonly clockSkewMs?: number;
  readonly quorum: boolean;
  readonly keys: number;
  /** The number of these keys that are in databases other than 0. */
  readonly furtherKeys: number;
  readonly memoryBytes: number;
  /** The part of `maxmemory` that a primary's change captures reserve beyond {@link memoryBytes}, now or once promoted. */
  readonly reservedBytes: number;
  /** Search indexes are being built, as after a restart, so {@link memoryBytes} will still grow. */
  readonly isBuildingIndexes: boolean;
  /** The part of {@link memoryBytes} that search indexes take. */
  readonly searchIndexBytes: number;
  readonly maxmemoryBytes: number;
  /** The applied `maxmemory-policy`. */
  readonly maxmemoryPolicy: string;
  /** The limit on the data in memory, after the tier's buffers; 0 without data tiering. */
  readonly maxResidentBytes: number;
  /** The memory that cannot spill; 0 without data tiering. Until spills have measured it, all resident data counts. */
  readonly ineligibleBytes: number;
  /** The same, but 0 until spills have measured it. */
  readonly measuredIneligibleBytes: number;
  /** The host name advertised to clients; '' if the member is not advertised. */
  readonly clientHost: string;
  readonly external: ExternalStatus;
  /** RFC 3339; '' without TLS. */
  readonly certificates: { readonly clientNotAfter: string; readonly peerNotAfter: string };
  /** The fingerprints of the encryption keys that the member needs to start from its files; empty without encryption. */
  readonly neededKeys: readonly string[];
  /** The initial snapshot that an unformed member holds for its shard. */
  readonly seed: HeldInitialSnapshot | null;
  /** Slot migrations from or to this shard, as its primary reports them. */
  readonly moves: MigrationStatus | null;
  /** The shard owns no slots and accepts none again. */
  readonly retired: boolean;
  readonly lastFailover?: {
    readonly cause: string;
    readonly refusedWriteMs: number;
    /** RFC 3339. */
    readonly time: string;
  };
}

export interface MigrationStatus {
  /** The number of slots that the primary was asked to migrate and still owns. */
  readonly slotsToGo: number;
  /** The slice that is being migrated. */
  readonly moving: {
    readonly slots: SlotRange;
    /** Name of the target shard. */
    readonly to: string;
    readonly keys: number;
    readonly bytes: number;
    readonly state: 'copying' | 'deciding';
  } | null;
  /** The number of slots being imported from other shards. */
  readonly importing: number;
  /** Null again once a slice has migrated. */
  readonly lastFailure: { readonly reason: string; readonly agoMs: number } | null;
}

/** PUT /v1/moves: all slots that a shard must migrate to other shards. Replaces the previous goal. */
export interface MigrationRequest {
  readonly to: readonly MigrationGoal[];
}

/** The slots that a shard must migrate to one target shard. */
export interface MigrationGoal {
  readonly shard: string;
  readonly slots: readonly SlotRange[];
  /** True if shards are being removed. The target then keeps some memory free, and evicts no keys for the slots. */
  readonly isScaleIn?: boolean;
}

/** GET /v1/slot-sizes: the memory usage of each slot's keys and their index entries. */
export interface SlotSizes {
  /** Bytes for each of the 16384 slots, in slot order. */
  readonly bytes: readonly number[];
  /** Memory usage of all keys, measured independently of `bytes`. */
  readonly memoryBytes: number;
}

export interface FollowerStatus {
  readonly memberId: string;
  /** The most recent name seen for this memberId; '' if unknown. */
  readonly name: string;
  /** The follower is reachable, and the leader has sent it the whole log. */
  readonly caughtUp: boolean;
  /** The follower's disk was rolled back. It lacks entries that it acknowledged and counts toward no majority. */
  readonly lostLog: boolean;
}

export interface BootstrapVoter {
  readonly name: string;
  readonly memberId: string;
  readonly kind: 'data' | 'log';
  readonly host: string;
  readonly peerPort: number;
}

/** POST /v1/bootstrap: defines a shard's identity, once. */
export interface BootstrapRecord {
  readonly clusterId: string;
  readonly shard: string;
  /** RFC 3339. */
  readonly createdAt: string;
  readonly voters: readonly BootstrapVoter[];
  readonly slots: readonly SlotRange[];
  /**
   * The shard's initial snapshot. A first voter accepts this record only if it holds a snapshot with this digest. If
   * absent, the shard starts empty.
   */
  readonly seed?: { readonly digest: string };
}

/** PUT /v1/peers: the last known address of a member. It is only a hint. */
export interface PeerHint {
  readonly name: string;
  readonly shard: string;
  readonly memberId?: string;
  readonly kind: 'data' | 'log';
  readonly host: string;
  /** The member's current IP address. DNS may still return the previous one. */
  readonly address?: string;
  readonly peerPort: number;
  readonly clientPort: number;
  /** The host name advertised to clients; defaults to `host`. */
  readonly clientHost?: string;
  readonly external?: ExternalHint;
}

/** The address at which clients outside Kubernetes reach a member. */
export interface ExternalAddress {
  readonly host: string;
  readonly port: number;
}

/** Asks a data member to serve clients outside Kubernetes. */
export interface ExternalHint {
  /** The port that the member opens for them. */
  readonly listenPort: number;
  /** The host names and IP addresses that the member checks its certificate for. */
  readonly names: readonly string[];
  /** The address to advertise to them; absent while the member has none. */
  readonly address?: ExternalAddress;
}

export interface ExternalStatus {
  /** The open port; 0 if there is none. */
  readonly listenPort: number;
  /** Why the port could not be opened, or ''. */
  readonly error: string;
  /** The names of the hint for which the loaded certificate is valid. */
  readonly certifiedNames: readonly string[];
  /** The address that the shard's primary advertises for this member. */
  readonly address: ExternalAddress | null;
}

export interface UserSetting {
  readonly name: string;
  readonly on: boolean;
  /** SHA-256 digests of passwords, lower-case hex. */
  readonly passwordSha256: readonly string[];
  /** The origin of each digest, such as `Secret/key`. Only the control plane reads it. */
  readonly passwordSources?: readonly string[];
  readonly noPassword: boolean;
  readonly accessString: string;
  /** The `sub` claims of the tokens that log in as this user. Absent for a user without token login. */
  readonly tokenSubjects?: readonly string[];
  /** UID of the source User object. If it changes, members close the user's connections. */
  readonly uid?: string;
}

/** PUT /v1/settings: becomes an entry of the shard's log. */
export interface Settings {
  readonly revision: number;
  readonly users: readonly UserSetting[];
  readonly parameters: Readonly<Record<string, string>>;
  /** The last existing ACL that the users came from. Only the control plane reads it. */
  readonly aclName?: string;
  /** Absent if no user has token login. */
  readonly tokenTrust?: TokenTrust;
  /** Absent if the cluster has no change capture. */
  readonly captures?: readonly CaptureDefinition[];
}

export interface SettingsResult {
  readonly revision: number;
  readonly index: number;
}

/** POST /v1/hand-over: requests a switchover. Rejected as stale if the member's `configIndex` or `term` has changed. */
export interface SwitchoverRequest {
  readonly configIndex: number;
  readonly term: number;
  /** memberId of the new primary. If absent, the member chooses one. */
  readonly target?: string;
}

export interface SwitchoverResult {
  readonly refusedWriteMs: number;
}

/**
 * POST /v1/membership: one membership change. Rejected as stale if the leader's `configIndex` or `term` has changed.
 */
export interface MembershipRequest {
  readonly change: 'add-learner' | 'promote' | 'remove';
  readonly memberId: string;
  readonly configIndex: number;
  readonly term: number;
}

/** POST /v1/set-aside: the member archives its data, gives up its memberId and restarts with an empty disk. */
export interface ArchiveDataRequest {
  readonly memberId: string;
  readonly reason: 'removed' | 'lost-log' | 'damaged';
  readonly configIndex: number;
  readonly term: number;
}

/** POST /v1/recover: forces a shard that has permanently lost its majority to continue with this member alone. */
export interface RecoverRequest {
  readonly clusterId: string;
  readonly shard: string;
  readonly memberId: string;
  /** Index of the last entry in the member's log. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Milliseconds since the Unix epoch. If two requests name different members, the later one wins. */
  readonly orderedMs: number;
  /** The slots that the shard owns according to the other shards: inclusive ranges, ascending and disjoint. */
  readonly slots: readonly SlotRange[];
}

/** GET /v1/digest: the keyspace digest at a log index. All members have the same digest at the same index. */
export interface KeyspaceDigest {
  readonly index: number;
  readonly digest: string;
}

/** GET /v1/snapshots. */
export interface SnapshotList {
  /** Ascending by index. */
  readonly files: readonly SnapshotFile[];
  /** The file that the member is creating, with its size so far. It may still be discarded. */
  readonly running?: SnapshotFile;
}

/** A snapshot file. */
export interface SnapshotFile {
  /** Index of the last log entry that the file covers. `term` is that entry's term. */
  readonly index: number;
  readonly term: number;
  readonly sizeBytes: number;
}

/** A shard's initial snapshot, verified and durable. */
export interface InitialSnapshot {
  /** Digest of the content. Equal contents have equal digests. */
  readonly digest: string;
  readonly records: number;
}

export interface HeldInitialSnapshot extends InitialSnapshot {
  /** memberIds of the shard's first voters, as named in the snapshot. */
  readonly voters: readonly string[];
}

/** Response to POST /v1/seed while the initial snapshot is being verified. */
export interface InitialSnapshotCheck {
  readonly checkedBytes: number;
}
