/** Applies the same manifests and changes to Kubernetes and to local mode, and compares the statuses that they get. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Kind } from '#api/kinds.ts';
import type { ConditionValue } from '#api/schema/blocks.ts';
import { eventually } from '#base/testing/eventually.ts';
import { fieldAt, type KubeObject, listAt } from '#kube/object.ts';
import { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { clusterFiles } from '#local/files.ts';
import { ClientPod } from './client-pod.ts';
import { acl, API, memoryCluster, Namespace, secret, user } from './cluster.ts';

const PASSWORD = 'same-as-local-password-0123456789';
const KEYS = 100;
const BACKUPS = { volumeClaim: { name: 'backups', path: 'first' } };
const SHOP = { numReplicasPerShard: 0, aclName: 'staff', backups: BACKUPS };

/** The conditions that describe pods, zones, volumes, Secrets and schedules, which local mode does not have. */
const ONLY_ON_KUBERNETES = [
  'ZoneSpread',
  'StorageFits',
  'Restartable',
  'TLSReady',
  'BackupHealthy',
  'Paused',
];
/** The fields of each kind's status that depend on neither addresses, IDs nor times. */
const COMPARED: Partial<Record<Kind, readonly string[]>> = {
  MemoryCluster: ['phase', 'ready', 'inactiveFields'],
  Snapshot: ['phase', 'source', 'clusterName', 'place', 'backups', 'keys'],
  User: ['phase', 'accessString', 'passwordCount', 'aclNames'],
  ACL: ['phase', 'clusters'],
};

let namespace: Namespace;
let plane: LocalControlPlane;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-same-as-local');
  await namespace.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'backups' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-same-as-local-'));
  plane = await LocalControlPlane.open({ directory, basePort: 0 });
});

afterAll(async () => {
  await plane.stop();
  rmSync(plane.directory, { recursive: true });
  await namespace.drop();
});

function snapshot(name: string, spec: object): object {
  return { apiVersion: API, kind: 'Snapshot', metadata: { name }, spec };
}

async function create(...objects: readonly object[]): Promise<void> {
  await namespace.apply(...objects);
  for (const object of objects) await plane.store.create(object as KubeObject);
}

async function change(kind: Kind, name: string, patch: object): Promise<void> {
  await namespace.kubectl('patch', kind, name, '--type=merge', '-p', JSON.stringify(patch));
  await plane.store.merge(kind, 'default', name, patch);
}

function pick(value: unknown, fields: readonly string[]): Record<string, unknown> {
  return Object.fromEntries(fields.map((field) => [field, fieldAt(value, field)]));
}

function summaryOf({ kind, metadata, status }: KubeObject) {
  expect(fieldAt(status, 'observedGeneration')).toBe(metadata.generation);
  const conditions = (listAt(status, 'conditions') as readonly ConditionValue[]).filter(
    ({ type }) => !ONLY_ON_KUBERNETES.includes(type),
  );
  return {
    ...pick(status, COMPARED[kind as Kind] ?? []),
    reasons: Object.fromEntries(conditions.map(({ type, reason }) => [type, reason])),
    conditions: Object.fromEntries(
      conditions.map((one) => [one.type, pick(one, ['status', 'message'])]),
    ),
    commands: listAt(status, 'commands').map((one) => pick(one, ['name', 'token', 'result'])),
    shards: listAt(status, 'shards').map((shard) => ({
      ...pick(shard, ['name', 'state', 'slots', 'bootstrapped']),
      members: listAt(shard, 'members').map((one) =>
        pick(one, ['name', 'kind', 'role', 'voter', 'state']),
      ),
    })),
  };
}

/** Waits until the object has the expected status on Kubernetes, and the same status in local mode. */
async function same(kind: Kind, name: string, expected: object): Promise<void> {
  await eventually(`${kind} ${name} has the same status on both platforms`, 240_000, async () => {
    const onKubernetes = summaryOf(await namespace.get<KubeObject>(kind.toLowerCase(), name));
    const local = summaryOf(await plane.store.get(kind, 'default', name));
    try {
      expect(onKubernetes).toMatchObject(expected);
      expect(local).toEqual(onKubernetes);
    } catch (cause) {
      throw new Error(JSON.stringify({ onKubernetes, local }), { cause });
    }
    return true;
  });
}

async function writeKeys(): Promise<void> {
  const endpoint = plane.store.find('MemoryCluster', 'shop')?.status?.endpoint;
  if (endpoint === undefined) throw new Error('the local cluster has no endpoint');
  const { address: host, port } = endpoint;
  const tls = { ca: readFileSync(clusterFiles(plane.directory, 'shop').caForClients) };
  const client = new Cluster([{ host, port }], {
    redisOptions: { tls, username: 'app', password: PASSWORD },
    clusterRetryStrategy: () => null,
  });
  for (let i = 0; i < KEYS; i++) await client.set(`key:${i}`, i);
  client.disconnect();
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
  await pod.script(
    ['python3', '-'],
    `import redis
client = redis.RedisCluster(host="shop", port=6379, ssl=True, ssl_cert_reqs="none",
                            username="app", password="${PASSWORD}")
for i in range(${KEYS}): client.set(f"key:{i}", i)`,
  );
}

test('a cluster with a broken user is ready, and its users are synced once the Secret exists', async () => {
  await create(
    secret('first', { password: PASSWORD }),
    user('app', 'on ~* &* +@all', ['first']),
    user('late', 'on ~* +@read', ['second']),
    acl('staff', ['app', 'late']),
    memoryCluster('shop', { ...SHOP, parameters: { 'no-such': '1' } }),
  );
  await same('User', 'late', { phase: 'failed', reasons: { Ready: 'SecretNotFound' } });
  const serving = {
    Ready: 'AllSlotsServed',
    QuorumHealthy: 'AllVotersHealthy',
    SlotsAssigned: 'AllAssigned',
    MembersReachable: 'AllReachable',
  };
  await same('MemoryCluster', 'shop', {
    phase: 'available',
    inactiveFields: ['parameters.no-such'],
    reasons: { ...serving, ACLSynced: 'ACLNotReady' },
  });
  await create(secret('second', { password: PASSWORD }));
  await same('MemoryCluster', 'shop', { reasons: { ...serving, ACLSynced: 'Synced' } });
  await same('User', 'late', { phase: 'active' });
  await same('ACL', 'staff', { phase: 'active' });
});

test('commands are refused for the same reasons', async () => {
  const annotate = (name: string, value: string) =>
    change('MemoryCluster', 'shop', {
      metadata: { annotations: { [`holdfast.dev/${name}`]: value } },
    });
  const commands: object[] = [];
  for (const [name, value, result] of [
    ['failover', '0001@1', 'Refused: shard 0001 has no replica'],
    ['restart', 'shop-0001-001', 'Refused: the value must be <argument>@<token>'],
    ['restart', '0009@2', expect.stringContaining('there is no member or shard "0009"')],
  ]) {
    await annotate(name, value);
    commands.push({ name, result });
    await same('MemoryCluster', 'shop', { phase: 'available', commands });
  }
});

test('Snapshots are created, verified, exported and copied, or wait for the same reasons', async () => {
  await writeKeys();
  const second = { volumeClaim: { name: 'backups', path: 'second' } };
  await create(
    snapshot('monday', { clusterName: 'shop', verify: true, rdb: true, deletionPolicy: 'Delete' }),
    snapshot('copy', { copyOf: 'monday', backups: second }),
    snapshot('no-cluster', { clusterName: 'none' }),
    snapshot('no-source', { copyOf: 'none', backups: second }),
  );
  const complete = { phase: 'available', clusterName: 'shop', keys: KEYS };
  await same('Snapshot', 'monday', {
    ...complete,
    reasons: { Ready: 'Complete', Verified: 'Whole', Exported: 'Written' },
  });
  await same('Snapshot', 'copy', {
    ...complete,
    backups: second,
    reasons: { Verified: 'NotAsked' },
  });
  await same('Snapshot', 'no-cluster', { phase: 'pending', reasons: { Ready: 'ClusterNotFound' } });
  await same('Snapshot', 'no-source', { phase: 'pending', reasons: { Ready: 'SourceNotFound' } });
});

test('a Snapshot without a log archive fails, and a copy is restored after its original is deleted', async () => {
  await create(snapshot('past', { clusterName: 'shop', time: 'latest' }));
  await namespace.kubectl('delete', 'snapshots.holdfast.dev', 'monday', '--wait');
  await plane.store.delete('Snapshot', 'default', 'monday');
  await eventually(
    'the local Snapshot is deleted',
    60_000,
    async () => plane.store.find('Snapshot', 'monday') === undefined || undefined,
  );
  await create(memoryCluster('blog', { ...SHOP, numShards: 2, snapshotName: 'copy' }));
  await same('MemoryCluster', 'blog', { phase: 'available', ready: '2/2' });
  await create(snapshot('restored', { clusterName: 'blog' }));
  await same('Snapshot', 'restored', { phase: 'available', keys: KEYS });
  // The message of this failure names the location as the job sees it.
  const failed = { phase: 'failed', reasons: { Ready: 'Failed' } };
  expect(summaryOf(await namespace.get<KubeObject>('snapshot', 'past'))).toMatchObject(failed);
  expect(summaryOf(await plane.store.get('Snapshot', 'default', 'past'))).toMatchObject(failed);
});
