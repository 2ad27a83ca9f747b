/** Tests `backup` and `restore` on Kubernetes: the objects they create, their validation and their waiting. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { readCommandLine, SUBCOMMANDS } from '#cli/command-line.ts';
import { complete, completion } from '#cli/complete.ts';
import { CLUSTERS, Kubernetes } from '#cli/testing/kubernetes.ts';
import type { KubeObject } from '#kube/object.ts';
import { manifestDocuments } from '#local/manifest/yaml.ts';
import { backup } from './backup.ts';
import { localBackup } from './local-backups/backups.ts';
import { localRestore } from './local-backups/restore.ts';
import { restore } from './restore.ts';

const SNAPSHOTS = CLUSTERS.replace('memoryclusters', 'snapshots');
const NO_WAIT = { 'no-wait': true };
const FROM = { restoreFrom: { snapshotName: 'monday', expiry: 'keep' } };
const COMPLETE = {
  completedAt: '2026-01-05T03:00:00Z',
  keys: 7,
  sizeBytes: 2048,
  place: 's3://backups',
  manifest: 'shop/first/monday.json',
  shards: [{ name: '0001' }, { name: '0002' }],
  ...statusWith('Ready', 'True', 'Complete'),
};
let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
  putShop({ aclName: 'app' });
  put(SNAPSHOTS, 'Snapshot', 'monday', { status: COMPLETE });
  put(SNAPSHOTS, 'Snapshot', 'broken', {
    status: statusWith('Ready', 'False', 'Failed', 'disk full'),
  });
});

afterEach(async () => {
  vi.restoreAllMocks();
  await kube.stop();
});

function statusWith(type: string, status: string, reason: string, message = '') {
  return { conditions: [{ type, status, reason, message }] };
}

function put(collection: string, kind: string, name: string, rest: object = {}): void {
  kube.server.put(collection, { apiVersion: API_VERSION, kind, metadata: { name }, ...rest });
}

function putShop(spec: object, clusterId = 'first'): void {
  put(CLUSTERS, 'MemoryCluster', 'shop', { spec, status: { clusterId } });
}

/** Each poll of the object `new` returns the next status and advances the clock by two minutes. */
function operatorSetsStatus(collection: string, ...statuses: object[]): void {
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  kube.refuse = ({ path }) => {
    const object = kube.server.object(path);
    if (object?.metadata.name === 'new') {
      nowMs += 120_000;
      kube.server.put(collection, { ...object, status: statuses.shift() });
    }
    return null;
  };
}

function writes() {
  return kube.server.requests.filter(({ method }) => method !== 'GET');
}

/** Checks that exactly one valid object was created, and returns its spec. */
function createdSpec(kind: 'Snapshot' | 'MemoryCluster'): unknown {
  const path = kind === 'Snapshot' ? SNAPSHOTS : CLUSTERS;
  expect(writes()).toMatchObject([{ method: 'POST', path }]);
  const [{ body }] = writes();
  expect(parseManifest(kind, body)).toMatchObject({ ok: true });
  return (body as KubeObject)['spec'];
}

function refusal(text: string, exitCode: number): object {
  return { message: expect.stringContaining(text), exitCode };
}

test.each([
  ['backup shop --name monday', backup],
  ['backup shop folder --name monday', localBackup],
  ['backup shop --data here', localBackup],
  ['restore monday new --expiry shift', restore],
  ['restore folder monday.json new.yaml --expiry shift', localRestore],
])('the operands and flags of "%s" select the Kubernetes or the local form', (line, subcommand) => {
  expect(readCommandLine(line.split(' ')).wants).toBe(subcommand);
});

test('the local form rejects the flags of the Kubernetes form', () => {
  expect(() => readCommandLine(['restore', 'a', 'b', 'c', '--no-wait'])).toThrow(
    'restore in local mode does not accept --no-wait',
  );
});

test('backup creates a Snapshot and prints its progress and location', async () => {
  const half = {
    progressPercentage: 50,
    ...statusWith('Ready', 'False', 'Creating', 'being made'),
  };
  operatorSetsStatus(SNAPSHOTS, half, COMPLETE);
  expect(await kube.run(backup, ['shop'], { name: 'new' })).toEqual({
    stderr: 'Snapshot new: being made (50%)\n',
    stdout: 'Snapshot new: 7 keys, 2.0 KiB in s3://backups: shop/first/monday.json\n',
    exitCode: 0,
  });
  expect(createdSpec('Snapshot')).toEqual({ clusterName: 'shop', verify: false });
});

test('--no-wait with -o json prints the Snapshot, named after the cluster and the time', async () => {
  const { stdout } = await kube.run(backup, ['shop'], { ...NO_WAIT, output: 'json' });
  expect((JSON.parse(stdout) as KubeObject).metadata.name).toMatch(/^shop-\d{4}(-\d\d){5}$/);
});

test('with --verify, a complete but damaged backup fails', async () => {
  const { conditions } = statusWith('Verified', 'False', 'NotWhole', 'a part is gone');
  operatorSetsStatus(SNAPSHOTS, COMPLETE, { conditions: [...COMPLETE.conditions, ...conditions] });
  const run = kube.run(backup, ['shop'], { name: 'new', verify: true });
  await expect(run).rejects.toMatchObject(refusal('verification failed: a part is gone', 1));
});

test.each([
  ['backup failed: disk full', statusWith('Ready', 'False', 'Failed', 'disk full'), {}],
  [
    'no location; the backup starts once',
    statusWith('Ready', 'False', 'NoPlace', 'no location'),
    {},
  ],
  ['not reconciled by the operator yet', {}, {}],
  ['is not ready: slow', statusWith('Ready', 'False', 'Creating', 'slow'), { timeout: '2m' }],
])('backup stops waiting and reports "%s"', async (text, status, options) => {
  operatorSetsStatus(SNAPSHOTS, status);
  const run = kube.run(backup, ['shop'], { name: 'new', ...options });
  await expect(run).rejects.toMatchObject(refusal(text, 1));
});

test('backup rejects an existing name, an invalid timeout, and a missing or suspended cluster', async () => {
  const again = kube.run(backup, ['shop'], { name: 'monday' });
  await expect(again).rejects.toMatchObject(refusal('Snapshot monday already exists', 1));
  await expect(kube.run(backup, ['shop'], { timeout: '5' })).rejects.toThrow('--timeout 5');
  await expect(kube.run(backup, ['shoe'])).rejects.toMatchObject(
    refusal('available clusters: shop', 3),
  );
  putShop({ suspend: true });
  await expect(kube.run(backup, ['shop'])).rejects.toMatchObject(refusal('is suspended', 1));
  expect(writes()).toHaveLength(1);
});

test('restore copies the spec without the source-specific fields and waits until it is ready', async () => {
  const storage = { size: '5Gi', encryption: { secretName: 'key' } };
  putShop({
    aclName: 'app',
    storage: { ...storage, adoptClusterId: 'first' },
    tls: { secretName: 'shop-tls', clientAuth: 'Required' },
    snapshotName: 'older',
    finalSnapshotName: 'goodbye',
    paused: false,
    suspend: true,
  });
  const endpoint = { address: 'new.app', port: 6379 };
  const serves = { endpoint, ...statusWith('Ready', 'True', 'AllSlotsServed') };
  operatorSetsStatus(CLUSTERS, statusWith('Stalled', 'True', 'Unschedulable', 'no node'), serves);
  expect(await kube.run(restore, ['monday', 'new'], { shards: '3', replicas: '0' })).toEqual({
    stderr:
      'new uses the spec of shop, without snapshotName, storage.adoptClusterId, suspend, finalSnapshotName, tls.secretName\n' +
      'MemoryCluster new: no node\n',
    stdout: 'MemoryCluster new: restored and available at new.app:6379 (Secret new-connection)\n',
    exitCode: 0,
  });
  const kept = { aclName: 'app', storage, tls: { clientAuth: 'Required' } };
  const asked = { numShards: 3, numReplicasPerShard: 0, ...FROM };
  expect(createdSpec('MemoryCluster')).toEqual({ ...kept, ...asked });
});

test('a restore that stays stalled fails with the message from the operator', async () => {
  operatorSetsStatus(CLUSTERS, statusWith('Stalled', 'True', 'RestoreFailed', 'it does not fit'));
  const run = kube.run(restore, ['monday', 'new']);
  await expect(run).rejects.toMatchObject(refusal('is not ready: it does not fit', 1));
});

test('--dry-run prints a manifest that kubectl can parse, and creates nothing', async () => {
  const spec = { parameters: { activedefrag: 'yes' } };
  putShop(spec);
  const { stdout } = await kube.run(restore, ['monday', 'new'], { 'dry-run': true });
  const value = { metadata: { name: 'new', namespace: 'app' }, spec: { ...spec, ...FROM } };
  expect(manifestDocuments(stdout)).toMatchObject([{ value }]);
  expect(writes()).toEqual([]);
});

test('restore requires an ACL if the source cluster no longer exists', async () => {
  kube.server.remove(CLUSTERS, 'shop');
  await expect(kube.run(restore, ['monday', 'shop'])).rejects.toMatchObject(refusal('--acl', 2));
  await expect(kube.run(restore, ['monday', 'shop'], { acl: '' })).rejects.toThrow(
    '--acl requires',
  );
  await kube.run(restore, ['monday', 'shop'], { ...NO_WAIT, acl: 'app' });
  expect(createdSpec('MemoryCluster')).toEqual({ numShards: 2, aclName: 'app', ...FROM });
});

test('restore copies the spec of a newer cluster with the same name only with --like', async () => {
  putShop({ aclName: 'others' }, 'second');
  await expect(kube.run(restore, ['monday', 'new'])).rejects.toThrow(
    'with that name is a different one',
  );
  await kube.run(restore, ['monday', 'new'], { ...NO_WAIT, like: 'shop' });
  expect(createdSpec('MemoryCluster')).toEqual({ aclName: 'others', ...FROM });
});

test.each([
  ['monday shop', {}, 'MemoryCluster shop already exists', 1],
  ['monday shop', { 'dry-run': true }, 'MemoryCluster shop already exists', 1],
  ['sunday new', {}, 'newest Snapshots: monday', 3],
  ['broken new', {}, 'is not complete: the backup failed: disk full', 1],
  ['monday New', {}, 'metadata.name', 2],
  ['monday new', { shards: '0' }, 'spec.numShards', 2],
])('restore %s with %j creates nothing: %s', async (line, options, text, exitCode) => {
  const run = kube.run(restore, line.split(' '), options);
  await expect(run).rejects.toMatchObject(refusal(text, exitCode));
  expect(writes()).toEqual([]);
});

test('restore rejects a name whose volumes still exist', async () => {
  put('/api/v1/namespaces/app/persistentvolumeclaims', 'PersistentVolumeClaim', 'old-0001-001-0');
  await expect(kube.run(restore, ['monday', 'old'])).rejects.toThrow(
    'volumes of a previous cluster old still exist',
  );
  expect(kube.server.requests.at(-1)?.query.get('labelSelector')).toContain('cluster=old,');
});

test.each([
  [['backup', ''], 'shop\n:0\n'],
  [['backup', '--name', 'x', ''], 'shop\n:0\n'],
  [['restore', ''], 'monday\n:0\n'],
  [['restore', 'monday', ''], ':0\n'],
  [['restore', 'monday', 'new', '--like', ''], 'shop\n:0\n'],
  [['restore', '--d'], '--dry-run\n--data\n:0\n'],
])('after %j, completion suggests %j', async (typed, output) => {
  const run = () => complete(SUBCOMMANDS, ['-n', 'app', '--kubeconfig', kube.kubeconfig, ...typed]);
  expect((await kube.run({ ...completion, run }, [])).stdout).toBe(output);
});
