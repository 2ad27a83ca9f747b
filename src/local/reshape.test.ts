/** Tests changing the number of shards and replicas, at the next start or while a client increments counters. */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Cluster, Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { type ClusterEvent, LocalCluster } from './cluster.ts';
import { defineClusters } from './definition.ts';
import { clusterFiles, readJson } from './files.ts';
import { parseManifests } from './manifest/manifest.ts';
import { choosePorts, isFree, portsOf } from './ports.ts';
import type { ClusterState } from './state.ts';

const CLI = join(import.meta.dirname, '../cli/main.ts');
const COUNTERS = 64;

let directory: string;
const cleanUp: (() => unknown)[] = [];

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-reshape-'));
  cleanUp.push(() => rmSync(directory, { recursive: true, force: true }));
});

afterAll(async () => {
  for (const step of cleanUp.reverse()) await step();
});

function manifest(numShards: number, numReplicasPerShard: number, reclaimPolicy = 'Retain') {
  const storage = { reclaimPolicy };
  const spec = { numShards, numReplicasPerShard, storage, tlsEnabled: false };
  const metadata = { name: 'shop' };
  const kind = 'MemoryCluster';
  return JSON.stringify({ apiVersion: 'holdfast.dev/v1alpha1', kind, metadata, spec });
}

function defined(text: string) {
  return defineClusters(parseManifests('test', text))[0];
}

async function start(
  text: string,
  basePort: number,
  onEvent: (event: ClusterEvent) => void = () => {},
) {
  const shop = new LocalCluster({ definition: defined(text), directory, basePort, onEvent });
  cleanUp.push(() => shop.stop());
  await shop.start();
  return shop;
}

/** Increments counters until stopped, and records the acknowledged increments of each. */
function count(port: number) {
  const client = new Cluster([{ host: '127.0.0.1', port }], {
    clusterRetryStrategy: () => 50,
    retryDelayOnFailover: 20,
    retryDelayOnClusterDown: 20,
  });
  client.on('error', () => {});
  cleanUp.push(() => client.disconnect());
  const acknowledged = Array.from({ length: COUNTERS }, () => 0);
  const over = new AbortController();
  const counting = (async () => {
    for (let i = 0; !over.signal.aborted; i = (i + 1) % COUNTERS) {
      const value = await client.incr(`counter:${i}`).catch(() => null);
      if (value !== null) acknowledged[i]++;
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  })();
  return { client, acknowledged, stop: () => (over.abort(), counting) };
}

/** Runs the CLI on a manifest file, which `save` replaces atomically, as editors do. */
function run(text: string, basePort: number) {
  const file = join(directory, 'shop.json');
  writeFileSync(file, text);
  const args = [CLI, 'local', file, '--data', directory, '--base-port', String(basePort)];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = new Promise((resolve) => child.once('exit', resolve));
  cleanUp.push(() => child.kill('SIGKILL'));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    save(next: string): void {
      writeFileSync(`${file}~`, next);
      renameSync(`${file}~`, file);
    },
    async waitForOutput(words: string): Promise<void> {
      for (let line = await lines.next(); line.done !== true; line = await lines.next()) {
        if (line.value.includes(words)) return;
      }
      throw new Error(`the process exited without printing "${words}"`);
    },
    async kill(): Promise<void> {
      child.kill('SIGKILL');
      await ended;
      await membersEnded();
    },
  };
}

/** Waits until the members have exited after their parent process was killed. */
async function membersEnded(): Promise<void> {
  const { ports } = readJson(clusterFiles(directory, 'shop').state) as ClusterState;
  for (const port of portsOf(Object.values(ports))) {
    while (!(await isFree(port))) await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

test('a shard that is added at the next start gets half of the bytes, not half of the slots', {
  timeout: 120_000,
}, async () => {
  const [{ client: basePort }] = await choosePorts(['data', 'data'], 0);
  const named = (numShards: number) => manifest(numShards, 0).replace('"shop"', '"uneven"');
  const first = await start(named(1), basePort);
  const client = new Redis(first.endpoints[0].port);
  cleanUp.push(() => client.disconnect());
  // All keys are in the first quarter of the slots.
  for (let i = 0, left = 200; left > 0; i++) {
    const key = Buffer.from(`key:${i}`);
    if (slotOfKey(key, 0, key.length) >= SLOT_COUNT / 4) continue;
    await client.set(key, 'x'.repeat(100_000));
    left--;
  }
  // Only a new survey number reveals a change that hardly affects the total size.
  const bytesOfTag = async (survey: number) =>
    (await first.clientOf('uneven-0001-001').slotSizes(survey))?.bytes[
      slotOfKey(Buffer.from('tag'), 0, 3)
    ];
  await expect.poll(() => bytesOfTag(1), { timeout: 30_000 }).toBe(0);
  await client.set('{tag}', 'x');
  expect(await bytesOfTag(1)).toBe(0);
  await expect.poll(async () => (await bytesOfTag(2)) ?? 0, { timeout: 30_000 }).toBeGreaterThan(0);
  await client.del('{tag}');
  client.disconnect();
  await first.stop();
  const second = await start(named(2), basePort);
  await second.settled();
  const statuses = await Promise.all(
    ['uneven-0001-001', 'uneven-0002-001'].map((name) => second.statusOf(name)),
  );
  const keys = statuses.map((status) => status.keys);
  expect(keys[0] + keys[1]).toBe(200);
  expect(Math.min(...keys)).toBeGreaterThan(85);
  await second.stop();
});

test('an eviction policy that is saved with more shards evicts no key that fits', {
  timeout: 240_000,
}, async () => {
  const [{ client: basePort }] = await choosePorts(['data', 'data'], 0);
  const cache = (numShards: number, policy: string): string => {
    const object = JSON.parse(manifest(numShards, 0));
    const resources = { limits: { memory: '320Mi' } };
    const spec = { ...object.spec, resources, parameters: { 'maxmemory-policy': policy } };
    return JSON.stringify({ ...object, metadata: { name: 'cache' }, spec });
  };
  const cluster = await start(cache(1, 'noeviction'), basePort);
  const client = new Redis(cluster.endpoints[0].port);
  cleanUp.push(() => client.disconnect());
  for (let i = 0; i < 400; i++) await client.set(`key:${i}`, 'x'.repeat(100_000));
  await client.set('last', 'x'.repeat(16_000_000));
  await expect(client.set('refused', 1)).rejects.toThrow(/^OOM/);
  const writing = setInterval(() => void client.set('last', 1, 'NX').catch(() => null), 20);
  cleanUp.push(() => clearInterval(writing));
  await cluster.follow(defined(cache(2, 'allkeys-lru')));
  const primaries = () =>
    Promise.all(['cache-0001-001', 'cache-0002-001'].map((name) => cluster.statusOf(name)));
  await cluster.settled();
  clearInterval(writing);
  const statuses = await primaries();
  expect(statuses.map((status) => status.maxmemoryPolicy)).toEqual(['allkeys-lru', 'allkeys-lru']);
  await expect
    .poll(async () => (await primaries()).reduce((sum, { keys }) => sum + keys, 0), {
      timeout: 30_000,
    })
    .toBe(401);
  client.disconnect();
  await cluster.stop();
});

test('adding and removing shards and replicas loses no acknowledged increment', {
  timeout: 300_000,
}, async () => {
  const [{ client: basePort }] = await choosePorts(['data', 'data', 'data'], 0);
  const local = run(manifest(1, 0), basePort);
  await local.waitForOutput('Running until');
  const counter = count(basePort);
  local.save(manifest(3, 0).slice(0, -9));
  await local.waitForOutput('the running clusters are unchanged');
  local.save(manifest(3, 0));
  await local.waitForOutput('shop: applying changes to: numShards');
  await local.waitForOutput('slots remain to be migrated');
  await local.kill();

  let moving = Promise.withResolvers<void>();
  const shop = await start(manifest(3, 0), basePort, (event) => {
    if (event.type === 'resharding' && event.slotsToGo > 0) moving.resolve();
  });
  await shop.settled();
  expect(shop.endpoints[0].port).toBe(basePort);
  expect(shop.endpoints).toHaveLength(3);
  expect((await shop.statusOf('shop-0003-001')).slots).not.toEqual([]);

  // The scale-in is reverted before any reconcile can find a shard empty, so 0002 stays.
  moving = Promise.withResolvers();
  await shop.follow(defined(manifest(1, 0)));
  await moving.promise;
  await shop.follow(defined(manifest(2, 1)));
  await shop.settled();
  expect(shop.members().map(({ name }) => name)).toEqual([
    'shop-0001-001',
    'shop-0001-002',
    'shop-0001-l01',
    'shop-0002-001',
    'shop-0002-002',
    'shop-0002-l01',
  ]);
  expect(existsSync(join(directory, 'shop', 'shop-0003-001', 'data'))).toBe(false);
  expect(readdirSync(join(directory, 'shop', 'shop-0003-001'))).toContain('data.1');

  await shop.follow(defined(manifest(2, 0, 'Delete')));
  await shop.settled();
  expect(shop.endpoints).toHaveLength(2);
  expect(existsSync(join(directory, 'shop', 'shop-0002-002'))).toBe(false);
  await counter.stop();
  for (let i = 0; i < COUNTERS; i++) {
    const value = Number(await counter.client.get(`counter:${i}`));
    // Increments without a reply may also have been applied.
    expect(value, `counter:${i}`).toBeGreaterThanOrEqual(counter.acknowledged[i]);
  }
  expect(Math.min(...counter.acknowledged)).toBeGreaterThan(0);
});
