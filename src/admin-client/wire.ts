/**
 * What goes over a member's admin API (mTLS, port 9443, JSON). The node's half is `#node/admin`; the two
 * share no code, because the operator speaks to node versions N and N−1: fields that are new are
 * optional here, fields that are unknown are ignored.
 */

/** First and last slot, both included. */
export type SlotRange = readonly [number, number];

export interface DiskStatus {
  /** True when this disk ever belonged to a shard, whether or not the member knows it now. */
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
  /** Has a bootstrap record: belongs to a shard. */
  readonly formed: boolean;
  /** The record that its disk keeps. */
  readonly record?: BootstrapRecord | null;
  /** The member cannot open its data, and neither votes nor serves. A member of an earlier version exits instead. */
  readonly damage?: { readonly code: string; readonly message: string } | null;
  readonly disk: DiskStatus;
  readonly role: 'primary' | 'replica' | 'log' | 'unformed';
  /** It votes, has caught up and has room. Stricter than `/readyz`, which a primary passes with a full disk. */
  readonly ready: boolean;
  readonly term: number;
  /** memberId; empty when unknown. */
  readonly leader: string;
  readonly lease: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** Of the last entry; members of an earlier version do not say. */
  readonly lastTerm?: number;
  readonly configIndex: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** What a leader knows of every other member; empty on others. */
  readonly followers?: readonly FollowerStatus[];
  /** Ranges by their first and last slot: `"0-5460"`. */
  readonly slots: readonly string[];
  /** Revision of the users and parameters that the member has applied; 0 before the first. */
  readonly settingsRevision: number;
  /** Users of these settings that it leaves out, and why: an older node may not know a newer command. */
  readonly refusedUsers?: readonly { readonly name: string; readonly message: string }[];
  readonly quorum: boolean;
  readonly keys: number;
  /** Of these, how many are in other databases than 0. */
  readonly furtherKeys?: number;
  readonly memoryBytes: number;
  readonly maxmemoryBytes: number;
  /** Where clients are told to find the member; '' when they are not told of it. */
  readonly clientHost?: string;
  /** RFC 3339; '' without TLS. */
  readonly certificates?: { readonly clientNotAfter: string; readonly peerNotAfter: string };
  /** What an unformed member holds for its shard to begin with. */
  readonly seed?: HeldSeed | null;
  /** Slots that leave this shard or come to it, as its primary knows; members that cannot move any do not say. */
  readonly moves?: MovesStatus | null;
  readonly lastFailover?: {
    readonly cause: string;
    readonly refusedWriteMs: number;
    /** RFC 3339. */
    readonly time: string;
  };
}

export interface MovesStatus {
  /** Slots that the primary was told to give away, and has not yet. */
  readonly slotsToGo: number;
  /** The slice that is on its way. */
  readonly moving: {
    readonly slots: SlotRange;
    /** A shard. */
    readonly to: string;
    readonly keys: number;
    readonly bytes: number;
    readonly state: 'copying' | 'deciding';
  } | null;
  /** Slots that come from others. */
  readonly importing: number;
  readonly lastFailure: { readonly reason: string; readonly agoMs: number } | null;
}

/** PUT /v1/moves: all that a shard is to give away; in place of what it was told before. */
export interface MovesRequest {
  readonly to: readonly { readonly shard: string; readonly slots: readonly SlotRange[] }[];
}

/** GET /v1/slot-sizes: what the keys of each slot take. */
export interface SlotSizes {
  /** For each of the 16384 slots, in their order. */
  readonly bytes: readonly number[];
  /** What all keys take, by another count. */
  readonly memoryBytes: number;
}

export interface FollowerStatus {
  readonly memberId: string;
  /** The newest name that this memberId was heard under; '' when unknown. */
  readonly name: string;
  /** In touch, and all that the leader has was sent to it. */
  readonly caughtUp: boolean;
  /** Its disk was set back: it has not got what it acknowledged, and counts for nothing. */
  readonly lostLog: boolean;
}

export interface BootstrapVoter {
  readonly name: string;
  readonly memberId: string;
  readonly kind: 'data' | 'log';
  readonly host: string;
  readonly peerPort: number;
}

/** POST /v1/bootstrap: decides a shard's identity, once. */
export interface BootstrapRecord {
  readonly clusterId: string;
  readonly shard: string;
  /** RFC 3339. */
  readonly createdAt: string;
  readonly voters: readonly BootstrapVoter[];
  readonly slots: readonly SlotRange[];
  /**
   * What the shard begins with: a first voter takes this record only when it holds that very content. Absent: nothing.
   * Members of the first release do not know it.
   */
  readonly seed?: { readonly digest: string };
}

/** PUT /v1/peers: where members were last seen; hints only. */
export interface PeerHint {
  readonly name: string;
  readonly shard: string;
  readonly memberId?: string;
  readonly kind: 'data' | 'log';
  readonly host: string;
  /** The IP address at which it is now, while names may lead to where it was. */
  readonly address?: string;
  readonly peerPort: number;
  readonly clientPort: number;
  /** Where clients find the member; absent: at `host`. */
  readonly clientHost?: string;
}

export interface UserSetting {
  readonly name: string;
  readonly on: boolean;
  /** SHA-256 digests of passwords, lower-case hex. */
  readonly passwordSha256: readonly string[];
  readonly noPassword: boolean;
  readonly accessString: string;
  /** The User object that it was made from, for the operator alone; members ignore it. */
  readonly uid?: string;
}

/** PUT /v1/settings: becomes an entry of the shard's log. */
export interface Settings {
  readonly revision: number;
  readonly users: readonly UserSetting[];
  readonly parameters: Readonly<Record<string, string>>;
}

export interface SettingsResult {
  readonly revision: number;
  readonly index: number;
}

/** POST /v1/hand-over; stale when the member has moved on from either number. */
export interface HandOverRequest {
  readonly configIndex: number;
  readonly term: number;
  /** memberId; the member chooses when absent. */
  readonly target?: string;
}

export interface HandOverResult {
  readonly refusedWriteMs: number;
}

/** POST /v1/membership: one entry; stale when the leader has moved on from either number. */
export interface MembershipRequest {
  readonly change: 'add-learner' | 'promote' | 'remove';
  readonly memberId: string;
  readonly configIndex: number;
  readonly term: number;
}

/** POST /v1/set-aside: the member gives its memberId up and starts again with an empty disk. */
export interface SetAsideRequest {
  readonly memberId: string;
  readonly reason: 'removed' | 'lost-log' | 'damaged';
  readonly configIndex: number;
  readonly term: number;
}

/** POST /v1/recover: a majority of the shard is lost for good, and it is to go on with this member alone. */
export interface RecoverRequest {
  readonly clusterId: string;
  readonly shard: string;
  readonly memberId: string;
  /** The last entry of its log. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Milliseconds since the Unix epoch. Of two orders for different members the later counts. */
  readonly orderedMs: number;
  /** What the shard owns by what the others say: inclusive ranges, ascending and disjoint. */
  readonly slots: readonly (readonly [number, number])[];
}

/** GET /v1/digest: of the keyspace at a log index; equal indices have equal digests on every member. */
export interface KeyspaceDigest {
  readonly index: number;
  readonly digest: string;
}

/** GET /v1/snapshots: a file that is whole and durable. */
export interface SnapshotFile {
  /** The last log entry that it covers, and that entry's term. */
  readonly index: number;
  readonly term: number;
  readonly sizeBytes: number;
}

/** A snapshot file that a shard is to begin with, checked and durable. */
export interface Seed {
  /** Of the content; equal contents have equal digests. */
  readonly digest: string;
  readonly records: number;
}

export interface HeldSeed extends Seed {
  /** memberIds that it is for: the first voters of the shard. */
  readonly voters: readonly string[];
}

/** POST /v1/seed, while it is being checked. */
export interface SeedCheck {
  readonly checkedBytes: number;
}
