/** Tests the cluster procedures against a local cluster that a manifest defines. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { startConsole } from '#console/server/server.ts';
import { type Call, clientOf } from '#console/server/testing/client.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { LocalPlatform } from '#local/control-plane/platform.ts';
import { parseManifests } from '#local/manifest/manifest.ts';

const SHOP = { namespace: 'default', name: 'shop' };
const CONFIRMED = { ...SHOP, confirmation: 'shop' };
const PASSWORD = 'correct-horse-battery-staple';
const PATIENTLY = { timeout: 50_000 };

function resource(kind: string, name: string, spec: object) {
  return { apiVersion: API_VERSION, kind, metadata: { name }, spec };
}

const items = [
  { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'app' }, stringData: { value: PASSWORD } },
  resource('User', 'app', {
    accessString: 'on ~* &* +@all',
    authenticationMode: { type: 'password', passwords: [{ name: 'app', key: 'value' }] },
  }),
  resource('ACL', 'staff', { userNames: ['app'] }),
  resource('MemoryCluster', 'shop', { aclName: 'staff' }),
];

let platform: LocalPlatform;
let call: Call;
let shop: LocalCluster;
/** The names of the members, in the order in which their processes started. */
const started: string[] = [];

beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-console-'));
  const plane = await LocalControlPlane.open({
    directory,
    basePort: 0,
    manifests: parseManifests('test', JSON.stringify({ kind: 'List', items })),
    onEvent: (_, event) => {
      if (event.type === 'started') started.push(event.name);
      if (event.type === 'ready') shop = event.cluster;
    },
  });
  platform = new LocalPlatform(plane);
  const server = await startConsole({ platform, port: 0, page: new Map() });
  call = clientOf(server.url);
  await vi.waitUntil(async () => (await call('cluster', SHOP)).phase === 'available', PATIENTLY);
  return async () => {
    await server.close();
    await plane.stop();
    rmSync(directory, { recursive: true });
  };
});

async function primary(): Promise<string | undefined> {
  return (await call('cluster', SHOP)).shards[0].members.find(({ role }) => role === 'primary')
    ?.name;
}

test.each(['ioredis', 'node-redis'])('the %s snippet logs in and writes', async (client) => {
  const guide = await call('connection', SHOP);
  expect(JSON.stringify(guide)).not.toContain(PASSWORD);
  const code = `${guide.snippets.find((one) => one.client === client)?.code}
    await client.set('${client}', 'value'); process.exit();`;
  const options = { ...PATIENTLY, env: { REDIS_PASSWORD: PASSWORD } };
  await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', code], options);
});

test('a stream reaches the client port of a data member', async () => {
  const cluster = await platform.store.get('MemoryCluster', 'default', 'shop');
  const stream = await platform.connect(cluster, 'shop-0001-001');
  stream.write('PING\r\n');
  expect(String(await once(stream, 'data'))).toContain('NOAUTH');
  stream.destroy();
  await expect(platform.connect(cluster, 'shop-0001-l01')).rejects.toThrow('no data member');
});

test('a dry run validates and stores nothing, and a manifest protects its objects', async () => {
  const other = resource('MemoryCluster', 'other', {});
  expect(await platform.dryRunCreate(other)).toMatchObject({ spec: { numShards: 1 } });
  await expect(platform.dryRunCreate({ ...other, spec: { numShards: 0 } })).rejects.toThrow(
    'numShards',
  );
  expect(await call('clusters', { namespace: '' })).toHaveLength(1);
  await expect(platform.dryRunMerge('MemoryCluster', 'default', 'shop', {})).rejects.toThrow(
    'manifest',
  );
  const denials = await call('denials', {
    ...SHOP,
    object: { kind: 'MemoryCluster', name: 'shop' },
  });
  expect(Object.keys(denials)).toEqual(['patch MemoryCluster', 'delete MemoryCluster']);
});

test('a failover changes the primary and appears in the events', async () => {
  const before = await primary();
  expect((await call('failover', { ...CONFIRMED, target: '0001' })).message).toContain(before);
  await expect
    .poll(async () => JSON.stringify(await call('events', SHOP)))
    .toContain(`the primary changed from ${before}`);
  expect(await primary()).not.toBe(before);
});

test('the charts and logs come from the members', async () => {
  await expect
    .poll(async () => (await call('charts', SHOP)).points.at(-1))
    .toMatchObject({ keys: 2, commandsPerSecond: expect.any(Number) });
  const lines = await call('logs', { ...SHOP, source: '0001' });
  expect(new Set(lines.map(({ member }) => member)).size).toBe(3);
  await expect(call('logs', { ...SHOP, source: 'pki' })).rejects.toThrow('no shard or member');
});

test('a restart replaces each process once, the primary last', async () => {
  const [members, last] = [started.splice(0), await primary()];
  await call('restart', CONFIRMED);
  const stored = () => parseManifest('MemoryCluster', platform.store.find('MemoryCluster', 'shop'));
  for (const status of [
    { phase: 'updating', runningCommands: [{ name: 'restart' }] },
    { phase: 'available', commands: [{}, { name: 'restart', result: 'Done' }] },
  ]) {
    await expect.poll(stored, PATIENTLY).toMatchObject({ value: { status } });
  }
  expect(started.toSorted()).toEqual(members.toSorted());
  expect(started.at(-1)).toBe(last);
});

test('a lost majority is named as the cause, and a failover is refused', async () => {
  for (const name of [String(await primary()), 'shop-0001-l01']) {
    shop.kill(name, 'SIGSTOP');
    onTestFinished(() => void shop.kill(name, 'SIGCONT'));
  }
  await expect
    .poll(async () => (await call('cluster', SHOP)).problems.slice(0, 2))
    .toMatchObject([
      { reason: 'ShardUnavailable', remedy: '' },
      { reason: 'MajorityLost', remedy: expect.stringContaining('holdfast recover') },
    ]);
  await expect(call('failover', { ...CONFIRMED, target: '0001' })).rejects.toThrow('no primary');
});
