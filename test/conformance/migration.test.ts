/**
 * Runs the manual's program for migrating from Redis, unchanged, to copy keys from a real redis-server to a Holdfast
 * cluster.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { blockOf } from '../docs/excerpts.ts';
import { type RedisServer, startReplicated } from './redis-server.ts';

const ROOT = join(import.meta.dirname, '../..');
const MANIFEST = `apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {}
`;
/** The number of elements in each collection, large enough that it spans several parts. */
const MANY = 2500;

let folder: string;
let shop: LocalCluster;
let old: RedisServer;
let source: Redis;
let target: Cluster;

const cleanUp: (() => Promise<unknown>)[] = [];

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-moving-'));
  cleanUp.push(async () => rmSync(folder, { recursive: true, force: true }));
  old = await startReplicated('redis-server', null);
  cleanUp.push(() => old.stop());
  const [definition] = defineClusters(parseManifests('test', MANIFEST));
  shop = new LocalCluster({ definition, directory: join(folder, 'data'), basePort: 0 });
  cleanUp.push(() => shop.stop());
  await shop.start();
  source = new Redis(old.port, '127.0.0.1');
  target = new Cluster(shop.endpoints, { redisOptions: { tls: { ca: shop.ca ?? '' } } });
  cleanUp.push(async () => [source.disconnect(), target.disconnect()]);
}, 180_000);

afterAll(async () => {
  for (const step of cleanUp.reverse()) await step();
});

async function runProgram(): Promise<string> {
  const program = blockOf('docs/how-to/migrate-from-redis.md', 'dumpBuffer');
  writeFileSync(join(folder, 'copy.mjs'), program);
  writeFileSync(join(folder, 'ca.crt'), shop.ca ?? '');
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  const [{ host, port }] = shop.endpoints;
  const env = {
    ...process.env,
    SOURCE: `redis://127.0.0.1:${old.port}`,
    TARGET: `rediss://${host}:${port}`,
  };
  const ran = await promisify(execFile)(process.execPath, ['copy.mjs'], { cwd: folder, env });
  return ran.stdout;
}

test('keys of every type are copied', {
  timeout: 120_000,
}, async () => {
  const numbers = Array.from({ length: MANY }, (_, i) => String(i));
  const bytes = Buffer.from([0, 0xff, 0x0d, 0x0a]);
  await source.set('string', bytes, 'PX', 600_000);
  await source.rpush('list', ...numbers);
  await source.sadd('set', ...numbers);
  await source.zadd('sorted set', ...numbers.flatMap((i) => [i, `member ${i}`]));
  await source.hset('hash', ...numbers.flatMap((i) => [`field ${i}`, i]));
  for (let i = 1; i <= MANY; i++) await source.xadd('stream', `${i}-1`, 'field', String(i));
  await source.xgroup('CREATE', 'stream', 'group', '0');
  await source.xreadgroup('GROUP', 'group', 'consumer', 'COUNT', 300, 'STREAMS', 'stream', '>');
  await target.rpush('list', 'of an earlier run');

  expect(await runProgram()).toBe('6 keys copied\n');

  expect(await target.getBuffer('string')).toEqual(bytes);
  const leftMs = await target.pttl('string');
  expect(leftMs).toBeGreaterThan(0);
  expect(leftMs).toBeLessThanOrEqual(600_000);
  expect(await target.lrange('list', 0, -1)).toEqual(numbers);
  expect((await target.smembers('set')).sort()).toEqual(numbers.toSorted());
  const ranked = await source.zrange('sorted set', '0', '-1', 'WITHSCORES');
  expect(await target.zrange('sorted set', '0', '-1', 'WITHSCORES')).toEqual(ranked);
  expect(await target.hgetall('hash')).toEqual(await source.hgetall('hash'));
  expect(await target.xrange('stream', '-', '+')).toEqual(await source.xrange('stream', '-', '+'));
  const pending = await source.xpending('stream', 'group');
  expect(await target.xpending('stream', 'group')).toEqual(pending);
});
