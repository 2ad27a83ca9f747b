/** Lists the samples of rule-samples.ts that concern point-in-time recovery. */
import { BUCKET, type RuleSample, type Spec } from './valid-samples.ts';

const TIME = '2026-03-01T12:30:00Z';
const PAST = { clusterName: 'shop', time: TIME };
const EXACT = { ...PAST, base: 'base-1', indexes: { '0001': 7 } };

const VALID_TIMES = ['latest', '2028-02-29T23:59:59.123456+05:30'];
const INVALID_TIMES = ['2026-03-01T12:30:00', '2026-02-29T12:30:00Z'];

export const RECOVERY_SAMPLES: readonly RuleSample[] = [
  {
    title: 'archiving switched on',
    kind: 'MemoryCluster',
    previous: {},
    spec: { pointInTimeRecovery: { retentionDays: 7, logRetention: '1Gi' } },
    refusedBy: null,
  },
  ...VALID_TIMES.map((time) => restore(`to ${time}`, { ...PAST, time }, null)),
  ...INVALID_TIMES.map((time) => ({
    ...restore(`to ${time}`, { ...PAST, time }, 'S23 RestoreTimeFormat'),
    field: 'spec.restoreFrom.time',
  })),
  restore('to before a flush', { clusterName: 'shop', beforeFlush: true }, null),
  restore('from an archive without a time', { clusterName: 'shop' }, 'S23 RestoreTarget'),
  restore('of a Snapshot with a time', { snapshotName: 'a', time: TIME }, 'S23 RestoreTarget'),
  restore('from an archive and a Snapshot', { ...PAST, snapshotName: 'a' }, 'S17 RestorePlace'),
  restore('to a time and a flush', { ...PAST, beforeFlush: true }, 'S23 OneRestoreTarget'),
  {
    ...restore('with a corrected archive location', { ...EXACT, backups: { s3: BUCKET } }, null),
    previous: { restoreFrom: EXACT },
  },
  {
    ...restore(
      'with a changed index',
      { ...EXACT, indexes: { '0001': 8 } },
      'S5 RestoreTargetImmutable',
    ),
    previous: { restoreFrom: EXACT },
  },
  {
    title: 'restoreFrom removed before the restore is complete',
    kind: 'MemoryCluster',
    previous: { restoreFrom: PAST },
    spec: {},
    refusedBy: 'S5 RestoreFromImmutable',
    field: 'spec.restoreFrom',
  },
  snapshot('of a past time', EXACT, null),
  snapshot('of an invalid time', { ...PAST, time: 'yesterday' }, 'P5 TimeFormat'),
  snapshot('with a base but no time', { clusterName: 'shop', base: 'base-1' }, 'P5 OneTarget'),
  {
    ...snapshot('whose time is removed', { clusterName: 'shop' }, 'P1 TargetImmutable'),
    previous: PAST,
  },
  {
    ...snapshot(
      'that copies a past time',
      { copyOf: 'a', backups: { s3: BUCKET }, time: TIME },
      'P5 CopyHasNoTarget',
    ),
    field: 'spec.copyOf',
  },
];

function restore(what: string, restoreFrom: Spec, refusedBy: string | null): RuleSample {
  const field = refusedBy === null ? {} : { field: 'spec.restoreFrom' };
  return {
    title: `a restore ${what}`,
    kind: 'MemoryCluster',
    spec: { restoreFrom },
    refusedBy,
    ...field,
  };
}

function snapshot(what: string, spec: Spec, refusedBy: string | null): RuleSample {
  const field = refusedBy === null ? {} : { field: 'spec.time' };
  return { title: `a snapshot ${what}`, kind: 'Snapshot', spec, refusedBy, ...field };
}
