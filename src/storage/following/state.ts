/** Defines the replicated state of a shard that follows another database, and the admin requests that change it. */

/** The format level that the state requires. */
export const FOLLOWING_LEVEL = 6;
/** The limit on all positions together. They are stored in the snapshot header. */
export const MAX_STATE_BYTES = 2 * 1024 * 1024;
export const STREAM_NAME = /^[!-~]{1,256}$/;

/** How far a shard has applied the stream of one source shard. */
export interface StreamPosition {
  /** A replication offset or a log index. */
  readonly offset: number;
  /** The shard has all writes of the stream from before this time, in milliseconds since the epoch. */
  readonly timeMs: number;
  /** Further data that the replicator needs to resume. Members do not interpret it. */
  readonly detail: string;
  /** The source shard was removed, so the stream counts toward neither lag nor loss. */
  readonly hasEnded?: boolean;
}

/** Positions by stream name. */
export type Positions = Readonly<Record<string, StreamPosition>>;

export interface StopReason {
  readonly code: string;
  readonly message: string;
  /** True if the data may match no state that the source ever had. */
  readonly isInconsistent: boolean;
}

export interface FollowingMode {
  /** Numbers the periods in which the cluster follows; 0 if it never did. */
  readonly epoch: number;
  readonly isFollowing: boolean;
  /** The switchover token of the promotion that ended this epoch, or ''. */
  readonly token: string;
  readonly stopReason: StopReason | null;
}

/** A promotion keeps the final positions and the stop reason. */
export interface FollowingState extends FollowingMode {
  readonly positions: Positions;
}

/** The committed state, as the primary reports it. */
export interface FollowingReport extends FollowingState {
  /** A committed log index at or after the last change of the state. */
  readonly index: number;
  /** The format level that the shard has logged. */
  readonly formatLevel: number;
  readonly maxUnitBytes: number;
}

export interface DemoteRequest {
  readonly epoch: number;
  readonly positions: Positions;
}

export interface PromoteRequest {
  readonly epoch: number;
  readonly token: string;
}

export interface StopRequest {
  readonly epoch: number;
  readonly reason: StopReason;
}

export const NEVER_FOLLOWED: FollowingMode = {
  epoch: 0,
  isFollowing: false,
  token: '',
  stopReason: null,
};

/** Combines the key digests of all shards. The result does not depend on how the slots are distributed. */
export function combineKeyDigests(digests: readonly string[]): string {
  const sum = digests.reduce((total, digest) => total ^ BigInt(`0x${digest}`), 0n);
  return sum.toString(16).padStart(32, '0');
}
