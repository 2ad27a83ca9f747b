/**
 * Tests backup jobs where pods do not simply run: with injected sidecars, under a quota, and on a node that loses
 * power. The tests share one cluster and run in order.
 */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Snapshot } from '#api/kinds.ts';
import { LABELS } from '#api/names.ts';
import { eventually } from '#base/testing/eventually.ts';
import { bucketKeys, NO_BUCKET, startBucket } from './bucket.ts';
import { driver } from './choose-driver.ts';
import { API, type KubeObject, memoryCluster, Namespace } from './cluster.ts';
import { PROJECT_FOLDER } from './images.ts';
import { SIDECAR, startInjector } from './injector.ts';
import { withoutPower } from './power-cut.ts';
import { SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl, run } from './shell.ts';
import { IS_FULL } from './size.ts';

const READY = { type: 'Ready', status: 'True' };

let namespace: Namespace;
let stopInjector: (() => Promise<void>) | undefined;
/** The bucket if an S3 server is available, otherwise a volume. */
let backups: object = { volumeClaim: { name: 'backups' } };

beforeAll(async () => {
  namespace = await Namespace.create('e2e-backup-pods');
  stopInjector = await startInjector(namespace);
  await namespace.apply(memoryCluster('shop', { numReplicasPerShard: 1 }), bucketKeys(), {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'backups' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });
  if (NO_BUCKET === null) backups = { s3: await startBucket(namespace) };
  await patch({ backups });
  await namespace.ready('shop');
  await namespace.settled('shop');
});

afterAll(async () => {
  await stopInjector?.();
  await namespace.drop();
});

function patch(spec: object): Promise<string> {
  return namespace.kubectl(
    'patch',
    'memorycluster',
    'shop',
    '--type=merge',
    '-p',
    JSON.stringify({ spec }),
  );
}

function snapshot(name: string, spec: object = {}): object {
  return {
    apiVersion: API,
    kind: 'Snapshot',
    metadata: { name },
    spec: { clusterName: 'shop', ...spec },
  };
}

/** Waits until the Snapshot's condition Ready has this reason and text. */
async function reports(name: string, reason: string, text: string): Promise<void> {
  await eventually(`${name} reports ${reason}`, 90_000, async () => {
    const { status } = await namespace.get<Snapshot>('snapshot', name);
    const ready = status?.conditions.find(({ type }) => type === 'Ready');
    expect(ready).toMatchObject({ reason, message: expect.stringContaining(text) });
    return true;
  });
}

function backupPods(): Promise<readonly KubeObject[]> {
  return namespace.list('pods', LABELS.backupJob);
}

async function noPodRemains(): Promise<void> {
  await eventually(
    'the backup pods are gone',
    60_000,
    async () => (await backupPods()).length === 0 || undefined,
  );
}

function holdfast(...words: string[]): Promise<string> {
  return run(join(PROJECT_FOLDER, 'bin/holdfast'), [...words, '-n', namespace.name]);
}

test('logs, exec and report select the member container behind a sidecar', async () => {
  const { spec } = await namespace.get('pod', 'shop-0001-001-0');
  expect(spec).toMatchObject({ containers: [{ name: SIDECAR }, { name: 'holdfast' }] });
  await namespace.kubectl('exec', 'shop-0001-001-0', '--', 'test', '-d', '/data');
  expect(await holdfast('logs', 'shop')).toContain('shop-0001-001');
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-report-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await holdfast('report', 'shop', '--file', join(folder, 'report.tar.gz'));
  const [file] = readdirSync(folder);
  expect(await run('tar', ['-tzf', join(folder, file)])).toContain('logs/shop-0001-001.log');
});

test('with a sidecar, a backup is created, verified and exported, and no pod remains', async () => {
  await namespace.apply(snapshot('classic', { verify: true, rdb: true, deletionPolicy: 'Delete' }));
  console.log(
    `e2e: a backup with a sidecar took ${await namespace.waitFor('snapshot', 'classic', READY)} ms`,
  );
  for (const type of ['Verified', 'Exported']) {
    await namespace.waitFor('snapshot', 'classic', { type, status: 'True' });
  }
  await noPodRemains();
});

test.runIf(IS_FULL)(
  'with a sidecar, a backup is copied, and an RDB file is checked and restored',
  async () => {
    const target = { volumeClaim: { name: 'backups', path: 'copies' } };
    await namespace.apply(
      snapshot('copy', { clusterName: '', copyOf: 'classic', backups: target }),
    );
    const { status } = await namespace.get<Snapshot>('snapshot', 'classic');
    const restoreFrom = { backups, manifest: status?.rdb };
    await namespace.apply(memoryCluster('twin', { numReplicasPerShard: 0, restoreFrom }));
    await namespace.waitFor('snapshot', 'copy', READY);
    await namespace.ready('twin');
    await noPodRemains();
    await namespace.kubectl('delete', 'memorycluster', 'twin');
  },
);

test('with a sidecar, a failed attempt is retried, and a backup is deleted', async () => {
  const s3 = { bucket: 'b', secretName: 'bucket-keys', endpoint: 'http://127.0.0.1:1' };
  await namespace.apply(snapshot('failing', { backups: { s3 } }));
  await namespace.kubectl('delete', 'snapshot', 'classic', '--timeout=60s');
  await eventually('a second attempt starts', 120_000, async () => {
    const pods = (await backupPods()).filter(({ metadata }) => metadata.name.startsWith('failing'));
    return (
      (pods.length > 1 && pods.some(({ status }) => status?.['phase'] === 'Failed')) || undefined
    );
  });
  await namespace.kubectl('delete', 'snapshot', 'failing');
});

test('pods that a quota or a missing ServiceAccount refuses are reported, and start after a correction', async () => {
  const quota = {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'cpu' },
    spec: { hard: { 'limits.cpu': '10' } },
  };
  await namespace.apply(quota);
  await namespace.kubectl('wait', 'resourcequota/cpu', '--for=jsonpath={.status.used}');
  const s3 = { bucket: 'b', serviceAccountName: 'misspelt' };
  await namespace.apply(snapshot('quota'), snapshot('account', { backups: { s3 } }));
  await reports('quota', 'Refused', 'must specify limits.cpu');
  await reports('account', 'Refused', 'serviceaccount "misspelt" not found');
  await namespace.kubectl('delete', 'snapshot', 'account');
  const podMetadata = { labels: { sidecar: 'native' } };
  await patch({ backupPods: { resources: { limits: { cpu: 1 } }, podMetadata } });
  console.log(
    `e2e: the corrected backup took ${await namespace.waitFor('snapshot', 'quota', READY)} ms`,
  );
  await noPodRemains();
  await namespace.kubectl('delete', 'resourcequota', 'cpu');
});

test('a cron schedule creates a backup', async () => {
  await patch({
    snapshotSchedule: '* * * * *',
    snapshotTimeZone: 'Asia/Kolkata',
    snapshotRetentionLimit: 1,
  });
  await namespace.waitFor('memorycluster', 'shop', { type: 'BackupHealthy', status: 'True' });
  await patch({ snapshotSchedule: '61 * * * *', snapshotRetentionLimit: 0 });
  await namespace.waitFor('memorycluster', 'shop', {
    type: 'Accepted',
    status: 'False',
    reason: 'ScheduleInvalid',
  });
  await patch({ snapshotSchedule: null, snapshotTimeZone: null });
  await noPodRemains();
});

/** Returns a node that runs neither the S3 server nor the operator's leader. */
async function spareNode(): Promise<string> {
  const read = (...words: string[]) => kubectl(['-n', SYSTEM_NAMESPACE, 'get', ...words]);
  const leader = await read('leases', '-o', 'jsonpath={.items[*].spec.holderIdentity}');
  const { items } = JSON.parse(await read('pods', '-o', 'json')) as { items: KubeObject[] };
  const needed = [
    await namespace.get('pod', 's3'),
    ...items.filter(({ metadata }) => leader.includes(metadata.name)),
  ];
  const spare = (await driver().nodes()).find(({ name }) =>
    needed.every(({ spec }) => spec?.['nodeName'] !== name),
  );
  if (spare === undefined) throw new Error('the test needs three nodes');
  return spare.name;
}

test('a backup pod whose node loses power is replaced', async ({ skip }) => {
  skip(NO_BUCKET !== null, NO_BUCKET ?? '');
  await stopInjector?.();
  stopInjector = undefined;
  // The first pod waits before its task. The settings stay constant, because a change also replaces a Job.
  const options = (value: string) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'options' },
    data: { value },
  });
  await namespace.apply(
    options('--import="data:text/javascript,await new Promise((go) => setTimeout(go, 1e6))"'),
  );
  const valueFrom = { configMapKeyRef: { name: 'options', key: 'value' } };
  await patch({ backupPods: { env: [{ name: 'NODE_OPTIONS', valueFrom }] } });
  await namespace.waitFor('memorycluster', 'shop', { type: 'Accepted', status: 'True' });
  const node = await spareNode();
  const others = (await driver().nodes()).map(({ name }) => name).filter((name) => name !== node);
  await kubectl(['cordon', ...others]);
  try {
    await namespace.apply(snapshot('power'));
    await eventually('the first pod runs', 60_000, async () => {
      return (await backupPods()).find(({ status }) => status?.['phase'] === 'Running');
    });
  } finally {
    await kubectl(['uncordon', ...others]);
  }
  await namespace.apply(options(''));
  await withoutPower(node, async () => {
    const startedMs = performance.now();
    const elapsedMs = (): number => Math.round(performance.now() - startedMs);
    await eventually('another pod is scheduled', 240_000, async () => {
      return (await backupPods()).find(({ spec }) => others.includes(String(spec?.['nodeName'])));
    });
    console.log(`e2e: the backup pod was replaced ${elapsedMs()} ms after the power cut`);
    await namespace.waitFor('snapshot', 'power', READY, 240_000);
    console.log(`e2e: the backup was complete ${elapsedMs()} ms after the power cut`);
  });
  await namespace.waitForEvents('Snapshot', 'power', 'Retrying');
  await kubectl(['wait', `node/${node}`, '--for=condition=Ready', '--timeout=120s']);
  await noPodRemains();
});
