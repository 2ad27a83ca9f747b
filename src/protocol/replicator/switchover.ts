/** Defines the part of a standby's positions that the controller reads too. */

/** A planned reversal of roles, as the demoted cluster records it. */
export interface Switchover {
  /** The ID of the token, which the successor's promotion entries record. */
  readonly token: string;
  readonly successorId: string;
  readonly successorEpoch: number;
  /** The digest of the demoted cluster's keys; null until all its shards are read-only. */
  readonly digest: string | null;
}

export interface SwitchoverState {
  /** The target is demoted, and skips this stream up to the promotion entry of this switchover. */
  readonly awaited: Switchover | null;
  /** The source shard is demoted, and has logged this switchover. */
  readonly offered: Switchover | null;
}
