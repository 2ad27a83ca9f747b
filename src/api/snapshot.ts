/** Declares the Snapshot resource, which describes a backup of a whole cluster that is stored outside the cluster. */
import { backupPods } from './backup-pods.ts';
import {
  backupLocation,
  hasLocation,
  locationCountCel,
  oneLocationRule,
  optionalBackupLocation,
} from './backups.ts';
import { EXPORT_OMISSIONS } from './omissions.ts';
import {
  hasTarget,
  hasValidTime,
  isOneTarget,
  isSameTarget,
  recoveryPoint,
  TARGET_CEL,
  TARGET_RULE,
  targetFields,
  TIME_RULE,
} from './point-in-time.ts';
import {
  conditions,
  timestamp,
  objectName,
  observedGeneration,
  USER_NAME,
} from './schema/blocks.ts';
import { orEmpty, rule, transition } from './schema/rules.ts';
import type { Rule } from './schema/rules.ts';
import {
  choice,
  defaulted,
  flag,
  integer,
  listByKey,
  object,
  present,
  required,
  set,
  text,
} from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

export const snapshotSpec = object('The desired state of the Snapshot.', {
  clusterName: defaulted(
    text('The MemoryCluster to back up. Cannot be changed.', {
      maxLength: USER_NAME.maxLength,
      pattern: '^([a-z]([-a-z0-9]*[a-z0-9])?)?$',
    }),
    '',
  ),
  copyOf: objectName(
    'The Snapshot whose backup is copied to the location in backups. Set it instead of clusterName. Cannot be changed.',
  ),
  backups: backupLocation(
    'The location to store the backup in. Defaults to spec.backups of the cluster.',
  ),
  ...targetFields,
  deletionPolicy: defaulted(
    choice('Whether the backup is retained or deleted when this Snapshot is deleted.', [
      'Retain',
      'Delete',
    ]),
    'Retain',
  ),
  verify: defaulted(
    flag('If true, the completed backup is read back in full and checked. Can also be set later.'),
    false,
  ),
  rdb: defaulted(
    flag(
      'If true, the backup is also exported as one RDB file for Valkey or Redis 7.0 and later. If hash fields expire, the file needs Redis 7.4. Can also be set later.',
    ),
    false,
  ),
  rdbOmit: set(
    'The data that the RDB file may lack. The export fails if it would omit any other data.',
    choice('A kind of data.', EXPORT_OMISSIONS),
    EXPORT_OMISSIONS.length,
  ),
});

export type SnapshotSpec = ValueOf<typeof snapshotSpec>;

const word = { maxLength: 63 };

const shard = object('The backup part of one shard.', {
  name: required(text('The name of the shard, such as 0001.', word)),
  index: required(
    integer('The index of the last log entry that the part includes.', { minimum: 0 }),
  ),
  sizeBytes: required(integer('The size of the part in bytes.', { minimum: 0 })),
});

export const snapshotStatus = object('The observed state of the Snapshot.', {
  observedGeneration,
  phase: choice('A summary for display. Use the conditions in automation.', [
    'pending',
    'creating',
    'available',
    'deleting',
    'failed',
  ]),
  source: choice('How the Snapshot was created: manually, on a schedule, or at cluster deletion.', [
    'manual',
    'automated',
    'final',
  ]),
  clusterName: text('The cluster that was backed up.', { maxLength: USER_NAME.maxLength }),
  dataTiering: flag('True if that cluster had data tiering.'),
  backups: optionalBackupLocation,
  backupPods: backupPods(
    'A copy of spec.backupPods of the cluster, with the defaults from its members. It applies after the cluster is deleted.',
  ),
  place: text('The location of the backup in human-readable form.', { maxLength: 1024 }),
  manifest: text(
    'The path of the manifest, which lists all files of the backup. Use it in restoreFrom.manifest to restore anywhere.',
    {
      maxLength: 1024,
    },
  ),
  encryptionKey: text(
    'The ID and fingerprint of the key that encrypted the backup. For a backup of 0.2.0, all keys that the Secret had at the upgrade.',
    { maxLength: 65_536 },
  ),
  rdb: text('The path of the exported RDB file within the backup location.', { maxLength: 1024 }),
  sizeBytes: integer('The total size of all parts in bytes.', { minimum: 0 }),
  size: text('The total size in human-readable form.', word),
  keys: integer('The total number of keys in all parts.', { minimum: 0 }),
  shards: present(
    listByKey('The backup parts, one for each shard.', shard, { mapKey: 'name', maxItems: 500 }),
  ),
  recoveryPoint,
  cutSpreadMs: integer(
    'The time between the earliest and the latest shard checkpoint, in milliseconds, by the clocks of the shards.',
    { minimum: 0 },
  ),
  progressPercentage: integer('The progress of the current task, in percent.', {
    minimum: 0,
    maximum: 100,
  }),
  startedAt: timestamp(
    'The time when the backup started. A completed copy shows the time of the original backup.',
  ),
  completedAt: timestamp(
    'The time when the backup completed. A copy shows the time of the original backup.',
  ),
  claimUid: text('The UID of the claim that has the backup, if it is on a volume.', {
    maxLength: 63,
  }),
  verifiedAt: timestamp('The time of the last successful verification.'),
  conditions,
});

export type SnapshotStatus = ValueOf<typeof snapshotStatus>;

export const snapshotRules: readonly Rule<SnapshotSpec>[] = [
  transition({
    id: 'P1',
    name: 'ClusterImmutable',
    field: 'clusterName',
    cel: `${orEmpty('self', ['clusterName'])} == ${orEmpty('oldSelf', ['clusterName'])}`,
    message: 'clusterName cannot be changed',
    check: (self, old) => self.clusterName === old.clusterName,
  }),
  transition({
    id: 'P1',
    name: 'CopyImmutable',
    field: 'copyOf',
    cel: `${orEmpty('self', ['copyOf'])} == ${orEmpty('oldSelf', ['copyOf'])}`,
    message: 'copyOf cannot be changed',
    check: (self, old) => self.copyOf === old.copyOf,
  }),
  oneLocationRule('P2', 'backups'),
  rule({
    id: 'P3',
    name: 'OneOrigin',
    field: 'clusterName',
    cel: `(${orEmpty('self', ['clusterName'])} == '') != (${orEmpty('self', ['copyOf'])} == '')`,
    message: 'exactly one of clusterName and copyOf must be set',
    check: (self) => (self.clusterName === '') !== (self.copyOf === ''),
  }),
  rule({
    id: 'P4',
    name: 'CopyPlace',
    field: 'backups',
    cel: `${orEmpty('self', ['copyOf'])} == '' || (has(self.backups) && ${locationCountCel('self.backups')} > 0)`,
    message: 'a copy requires a destination: set one of volumeClaim, s3, gcs and azure in backups',
    check: (self) => self.copyOf === '' || hasLocation(self.backups),
  }),
  rule({
    id: 'P5',
    name: 'TimeFormat',
    field: 'time',
    cel: TARGET_CEL.hasValidTime('self'),
    message: `time ${TIME_RULE}`,
    check: hasValidTime,
  }),
  rule({
    id: 'P5',
    name: 'OneTarget',
    field: 'time',
    cel: TARGET_CEL.isOneTarget('self'),
    message: TARGET_RULE,
    check: isOneTarget,
  }),
  rule({
    id: 'P5',
    name: 'CopyHasNoTarget',
    field: 'copyOf',
    cel: `${orEmpty('self', ['copyOf'])} == '' || !${TARGET_CEL.hasTarget('self')}`,
    message: 'a copy cannot set time or beforeFlush',
    check: (self) => self.copyOf === '' || !hasTarget(self),
  }),
  transition({
    id: 'P1',
    name: 'TargetImmutable',
    field: 'time',
    cel: TARGET_CEL.isSameTarget('self', 'oldSelf'),
    message: 'time, beforeFlush, base and indexes cannot be changed',
    check: isSameTarget,
  }),
];
