/** Runs the settings that the backup page shows through the operator's planning code. */
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  plannedChanges,
  serving,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { backupJobObjects, senderReference } from '#control/resources/backup-job.ts';
import { accessTo } from '#control/resources/backup-location.ts';
import { blockOf } from './excerpts.ts';

function clusterWith(block: string): ReturnType<typeof serving> {
  const { spec } = parse(block) as { spec: object };
  return serving({ spec: { backups: { volumeClaim: { name: 'backups' } }, ...spec } });
}

test('the cron schedule creates the Snapshot that the page names', () => {
  const observed = clusterWith(blockOf('docs/how-to/back-up.md', 'snapshotSchedule'));
  expect(plannedChanges(plan(observed, '2026-01-12T07:00:05.000Z'))).toEqual([
    'create Snapshot shop-auto-20260112-0700',
  ]);
});

test('the settings in backupPods reach the pod', () => {
  const { cluster } = clusterWith(blockOf('docs/how-to/back-up.md', 'backupPods'));
  if (!cluster.ok) throw new Error(JSON.stringify(cluster.errors));
  const { spec, metadata } = cluster.value;
  const job = backupJobObjects({
    name: 'job',
    namespace: 'app',
    sender: senderReference('MemoryCluster', metadata),
    task: { task: 'list', ...accessTo(spec.backups) },
    backups: spec.backups,
    visits: null,
    image: 'holdfast:1',
    settings: spec.backupPods,
    userId: null,
  }).at(-1);
  const container = { resources: { limits: { cpu: '1' } }, env: [{ name: 'HTTPS_PROXY' }] };
  const template = {
    metadata: { labels: { team: 'shop' }, annotations: { 'sidecar.istio.io/inject': 'false' } },
    spec: { nodeSelector: { pool: 'batch' }, priorityClassName: 'low', containers: [container] },
  };
  expect(job).toMatchObject({ spec: { template } });
});
