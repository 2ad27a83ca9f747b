/** Snapshot: a backup of a whole cluster, kept outside it. */
import { backupPlace, isPlace, onePlaceRule, someBackupPlace } from './backups.ts';
import { conditions, moment, objectName, observedGeneration, USER_NAME } from './schema/blocks.ts';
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
  text,
} from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

export const snapshotSpec = object('What to back up.', {
  clusterName: defaulted(
    text('The MemoryCluster to back up. Cannot be changed.', {
      maxLength: USER_NAME.maxLength,
      pattern: '^([a-z]([-a-z0-9]*[a-z0-9])?)?$',
    }),
    '',
  ),
  copyOf: objectName(
    'In place of clusterName: the Snapshot whose backup is copied to the place that backups names. Cannot be changed.',
  ),
  backups: backupPlace('Where the backup will lie; where the cluster says when unset.'),
  deletionPolicy: defaulted(
    choice('What becomes of the backup when this object is deleted.', ['Retain', 'Delete']),
    'Retain',
  ),
  verify: defaulted(
    flag(
      'Is the backup read back whole and checked when it is complete? It can be set later, too.',
    ),
    false,
  ),
  rdb: defaulted(
    flag(
      'Is the backup written as one RDB file, too, which Redis from 7.0 on and Valkey load? It can be set later, too.',
    ),
    false,
  ),
});

export type SnapshotSpec = ValueOf<typeof snapshotSpec>;

const word = { maxLength: 63 };

const shard = object('The part of one shard.', {
  name: required(text('The name, such as 0001.', word)),
  index: required(integer('The entry of its log up to which the part goes.', { minimum: 0 })),
  sizeBytes: required(integer('Its size.', { minimum: 0 })),
});

export const snapshotStatus = object('What has become of the snapshot.', {
  observedGeneration,
  phase: choice('For display; the conditions decide.', [
    'pending',
    'creating',
    'available',
    'deleting',
    'failed',
  ]),
  source: choice('Who asked for it.', ['manual', 'automated', 'final']),
  clusterName: text('The cluster that it is a backup of.', { maxLength: USER_NAME.maxLength }),
  backups: someBackupPlace,
  place: text('The same for people.', { maxLength: 1024 }),
  manifest: text('The object that names all others; with it the backup can be restored anywhere.', {
    maxLength: 1024,
  }),
  rdb: text('The backup as an RDB file, below the same place.', { maxLength: 1024 }),
  sizeBytes: integer('Size of all parts.', { minimum: 0 }),
  size: text('The same for people.', word),
  keys: integer('Keys in all parts.', { minimum: 0 }),
  shards: present(listByKey('The parts.', shard, { mapKey: 'name', maxItems: 500 })),
  cutSpreadMs: integer(
    'How far the moments lie apart at which the shards were cut, by their clocks.',
    { minimum: 0 },
  ),
  progressPercentage: integer('How much of the work under way is done.', {
    minimum: 0,
    maximum: 100,
  }),
  startedAt: moment(
    'When the work began. Of a copy that is complete: on the backup that it copies.',
  ),
  completedAt: moment('When it was complete. Of a copy: the backup that it copies.'),
  verifiedAt: moment('When it was last read back and found whole.'),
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
  onePlaceRule('P2', 'backups'),
  rule({
    id: 'P3',
    name: 'OneOrigin',
    field: 'clusterName',
    cel: `(${orEmpty('self', ['clusterName'])} == '') != (${orEmpty('self', ['copyOf'])} == '')`,
    message: 'either clusterName or copyOf must be given',
    check: (self) => (self.clusterName === '') !== (self.copyOf === ''),
  }),
  rule({
    id: 'P4',
    name: 'CopyPlace',
    field: 'backups',
    cel: `${orEmpty('self', ['copyOf'])} == '' || (has(self.backups) && (has(self.backups.volumeClaim) || has(self.backups.s3)))`,
    message: 'a copy says in backups where it goes: volumeClaim or s3',
    check: (self) => self.copyOf === '' || isPlace(self.backups),
  }),
];
