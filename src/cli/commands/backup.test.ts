/** `backup` and `restore` on Kubernetes: what they make, what they refuse, and how they wait. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import type { KubeObject } from '#kube/object.ts';
import { manifestDocuments } from '#local/manifest/yaml.ts';
import { backup } from './backup.ts';
import { readCommandLine, VERBS } from '#cli/command-line.ts';
import { complete, completion } from '#cli/complete.ts';
import { localBackup, localRestore } from './local-backups.ts';
import { restore } from './restore.ts';
import { CLUSTERS, Kubernetes } from '#cli/testing/kubernetes.ts';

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
  ...says('Ready', 'True', 'Complete'),
};
let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
  putShop({ aclName: 'app' });
  put(SNAPSHOTS, 'Snapshot', 'monday', { status: COMPLETE });
  put(SNAPSHOTS, 'Snapshot', 'broken', { status: says('Ready', 'False', 'Failed', 'no room') });
});

afterEach(async () => {
  vi.restoreAllMocks();
  await kube.stop();
});

function says(type: string, status: string, reason: string, message = '') {
  return { conditions: [{ type, status, reason, message }] };
}

function put(collection: string, kind: string, name: string, rest: object = {}): void {
  kube.server.put(collection, { apiVersion: API_VERSION, kind, metadata: { name }, ...rest });
}

function putShop(spec: object, clusterId = 'first'): void {
  put(CLUSTERS, 'MemoryCluster', 'shop', { spec, status: { clusterId } });
}

/** Each look at the object `new` finds the next status, two minutes later. */
function operatorWrites(collection: string, ...statuses: object[]): void {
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

/** The spec of the one object that was written, which the schema and the rules of its kind take. */
function createdSpec(kind: 'Snapshot' | 'MemoryCluster'): unknown {
  const path = kind === 'Snapshot' ? SNAPSHOTS : CLUSTERS;
  expect(writes()).toMatchObject([{ method: 'POST', path }]);
  const [{ body }] = writes();
  expect(parseManifest(kind, body)).toMatchObject({ ok: true });
  return (body as KubeObject)['spec'];
}

function refusal(words: string, exitCode: number): object {
  return { message: expect.stringContaining(words), exitCode };
}

test.each([
  ['backup shop --name monday', backup],
  ['backup shop folder --name monday', localBackup],
  ['backup shop --data here', localBackup],
  ['restore monday new --expiry shift', restore],
  ['restore folder monday.json new.yaml --expiry shift', localRestore],
])('operands and options tell where "%s" is meant', (line, verb) => {
  expect(readCommandLine(line.split(' ')).wants).toBe(verb);
});

test('the form for this machine takes no options of the other', () => {
  expect(() => readCommandLine(['restore', 'a', 'b', 'c', '--dry-run'])).toThrow(
    'restore on this machine takes no --dry-run',
  );
});

test('backup makes a Snapshot, tells how far it is, and where it lies', async () => {
  const half = { progressPercentage: 50, ...says('Ready', 'False', 'Creating', 'being made') };
  operatorWrites(SNAPSHOTS, half, COMPLETE);
  expect(await kube.run(backup, ['shop'], { name: 'new' })).toEqual({
    stderr: 'Snapshot new: being made (50 %)\n',
    stdout: 'Snapshot new: 7 keys, 2.0 KiB in s3://backups: shop/first/monday.json\n',
    exitCode: 0,
  });
  expect(createdSpec('Snapshot')).toEqual({ clusterName: 'shop', verify: false });
});

test('with --no-wait programs get the Snapshot, named after cluster and time', async () => {
  const { stdout } = await kube.run(backup, ['shop'], { ...NO_WAIT, output: 'json' });
  expect((JSON.parse(stdout) as KubeObject).metadata.name).toMatch(/^shop-\d{4}(-\d\d){5}$/);
});

test('with --verify a complete backup that is not whole has failed', async () => {
  const { conditions } = says('Verified', 'False', 'NotWhole', 'a part is gone');
  operatorWrites(SNAPSHOTS, COMPLETE, { conditions: [...COMPLETE.conditions, ...conditions] });
  const run = kube.run(backup, ['shop'], { name: 'new', verify: true });
  await expect(run).rejects.toMatchObject(refusal('not whole: a part is gone', 1));
});

test.each([
  ['has failed: no room', says('Ready', 'False', 'Failed', 'no room'), {}],
  ['no place; it is made as soon as', says('Ready', 'False', 'NoPlace', 'no place'), {}],
  ['the operator has not taken it up', {}, {}],
  ['is not ready: slow', says('Ready', 'False', 'Creating', 'slow'), { timeout: '2m' }],
])('backup stops waiting and says "%s"', async (words, status, options) => {
  operatorWrites(SNAPSHOTS, status);
  const run = kube.run(backup, ['shop'], { name: 'new', ...options });
  await expect(run).rejects.toMatchObject(refusal(words, 1));
});

test('backup refuses a name that is taken, a wrong time, and a cluster that does not run', async () => {
  const again = kube.run(backup, ['shop'], { name: 'monday' });
  await expect(again).rejects.toMatchObject(refusal('a Snapshot monday already', 1));
  await expect(kube.run(backup, ['shop'], { timeout: '5' })).rejects.toThrow('--timeout 5');
  await expect(kube.run(backup, ['shoe'])).rejects.toMatchObject(refusal('there are: shop', 3));
  putShop({ suspend: true });
  await expect(kube.run(backup, ['shop'])).rejects.toMatchObject(refusal('is suspended', 1));
  expect(writes()).toHaveLength(1);
});

test('restore takes over the spec but for what is the old cluster’s own, and waits until it serves', async () => {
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
  const serves = { endpoint, ...says('Ready', 'True', 'AllSlotsServed') };
  operatorWrites(CLUSTERS, says('Stalled', 'True', 'Unschedulable', 'no node'), serves);
  expect(await kube.run(restore, ['monday', 'new'], { shards: '3', replicas: '0' })).toEqual({
    stderr:
      'new gets the spec of shop, without snapshotName, storage.adoptClusterId, suspend, finalSnapshotName, tls.secretName\n' +
      'MemoryCluster new: no node\n',
    stdout: 'MemoryCluster new: serves the backup at new.app:6379 (Secret new-connection)\n',
    exitCode: 0,
  });
  const kept = { aclName: 'app', storage, tls: { clientAuth: 'Required' } };
  const asked = { numShards: 3, numReplicasPerShard: 0, ...FROM };
  expect(createdSpec('MemoryCluster')).toEqual({ ...kept, ...asked });
});

test('a restore that stays stalled ends with the words of the operator', async () => {
  operatorWrites(CLUSTERS, says('Stalled', 'True', 'RestoreFailed', 'it does not fit'));
  const run = kube.run(restore, ['monday', 'new']);
  await expect(run).rejects.toMatchObject(refusal('is not ready: it does not fit', 1));
});

test('--dry-run prints a manifest as kubectl reads it, and makes nothing', async () => {
  const spec = { parameters: { activedefrag: 'yes' } };
  putShop(spec);
  const { stdout } = await kube.run(restore, ['monday', 'new'], { 'dry-run': true });
  const value = { metadata: { name: 'new', namespace: 'app' }, spec: { ...spec, ...FROM } };
  expect(manifestDocuments(stdout)).toMatchObject([{ value }]);
  expect(writes()).toEqual([]);
});

test('when the cluster is gone somebody has to say who may connect', async () => {
  kube.server.remove(CLUSTERS, 'shop');
  await expect(kube.run(restore, ['monday', 'shop'])).rejects.toMatchObject(refusal('--acl', 2));
  await expect(kube.run(restore, ['monday', 'shop'], { acl: '' })).rejects.toThrow('--acl needs');
  await kube.run(restore, ['monday', 'shop'], { ...NO_WAIT, acl: 'app' });
  expect(createdSpec('MemoryCluster')).toEqual({ numShards: 2, aclName: 'app', ...FROM });
});

test('a later cluster of the same name gives its spec only with --like', async () => {
  putShop({ aclName: 'others' }, 'second');
  await expect(kube.run(restore, ['monday', 'new'])).rejects.toThrow('of this name is another');
  await kube.run(restore, ['monday', 'new'], { ...NO_WAIT, like: 'shop' });
  expect(createdSpec('MemoryCluster')).toEqual({ aclName: 'others', ...FROM });
});

test.each([
  ['monday shop', {}, 'a MemoryCluster shop already', 1],
  ['monday shop', { 'dry-run': true }, 'a MemoryCluster shop already', 1],
  ['sunday new', {}, 'the newest are: monday', 3],
  ['broken new', {}, 'is not complete: the backup has failed: no room', 1],
  ['monday New', {}, 'metadata.name', 2],
  ['monday new', { shards: '0' }, 'spec.numShards', 2],
])('restore %s with %j makes nothing: %s', async (line, options, words, exitCode) => {
  const run = kube.run(restore, line.split(' '), options);
  await expect(run).rejects.toMatchObject(refusal(words, exitCode));
  expect(writes()).toEqual([]);
});

test('restore refuses a name whose volumes are still there', async () => {
  put('/api/v1/namespaces/app/persistentvolumeclaims', 'PersistentVolumeClaim', 'old-0001-001-0');
  await expect(kube.run(restore, ['monday', 'old'])).rejects.toThrow('has left its volumes');
  expect(kube.server.requests.at(-1)?.query.get('labelSelector')).toContain('cluster=old,');
});

test.each([
  [['backup', ''], 'shop\n:0\n'],
  [['backup', '--name', 'x', ''], 'shop\n:0\n'],
  [['restore', ''], 'monday\n:0\n'],
  [['restore', 'monday', ''], ':0\n'],
  [['restore', 'monday', 'new', '--like', ''], 'shop\n:0\n'],
  [['restore', '--d'], '--dry-run\n--data\n:0\n'],
])('behind %j completion suggests %j', async (words, said) => {
  const run = () => complete(VERBS, ['-n', 'app', '--kubeconfig', kube.kubeconfig, ...words]);
  expect((await kube.run({ ...completion, run }, [])).stdout).toBe(said);
});
