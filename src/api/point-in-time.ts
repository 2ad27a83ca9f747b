/** Declares the fields for point-in-time recovery: the archive's settings and status, and the target of a recovery. */
import { timestamp } from './schema/blocks.ts';
import { orEmpty } from './schema/rules.ts';
import {
  choice,
  defaulted,
  flag,
  integer,
  list,
  listByKey,
  map,
  object,
  present,
  quantity,
  required,
  text,
} from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

export const pointInTimeRecovery = object(
  'Archives the transaction log to spec.backups, which must be a bucket or a ReadWriteMany claim, so that the data ' +
    'of any past time can be restored. A change restarts no member.',
  {
    retentionDays: defaulted(
      integer('The number of days that stay restorable. 0 disables archiving.', {
        minimum: 0,
        maximum: 35,
      }),
      7,
    ),
    intervalSeconds: defaulted(
      integer('The time between two uploads for each shard, in seconds.', {
        minimum: 1,
        maximum: 300,
      }),
      5,
    ),
    logRetention: quantity(
      'The amount of log that each member keeps, so that the archiver can catch up after an outage. Members keep ' +
        'less if disk space is short. Defaults to a quarter of spec.storage.size, and is at least 1Mi.',
    ),
  },
);

export type PointInTimeRecovery = ValueOf<typeof pointInTimeRecovery>;

/** Returns the archive settings of a cluster's spec, or null if archiving is off. */
export function archiveSettings(spec: {
  readonly pointInTimeRecovery?: PointInTimeRecovery;
}): PointInTimeRecovery | null {
  const settings = spec.pointInTimeRecovery;
  return settings !== undefined && settings.retentionDays > 0 ? settings : null;
}

export const GAP_REASONS = ['Compacted', 'Diverged', 'Recovered', 'Unclosed', 'Damaged'] as const;
export const MAX_GAPS = 20;
const OBJECT_NAME = { maxLength: 1024 };
const shardName = required(text('The name of the shard, such as 0001.', { maxLength: 63 }));

const gap = object('A period that cannot be restored.', {
  from: required(timestamp('The start of the gap.')),
  to: timestamp('The end of the gap. Unset until a new base backup is complete.'),
  shard: shardName,
  reason: required(
    choice(
      'Compacted: the members deleted log entries before they were archived. Diverged: their log differs from the ' +
        'archive. Recovered: unsafe-recover was used. Unclosed: the shard was removed before its last entries were archived. ' +
        'Damaged: an archive file is missing or unreadable.',
      GAP_REASONS,
    ),
  ),
});

export const archiveStatus = object('The restorable times. They are updated every 30 seconds.', {
  earliestTime: timestamp(
    'The earliest restorable time. Unset until the first base backup is complete.',
  ),
  latestTime: timestamp('The latest time that was restorable at observedAt.'),
  lagSeconds: integer('The age of the newest archived entry of the slowest shard.', { minimum: 0 }),
  gaps: present(list('The most recent periods that cannot be restored.', gap, MAX_GAPS)),
  base: text('The manifest of the newest base backup.', OBJECT_NAME),
  observedAt: timestamp('The time when the archiver reported these values.'),
});

export type ArchiveStatus = ValueOf<typeof archiveStatus>;

export const recoveryPoint = object('The past state that was rebuilt from the archive.', {
  time: required(timestamp('The restored time.')),
  clusterId: required(text('The ID of the archived cluster.', { maxLength: 63 })),
  namespace: text('The namespace of the archived cluster.', { maxLength: 63 }),
  base: required(text('The base backup that the replay started from.', OBJECT_NAME)),
  cuts: present(
    listByKey(
      'The last replayed log entry of each shard.',
      object('A log entry.', {
        shard: shardName,
        index: required(integer('The index of the entry.', { minimum: 0 })),
        time: required(timestamp('The time of the entry, by the clock of the shard.')),
      }),
      { mapKey: 'shard', maxItems: 1000 },
    ),
  ),
});

export type RecoveryPoint = ValueOf<typeof recoveryPoint>;

/** The fields that select a past state, in `restoreFrom` and in a Snapshot. */
export const targetFields = {
  time: defaulted(
    text(
      'The past time to restore from the archive, such as 2026-03-01T12:30:00Z, or latest. Cannot be changed, except in a cluster whose restore was refused.',
      { maxLength: 40 },
    ),
    '',
  ),
  beforeFlush: flag(
    'If true, restores the moment before the last archived FLUSHALL or FLUSHDB. Set it instead of time. Cannot be changed, except in a cluster whose restore was refused.',
  ),
  base: defaulted(
    text('The base backup to start from. Required only if two histories cover the time.', {
      ...OBJECT_NAME,
      pattern: '^[-._/a-zA-Z0-9]*$',
    }),
    '',
  ),
  indexes: present(
    map(
      'The last log index to restore, by quoted shard name. It overrides the time for that shard.',
      integer('A log index.', { minimum: 0 }),
      500,
    ),
  ),
};

export type TargetFields = ValueOf<ReturnType<typeof object<typeof targetFields>>>;

/** Returns true if the fields select a past state. */
export function hasTarget({ time, beforeFlush }: TargetFields): boolean {
  return time !== '' || beforeFlush === true;
}

/** The dates of this century. `Date.parse` would turn February 30 into a day in March. */
const DATE =
  '20([0-9]{2}-((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)|' +
  '([02468][048]|[13579][26])-02-29)';
const MINUTE = '([01][0-9]|2[0-3]):[0-5][0-9]';
const TIME = `^(latest|${DATE}T${MINUTE}:[0-5][0-9]([.][0-9]+)?(Z|[-+]${MINUTE}))?$`;

export const TIME_RULE =
  'must be latest or an RFC 3339 time with a zone, such as 2026-03-01T12:30:00Z';
export const TARGET_RULE =
  'time and beforeFlush are mutually exclusive, and base and indexes require one of them';

export function hasValidTime({ time }: TargetFields): boolean {
  return new RegExp(TIME).test(time);
}

export function isOneTarget(fields: TargetFields): boolean {
  const { time, beforeFlush, base, indexes } = fields;
  if (hasTarget(fields)) return time === '' || beforeFlush !== true;
  return base === '' && Object.keys(indexes).length === 0;
}

export function isSameTarget(one: TargetFields, other: TargetFields): boolean {
  const shards = Object.keys({ ...one.indexes, ...other.indexes });
  return (
    one.time === other.time &&
    (one.beforeFlush === true) === (other.beforeFlush === true) &&
    one.base === other.base &&
    shards.every((shard) => one.indexes[shard] === other.indexes[shard])
  );
}

const timeCel = (path: string): string => orEmpty(path, ['time']);
const baseCel = (path: string): string => orEmpty(path, ['base']);
const flushCel = (path: string): string => `(has(${path}.beforeFlush) && ${path}.beforeFlush)`;
const hasIndexesCel = (path: string): string =>
  `(has(${path}.indexes) && ${path}.indexes.size() > 0)`;

/** The CEL forms of the functions with the same names. The objects at the paths must be present. */
export const TARGET_CEL = {
  hasTarget: (path: string): string => `(${timeCel(path)} != '' || ${flushCel(path)})`,
  hasValidTime: (path: string): string => `(!has(${path}.time) || ${path}.time.matches('${TIME}'))`,
  isOneTarget: (path: string): string =>
    `(${timeCel(path)} != '' ? !${flushCel(path)} : ` +
    `${flushCel(path)} || (${baseCel(path)} == '' && !${hasIndexesCel(path)}))`,
  isSameTarget: (one: string, other: string): string =>
    [
      ...[timeCel, flushCel, baseCel, hasIndexesCel].map((cel) => `${cel(one)} == ${cel(other)}`),
      `(!${hasIndexesCel(one)} || ${one}.indexes == ${other}.indexes)`,
    ].join(' && '),
} as const;
