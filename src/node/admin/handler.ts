/**
 * The admin API as the node's other half sees it: what the operator may ask of one member. `admin.ts`
 * carries it over mTLS HTTP and has checked every body's form before it calls.
 *
 * Refusals are values with the HTTP status that they travel under: 400 the request can never be right,
 * 404 there is no such thing, 409 it does not fit the member's present state, 503 try again later.
 */
import type { MovesStatus } from '#node/shard/slots/migration.ts';

/** GET /v1/status. Numbers that change all the time are in metrics, not here. */
export interface MemberStatus {
  readonly member: string;
  /** 16 lower-case hexadecimal digits. */
  readonly memberId: string;
  /** '' before bootstrap when the certificate names none either. */
  readonly clusterId: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
  /** Version of the node's program. */
  readonly version: string;
  /** This disk belongs to a shard. */
  readonly formed: boolean;
  /** What it keeps of that for life; null before. */
  readonly record: BootstrapRecord | null;
  /** The member cannot open its data. It neither votes nor serves until it is told to set the data aside. */
  readonly damage: { readonly code: string; readonly message: string } | null;
  readonly disk: {
    /** This disk has ever belonged to a shard, even if its log was set aside since. */
    readonly everFormed: boolean;
    readonly healthy: boolean;
    readonly freeBytes: number;
    readonly totalBytes: number;
  };
  readonly role: 'primary' | 'replica' | 'log' | 'unformed';
  /** It votes, has caught up and has room. Stricter than `/readyz`, which a primary passes with a full disk. */
  readonly ready: boolean;
  readonly term: number;
  /** memberId of the known leader, or ''. */
  readonly leader: string;
  readonly lease: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** Of the entry {@link lastIndex}; 0 when there is none. */
  readonly lastTerm: number;
  readonly configIndex: number;
  /** memberIds. */
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** What a leader knows of every other voter and learner; empty on others. */
  readonly followers: readonly FollowerStatus[];
  /** `0-5460` each. */
  readonly slots: readonly string[];
  readonly settingsRevision: number;
  /** Users of these settings that are left out, and why. */
  readonly refusedUsers: readonly { readonly name: string; readonly message: string }[];
  /** A majority of voters has been heard from within an election timeout. */
  readonly quorum: boolean;
  readonly keys: number;
  /** Of these, how many are in other databases than 0. */
  readonly furtherKeys: number;
  readonly memoryBytes: number;
  readonly maxmemoryBytes: number;
  /** Where clients are told to find this member; '' when they are not told of it. */
  readonly clientHost: string;
  /** RFC 3339 times; '' without TLS. */
  readonly certificates: { readonly clientNotAfter: string; readonly peerNotAfter: string };
  /** Slots that move between this shard and others, as its primary knows; null elsewhere. */
  readonly moves: MovesStatus | null;
  /** The shard takes no slots any more. */
  readonly retired: boolean;
  /** What its shard is to begin with; null when it holds nothing, and once it belongs to a shard. */
  readonly seed: HeldSeed | null;
  readonly lastFailover?: {
    readonly cause: string;
    readonly refusedWriteMs: number;
    readonly time: string;
  };
}

export interface FollowerStatus {
  readonly memberId: string;
  /** The newest name that this memberId was heard under; '' when unknown. */
  readonly name: string;
  /** In touch, and all that the leader has was sent to it. */
  readonly caughtUp: boolean;
  /** It has not got what it acknowledged before: its disk was set back, and it counts for nothing. */
  readonly lostLog: boolean;
}

export interface BootstrapVoter {
  readonly name: string;
  readonly memberId: string;
  readonly kind: 'data' | 'log';
  readonly host: string;
  readonly peerPort: number;
}

/** POST /v1/bootstrap: what a new shard is, fixed for ever. */
export interface BootstrapRecord {
  readonly clusterId: string;
  readonly shard: string;
  /** RFC 3339. */
  readonly createdAt: string;
  /** An odd number, at least 1. */
  readonly voters: readonly BootstrapVoter[];
  /** Inclusive ranges, ascending and disjoint; empty for a shard that gets its slots by migration. */
  readonly slots: readonly (readonly [number, number])[];
  /** What the shard begins with; absent: with nothing. */
  readonly seed?: { readonly digest: string };
}

/** One line of PUT /v1/peers: where a member can be found. Only a hint. */
export interface PeerHint {
  readonly name: string;
  readonly shard: string;
  /** Absent until the member has told it. */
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

export interface UserSettings {
  readonly name: string;
  readonly on: boolean;
  /** 64 lower-case hexadecimal digits each, at most two. */
  readonly passwordSha256: readonly string[];
  readonly noPassword: boolean;
  readonly accessString: string;
}

/** PUT /v1/settings: users and parameters of the shard; replaces those of a lower revision. */
export interface SettingsRequest {
  readonly revision: number;
  readonly users: readonly UserSettings[];
  readonly parameters: Readonly<Record<string, string>>;
}

/** POST /v1/hand-over: refused when `configIndex` or `term` is no longer the member's. */
export interface HandOverRequest {
  readonly configIndex: number;
  readonly term: number;
  /** memberId; absent: the voter that is furthest. */
  readonly target?: string;
}

/**
 * POST /v1/membership: one member in, up or out, planned from this configuration and term; answered when it is
 * committed. Refused as Raft says, `StaleTerm` besides.
 */
export interface MembershipRequest {
  readonly change: 'add-learner' | 'promote' | 'remove';
  readonly memberId: string;
  readonly configIndex: number;
  readonly term: number;
}

/**
 * POST /v1/set-aside: this member is to give its memberId up and start again with an empty disk. `removed`: the
 * committed configuration at `configIndex` names it no more. A leader stops sending to whom it removes, so a
 * member cannot read that in its own log. `lost-log`: see {@link FollowerStatus.lostLog}. `damaged`: see
 * {@link MemberStatus.damage}.
 */
export interface SetAsideRequest {
  readonly memberId: string;
  readonly reason: 'removed' | 'lost-log' | 'damaged';
  readonly configIndex: number;
  readonly term: number;
}

/**
 * POST /v1/recover: a person says that a majority of the shard is lost for good, and that it is to go on with this
 * member. Names the last entry of its log; answered when it leads.
 */
export interface RecoverRequest {
  readonly clusterId: string;
  readonly shard: string;
  readonly memberId: string;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Milliseconds since the Unix epoch. Of two orders for different members the later counts. */
  readonly orderedMs: number;
  /** What the shard owns by what the others say: inclusive ranges, ascending and disjoint. */
  readonly slots: readonly (readonly [number, number])[];
}

/**
 * PUT /v1/moves: as far as this shard owns these slots they are to go to those shards. Takes the place of what was
 * asked for before, and is forgotten with the primary: to be asked again at every look. What is on its way is not
 * stopped.
 */
export interface MovesRequest {
  readonly to: readonly {
    readonly shard: string;
    /** Inclusive ranges, ascending and disjoint. */
    readonly slots: readonly (readonly [number, number])[];
  }[];
}

/** A snapshot file that is whole and durable. */
export interface SnapshotFile {
  /** The last log entry that it covers, and that entry's term. */
  readonly index: number;
  readonly term: number;
  readonly sizeBytes: number;
}

/** A part of a file, as it comes from the disk. */
export interface Piece {
  readonly sizeBytes: number;
  readonly octets: AsyncIterable<Uint8Array>;
}

/** The content of a snapshot file that a shard is to begin with. */
export interface Seed {
  readonly digest: string;
  readonly records: number;
}

export interface HeldSeed extends Seed {
  /** memberIds that it is for. */
  readonly voters: readonly string[];
}

/** It is not durable yet. */
export interface SeedCheck {
  readonly checkedBytes: number;
}

export interface Refusal {
  readonly status: 400 | 404 | 409 | 503;
  /** A stable word in CamelCase: `NotPrimary`, `StaleConfig`. */
  readonly error: string;
  readonly message: string;
  /** More fields of the JSON answer, such as `primary`. */
  readonly details?: Readonly<Record<string, string | number>>;
}

export type Answer<T> = { readonly ok: T } | { readonly refusal: Refusal };

/** GET /v1/slot-sizes: what the keys of each slot take. */
export interface SlotSizes {
  /** For each of the 16384 slots, in their order. */
  readonly bytes: readonly number[];
  /** What all keys take by the count that `maxmemory` goes by: how far the sum is off tells how good they are. */
  readonly memoryBytes: number;
}

/** They are being looked at: to be asked again. */
export interface SlotSizesProgress {
  readonly measuredPercentage: number;
}

/** Implemented by the shard; called on the command thread. A rejected promise is answered as 500. */
export interface AdminHandler {
  status(): MemberStatus;
  bootstrap(record: BootstrapRecord): Promise<Answer<Record<string, never>>>;
  /** A disk that belongs to no shard joins the one of this record, which does not name it. */
  join(record: BootstrapRecord): Promise<Answer<Record<string, never>>>;
  changeMembership(request: MembershipRequest): Promise<Answer<{ readonly index: number }>>;
  setAside(request: SetAsideRequest): Promise<Answer<Record<string, never>>>;
  recover(request: RecoverRequest): Promise<Answer<Record<string, never>>>;
  putMoves(request: MovesRequest): Promise<Answer<Record<string, never>>>;
  /** A shard without slots takes none any more, and others hear that it is gone. */
  retire(): Promise<Answer<Record<string, never>>>;
  /** To be asked until the answer has the sizes. */
  slotSizes(): Promise<Answer<SlotSizes | SlotSizesProgress>>;
  putPeers(peers: readonly PeerHint[]): Promise<Answer<Record<string, never>>>;
  putSettings(
    settings: SettingsRequest,
  ): Promise<Answer<{ readonly revision: number; readonly index: number }>>;
  handOver(request: HandOverRequest): Promise<Answer<{ readonly refusedWriteMs: number }>>;
  digest(): Promise<Answer<{ readonly index: number; readonly digest: string }>>;
  /** Has a snapshot made; files that cover `index` have all that was acknowledged before. */
  checkpoint(): Promise<Answer<{ readonly index: number }>>;
  snapshots(): Promise<Answer<{ readonly files: readonly SnapshotFile[] }>>;
  snapshotPiece(index: number, offset: number, maxBytes: number): Promise<Answer<Piece>>;
  /** The next piece of what the shard is to begin with; offset 0 begins anew. */
  putSeed(offset: number, octets: Uint8Array): Promise<Answer<Record<string, never>>>;
  /** All of it was sent; to be asked until the answer is what it holds. */
  finishSeed(sizeBytes: number): Promise<Answer<Seed | SeedCheck>>;
}
