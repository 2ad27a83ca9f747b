/**
 * Defines the responses of the replicator's HTTP server, which also serves `/metrics` and `/healthz`. They contain no
 * values or credentials. Times are in milliseconds since the epoch.
 */
import type { InitialSnapshotResult } from '#protocol/backup/task.ts';

export interface Problem {
  readonly code: string;
  readonly message: string;
}

/** A result of the preflight check. An error prevents the start until a repeated check passes. */
export interface Finding extends Problem {
  readonly severity: 'error' | 'warning';
}

/** How far every target shard has committed one source shard's stream. */
export interface StreamStatus {
  readonly name: string;
  /** A replication offset or a log index. */
  readonly offset: number;
  /** The target has all writes that the source made before this time. */
  readonly timeMs: number;
}

export interface StopReason extends Problem {
  /** True if the target may match no state that the source ever had. */
  readonly isInconsistent: boolean;
}

/** The body of `GET /status`. */
export interface ReplicatorStatus {
  readonly clusterId: string;
  readonly epoch: number;
  /** `demoted`: the token is published, and the standby has not been promoted yet. */
  readonly phase:
    | 'checking'
    | 'checked'
    | 'seeding'
    | 'seeded'
    | 'demoting'
    | 'demoted'
    | 'following'
    | 'stopped';
  readonly findings: readonly Finding[];
  /** The progress of the initial copy. The total is 0 while it is unknown. */
  readonly doneBytes: number;
  readonly totalBytes: number;
  /** One for each shard in the phase `seeded`. */
  readonly seeds: readonly InitialSnapshotResult[];
  readonly streams: readonly StreamStatus[];
  /** The age of the oldest `timeMs`; null before there are streams. */
  readonly lagMs: number | null;
  /** A fault that the replicator retries, such as an unreachable source or a full target. */
  readonly error: Problem | null;
  readonly stopReason: StopReason | null;
  /** Present without a replication link or before the first read of an archive, which may not be an error yet. */
  readonly isConnecting?: true;
  /** Present while the source is fenced: the commands that make it writable again. */
  readonly fence?: string;
}

/** A cutover check needs dozens of round trips to a source or a store, which may be in another region. */
export const CUTOVER_TIMEOUT_MS = 10_000;

/**
 * The body of `GET /cutover`, which checks whether a promotion would lose nothing. A check that exceeds
 * {@link CUTOVER_TIMEOUT_MS} continues in the background, and the caller asks again. The check changes no state, except
 * that it decides the switchover for the promotion in the configuration.
 *
 * `POST /fence` first fences a Redis source, and `POST /unfence` removes that fence. With their token,
 * `/cutover` fences a Redis source that has passed the check and permits the fence, and then repeats the check.
 */
export type CutoverCheck = CutoverResult & {
  readonly clusterId: string;
  readonly epoch: number;
  /** The promotion that the result is for; '' for none. Absent for a Redis source. */
  readonly request?: string;
};

export type CutoverResult =
  | {
      readonly result: 'ready';
      /** The ID of the switchover token, which the promotion entries record; '' for a Redis source. */
      readonly token: string;
      /** True if a forced promotion proceeds although the switchover record could not be checked. */
      readonly isUnverified?: boolean;
      /** Present if the result depends on the fence of a Redis source. */
      readonly isFenced?: true;
    }
  | ({ readonly result: 'waiting' | 'refused' } & Problem);

/** A request to the replicator. Both steps that set a fence also run the cutover check. */
export type CutoverStep = 'check' | 'fence' | 'fence-if-idle' | 'unfence';
