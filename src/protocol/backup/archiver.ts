/**
 * Defines the protocol between the archiver and the program that runs it (the operator or local mode). The archiver
 * reads its configuration from a JSON file, and reads it again when it changes. It serves `/status`, `/metrics` and
 * `/healthz` over HTTP. Times are in milliseconds since the epoch.
 */
import type { Access, BackupTask, StoreLocation } from './task.ts';

export interface ArchiverConfig
  extends Access,
    Pick<BackupTask, 'cluster' | 'engineVersion' | 'clusterMode' | 'durability'> {
  /** Set while the cluster is writable after following an archive. */
  readonly promotion?: {
    /** The epoch that the promotion ended. */
    readonly epoch: number;
    /** The token of the record in which the cluster claims to be `promoted`. */
    readonly peerToken?: string;
    /** If the epoch began with a demotion, the promotion has canceled that switchover. */
    readonly isForced: boolean;
  };
  /** The backup location of the other cluster of a switchover, unless it is `store`. */
  readonly peerStore?: StoreLocation;
  /** The ID of the cluster whose backup or archive this cluster was restored from. */
  readonly restoredFrom?: string;
  /**
   * A stopping archiver waits this long for the members to stop too, and otherwise marks the archive as outlived.
   * Absent if the cluster is known to stop with the archiver.
   */
  readonly memberStopWaitMs?: number;
  readonly retentionMs: number;
  /** The longest time for which a range stays open. */
  readonly intervalMs: number;
  /** The time between two routine base backups. */
  readonly baseIntervalMs: number;
  /** With port 0, the archiver chooses a port. It logs `{"msg":"listening","port":N}` in both cases. */
  readonly listen: { readonly host: string; readonly port: number };
}

/** A period, including both ends. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A period between two windows, to which no restore is possible. */
export interface Gap {
  readonly fromMs: number;
  /** Null until a new base backup has completed. */
  readonly toMs: number | null;
  readonly shard: string;
  /** `Unclosed`: the shard was removed before its last entries were archived. */
  readonly reason: 'Compacted' | 'Diverged' | 'Recovered' | 'Damaged' | 'Unclosed';
}

export interface ShardArchiveStatus {
  readonly name: string;
  /** A shard must not get its first slots while it is `starting`, and may be removed once it is `closed`. */
  readonly state: 'starting' | 'archiving' | 'closed';
  /** The index and shard time that the stored ranges reach; 0 if there is none. */
  readonly index: number;
  readonly timeMs: number;
}

export interface SplitCheck {
  /** The epoch of the promotion that was checked. */
  readonly epoch: number;
  /** A message with the fix if the other cluster of a switchover is writable too; otherwise ''. */
  readonly split: string;
}

/** The body of `GET /status`. It contains no keys, values or credentials. */
export interface ArchiverStatus {
  readonly clusterId: string;
  /** The restorable periods, in ascending order. */
  readonly windows: readonly Period[];
  readonly gaps: readonly Gap[];
  /** The age of the newest archived entry of the shard that is furthest behind. */
  readonly lagMs: number;
  /** One element for each shard of the configuration. */
  readonly shards: readonly ShardArchiveStatus[];
  /** The manifest name of the newest base backup; '' for none. */
  readonly base: string;
  /** True while a base backup waits for its checkpoints. Slots must not migrate meanwhile. */
  readonly pauseMigrations: boolean;
  /** The IDs of the keys that the archive needs, but that the key file lacks. Absent until archiving starts. */
  readonly missingKeys?: readonly string[];
  /** Present once the switchover records of `promotion` have been read. */
  readonly splitCheck?: SplitCheck;
  /** The error that currently prevents archiving or a base backup. */
  readonly error: { readonly code: string; readonly message: string } | null;
}
