/** Derives the label and the help text of a field from its path and its schema. */
import type { Node } from '#api/schema/schema.ts';

const LABELS: Readonly<Record<string, string>> = {
  numShards: 'Shards',
  numReplicasPerShard: 'Replicas per shard',
  'resources.limits.memory': 'Memory per member',
  'storage.size': 'Disk per member',
  aclName: 'ACL',
  tlsEnabled: 'TLS',
  parameterGroupName: 'Parameter group',
  subnetGroupName: 'Subnet group',
  electionTimeoutMs: 'Election timeout (ms)',
  maxStallMs: 'Max stall (ms)',
  asyncLossBoundMs: 'Async loss bound (ms)',
  snapshotRetentionLimit: 'Days to keep automatic backups',
  snapshotVerifyDays: 'Days between verifications',
  pointInTimeRecovery: 'Archive the log',
  'pointInTimeRecovery.retentionDays': 'Days to keep restorable',
  'pointInTimeRecovery.intervalSeconds': 'Seconds between uploads',
  follow: 'Follow another database',
  'follow.redis': 'Migrate from Redis',
  'follow.archive': 'Standby of a cluster',
  'restoreFrom.beforeFlush': 'Before the last flush',
  'restoreFrom.base': 'Base backup',
  'access.from': 'Allowed sources',
  'tls.issuerRef': 'Use cert-manager',
  external: 'External access',
  backups: 'Backup location',
  snapshotName: 'Snapshot to restore',
  clusterName: 'Cluster',
  rdb: 'Export as RDB',
  rdbOmit: 'Omit from the RDB file',
  accessString: 'Permissions',
  'authenticationMode.type': 'Login',
  'authenticationMode.passwords': 'Secret references',
  userNames: 'Users',
  subnetIds: 'Zones or subnets',
};

/** Replaces descriptions that are unclear outside their parent field. */
const HELP: Readonly<Record<string, string>> = {
  'restoreFrom.time': 'Such as 2026-03-01T14:30:00Z, or latest.',
  'restoreFrom.beforeFlush':
    'Restores the moment before the last FLUSHALL or FLUSHDB. Leave Time empty.',
  'resources.limits.memory':
    'The memory limit of each data member, such as 2Gi. The default, 512Mi, holds 192 MiB of data. More memory also needs a larger disk.',
};

const ACRONYMS = /\b(?:ca|cpu|dns|gcs|id|ip|kms|tls)(?=s?\b)/g;

export function labelOf(path: string): string {
  const words = path
    .slice(path.lastIndexOf('.') + 1)
    .replace(/[A-Z]+/g, (letters) => ` ${letters.toLowerCase()}`)
    .replace(ACRONYMS, (word) => word.toUpperCase());
  return LABELS[path] ?? capitalized(words);
}

export function helpOf(path: string, { description, schema }: Node): string {
  const hasRange =
    schema.type === 'integer' && schema.minimum !== undefined && schema.maximum !== undefined;
  return (
    HELP[path] ??
    (hasRange ? `${description} From ${schema.minimum} to ${schema.maximum}.` : description)
  );
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
