/**
 * Defines the protocol between a backup job and the program that starts it (the operator, local mode or the CLI). The
 * job reads its task from a JSON file and writes reports as JSON lines to standard output.
 */
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import type { SlotRange } from '#base/slot.ts';
import type { ArchiveReport, ArchiveTask } from './archive-tasks.ts';
import type { Manifest } from './manifest.ts';

export type StoreLocation =
  | { readonly kind: 'folder'; readonly path: string }
  | (InBucket & {
      readonly kind: 's3';
      /** A URL; '' for AWS itself. */
      readonly endpoint: string;
      readonly region: string;
      /** Use `https://host/bucket/…` instead of `https://bucket.host/…`. */
      readonly pathStyle: boolean;
      /** Server-side encryption: '' for the bucket's default, `AES256`, or `aws:kms` with an optional `kmsKeyId`. */
      readonly serverSideEncryption: '' | 'AES256' | 'aws:kms';
      readonly kmsKeyId: string;
    })
  | (InBucket & NotS3 & { readonly kind: 'gcs' })
  | (InBucket & NotS3 & { readonly kind: 'azure'; readonly account: string });

interface InBucket {
  /** The name of the bucket, or of the Azure container. */
  readonly bucket: string;
  /** Prefix of every object name, without leading or trailing slashes; '' for none. */
  readonly prefix: string;
  /**
   * Prefix of the environment variables that hold this bucket's credentials. If absent, the standard variables apply.
   */
  readonly variablePrefix?: string;
  /** An additional CA file for verifying the store's certificate. */
  readonly caFile?: string;
}

interface NotS3 {
  /** The URL of the service; '' for the vendor's default. */
  readonly serviceUrl: string;
}

/**
 * A task contains no bucket credentials. As with the AWS tools, they come from the environment or a workload identity.
 */
export interface Access {
  readonly store: StoreLocation;
  /** Path of the key file for client-side encryption; '' for none. */
  readonly encryptionKeyFile: string;
}

/** The identity and admin address of a member that the job reads from or uploads to. */
export interface MemberAccess {
  readonly name: string;
  readonly memberId: string;
  readonly kind: 'data' | 'log';
  readonly host: string;
  readonly adminPort: number;
}

export interface ShardAccess {
  readonly name: string;
  /** Inclusive ranges. */
  readonly slots: readonly SlotRange[];
  readonly members: readonly MemberAccess[];
}

export interface ClusterAccess {
  readonly name: string;
  readonly namespace: string;
  readonly clusterId: string;
  readonly shards: readonly ShardAccess[];
  /** A folder with `tls.crt`, `tls.key` and `ca.crt`, which the backup job uses to authenticate to members. */
  readonly tlsDir: string;
}

export interface BackupTask extends Access {
  readonly task: 'backup';
  /** Name of the backup, unique for each cluster ID. */
  readonly backup: string;
  readonly source: 'manual' | 'automated' | 'final';
  readonly cluster: ClusterAccess;
  /** Recorded in the manifest for a later restore. */
  readonly engineVersion: string;
  readonly clusterMode: boolean;
  readonly durability: 'sync' | 'async';
}

/** The limits of each data member, in bytes. */
export interface MemoryLimits {
  /** The limit on all keys and values: their memory, or the capacity with data tiering. */
  readonly maxmemoryBytes: number;
  /** The memory for keys and values with data tiering; absent or 0 without. */
  readonly maxResidentBytes?: number | undefined;
}

export interface RestoreLimits extends MemoryLimits {
  /** The part of `maxmemoryBytes` that each change capture will reserve. Absent without captures. */
  readonly reservations?: readonly Pick<CaptureDefinition, 'name' | 'maxBytes'>[];
  /** The new cluster has an eviction policy, which would delete restored keys above `maxmemoryBytes`. */
  readonly evicts?: true;
}

export interface RestoreTask extends Access, RestoreLimits {
  readonly task: 'restore';
  /** Object name of the manifest, of an RDB file, or of a folder of RDB files (ending in a slash). */
  readonly manifest: string;
  /** The new cluster. Its shards are unformed, and its members are the first voters. */
  readonly cluster: ClusterAccess;
  readonly clusterMode: boolean;
  readonly expiry: Expiry;
  /** The kinds of data in RDB files that the restore may skip. */
  readonly omit?: readonly string[] | undefined;
  /**
   * The time of the restore, in milliseconds since the epoch. It is the same for all attempts, and so for all members.
   */
  readonly nowMs: number;
}

/** Checks the source of a restore before the members of the new cluster are started. */
export interface CheckTask extends Omit<RestoreTask, 'task' | 'cluster'> {
  readonly task: 'check';
  readonly engineVersion: string;
  readonly shards: readonly Pick<ShardAccess, 'name' | 'slots'>[];
  /** No upload follows, so this task also makes the checks that require reading every record. */
  readonly isDryRun?: boolean;
}

/**
 * How a restore treats the expiry of keys and hash fields. `keep` preserves the absolute times, which may have passed.
 * `shift` preserves the time to live that remained when the backup was taken.
 */
export type Expiry = 'keep' | 'shift';

/** Verifies a backup by reading all of it, as a restore would. */
export interface VerifyTask extends Access {
  readonly task: 'verify';
  readonly manifest: string;
}

export interface RemoveTask extends Access {
  readonly task: 'remove';
  readonly manifest: string;
}

/** Writes a backup as one RDB file beside its manifest, for Redis and Valkey. */
export interface ExportTask extends Access {
  readonly task: 'export';
  readonly manifest: string;
  /** RDB format version. Redis 7.0 and later read 10; Redis 7.2 and later and Valkey read 11. */
  readonly version: 10 | 11 | 12;
  /** Otherwise the job writes version 12 if that is needed to keep the expiry times of hash fields. */
  readonly isVersionFixed?: boolean;
  /** The kinds of data that the file may lack. */
  readonly omit?: readonly string[];
}

/** Copies a backup from the location in `from` to the task's own location. */
export interface CopyTask extends Access {
  readonly task: 'copy';
  readonly from: Access;
  /** Object name of the manifest in the source location. */
  readonly manifest: string;
  /** Name of the copy. */
  readonly backup: string;
}

export interface ListTask extends Access {
  readonly task: 'list';
}

export type Task =
  | BackupTask
  | CopyTask
  | CheckTask
  | RestoreTask
  | VerifyTask
  | RemoveTask
  | ExportTask
  | ListTask
  | ArchiveTask;

/**
 * The initial snapshot that was uploaded to every first voter of a shard. A bootstrap record that names its digest
 * cannot form the shard without it.
 */
export interface InitialSnapshotResult {
  readonly shard: string;
  readonly digest: string;
  readonly records: number;
}

export type Report =
  /**
   * During a backup, `totalBytes` above 0 means that every shard has its checkpoint. Slots must not migrate before that
   * report, or after a report with 0. `storeBytes` counts the traffic of the stores, so that a report differs from the
   * previous one in phases without a known total.
   */
  | {
      readonly type: 'progress';
      readonly doneBytes: number;
      readonly totalBytes: number;
      readonly storeBytes?: number;
      /** The same while a replay measures a part, which involves no store. */
      readonly scannedBytes?: number;
    }
  /** The manifest and its object name. */
  | { readonly type: 'backup'; readonly object: string; readonly manifest: Manifest }
  | {
      readonly type: 'restored';
      readonly seeds: readonly InitialSnapshotResult[];
      /** Descriptions of the data that was skipped because Holdfast does not support it. */
      readonly leftOut: readonly string[];
    }
  | { readonly type: 'verified'; readonly records: number; readonly sizeBytes: number }
  /** A dry run predicts `leftOut`. */
  | { readonly type: 'checked'; readonly leftOut?: readonly string[] }
  | { readonly type: 'removed' }
  | {
      readonly type: 'exported';
      readonly object: string;
      readonly sizeBytes: number;
      readonly version?: ExportTask['version'];
      /** Descriptions of the data that the file lacks. */
      readonly leftOut: readonly string[];
    }
  | {
      readonly type: 'list';
      readonly backups: readonly ListedBackup[];
      /** One message for each manifest that cannot be read, with its name and the reason. */
      readonly unreadable: readonly string[];
    }
  | ArchiveReport
  /** The last report of a failed task. The process exits with status 1. */
  | { readonly type: 'failed'; readonly code: string; readonly message: string };

export interface ListedBackup {
  readonly object: string;
  readonly manifest: Manifest;
}
