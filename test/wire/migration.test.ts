/**
 * Migrates slots between the shards of a real cluster while clients use it. The client libraries follow the redirects,
 * so applications see no error, and no write is lost or applied twice.
 */
import { expect, test } from 'vitest';
import { openIoredis, openNodeRedis } from './clients.ts';
import { APP, clusterForTests } from './cluster.ts';

const cluster = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: moving}
spec: {numShards: 2, numReplicasPerShard: 0, aclName: everyone}
---
apiVersion: v1
kind: Secret
metadata: {name: app}
stringData: {password: ${APP.password}}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: ${APP.username}}
spec:
  accessString: on ~* &* +@all
  authenticationMode: {type: password, passwords: [{name: app, key: password}]}
---
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata: {name: everyone}
spec: {userNames: [${APP.username}]}
`);
const KEYS = 3000;
/**
 * The test ends when the first shard has had this many different slot sets and each client has completed this many
 * operations.
 */
const TIMES = 30;

/**
 * Repeatedly asks the first shard to export all its slots. The local cluster's supervisor keeps migrating them back.
 */
async function keepMigrating(done: readonly number[]): Promise<void> {
  const seen = new Set<string>();
  while (Math.min(seen.size, ...done) < TIMES) {
    // On a loaded machine the shard may briefly have no primary.
    const primary = await cluster.primaryOf('0001');
    if (primary !== null) {
      seen.add((await cluster.statusOf(primary)).slots.join());
      await cluster
        .clientOf(primary)
        .putMigrations({ to: [{ shard: '0002', slots: [[0, 16383]] }] });
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

test('clients see no errors while slots migrate back and forth', async () => {
  const ioredis = openIoredis(cluster);
  const nodeRedis = await openNodeRedis(cluster);
  for (let i = 0; i < KEYS; i++) await ioredis.hset(`h${i}`, 'a', i, 'b', 'x'.repeat(50));
  await ioredis.zadd('scores', ...Array.from({ length: 5000 }, (_, i) => [i, `m${i}`]).flat());
  const end = new AbortController();
  let longestMs = 0;
  const timed = async <T>(command: Promise<T>): Promise<T> => {
    const sentMs = performance.now();
    const reply = await command;
    longestMs = Math.max(longestMs, performance.now() - sentMs);
    return reply;
  };
  /** The number of operations that each client has completed. */
  const done = Array<number>(10).fill(0);
  await Promise.all([
    keepMigrating(done).finally(() => end.abort()),
    ...Array.from({ length: 8 }, async (_, i) => {
      for (; !end.signal.aborted; done[i]++) {
        expect(await timed(ioredis.incr(`count${i}`))).toBe(done[i] + 1);
      }
    }),
    (async () => {
      let count = 0;
      for (; !end.signal.aborted; done[8] = ++count) {
        const replies = await timed(
          nodeRedis.multi().rPush('{list}a', String(count)).incr('{list}b').exec(),
        );
        expect(replies).toEqual([count + 1, count + 1]);
      }
      expect(await nodeRedis.lRange('{list}a', 0, -1)).toEqual(
        Array.from({ length: count }, (_, i) => String(i)),
      );
    })(),
    (async () => {
      // A client that is blocked on a key is redirected when the key migrates.
      const waiting = ioredis.duplicate();
      let taken = 0;
      for (; !end.signal.aborted; done[9] = ++taken) {
        const push = ioredis.rpush('job', taken);
        expect(await waiting.blpop('job', 10)).toEqual(['job', String(taken)]);
        await push;
      }
      waiting.disconnect();
    })(),
  ]);
  for (let i = 0; i < KEYS; i += 7) {
    expect(await ioredis.hgetall(`h${i}`)).toEqual({ a: String(i), b: 'x'.repeat(50) });
  }
  expect(await ioredis.zcard('scores')).toBe(5000);
  expect(longestMs).toBeLessThan(10_000);
}, 180_000);
