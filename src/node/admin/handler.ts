/**
 * Declares the admin API of a member: its request and response types, and the handler interface that implements them.
 * `admin.ts` serves it over mTLS HTTP and validates each body before it calls the handler.
 *
 * A refusal is a return value with an HTTP status: 400 for an invalid request, 404 for a missing object, 409 for a
 * conflict with the member's current state, and 503 for a request that can be retried later.
 */
import type { TokenTrust } from '#protocol/acl/login.ts';
import type { DemoteRequest, PromoteRequest, StopRequest } from '#storage/following/state.ts';
import type { MigrationStatus } from '#node/shard/slots/migration.ts';

/** The response of GET /v1/status. Continuously changing numbers are in the metrics instead. */
export interface MemberStatus {
  readonly member: string;
  /** 16 lower-case hexadecimal digits. */
  readonly memberId: string;
  /** '' before bootstrap, unless the member's data is damaged and its certificate names the cluster. */
  readonly clusterId: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
  /** The version of the node program. */
  readonly version: string;
  /** This disk belongs to a shard. */
  readonly formed: boolean;
  /** The shard's bootstrap record, which the disk keeps permanently; null before bootstrap. */
  readonly record: BootstrapRecord | null;
  /** Set if the member cannot open its data. It neither votes nor serves until a request archives the data. */
  readonly damage: { readonly code: string; readonly message: string } | null;
  readonly disk: {
    /** This disk belonged to a shard at some time, even if its log was archived since. */
    readonly everFormed: boolean;
    readonly healthy: boolean;
    readonly freeBytes: number;
    readonly totalBytes: number;
  };
  readonly role: 'primary' | 'replica' | 'log' | 'unformed';
  /**
   * The member votes, has caught up and has free disk space. Unlike this, `/readyz` passes on a primary with a full
   * disk.
   */
  readonly ready: boolean;
  readonly term: number;
  /** memberId of the known leader, or ''. */
  readonly leader: string;
  readonly lease: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** The term of the entry at {@link lastIndex}; 0 if there is none. */
  readonly lastTerm: number;
  readonly configIndex: number;
  /** memberIds. */
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** On the leader, the state of every other voter and learner. Empty on other members. */
  readonly followers: readonly FollowerStatus[];
  /** Slot ranges, such as `0-5460`. */
  readonly slots: readonly string[];
  readonly settingsRevision: number;
  /** The applied settings have `tokenTrust`. A member without token login omits this field and drops `tokenTrust`. */
  readonly hasTokenTrust?: boolean;
  /** The member serves the change feed. Earlier versions omit this field. */
  readonly hasFeed?: boolean;
  /** Present once the member has received a signal to stop. */
  readonly isStopping?: boolean;
  /** Epoch 0 on a log member. Earlier versions omit this field. */
  readonly following?: { readonly epoch: number; readonly isFollowing: boolean };
  /** The users in the applied settings that the member ignores, with the reason for each. */
  readonly refusedUsers: readonly { readonly name: string; readonly message: string }[];
  /** A majority of the voters was reachable within the last election timeout. */
  readonly quorum: boolean;
  readonly keys: number;
  /** How many of {@link keys} are in databases other than 0. */
  readonly furtherKeys: number;
  readonly memoryBytes: number;
  /** Search indexes are being built, as after a restart, so {@link memoryBytes} will still grow. */
  readonly isBuildingIndexes: boolean;
  readonly maxmemoryBytes: number;
  /** The host that is advertised to clients for this member; '' if the member is not advertised. */
  readonly clientHost: string;
  readonly external: ExternalStatus;
  /** RFC 3339 times; '' without TLS. */
  readonly certificates: { readonly clientNotAfter: string; readonly peerNotAfter: string };
  /** On the primary, the slot migrations to and from this shard. Null on other members. */
  readonly moves: MigrationStatus | null;
  /** The shard no longer accepts slots. */
  readonly retired: boolean;
  /** The stored initial snapshot; null if there is none or the member already belongs to a shard. */
  readonly seed: HeldInitialSnapshot | null;
  readonly lastFailover?: {
    readonly cause: string;
    readonly refusedWriteMs: number;
    readonly time: string;
  };
}

export interface FollowerStatus {
  readonly memberId: string;
  /** The last known name of this memberId; '' if it is unknown. */
  readonly name: string;
  /** The follower is reachable, and the leader has sent it every entry. */
  readonly caughtUp: boolean;
  /**
   * The follower lost entries that it had acknowledged, because its disk was rolled back. It counts toward no majority.
   */
  readonly lostLog: boolean;
}

export interface BootstrapVoter {
  readonly name: string;
  readonly memberId: string;
  readonly kind: 'data' | 'log';
  readonly host: string;
  readonly peerPort: number;
}

/** The body of POST /v1/bootstrap: the immutable definition of a new shard. */
export interface BootstrapRecord {
  readonly clusterId: string;
  readonly shard: string;
  /** RFC 3339. */
  readonly createdAt: string;
  /** An odd number, at least 1. */
  readonly voters: readonly BootstrapVoter[];
  /** Inclusive ranges, ascending and disjoint; empty for a shard that gets its slots by migration. */
  readonly slots: readonly (readonly [number, number])[];
  /** The initial snapshot of the shard. If it is absent, the shard starts empty. */
  readonly seed?: { readonly digest: string };
}

/** One item of PUT /v1/peers: the address of a member. It is only a hint. */
export interface PeerHint {
  readonly name: string;
  readonly shard: string;
  /** Absent until the member has reported it. */
  readonly memberId?: string;
  readonly kind: 'data' | 'log';
  readonly host: string;
  /** The member's current IP address. DNS may still resolve to its previous address. */
  readonly address?: string;
  readonly peerPort: number;
  readonly clientPort: number;
  /** The host that clients use for the member. Defaults to `host`. */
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

export interface UserSettings {
  readonly name: string;
  readonly on: boolean;
  /** 64 lower-case hexadecimal digits each, at most two. */
  readonly passwordSha256: readonly string[];
  readonly noPassword: boolean;
  readonly accessString: string;
  /** The `sub` claims of the tokens that log in as this user, which then has no password. */
  readonly tokenSubjects?: readonly string[];
  /** Distinguishes this user from a deleted one with the same name. */
  readonly uid?: string;
}

/** PUT /v1/settings: users and parameters of the shard; replaces those of a lower revision. */
export interface SettingsRequest {
  readonly revision: number;
  readonly users: readonly UserSettings[];
  readonly parameters: Readonly<Record<string, string>>;
  readonly tokenTrust?: TokenTrust;
}

/** The body of POST /v1/hand-over, which starts a switchover. Refused if `configIndex` or `term` is stale. */
export interface SwitchoverRequest {
  readonly configIndex: number;
  readonly term: number;
  /** The memberId of the new primary. Defaults to the most up-to-date voter. */
  readonly target?: string;
}

/**
 * The body of POST /v1/membership, which adds, promotes or removes one member. `configIndex` and `term` identify the
 * state that the change was planned from. The response is sent when the change is committed. It is refused with the
 * reasons of Raft, or with `StaleTerm`.
 */
export interface MembershipRequest {
  readonly change: 'add-learner' | 'promote' | 'remove';
  readonly memberId: string;
  readonly configIndex: number;
  readonly term: number;
}

/**
 * The body of POST /v1/set-aside, which makes this member archive its data, give up its memberId and restart with an
 * empty disk. The reasons are:
 * - `removed`: the committed configuration at `configIndex` no longer includes the member. A leader stops replicating
 *   to a member that it removes, so the member cannot learn this from its own log.
 * - `lost-log`: see {@link FollowerStatus.lostLog}.
 * - `damaged`: see {@link MemberStatus.damage}.
 */
export interface ArchiveDataRequest {
  readonly memberId: string;
  readonly reason: 'removed' | 'lost-log' | 'damaged';
  readonly configIndex: number;
  readonly term: number;
}

/**
 * The body of POST /v1/recover, with which an administrator forces a shard that permanently lost its majority to
 * continue with this member. It names the member's last log entry. The response is sent when the member is the leader.
 */
export interface RecoverRequest {
  readonly clusterId: string;
  readonly shard: string;
  readonly memberId: string;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Milliseconds since the Unix epoch. If two requests name different members, the later request wins. */
  readonly orderedMs: number;
  /** The shard's slots according to the other shards: inclusive ranges, ascending and disjoint. */
  readonly slots: readonly (readonly [number, number])[];
}

/**
 * The body of PUT /v1/moves: the slots to migrate to each target shard, to the extent that this shard owns them. It
 * replaces the previous request. It does not survive a failover, so the operator repeats it on every reconcile. It does
 * not stop a migration in progress.
 */
export interface MigrationRequest {
  readonly to: readonly {
    readonly shard: string;
    /** Inclusive ranges, ascending and disjoint. */
    readonly slots: readonly (readonly [number, number])[];
  }[];
}

/** A complete, durable snapshot file. */
export interface SnapshotFile {
  /** The last log entry that it covers, and that entry's term. */
  readonly index: number;
  readonly term: number;
  readonly sizeBytes: number;
}

/** The query of GET /v1/log. */
export interface LogRequest {
  /** The index of the entry that the page follows. */
  readonly after: number | 'last';
  /** The size limit of the entries. 0 requests none. */
  readonly bytes: number;
}

/** A chunk of a file, streamed from disk. */
export interface Piece {
  readonly sizeBytes: number;
  readonly octets: AsyncIterable<Uint8Array>;
}

/** Describes the content of a shard's initial snapshot. */
export interface InitialSnapshot {
  readonly digest: string;
  readonly records: number;
}

export interface HeldInitialSnapshot extends InitialSnapshot {
  /** The memberIds of the voters that the snapshot was created for. */
  readonly voters: readonly string[];
}

/** The progress of verifying an initial snapshot that is not durable yet. */
export interface InitialSnapshotCheck {
  readonly checkedBytes: number;
}

export interface Refusal {
  readonly status: 400 | 404 | 409 | 413 | 503;
  /** A stable CamelCase code, such as `NotPrimary` or `StaleConfig`. */
  readonly error: string;
  readonly message: string;
  /** More fields of the JSON answer, such as `primary`. */
  readonly details?: Readonly<Record<string, string | number>>;
}

export type Answer<T> = { readonly ok: T } | { readonly refusal: Refusal };

/** The response of GET /v1/slot-sizes: the memory that the keys of each slot use. */
export interface SlotSizes {
  /** One value for each of the 16384 slots, in slot order. */
  readonly bytes: readonly number[];
  /** The memory of all keys as counted for `maxmemory`. Its difference from the sum of `bytes` shows their accuracy. */
  readonly memoryBytes: number;
}

/** The slot sizes are still being measured; the caller must poll again. */
export interface SlotSizesProgress {
  readonly measuredPercentage: number;
}

/** A request under /v1/following. */
export type FollowingRequest =
  | { readonly kind: 'state' }
  | { readonly kind: 'digest' }
  | { readonly kind: 'unit'; readonly octets: Uint8Array }
  | ({ readonly kind: 'stop' } & StopRequest)
  | ({ readonly kind: 'demote' } & DemoteRequest)
  | ({ readonly kind: 'promote' } & PromoteRequest);

/** Implemented by the shard; called on the command thread. A rejected promise is answered as 500. */
export interface AdminHandler {
  /** The size limit of a replicated unit. */
  readonly maxUnitBytes: number;
  status(): MemberStatus;
  following(request: FollowingRequest): Promise<Answer<object>>;
  bootstrap(record: BootstrapRecord): Promise<Answer<Record<string, never>>>;
  /** Makes an unformed member join the shard of `record`. The record must not list the member as a voter. */
  join(record: BootstrapRecord): Promise<Answer<Record<string, never>>>;
  changeMembership(request: MembershipRequest): Promise<Answer<{ readonly index: number }>>;
  archiveData(request: ArchiveDataRequest): Promise<Answer<Record<string, never>>>;
  recover(request: RecoverRequest): Promise<Answer<Record<string, never>>>;
  putMigrations(request: MigrationRequest): Promise<Answer<Record<string, never>>>;
  /** Retires a shard that has no slots: it stops accepting slots, and the other shards learn that it is gone. */
  retire(): Promise<Answer<Record<string, never>>>;
  /** The caller polls until the answer contains the sizes. */
  slotSizes(): Promise<Answer<SlotSizes | SlotSizesProgress>>;
  putPeers(peers: readonly PeerHint[]): Promise<Answer<Record<string, never>>>;
  putSettings(
    settings: SettingsRequest,
  ): Promise<Answer<{ readonly revision: number; readonly index: number }>>;
  switchover(request: SwitchoverRequest): Promise<Answer<{ readonly refusedWriteMs: number }>>;
  digest(): Promise<Answer<{ readonly index: number; readonly digest: string }>>;
  /** Requests a snapshot. A file that covers `index` contains every write that was acknowledged before the call. */
  checkpoint(): Promise<Answer<{ readonly index: number }>>;
  /** @param awaitedIndex the caller waits for a file that covers this index; 0 if it does not wait. */
  snapshots(awaitedIndex: number): Promise<Answer<{ readonly files: readonly SnapshotFile[] }>>;
  snapshotPiece(index: number, offset: number, maxBytes: number): Promise<Answer<Piece>>;
  /** Returns a page of the change feed (`#storage/feed/page.ts`). */
  readLog(request: LogRequest): Promise<Answer<Piece>>;
  /** Stores the next chunk of the initial snapshot. Offset 0 restarts the upload. */
  putInitialSnapshot(offset: number, octets: Uint8Array): Promise<Answer<Record<string, never>>>;
  /** Completes the upload. The caller polls until the answer describes the stored snapshot. */
  finishInitialSnapshot(sizeBytes: number): Promise<Answer<InitialSnapshot | InitialSnapshotCheck>>;
}
