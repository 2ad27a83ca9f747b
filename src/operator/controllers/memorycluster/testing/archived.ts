/** Builds the observed state of a cluster that archives its log, for tests. */
import type { ArchiverStatus } from '#protocol/backup/archiver.ts';
import type { Observed, ObservedArchiver } from '#operator/controllers/memorycluster/observed.ts';
import { CLUSTER_ID, created, NOW, serving } from './observations.ts';

export const NOW_MS = Date.parse(NOW);

export const ARCHIVED_SPEC = {
  backups: { s3: { bucket: 'backups', secretName: 'keys' } },
  pointInTimeRecovery: { retentionDays: 7 },
};

/** Returns the time that is `seconds` after {@link NOW}. */
export function after(seconds: number): string {
  return new Date(NOW_MS + seconds * 1000).toISOString();
}

/** Returns the status of an archiver that has reached `seconds` after {@link NOW}. */
export function archiverStatus(seconds = 0, more: Partial<ArchiverStatus> = {}): ArchiverStatus {
  const timeMs = NOW_MS + seconds * 1000;
  return {
    clusterId: CLUSTER_ID,
    windows: [{ fromMs: NOW_MS - 3_600_000, toMs: timeMs }],
    gaps: [],
    lagMs: 2000,
    shards: [{ name: '0001', state: 'archiving', index: 9, timeMs }],
    base: 'shop/id/base-1.json',
    pauseMigrations: false,
    missingKeys: [],
    error: null,
    ...more,
  };
}

export function withArchiver(observed: Observed, archiver: Partial<ObservedArchiver>): Observed {
  const healthy = { status: archiverStatus(), hasPod: true, problem: '', claimProblem: '' };
  return { ...observed, archiver: { ...healthy, ...archiver } };
}

/** Returns `base` with a healthy archiver and a spec that enables it. */
export function archived(spec: object = {}, base: Observed = serving()): Observed {
  const { object, cluster } = created({ spec: { ...ARCHIVED_SPEC, ...spec } });
  const metadata = { name: 'shop.archiver' };
  const policy = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata };
  const live = new Map(base.live).set('NetworkPolicy/shop.archiver', policy);
  return withArchiver({ ...base, object, cluster, live }, {});
}
