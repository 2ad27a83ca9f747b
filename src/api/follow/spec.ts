/** Declares `spec.follow`, the database that a cluster replicates until it is promoted. */
import { backupLocation, hasLocation, isChosen } from '#api/backups.ts';
import type { BackupLocation } from '#api/backups.ts';
import { CLUSTER_ID, objectName, USER_NAME } from '#api/schema/blocks.ts';
import { defaulted, flag, integer, object, quantity, required, text } from '#api/schema/schema.ts';
import type { ValueOf } from '#api/schema/schema.ts';

const HOST = { maxLength: 253, pattern: '^[-._:a-zA-Z0-9]*$' };

const redis = object('A Redis or Valkey to migrate from. Only a new cluster can follow it.', {
  host: required(
    text('The host of a standalone primary, of any node of a cluster, or of a Sentinel.', {
      ...HOST,
      minLength: 1,
    }),
  ),
  port: defaulted(integer('The port of that host.', { minimum: 1, maximum: 65535 }), 6379),
  tls: defaulted(flag('Whether the source is reached with TLS.'), false),
  serverName: defaulted(
    text(
      'The name in the certificates of all source nodes. Defaults to host or the address of each node.',
      HOST,
    ),
    '',
  ),
  secretName: objectName(
    'A Secret with any of the keys username, password, ca.crt, tls.crt, tls.key, sentinel-username and sentinel-password.',
  ),
  sentinel: object('Set if host is a Sentinel.', {
    masterName: required(
      text('The name under which Sentinel monitors the primary.', { minLength: 1, maxLength: 253 }),
    ),
  }),
  skipIndexes: flag(
    'If true, the cluster can be promoted although it lacks search indexes or dictionaries of the source. status.follow.findings names them.',
  ),
  spoolSize: quantity(
    'The size of the volume that buffers the RDB files and commands of the source. Defaults to spec.storage.size ' +
      'for each shard. It can only be increased.',
  ),
});

const archive = object('A Holdfast cluster with pointInTimeRecovery, to be a standby of.', {
  clusterName: required(text('The name of the source cluster.', USER_NAME)),
  clusterId: defaulted(
    text(
      'The ID of that cluster. Required only if the location has several other clusters with its name.',
      CLUSTER_ID,
    ),
    '',
  ),
  backups: backupLocation(
    'The location of its archive. Read access is enough. Defaults to spec.backups.',
  ),
});

export const follow = object(
  'The database that a new cluster replicates. Set redis or archive. The cluster is read-only until it is promoted; ' +
    'removing this field does not promote it. A writable cluster follows nothing until it is demoted.',
  { redis, archive },
);

export type FollowSpec = ValueOf<typeof follow>;
export type RedisSource = ValueOf<typeof redis>;
export type ArchiveSource = ValueOf<typeof archive>;

/** Returns the location of the source's archive. `own` is `spec.backups` of the following cluster. */
export function archiveLocation({ backups }: ArchiveSource, own: BackupLocation): BackupLocation {
  if (hasLocation(backups)) return backups;
  return isChosen(backups.encryption) ? { ...own, encryption: backups.encryption } : own;
}

/** Formats the source for messages and status. */
export function describeSource(source: FollowSpec): string {
  if (source.redis === undefined) return `cluster ${source.archive?.clusterName ?? ''}`;
  const { host, port } = source.redis;
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
