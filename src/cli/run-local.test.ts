/** Tests `holdfast local` with several clusters and Snapshots in its manifests. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster, Redis } from 'ioredis';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { choosePorts } from '#local/ports.ts';

const PATIENTLY = { timeout: 90_000 };
const SMALL = { tlsEnabled: false, numReplicasPerShard: 0 };

let folder: string;
let basePort: number;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-run-local-'));
  [{ client: basePort }] = await choosePorts(
    Array.from({ length: 8 }, () => 'data' as const),
    0,
  );
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
});

const object = (kind: string, name: string, spec: object) => ({
  apiVersion: API_VERSION,
  kind,
  metadata: { name, namespace: 'team' },
  spec,
});
const cluster = (name: string, spec: object = {}) =>
  object('MemoryCluster', name, { ...SMALL, ...spec });

function save(...items: object[]): void {
  writeFileSync(join(folder, 'next'), JSON.stringify({ kind: 'List', items }));
  renameSync(join(folder, 'next'), join(folder, 'all.json'));
}

function local(...flags: string[]) {
  const args = ['local', 'all.json', '--base-port', String(basePort), ...flags];
  const child = spawn(process.execPath, [join(import.meta.dirname, 'main.ts'), ...args], {
    cwd: folder,
  });
  const run = {
    stdout: '',
    stderr: '',
    ended: once(child, 'close').then(([code]) => code as number),
  };
  child.stdout.on('data', (text) => void (run.stdout += String(text)));
  child.stderr.on('data', (text) => void (run.stderr += String(text)));
  const stop = () => (child.kill('SIGINT'), run.ended);
  onTestFinished(async () => {
    await stop();
  });
  return Object.assign(run, {
    stop,
    async until(text: string): Promise<void> {
      await expect.poll(() => run.stdout + run.stderr, PATIENTLY).toContain(text);
    },
  });
}

function portOf(output: string, name: string): number {
  return Number(new RegExp(`${name}-0001-001 +primary +127.0.0.1:(\\d+)`).exec(output)?.[1]);
}

async function call(port: number, command: string, ...args: string[]): Promise<unknown> {
  const client = new Redis({ port, retryStrategy: () => null });
  return await client.call(command, ...args).finally(() => client.disconnect());
}

test('a saved manifest backs up a cluster, copies the backup and restores it, but restarts no member', async () => {
  save(cluster('shop'));
  const run = local();
  await run.until('Running until Ctrl-C');
  await call(basePort, 'SET', 'greeting', 'hello');

  const snapshots = [
    object('Snapshot', 'monday', { clusterName: 'shop', verify: true, rdb: true }),
    object('Snapshot', 'copy', { copyOf: 'monday', backups: { volumeClaim: { name: 'other' } } }),
  ];
  save(
    cluster('shop', { engine: 'valkey' }),
    cluster('blog', { snapshotName: 'copy' }),
    ...snapshots,
  );
  await run.until('shop: restart required for: engine');
  await run.until('blog: ready after');
  expect(await call(basePort, 'INFO', 'server')).not.toContain('valkey');
  expect(portOf(run.stdout, 'blog')).toBeGreaterThan(basePort);
  expect(await call(portOf(run.stdout, 'blog'), 'GET', 'greeting')).toBe('hello');
  expect(await run.stop()).toBe(0);

  const again = local('--once');
  expect(await again.ended).toBe(0);
  expect(again.stdout).toMatch(
    /shop: snapshot copy: shop\/\S+\/copy\.json .* 1 keys .* namespace team/,
  );
  expect(again.stdout).toContain('Snapshot/monday: all parts of the backup are intact');
  expect(portOf(again.stdout, 'blog')).toBe(portOf(run.stdout, 'blog'));
  expect(globSync('.data/volume.backups/shop/*/monday.rdb', { cwd: folder })).toHaveLength(1);
  expect(existsSync(join(folder, '.data', 'local.objects'))).toBe(false);

  const [, copy] = snapshots;
  save(cluster('shop'), object('Snapshot', 'tuesday', { clusterName: 'shop' }), {
    ...copy,
    spec: { ...copy.spec, copyOf: 'tuesday' },
  });
  const other = local('--once');
  expect(await other.ended).toBe(1);
  expect(other.stdout).toMatch(/snapshot copy: failed: .* is not a copy of \S+tuesday/);
}, 240_000);

test('a Snapshot of a past time keeps its backup at the next start, unless it selects another time', async () => {
  const archived = cluster('shop', {
    pointInTimeRecovery: { retentionDays: 1, intervalSeconds: 1 },
  });
  save(
    archived,
    object('Snapshot', 'past', {
      clusterName: 'shop',
      time: 'latest',
      backups: { volumeClaim: { name: 'other' } },
      verify: true,
    }),
  );
  const first = local();
  await first.until('Running until Ctrl-C');
  await call(basePort, 'SET', 'greeting', 'hello');
  await first.stop();
  const [made] = /shop: snapshot past: shop.* 0 keys .*/.exec(first.stdout) ?? [first.stdout];
  const again = local('--once');
  expect(await again.ended).toBe(0);
  expect(again.stdout).toContain(made);

  save(
    archived,
    object('Snapshot', 'past', {
      clusterName: 'shop',
      time: new Date().toISOString(),
      backups: { volumeClaim: { name: 'other' } },
    }),
  );
  const changed = local('--once');
  expect(await changed.ended).toBe(1);
  expect(changed.stdout).toMatch(/snapshot past: failed: .* another time/);
}, 240_000);

test('with --once, a failed Snapshot and its copy end the command with exit code 1', async () => {
  const backups = { volumeClaim: { name: 'broken' } };
  save(cluster('shop'));
  expect(await local('--once').ended).toBe(0);
  writeFileSync(join(folder, '.data', 'volume.broken'), '');
  save(
    cluster('shop'),
    object('Snapshot', 'monday', { clusterName: 'shop', backups }),
    object('Snapshot', 'copy', { copyOf: 'monday', backups }),
  );
  const run = local('--once');
  expect(await run.ended).toBe(1);
  expect(run.stdout).toMatch(/shop: snapshot monday: failed: .*volume\.broken/);
  expect(run.stdout).toContain('snapshot copy: failed: Snapshot monday has failed');
}, 240_000);

test('a port that is in use ends the command, and the error suggests other ports', async () => {
  const other = createServer().listen(basePort, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  save(cluster('shop'));
  const run = local();
  expect(await run.ended).toBe(1);
  expect(run.stderr).toMatch(new RegExp(`^port ${basePort} .* --base-port \\d+\\n$`));
}, 240_000);

test('a cluster with two shards is backed up although its manifest asks for standalone mode', async () => {
  save(cluster('shop', { numShards: 2 }));
  expect(await local('--once').ended).toBe(0);
  save(
    cluster('shop', { clusterMode: false }),
    object('Snapshot', 'monday', { clusterName: 'shop' }),
  );
  const run = local('--once');
  expect(await run.ended).toBe(0);
  expect(run.stdout).toMatch(/snapshot monday: shop.* 0 keys/);
}, 240_000);

test('a refused scale-in is never reported as applied, and --once exits with 1', async () => {
  const resources = { limits: { memory: '320Mi' } };
  save(cluster('shop', { numShards: 2, resources }));
  const first = local();
  await first.until('Running until Ctrl-C');
  const client = new Cluster([{ host: '127.0.0.1', port: basePort }]);
  onTestFinished(() => client.disconnect());
  for (const key of 'abcd') await client.setrange(key, 12_000_000, 'x');
  client.disconnect();
  await first.stop();

  // The added replicas are a change that completes while the shard count stays refused.
  save(cluster('shop', { numShards: 1, numReplicasPerShard: 1, resources }));
  const refused = local('--once');
  expect(await refused.ended).toBe(1);
  expect(refused.stderr).toMatch(/^shop does not match its manifest: .*numShards/);
  expect(refused.stdout).not.toContain('match the manifest');
  save(cluster('shop', { numShards: 2, resources }));
  const reverted = local('--once');
  expect(await reverted.ended).toBe(0);
  expect(reverted.stdout).toContain('shop-0001-002 was removed');
}, 240_000);

const LARGE_VALUE = 'x'.repeat(60_000);
/** With large values, these keys fill half of a shard of 320Mi. */
const keysOf = (tag: string) => Array.from({ length: 400 }, (_, i) => `{${tag}}${i}`);

test('a scale-in that would overfill one shard is refused until data is deleted', async () => {
  const resources = { limits: { memory: '320Mi' } };
  const withClient = async (use: (client: Cluster) => Promise<void>): Promise<void> => {
    const run = local();
    await run.until('Running until Ctrl-C');
    const client = new Cluster([{ host: '127.0.0.1', port: basePort }]);
    await use(client).finally(() => client.disconnect());
    await run.stop();
  };
  // Each hash tag is in another shard.
  save(cluster('shop', { numShards: 3, resources }));
  await withClient(async (client) => {
    for (const key of ['a', 'b', 'c'].flatMap(keysOf)) await client.set(key, LARGE_VALUE);
  });

  save(cluster('shop', { numShards: 2, resources }));
  const refused = local('--once');
  expect(await refused.ended).toBe(1);
  expect(refused.stderr).toMatch(/^shop does not match its manifest: .*cannot be divided evenly/);
  expect(refused.stdout).not.toContain('match the manifest');
  await withClient(async (client) => {
    for (const tag of 'abc') expect(await client.exists(keysOf(tag))).toBe(400);
    await client.del(keysOf('a').slice(200));
  });
  const accepted = local('--once');
  expect(await accepted.ended).toBe(0);
  expect(accepted.stdout).toContain('shop-0003-001 was removed');
}, 240_000);

test('a scale-in right after a scale-out is checked against the current data', async () => {
  const spec = {
    resources: { limits: { memory: '320Mi' } },
    parameters: { 'maxmemory-policy': 'allkeys-lru' },
  };
  save(cluster('shop', { ...spec, numShards: 2 }));
  const run = local();
  await run.until('Running until Ctrl-C');
  const client = new Cluster([{ host: '127.0.0.1', port: basePort }]);
  onTestFinished(() => client.disconnect());
  for (let i = 0; i < 400; i++) await client.set(`even${i}`, LARGE_VALUE);
  save(cluster('shop', { ...spec, numShards: 3 }));
  await run.until('match the manifest');
  for (let i = 0; i < 400; i++) await client.del(`even${i}`);

  // These hash tags are in different shards after the scale-out.
  const ranges = await client.cluster('SLOTS');
  const tags = new Map<unknown, string>();
  for (let i = 0; tags.size < 3; i++) {
    const slot = await client.cluster('KEYSLOT', String(i));
    tags.set(ranges.find(([first, last]) => first <= slot && slot <= last)?.[2][1], String(i));
  }
  for (const key of [...tags.values()].flatMap(keysOf)) await client.set(key, LARGE_VALUE);
  save(cluster('shop', { ...spec, numShards: 2 }));
  await run.until('cannot be divided evenly');
  for (const tag of tags.values()) expect(await client.exists(keysOf(tag))).toBe(400);
}, 240_000);

test('a snapshotName that cannot be restored stops a new cluster, but not an existing one', async () => {
  save(cluster('shop', { snapshotName: 'monday' }));
  const run = local('--once');
  await run.until('spec.snapshotName is not a Snapshot of an earlier cluster');
  expect(await run.ended).not.toBe(0);
  for (const spec of [{}, { snapshotName: 'monday' }]) {
    save(cluster('shop', spec));
    expect(await local('--once').ended).toBe(0);
  }
});

test('an omission neither opens a stored cluster nor decrypts its backup', async () => {
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'key' },
    stringData: { key: `k1 ${'ab'.repeat(32)}` },
  };
  const user = object('User', 'app', {
    accessString: 'on +@all',
    authenticationMode: { type: 'password', passwords: [{ name: 'key', key: 'key' }] },
  });
  const storage = { encryption: { secretName: 'key' } };
  save(
    secret,
    user,
    object('ACL', 'staff', { userNames: ['app'] }),
    cluster('shop', { aclName: 'staff', storage }),
  );
  expect(await local('--once').ended).toBe(0);

  save(secret, cluster('shop'));
  const run = local('--once');
  await run.until('spec.aclName is missing, but the cluster has users');
  await run.until('spec.storage.encryption.secretName is missing');
  expect(await run.ended).not.toBe(0);

  const backup = spawnSync(
    process.execPath,
    [join(import.meta.dirname, 'main.ts'), 'backup', 'shop', 'backups'],
    { cwd: folder, encoding: 'utf8' },
  );
  expect(backup.stderr).toContain('is encrypted, but its backup would not be');
  expect(existsSync(join(folder, 'backups'))).toBe(false);
}, 120_000);

test('with --once, every other value that the cluster refuses ends the command with exit code 1', async () => {
  save(cluster('shop'));
  expect(await local('--once').ended).toBe(0);
  const refused = [
    [{ dataTiering: { capacity: '1Gi' } }, 'created without data tiering'],
    [{ changeCaptures: [{ name: 'orders', maxBytes: '4Gi' }] }, 'the captures reserve 4Gi'],
    [{ parameters: { 'maxmemory-policy': 'newest' } }, "maxmemory-policy 'newest' must be"],
    [{ resources: { limits: { memory: '10Mi' } } }, 'limits.memory 10Mi is less than'],
  ] as const;
  for (const [spec, message] of refused) {
    save(cluster('shop', spec));
    const run = local('--once');
    await run.until(message);
    expect(await run.ended).toBe(1);
  }
}, 240_000);

test('the partitions of a capture change neither in a running cluster nor across a restart', async () => {
  const saveCapture = (name: string, partitions: number) =>
    save(cluster('shop', { changeCaptures: [{ name, partitions }] }));
  const refusal = 'spec.changeCaptures[orders].partitions cannot be changed: set it to 2';
  saveCapture('orders', 2);
  const run = local();
  await run.until('Running until Ctrl-C');
  saveCapture('orders', 3);
  await run.until(refusal);
  await run.stop();
  const again = local('--once');
  expect(await again.ended).not.toBe(0);
  expect(again.stderr).toContain(refusal);
  saveCapture('other', 3);
  expect(await local('--once').ended).toBe(0);
}, 240_000);

function status(...flags: string[]) {
  const args = [join(import.meta.dirname, 'main.ts'), 'status', 'shop', '--data', '.data'];
  return spawnSync(process.execPath, [...args, ...flags], { cwd: folder, encoding: 'utf8' });
}

test('status reports a cluster as healthy only while all members are ready', async () => {
  save(cluster('shop'));
  await local().until('Running until Ctrl-C');
  const healthy = {
    status: 0,
    stdout: expect.stringMatching(/^shop: healthy\n.*\(primary\) is ready/s),
  };
  expect(status()).toMatchObject(healthy);
  const pid = Number(/process_id:(\d+)/.exec(String(await call(basePort, 'INFO', 'server')))?.[1]);
  process.kill(pid, 'SIGSTOP');
  const frozen = status();
  process.kill(pid, 'SIGKILL');
  expect(frozen.stdout).toMatch(/^shop: unhealthy\n.*shop-0001-001 is unreachable/s);
  expect(frozen.status).toBe(1);
  await expect.poll(() => status(), PATIENTLY).toMatchObject(healthy);
}, 240_000);

test('status reports a cluster as unhealthy while its archive cannot be written', async () => {
  const linkVolume = (target: string): void => {
    symlinkSync(join(folder, target), join(folder, 'link'));
    renameSync(join(folder, 'link'), join(folder, '.data', 'volume.backups'));
  };
  for (const name of ['.data', 'store']) mkdirSync(join(folder, name));
  linkVolume('store');
  const backups = { volumeClaim: { name: 'backups' } };
  save(cluster('shop', { backups, pointInTimeRecovery: { retentionDays: 1, intervalSeconds: 1 } }));
  await local().until('Running until Ctrl-C');
  await expect.poll(() => status().status, PATIENTLY).toBe(0);
  linkVolume('all.json');
  await call(basePort, 'SET', 'greeting', 'hello');
  const failing = {
    status: 1,
    stdout: expect.stringMatching(/^shop: unhealthy\n +ArchiveFailing: cannot (read|write)/),
  };
  await expect.poll(() => status(), { ...PATIENTLY, interval: 1000 }).toMatchObject(failing);
  linkVolume('store');
  await expect.poll(() => status().status, PATIENTLY).toBe(0);
}, 300_000);

test('status names a lost majority that prevents a start', async () => {
  save(cluster('shop'));
  expect(await local('--once').ended).toBe(0);
  for (const member of ['shop-0001-l01', 'shop-0001-l02'])
    rmSync(join(folder, '.data', 'shop', member, 'data'), { recursive: true });
  await local().until('holdfast recover');
  await expect.poll(() => status().stdout, PATIENTLY).toMatch(/MajorityLost: .*holdfast recover/);
}, 240_000);

test('status names a lost majority although its only survivor cannot start', async () => {
  save(cluster('shop'));
  expect(await local('--once').ended).toBe(0);
  const dataOf = (member: string) => join(folder, '.data', 'shop', `shop-0001-${member}`, 'data');
  for (const member of ['l01', 'l02']) rmSync(dataOf(member), { recursive: true });
  rmSync(join(dataOf('001'), 'identity-lock'), { force: true });
  mkdirSync(join(dataOf('001'), 'identity-lock', 'obstacle'), { recursive: true });
  local();
  await expect
    .poll(() => status().stdout, PATIENTLY)
    .toMatch(/MajorityLost: .* waits for shop-0001-001, whose data/);
}, 240_000);

test('an unwritable problem file blocks no change, and status reports it', async () => {
  save(cluster('shop'));
  expect(await local('--once').ended).toBe(0);
  rmSync(join(folder, '.data', 'shop', 'problems.json'), { force: true });
  mkdirSync(join(folder, '.data', 'shop', 'problems.json'));
  const run = local();
  await run.until('Running until Ctrl-C');
  await run.until('holdfast status cannot show the conditions');
  save(cluster('shop', { parameters: { 'maxmemory-policy': 'allkeys-lru' } }));
  await expect.poll(() => call(basePort, 'INFO', 'memory'), PATIENTLY).toContain('allkeys-lru');
  expect(status()).toMatchObject({
    status: 1,
    stdout: expect.stringContaining('the conditions are unknown'),
  });
}, 240_000);

test('status shows the backlog of a capture while the cluster runs', async () => {
  save(cluster('shop', { changeCaptures: [{ name: 'orders', groups: ['warehouse'] }] }));
  const run = local();
  await run.until('Running until Ctrl-C');
  await expect.poll(() => call(basePort, 'XLEN', '__changes__:orders:0'), PATIENTLY).toBe(1);
  await call(basePort, 'SET', 'greeting', 'hello');
  expect(status().stdout).toMatch(/__changes__:orders:0 +0001 +open +2 .* warehouse/);
  expect(JSON.parse(status('-o', 'json').stdout)).toMatchObject({
    healthy: true,
    changeCaptures: { streams: [{ backlogEvents: 2 }] },
  });
  await run.stop();
  expect(status()).toMatchObject({ status: 1, stdout: 'shop: not running\n' });
  // Another cluster takes the same ports.
  renameSync(join(folder, '.data'), join(folder, 'stopped'));
  await local().until('Running until Ctrl-C');
  expect(status('--data', 'stopped')).toMatchObject({ status: 1, stdout: 'shop: not running\n' });
}, 240_000);
