/**
 * Defines the configuration that the operator or local mode gives the replicator. The replicator reads it from a JSON
 * file, and reads it again when it changes.
 */
import type { Access, ClusterAccess, StoreLocation, RestoreLimits } from '#protocol/backup/task.ts';

/**
 * Requests that change the source carry a bearer token: the SHA-256 digest, in hexadecimal, of this prefix followed by
 * the spool's key file. Anyone who may scrape the metrics can reach the same port.
 */
export const FENCE_TOKEN_PREFIX = 'fence ';

/** The paths of files that hold a login. A missing file means that the value is not set. */
export interface LoginFiles {
  readonly usernameFile: string;
  readonly passwordFile: string;
}

export interface RedisSourceConfig {
  readonly kind: 'redis';
  /** A standalone primary, any node of a cluster, or a Sentinel. */
  readonly host: string;
  readonly port: number;
  readonly login: LoginFiles;
  readonly sentinel: { readonly masterName: string; readonly login: LoginFiles } | null;
  /** A missing CA file selects the system's CAs, and a missing certificate means no client certificate. */
  readonly tls: {
    readonly caFile: string;
    readonly certFile: string;
    readonly keyFile: string;
    /** The name in the certificates of all nodes; '' to accept a node's own address or `host`. */
    readonly serverName: string;
  } | null;
  /** The key file has the format of a backup encryption key file. */
  readonly spool: { readonly dir: string; readonly maxBytes: number; readonly keyFile: string };
}

export interface ArchiveSourceConfig extends Access {
  readonly kind: 'archive';
  readonly clusterName: string;
  /** '' if the location has only one other cluster with that name. */
  readonly clusterId: string;
  /** The location of the following cluster's own archive, for its switchover record. Absent if it is `store`. */
  readonly ownStore?: StoreLocation;
}

/**
 * - `check`: run the preflight check. The target's shards have slots, but no members yet.
 * - `seed`: upload the initial snapshots to the members, whose shards are unformed.
 * - `demote`: make a running cluster read-only, publish the switchover token, and then follow.
 * - `follow`: resume from the positions in the target.
 */
export type Stage = 'check' | 'seed' | 'demote' | 'follow';

export interface ReplicatorConfig extends RestoreLimits {
  readonly stage: Stage;
  /** Numbers the periods in which the cluster follows, from 1. A shard refuses an epoch after its promotion. */
  readonly epoch: number;
  /** The pending promotion of a standby. Only with it does the cutover check create the switchover record. */
  readonly promotion?: { readonly request: string; readonly isForced: boolean };
  readonly source: RedisSourceConfig | ArchiveSourceConfig;
  readonly cluster: ClusterAccess;
  readonly clusterMode: boolean;
  readonly engineVersion: string;
  /** With port 0, the replicator chooses a port. It logs `{"msg":"listening","port":N}` in both cases. */
  readonly listen: { readonly host: string; readonly port: number };
}
