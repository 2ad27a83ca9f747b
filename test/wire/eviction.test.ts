/** Tests eviction over a real socket by writing more than `maxmemory` in one pipeline. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { clusterForTests } from './cluster.ts';

const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: cache}
spec:
  numReplicasPerShard: 0
  aclName: open-access
  tlsEnabled: false
  parameters: {maxmemory-policy: allkeys-lru}
`;
const LIMIT = 16 * 1024 * 1024;
const VALUE = 'v'.repeat(1000);
/** Twice as many keys as fit. */
const KEYS = Math.floor((2 * LIMIT) / VALUE.length);

const cluster = clusterForTests(MANIFEST, { enableTestCommands: 'yes' });
let redis: Redis;

beforeAll(async () => {
  const [{ host, port }] = cluster.endpoints;
  redis = new Redis({ host, port });
  await redis.config('SET', 'maxmemory', LIMIT);
});

afterAll(() => redis?.disconnect());

/** Writes all keys in one pipeline and returns the error messages. */
async function writeAll(prefix: string): Promise<string[]> {
  const pipeline = redis.pipeline();
  for (let i = 0; i < KEYS; i++) pipeline.set(`${prefix}${i}`, VALUE);
  const replies = (await pipeline.exec()) ?? [];
  return replies.flatMap(([error]) => (error === null ? [] : [error.message]));
}

async function infoField(name: string): Promise<number> {
  const info = await redis.info();
  return Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)?.[1]);
}

test('allkeys-lru accepts all writes, stays within maxmemory and keeps the newest key', async () => {
  expect(await writeAll('a')).toEqual([]);
  expect(await redis.get(`a${KEYS - 1}`)).toBe(VALUE);
  const evicted = await infoField('evicted_keys');
  expect(evicted).toBe(KEYS - (await redis.dbsize()));
  expect(evicted).toBeGreaterThan(KEYS / 3);
  expect(evicted).toBeLessThan((KEYS * 2) / 3);
});

test('lowering maxmemory evicts keys without another write', async () => {
  const before = await redis.dbsize();
  await redis.config('SET', 'maxmemory', LIMIT / 4);
  await expect.poll(() => redis.dbsize(), { timeout: 20_000 }).toBeLessThan(before / 3.5);
  expect(await redis.dbsize()).toBeGreaterThan(before / 5);
});

test('with noeviction, writes are refused and no key is evicted', async () => {
  await redis.config('SET', 'maxmemory-policy', 'noeviction');
  const before = await redis.dbsize();
  const errors = await writeAll('b');
  expect(errors.length).toBeGreaterThan(0);
  expect(new Set(errors)).toEqual(
    new Set(["OOM command not allowed when used memory > 'maxmemory'."]),
  );
  expect(await redis.dbsize()).toBe(before + KEYS - errors.length);
});
