/**
 * What a courier is told to do, and what it tells: the words between it and who starts it (the operator, local mode,
 * the command line). A task is one JSON object in a file; the answers are lines of JSON on standard output.
 */
import type { Manifest } from './manifest.ts';

export type StorePlace =
  | { readonly kind: 'folder'; readonly path: string }
  | {
      readonly kind: 's3';
      readonly bucket: string;
      /** Before every name, without slashes at its ends; '' for none. */
      readonly prefix: string;
      /** A URL; '' for AWS itself. */
      readonly endpoint: string;
      readonly region: string;
      /** `https://host/bucket/…` in place of `https://bucket.host/…`. */
      readonly pathStyle: boolean;
      /** Encryption by the store itself: '' for what the bucket says, `AES256`, or `aws:kms` with a key's id or ''. */
      readonly serverSideEncryption: '' | 'AES256' | 'aws:kms';
      readonly kmsKeyId: string;
      /** What stands before the names of the variables with its keys; absent: they are for any bucket. */
      readonly variablePrefix?: string;
      /** A CA by which the store is known, besides those that every program here trusts. */
      readonly caFile?: string;
    };

/** Credentials of a bucket are no part of a task: they come as the AWS tools take them, by environment or identity. */
export interface Access {
  readonly store: StorePlace;
  /** A file with keys for what is written and read (client-side encryption); '' for none. */
  readonly encryptionKeyFile: string;
}

/** Whom to ask for a shard's content, or whom to give it to. */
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
  readonly slots: readonly (readonly [number, number])[];
  readonly members: readonly MemberAccess[];
}

export interface ClusterAccess {
  readonly name: string;
  readonly namespace: string;
  readonly clusterId: string;
  readonly shards: readonly ShardAccess[];
  /** A folder with `tls.crt`, `tls.key` and `ca.crt`, by which members know the courier. */
  readonly tlsDir: string;
}

export interface BackupTask extends Access {
  readonly task: 'backup';
  /** Its name: one for each cluster id. */
  readonly backup: string;
  readonly source: 'manual' | 'automated' | 'final';
  readonly cluster: ClusterAccess;
  /** Said by the cluster, for whoever restores it. */
  readonly engineVersion: string;
  readonly clusterMode: boolean;
  readonly durability: 'sync' | 'async';
}

export interface RestoreTask extends Access {
  readonly task: 'restore';
  /**
   * Object name of the manifest. Or of an RDB file, which ends with `.rdb`; or what the names of several begin with,
   * up to a slash.
   */
  readonly manifest: string;
  /** Unformed: its members are the first voters. */
  readonly cluster: ClusterAccess;
  readonly clusterMode: boolean;
  /** Room for keys in each data member, in bytes. */
  readonly maxmemoryBytes: number;
  readonly expiry: Expiry;
  /** The time of the restore, in milliseconds since the epoch: one for all attempts, and so for all members. */
  readonly nowMs: number;
}

/**
 * What becomes of keys and hash fields that expire. `keep`: they do so at their time, which may be past. `shift`: they
 * have as much time left as when the backup was made.
 */
export type Expiry = 'keep' | 'shift';

/** Reads everything back as a restore would. */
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
  /** Of the format: 10 is read from Redis 7.0 on, 11 from 7.2 on and by Valkey. */
  readonly version: 10 | 11 | 12;
}

/** Copies a backup to the place of the task. */
export interface CopyTask extends Access {
  readonly task: 'copy';
  readonly from: Access;
  /** There. */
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
  | RestoreTask
  | VerifyTask
  | RemoveTask
  | ExportTask
  | ListTask;

/** What the first voters of a shard were given: each holds it, and a record that names it forms no shard without it. */
export interface SeedResult {
  readonly shard: string;
  readonly digest: string;
  readonly records: number;
}

export type Report =
  /**
   * Of a backup: with `totalBytes` above 0 all shards are cut. Before that, and after a report with 0, slots are to
   * stay where they are.
   */
  | { readonly type: 'progress'; readonly doneBytes: number; readonly totalBytes: number }
  /** Object name of the manifest, and what it says. */
  | { readonly type: 'backup'; readonly object: string; readonly manifest: Manifest }
  | {
      readonly type: 'restored';
      readonly seeds: readonly SeedResult[];
      /** What Holdfast has no place for, in words. */
      readonly leftOut: readonly string[];
    }
  | { readonly type: 'verified'; readonly records: number; readonly sizeBytes: number }
  | { readonly type: 'removed' }
  | {
      readonly type: 'exported';
      readonly object: string;
      readonly sizeBytes: number;
      /** As above, of the version that was asked for. */
      readonly leftOut: readonly string[];
    }
  | {
      readonly type: 'list';
      readonly backups: readonly ListedBackup[];
      /** Which others are there, and why they cannot be read, in words. */
      readonly unreadable: readonly string[];
    }
  /** The last line when it could not be done; the process ends with status 1. */
  | { readonly type: 'failed'; readonly code: string; readonly message: string };

export interface ListedBackup {
  readonly object: string;
  readonly manifest: Manifest;
}
