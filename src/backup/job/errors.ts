/** The errors that a backup job raises itself, as opposed to failed requests to the backup location or to a member. */

export type BackupJobErrorCode =
  /** No member provided a snapshot of the shard in time. */
  | 'NoSnapshot'
  /** Slots kept migrating, so the shards' snapshots never covered each slot exactly once. */
  | 'SlotsMove'
  /** An object in the store is corrupt or is not a backup. */
  | 'Damaged'
  /** The source of a restore holds data that cannot be loaded completely, such as an append-only file. */
  | 'UnsupportedSource'
  /** The new cluster has too little memory for the backup, or cannot hold its content. */
  | 'DoesNotFit'
  /** Expiry times cannot be shifted, because the source has no creation time. */
  | 'TimeUnknown'
  /** The backup location has no log archive with a base backup for the cluster. */
  | 'NoArchive'
  /** The log archive does not cover the requested time or index. */
  | 'NotRestorable'
  /** The name or the time may mean several clusters or histories, or the archive may lack the last writes. */
  | 'Ambiguous'
  /** The log archive contains no FLUSHALL or FLUSHDB. */
  | 'NoFlush'
  /** A replay cannot write to the location of its result. */
  | 'NotWritable'
  /** The tier file of a replay cannot be created, read or written. */
  | 'TierFailed'
  /** A member is not the one that the task describes, so the task is obsolete. */
  | 'WrongMember';

export class BackupJobError extends Error {
  override readonly name = 'BackupJobError';
  readonly code: BackupJobErrorCode;

  constructor(code: BackupJobErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
