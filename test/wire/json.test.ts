/** Runs the JSON APIs of node-redis and Valkey GLIDE on three shards, through a failover. */
import { GlideClusterClient, GlideJson } from '@valkey/valkey-glide';
import { createCluster } from 'redis';
import { assert, expect, onTestFinished, test } from 'vitest';
import { clusterForTests } from './cluster.ts';

const shop = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {numShards: 3, numReplicasPerShard: 1, tlsEnabled: false}
`);
const PATIENCE = { timeout: 30_000 };
/** One key on each shard. */
const KEYS = ['a', 'b', 'c'];
const CART = {
  total: 1,
  paid: false,
  note: 'é',
  items: Array.from({ length: 2000 }, (_, id) => ({ id })),
};

test('node-redis and GLIDE change documents before and after a failover', {
  timeout: 90_000,
}, async () => {
  const addresses = shop.endpoints.map(({ host, port }) => ({ host, port }));
  const redis = createCluster({ rootNodes: addresses.map((socket) => ({ socket })) });
  redis.on('error', () => {});
  await redis.connect();
  onTestFinished(() => redis.destroy());
  const glide = await GlideClusterClient.createClient({ addresses, requestTimeout: 5000 });
  onTestFinished(() => glide.close());

  for (const key of KEYS) {
    expect(await redis.json.set(key, '$', CART)).toBe('OK');
    expect(await redis.json.numIncrBy(key, '$.total', 1)).toEqual([2]);
    expect(await redis.json.type(key, { path: '$.total' })).toEqual(['integer']);
    expect(await redis.json.arrPop(key, { path: '$.items', index: 0 })).toEqual([{ id: 0 }]);
    expect(await redis.json.merge(key, '$', { note: null })).toBe('OK');
    expect(await GlideJson.numincrby(glide, key, '$.total', 0.5)).toBe('[2.5]');
    expect(await GlideJson.type(glide, key, { path: '$.total' })).toEqual(['number']);
    expect(await GlideJson.toggle(glide, key, { path: '.paid' })).toBe(true);
    expect(await GlideJson.objkeys(glide, key)).toEqual(['total', 'paid', 'items']);
  }
  const primary = await shop.primaryOf('0001');
  assert(primary !== null);
  shop.kill(primary, 'SIGKILL');

  await expect
    .poll(() => GlideJson.mget(glide, KEYS, '.total'), PATIENCE)
    .toEqual(KEYS.map(() => '2.5'));
  for (const key of KEYS) {
    await expect
      .poll(() => redis.json.get(key), PATIENCE)
      .toEqual({ total: 2.5, paid: true, items: CART.items.slice(1) });
    expect(await redis.json.del(key, { path: '$.items[?(@.id>1)]' })).toBe(1998);
    expect(await GlideJson.arrappend(glide, key, '$.items', ['{}'])).toEqual([2]);
  }
});
