/** A task cannot be done, for a reason that is neither the store's nor a member's. */

export type CourierErrorCode =
  /** No member gave a shard's content in time. */
  | 'NoSnapshot'
  /** Slots went from shard to shard for so long that the shards' snapshots never fitted together. */
  | 'SlotsMove'
  /** What is in the store is not what was put there, or no backup. */
  | 'Damaged'
  /** The source of a restore holds data that cannot be loaded completely, such as an append-only file. */
  | 'UnsupportedSource'
  /** The new cluster has no room for it, or cannot hold what is in it. */
  | 'DoesNotFit'
  /** Times cannot be shifted, because it is not known from when on. */
  | 'TimeUnknown'
  /** A member is not what it should be; the task is of no use any more. */
  | 'WrongMember';

export class CourierError extends Error {
  override readonly name = 'CourierError';
  readonly code: CourierErrorCode;

  constructor(code: CourierErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
