/** Tests the local control plane through its store, with real members and backup jobs. */
import { execFile } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { beforeEach, expect, test, vi } from 'vitest';
import { API_VERSION, type Kind } from '#api/kinds.ts';
import { ANNOTATIONS } from '#api/names.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { clusterFiles } from '#local/files.ts';
import { lockClusters } from '#local/lock.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { choosePorts } from '#local/ports.ts';
import { readState, saveState } from '#local/state.ts';
import { ALL_TIME } from '#management/model/recovery/history.ts';
import { releaseSharedPorts } from './cluster-folder.ts';
import { LocalControlPlane } from './control-plane.ts';
import { LocalPlatform } from './platform.ts';

const PATIENTLY = { timeout: 90_000 };
const DISPOSABLE = { storage: { reclaimPolicy: 'Delete' } };
/** In slot 3300, which the first of two shards owns. */
const KEY = 'b';

let directory: string;
let plane: LocalControlPlane;

const open = () => LocalControlPlane.open({ directory, basePort: 0 });

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-plane-'));
  plane = await open();
  return async () => {
    await plane.stop();
    rmSync(directory, { recursive: true });
  };
}, PATIENTLY.timeout);

const create = (kind: Kind, name: string, spec: object) =>
  plane.store.create({ apiVersion: API_VERSION, kind, metadata: { name }, spec });
const change = (kind: Kind, name: string, spec: object) =>
  plane.store.merge(kind, 'default', name, { spec });
const statusOf = (name: string) => plane.store.find('MemoryCluster', name)?.status;

/** Also checks the status against its schema. */
async function untilPhase(kind: Kind, name: string, phase: string): Promise<void> {
  await vi.waitFor(() => {
    const object = plane.store.find(kind, name);
    const status = { phase, observedGeneration: object?.metadata.generation };
    expect(parseManifest(kind, object)).toMatchObject({
      value: { status },
    });
  }, PATIENTLY);
}

async function remove(kind: Kind, name: string): Promise<void> {
  await plane.store.delete(kind, 'default', name);
  await vi.waitUntil(() => plane.store.find(kind, name) === undefined, PATIENTLY);
}

/** Sends a command to the primary of the first shard. */
async function call(
  cluster: string,
  login: object,
  command: string,
  ...args: string[]
): Promise<unknown> {
  const primary = statusOf(cluster)?.shards[0].members.find(({ role }) => role === 'primary');
  const { address: host = '', port = 0 } = primary?.externalEndpoint ?? {};
  const tls = { ca: readFileSync(clusterFiles(directory, cluster).caForClients) };
  const client = new Redis({ host, port, tls, ...login, retryStrategy: () => null });
  try {
    return await client.call(command, ...args);
  } finally {
    client.disconnect();
  }
}

async function tokenLogin(cluster: string, username: string): Promise<object> {
  const args = [
    join(import.meta.dirname, '../../cli/main.ts'),
    'token',
    cluster,
    username,
    '--data',
    directory,
  ];
  return { username, password: (await promisify(execFile)(process.execPath, args)).stdout.trim() };
}

test('a cluster is changed, deleted with a final Snapshot, and restored in spite of an interruption', async () => {
  await create('User', 'app', { accessString: 'on ~* +@all', authenticationMode: { type: 'iam' } });
  await create('ACL', 'staff', { userNames: ['app'] });
  await create('ParameterGroup', 'tuned', { parameters: { activedefrag: 'yes' } });
  await create('MemoryCluster', 'shop', {
    ...DISPOSABLE,
    aclName: 'staff',
    parameterGroupName: 'tuned',
    nodeType: 'db.t4g.small',
  });
  await untilPhase('MemoryCluster', 'shop', 'available');
  const endpoint = statusOf('shop')?.endpoint;
  const login = await tokenLogin('shop', 'app');
  await call('shop', login, 'SET', KEY, 'kept');

  const annotations = { 'holdfast.dev/failover': '0001@first' };
  await plane.store.merge('MemoryCluster', 'default', 'shop', { metadata: { annotations } });
  await change('ParameterGroup', 'tuned', { parameters: { timeout: '77' } });
  await change('MemoryCluster', 'shop', {
    engine: 'valkey',
    engineVersion: '7.3',
    finalSnapshotName: 'last',
  });
  await vi.waitUntil(() => statusOf('shop')?.commands.length, PATIENTLY);
  await untilPhase('MemoryCluster', 'shop', 'available');
  expect(statusOf('shop')).toMatchObject({
    endpoint,
    effective: { engineVersion: '7.3' },
    parameterGroup: { name: 'tuned', generation: 2 },
    inactiveFields: ['nodeType'],
    commands: [{ token: 'first', result: 'Done' }],
  });
  expect(await call('shop', login, 'CONFIG', 'GET', 'timeout')).toEqual(['timeout', '77']);
  expect(await call('shop', login, 'INFO', 'server')).toContain('valkey');

  writeFileSync(join(directory, 'shop', 'notes.txt'), '');
  await remove('MemoryCluster', 'shop');
  expect(readdirSync(join(directory, 'shop'))).toEqual(['notes.txt']);

  await create('Snapshot', 'copy', {
    copyOf: 'last',
    backups: plane.backups,
    deletionPolicy: 'Delete',
  });
  await create('MemoryCluster', 'shop', {
    snapshotName: 'copy',
    numShards: 2,
    numReplicasPerShard: 0,
  });
  await vi.waitUntil(() => existsSync(clusterFiles(directory, 'shop').identity('0001')), PATIENTLY);
  await plane.stop();
  plane = await open();
  const backup = join(
    directory,
    'volume.backups',
    plane.store.find('Snapshot', 'copy')?.status?.manifest ?? '',
  );
  expect(existsSync(backup)).toBe(true);
  await remove('Snapshot', 'copy');
  expect(existsSync(backup)).toBe(false);
  await untilPhase('MemoryCluster', 'shop', 'available');
  expect(await call('shop', {}, 'GET', KEY)).toBe('kept');
}, 240_000);

test('a cluster neither uses nor deletes the data of another cluster with its name', async () => {
  const files = clusterFiles(directory, 'shop');
  saveState(files, { clusterId: 'earlier', ports: {}, settings: null });
  await create('MemoryCluster', 'shop', DISPOSABLE);
  await untilPhase('MemoryCluster', 'shop', 'create-failed');
  await remove('MemoryCluster', 'shop');
  expect(readState(files)?.clusterId).toBe('earlier');
});

test('of two clusters that ran separately on the same ports, one keeps them', async () => {
  const [ports] = await choosePorts(['data'], 0);
  const [shop, blog] = ['shop', 'blog'].map((name) => clusterFiles(directory, name));
  for (const files of [shop, blog])
    saveState(files, { clusterId: '', ports: { member: ports }, settings: null });
  releaseSharedPorts(shop, [shop, blog]);
  releaseSharedPorts(blog, [shop, blog]);
  expect([shop, blog].map((files) => readState(files)?.ports)).toEqual([{}, { member: ports }]);
});

test('a restore from a missing Snapshot fails, and its deletion continues after a restart', async () => {
  await create('MemoryCluster', 'shop', { ...DISPOSABLE, snapshotName: 'missing' });
  await untilPhase('MemoryCluster', 'shop', 'restore-failed');
  await plane.stop();
  await plane.store.delete('MemoryCluster', 'default', 'shop');
  plane = await open();
  await vi.waitUntil(() => statusOf('shop') === undefined, PATIENTLY);
  expect(existsSync(join(directory, 'shop'))).toBe(false);
});

test('a password Secret of the gateway is deleted when it is replaced or its User is deleted', async () => {
  const mode = (name: string) => ({
    authenticationMode: { type: 'password', passwords: [{ name, key: 'password' }] },
  });
  const { apiVersion, kind, metadata } = await create('User', 'app', {
    accessString: 'on',
    ...mode('first'),
  });
  const ownerReferences = [{ apiVersion, kind, name: 'app', uid: metadata.uid ?? '' }];
  const annotations = { [ANNOTATIONS.managedBy]: 'gateway' };
  for (const name of ['first', 'second', 'third']) {
    const stringData = { password: name.repeat(4) };
    await plane.store.create({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name, annotations, ownerReferences },
      stringData,
    });
  }
  await change('User', 'app', mode('second'));
  await untilPhase('User', 'app', 'active');
  expect(plane.store.objects('Secret').map((secret) => secret.metadata.name)).toEqual([
    'second',
    'third',
  ]);
  await remove('User', 'app');
  expect(plane.store.objects('Secret')).toEqual([]);
});

test('a folder is shared only by processes that run different clusters and store no objects', async () => {
  await expect(open()).rejects.toThrow('is in use');
  await expect(lockClusters(directory, ['shop'])).rejects.toThrow('is in use');
  await plane.stop();
  const held = [await lockClusters(directory, ['shop']), await lockClusters(directory, ['blog'])];
  await expect(lockClusters(directory, ['shop'])).rejects.toThrow('is in use');
  await expect(open()).rejects.toThrow('is in use');
  for (const unlock of held) unlock();
});

test('an archived cluster has a history and past Snapshots, and is restored after its deletion', async () => {
  const pointInTimeRecovery = { retentionDays: 1, intervalSeconds: 1 };
  const health = () =>
    statusOf('shop')?.conditions.find(({ type }) => type === 'ArchiveHealthy')?.reason;
  await create('MemoryCluster', 'shop', { ...DISPOSABLE, pointInTimeRecovery });
  await expect.poll(health, PATIENTLY).toBe('Archiving');
  await untilPhase('MemoryCluster', 'shop', 'available');
  const { clusterId, pointInTimeRecovery: window } = statusOf('shop') ?? {};
  await call('shop', {}, 'SET', KEY, 'kept');
  await call('shop', {}, 'FLUSHALL');
  await create('Snapshot', 'past', { clusterName: 'shop', beforeFlush: true });
  await untilPhase('Snapshot', 'past', 'available');
  const recoveryPoint = { clusterId, cuts: [{ shard: '0001' }] };
  expect(plane.store.find('Snapshot', 'past')?.status).toMatchObject({ keys: 1, recoveryPoint });

  await change('MemoryCluster', 'shop', { pointInTimeRecovery: { retentionDays: 0 } });
  await expect.poll(health, PATIENTLY).toBeUndefined();
  expect(statusOf('shop')?.pointInTimeRecovery).toBeUndefined();
  const shop = await plane.store.get('MemoryCluster', 'default', 'shop');
  const query = { clusterId: '', key: null, database: 0, period: ALL_TIME, limit: 10 };
  const history = await new LocalPlatform(plane).history(shop, query, new AbortController().signal);
  expect(history).toMatchObject({ clusterId, events: [{ type: 'flush' }] });

  // The cluster may have been flushed again since its archive ended.
  const latestMs = Math.max(...history.windows.map(({ toMs }) => toMs));
  await expect.poll(Date.now, PATIENTLY).toBeGreaterThan(latestMs + 1001);
  await create('Snapshot', 'stale', { clusterName: 'shop', beforeFlush: true });
  await expect
    .poll(() => JSON.stringify(plane.store.find('Snapshot', 'stale')?.status), PATIENTLY)
    .toContain('does not reach the present');
  await remove('Snapshot', 'stale');
  expect(globSync(join(directory, '**', '*.outlived'))).toHaveLength(1);
  await change('MemoryCluster', 'shop', { pointInTimeRecovery });
  await expect.poll(health, PATIENTLY).toBe('Archiving');
  await call('shop', {}, 'SET', KEY, 'last');
  await remove('MemoryCluster', 'shop');
  expect(existsSync(join(directory, 'shop'))).toBe(false);

  const restoredTo = (time: string) => ({ restoreFrom: { clusterName: 'shop', time } });
  await create('MemoryCluster', 'shop', restoredTo('latest'));
  await create('MemoryCluster', 'early', restoredTo('2020-01-01T00:00:00Z'));
  await untilPhase('MemoryCluster', 'early', 'restore-failed');
  expect(
    statusOf('early')
      ?.conditions.map(({ message }) => message)
      .join(),
  ).toContain(window?.earliestTime);
  await change('MemoryCluster', 'early', restoredTo('latest'));
  await untilPhase('MemoryCluster', 'early', 'available');
  await remove('MemoryCluster', 'early');
  await untilPhase('MemoryCluster', 'shop', 'available');
  expect(await call('shop', {}, 'GET', KEY)).toBe('last');
  expect(statusOf('shop')?.restore).toMatchObject({ recoveryPoint });
  expect(globSync(join(directory, 'local.jobs', '*'))).toEqual([]);

  // The restored cluster succeeds the first, so the name means it, and its archive has no flush.
  await change('MemoryCluster', 'shop', { restoreFrom: null, pointInTimeRecovery });
  await expect.poll(health, PATIENTLY).toBe('Archiving');
  expect(statusOf('shop')?.restore).toMatchObject({ recoveryPoint });
  await call('shop', {}, 'SET', KEY, 'second');
  await change('MemoryCluster', 'shop', DISPOSABLE);
  await remove('MemoryCluster', 'shop');
  await create('MemoryCluster', 'shop', {
    restoreFrom: { clusterName: 'shop', beforeFlush: true },
  });
  await untilPhase('MemoryCluster', 'shop', 'restore-failed');
  await change('MemoryCluster', 'shop', { restoreFrom: { beforeFlush: null, time: 'latest' } });
  await untilPhase('MemoryCluster', 'shop', 'available');
  expect(await call('shop', {}, 'GET', KEY)).toBe('second');
}, 400_000);

test('a replaced encryption key delays a restart, and loses no data even if the cluster stops at once', async () => {
  const entry = (digit: string) => ({ data: { key: btoa(`main ${digit.repeat(64)}`) } });
  const setKey = (digit: string) => plane.store.merge('Secret', 'default', 'keys', entry(digit));
  await plane.store.create({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'keys' },
    ...entry('1'),
  });
  await create('MemoryCluster', 'shop', { storage: { encryption: { secretName: 'keys' } } });
  await untilPhase('MemoryCluster', 'shop', 'available');
  await call('shop', {}, 'SET', KEY, 'kept');
  const { removedKeys, encryptionKey } = clusterFiles(directory, 'shop');

  await setKey('2');
  await vi.waitUntil(() => existsSync(removedKeys), PATIENTLY);
  await plane.stop();
  const notes: string[] = [];
  plane = await LocalControlPlane.open({
    directory,
    basePort: 0,
    onEvent: (_, event) => event.type === 'note' && notes.push(event.message),
  });
  await vi.waitUntil(() => !existsSync(removedKeys), PATIENTLY);
  await untilPhase('MemoryCluster', 'shop', 'available');

  await setKey('3');
  await change('MemoryCluster', 'shop', { durability: 'async' });
  await vi.waitUntil(() => notes.some((note) => note.startsWith('restarting all')), PATIENTLY);
  expect(existsSync(removedKeys)).toBe(false);
  expect(notes.join('\n')).toContain('the key file lacks an encryption key');
  await untilPhase('MemoryCluster', 'shop', 'available');
  expect(readFileSync(encryptionKey, 'utf8')).toBe(`main ${'3'.repeat(64)}`);
  expect(await call('shop', {}, 'GET', KEY)).toBe('kept');
});

test('a restarting cluster from a manifest reports neither its creation nor a lost majority', async () => {
  const shop = {
    apiVersion: API_VERSION,
    kind: 'MemoryCluster',
    metadata: { name: 'shop' },
    spec: {},
  };
  const manifests = parseManifests('shop.json', JSON.stringify(shop));
  const start = async (): Promise<string[]> => {
    await plane.stop();
    plane = await LocalControlPlane.open({ directory, basePort: 0, manifests });
    const seen = new Set<string>();
    await vi.waitUntil(() => {
      const { phase = '', conditions = [] } = statusOf('shop') ?? {};
      for (const word of [phase, ...conditions.map(({ reason }) => reason)]) seen.add(word);
      return phase === 'available';
    }, PATIENTLY);
    return [...seen].filter((word) => /^(creating|unavailable|MajorityLost)$/i.test(word));
  };
  expect(await start()).toEqual(['creating', 'Creating']);
  expect(await start()).toEqual(['unavailable']);
});
