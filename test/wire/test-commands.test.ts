/**
 * Tests a node with `enable-test-commands` over a real socket, for behavior that the simulator cannot show. For
 * example, DEBUG SLEEP blocks the process, and DEBUG RELOAD reads the log from disk.
 */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { clusterForTests } from './cluster.ts';

const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: suite}
spec:
  numReplicasPerShard: 0
  aclName: open-access
  tlsEnabled: false
  parameters: {zset-max-listpack-entries: '2'}
`;

const cluster = clusterForTests(MANIFEST, { enableTestCommands: 'yes' });
let redis: Redis;

beforeAll(async () => {
  const [{ host, port }] = cluster.endpoints;
  redis = new Redis({ host, port });
});

afterAll(() => redis?.disconnect());

test('DEBUG RELOAD reads the log from the disk', async () => {
  const values = Array.from({ length: 500 }, (_, i) => [String(i / 4), `m${i}`]).flat();
  await redis.zadd('z', ...values);
  await redis.set('s', 'v');
  const digest = await redis.call('DEBUG', 'DIGEST');
  expect(await redis.call('DEBUG', 'RELOAD')).toBe('OK');
  expect(await redis.call('DEBUG', 'LOADAOF')).toBe('OK');
  expect(await redis.call('DEBUG', 'DIGEST')).toBe(digest);
  expect(await redis.zcard('z')).toBe(500);
  expect(await redis.incr('n')).toBe(1);
});

test("the node applies the parameters in the cluster's spec", async () => {
  expect(await redis.call('CONFIG', 'GET', 'zset-max-listpack-entries')).toEqual([
    'zset-max-listpack-entries',
    '2',
  ]);
  await redis.zadd('three', 1, 'a', 2, 'b', 3, 'c');
  expect(await redis.call('OBJECT', 'ENCODING', 'three')).toBe('skiplist');
});

test('DEBUG SLEEP blocks all clients for the given time', async () => {
  const other = redis.duplicate();
  await other.ping();
  const from = performance.now();
  const slept = redis.call('DEBUG', 'SLEEP', '0.2');
  await redis.ping();
  await other.ping();
  expect(await slept).toBe('OK');
  expect(performance.now() - from).toBeGreaterThan(199);
  other.disconnect();
});

test('CONFIG SET maxmemory refuses writes and allows reads', async () => {
  await redis.call('CONFIG', 'SET', 'maxmemory', '1');
  await expect(redis.set('k', 'v')).rejects.toThrow('OOM');
  expect(await redis.get('s')).toBe('v');
  await redis.call('CONFIG', 'SET', 'maxmemory', '0');
  expect(await redis.set('k', 'v')).toBe('OK');
});

test('a subscriber that does not read is disconnected at its output buffer limit, and other clients are unaffected', async () => {
  await redis.call('CONFIG', 'SET', 'client-output-buffer-limit', 'pubsub 1mb 0 0');
  const [slow, quick] = [redis.duplicate({ retryStrategy: () => null }), redis.duplicate()];
  let received = 0;
  quick.on('message', () => received++);
  await slow.subscribe('large');
  await quick.subscribe('large');
  const gone = new Promise((resolve) => slow.once('end', resolve));
  slow.stream.pause();
  const message = 'x'.repeat(100_000);
  // The kernel's socket buffers fill before the output buffer starts to grow.
  let sent = 1;
  for (; (await redis.publish('large', message)) === 2; sent++) expect(sent).toBeLessThan(1000);
  slow.stream.resume();
  await gone;
  expect(await redis.set('after', 'x')).toBe('OK');
  await expect.poll(() => received, { timeout: 30_000 }).toBe(sent);
  quick.disconnect();
});
