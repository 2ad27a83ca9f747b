/** Runs the JSON and search APIs of real libraries, with a failover between their writes and their queries. */
import { GlideClusterClient, GlideFt, GlideJson } from '@valkey/valkey-glide';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { LocalCluster } from '#local/cluster.ts';
import { blockOf } from '../docs/excerpts.ts';
import { openIoredis, openNodeRedis } from './clients.ts';
import { APP } from './cluster.ts';
import { killPrimary, standaloneShard, threeShards } from './programs.ts';
import { PythonProgram } from './python.ts';

const PATIENCE = { timeout: 180_000 };
const RANKS = Array.from({ length: 20 }, (_, rank) => rank);
/** One key on each shard. */
const CART_KEYS = ['a', 'b', 'c'];
const CART = {
  total: 1,
  paid: false,
  note: 'é',
  items: Array.from({ length: 2000 }, (_, id) => ({ id })),
};
const vector = (x: number) => Buffer.from(Float32Array.of(x, 0).buffer);

async function runPython(cluster: LocalCluster, scenarios: string[]) {
  const { host, port } = cluster.endpoints[0];
  const environment = {
    AWS_EC2_METADATA_DISABLED: 'true',
    LANGSMITH_TRACING: 'false',
    REDIS_OM_URL: `rediss://${APP.username}:${APP.password}@${host}:${port}`,
  };
  const program = new PythonProgram(
    cluster,
    ['search_libraries.py', ...scenarios],
    environment,
    '.python-search',
  );
  await expect.poll(() => program.lines, PATIENCE).toContain('ready');
  await failOver(cluster);
  await program.finish();
  return program.lines.at(-1)?.split(' ');
}

async function failOver(cluster: LocalCluster) {
  await killPrimary(cluster);
  await cluster.ready();
}

describe('three shards', () => {
  const shop = threeShards();

  test('the commands of the manual', async () => {
    const client = openIoredis(shop);
    const replies: unknown[] = [];
    for (const line of blockOf('docs/how-to/search.md', 'FT.CREATE products').trim().split('\n')) {
      const [name, ...args] = [...line.matchAll(/'([^']*)'|\S+/g)].map(
        ([word, quoted]) => quoted ?? word,
      );
      replies.push(await client.call(name, ...args));
    }
    expect(JSON.stringify(replies.at(-2))).toMatch(/^(?!.*product:2).*product:1/);
    expect(JSON.stringify(replies.at(-1))).toContain('"65"');
    expect(await client.info('search')).toContain('search_number_of_indexes:1');
  });

  test('redis-py, redisvl, LangChain for MemoryDB and LangGraph', PATIENCE, async () => {
    const scenarios = ['redis_py', 'redisvl', 'langchain_memorydb', 'langgraph'];
    expect(await runPython(shop, scenarios)).toEqual(scenarios);
  });

  test('node-redis and GLIDE', PATIENCE, async () => {
    const redis = await openNodeRedis(shop);
    const glide = await GlideClusterClient.createClient({
      addresses: [...shop.endpoints],
      useTLS: true,
      credentials: APP,
      requestTimeout: 30_000,
      advancedConfiguration: {
        connectionTimeout: 30_000,
        tlsAdvancedConfiguration: { rootCertificates: Buffer.from(shop.ca ?? '') },
      },
    });
    onTestFinished(() => glide.close());
    await redis.ft.create(
      'ranks',
      { '$.rank': { type: 'NUMERIC', AS: 'rank' } },
      { ON: 'JSON', PREFIX: 'js:' },
    );
    const attributes = {
      algorithm: 'HNSW',
      type: 'FLOAT32',
      dimensions: 2,
      distanceMetric: 'L2',
    } as const;
    await GlideFt.create(
      glide,
      'points',
      [{ type: 'VECTOR', name: '$.v', alias: 'v', attributes }],
      { dataType: 'JSON', prefixes: ['js:'] },
    );
    for (const rank of RANKS) await redis.json.set(`js:${rank}`, '$', { rank, v: [rank, 0] });
    for (const key of CART_KEYS) {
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
    await failOver(shop);

    // The clients may still be reconnecting.
    await expect.poll(() => GlideJson.set(glide, 'js:0', '$.v[0]', '7.25')).toBe('OK');
    const params = [{ key: 'q', value: vector(7) }];
    await expect
      .poll(() => GlideFt.search(glide, 'points', '*=>[KNN 2 @v $q]', { params }))
      .toMatchObject([2, [{ key: 'js:7' }, { key: 'js:0' }]]);
    await expect
      .poll(() => GlideFt.info(glide, 'points'))
      .toMatchObject({ num_docs: 20, key_type: 'JSON' });
    await expect
      .poll(() => redis.ft.search('ranks', '@rank:[19 +inf]'))
      .toMatchObject({ total: 1, documents: [{ id: 'js:19', value: { v: [19, 0] } }] });
    await expect.poll(() => redis.ft.info('ranks')).toMatchObject({ num_docs: 20 });
    await expect
      .poll(() => GlideJson.mget(glide, CART_KEYS, '.total'))
      .toEqual(CART_KEYS.map(() => '2.5'));
    for (const key of CART_KEYS) {
      await expect
        .poll(() => redis.json.get(key))
        .toEqual({ total: 2.5, paid: true, items: CART.items.slice(1) });
      expect(await redis.json.del(key, { path: '$.items[?(@.id>1)]' })).toBe(1998);
      expect(await GlideJson.arrappend(glide, key, '$.items', ['{}'])).toEqual([2]);
    }
  });
});

describe('standalone mode', () => {
  const shop = standaloneShard();

  test('redis-om and LangChain for Redis', PATIENCE, async () => {
    const scenarios = ['redis_om', 'langchain_redis'];
    expect(await runPython(shop, scenarios)).toEqual(scenarios);
  });
});
