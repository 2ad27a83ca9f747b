/**
 * Fills a cluster with data tiering to twice its resident limit, deletes the primary's pod, and compares every value on
 * the new primary and on the restarted member.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';

const MIB = 2 ** 20;
const VALUES = 40_000;
const SPEC = { clusterMode: false, tlsEnabled: false, dataTiering: { capacity: '1Gi' } };

/** Writes or compares values of 10,000 random bytes that are derived from their keys. */
const PROGRAM = `
import { createHash } from 'node:crypto';
import { Redis } from 'ioredis';
const redis = new Redis({ host: process.env.HOST });
const valueOf = (key) => createHash('shake256', { outputLength: 10_000 }).update(key).digest();
let equal = 0;
for (let first = 0; first < ${VALUES}; first += 100) {
  await Promise.all(Array.from({ length: 100 }, async (_, at) => {
    const key = 'key:' + (first + at);
    if (process.env.TASK === 'write') await redis.set(key, valueOf(key));
    else if ((await redis.getBuffer(key))?.equals(valueOf(key))) equal++;
  }));
}
const coldKeys = Number(/cold_keys:(\\d+)/.exec(await redis.info('tiering'))?.[1]);
console.log(JSON.stringify({ equal, coldKeys, keys: await redis.dbsize() }));
redis.disconnect();
`;

let namespace: Namespace;
let client: ClientPod;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-tiering');
  await namespace.apply(memoryCluster('shop', SPEC));
  await namespace.ready('shop');
  await namespace.settled('shop');
  client = await ClientPod.start(namespace, { caConfigMap: '' });
});

afterAll(() => namespace.drop());

async function run(task: 'write' | 'compare'): Promise<void> {
  const environment = { HOST: 'shop', TASK: task };
  const output = await client.script(['node', '--input-type=module', '-'], PROGRAM, environment);
  const { coldKeys, ...counts } = JSON.parse(output) as { coldKeys: number };
  expect(counts).toEqual({ keys: VALUES, equal: task === 'compare' ? VALUES : 0 });
  expect(coldKeys).toBeGreaterThan(VALUES / 2);
}

async function primary(): Promise<string> {
  return (await namespace.cluster('shop')).status.shards[0].primary ?? '';
}

/** Deletes the primary's pod, and waits until the other member is primary and the pod has a new tier volume. */
async function deletePrimary(): Promise<void> {
  const member = await primary();
  const claimUid = async () => (await namespace.get('pvc', `${member}-0-tier`)).metadata.uid;
  const before = await claimUid();
  await namespace.kubectl('delete', 'pod', `${member}-0`);
  await eventually('another member is primary', 120_000, async () =>
    ['', member].includes(await primary()) ? undefined : true,
  );
  await eventually('the member is ready again', 240_000, async () => {
    const path = `jsonpath={.items[?(@.metadata.name=="${member}-0")].status.containerStatuses[0].ready}`;
    return (await namespace.kubectl('get', 'pods', '-o', path)).trim() === 'true' || undefined;
  });
  await namespace.settled('shop');
  expect(await claimUid()).not.toBe(before);
}

test('the capacity alone sizes the cluster, and the tier claims do not count as its claims', async () => {
  expect((await namespace.cluster('shop')).status.effective).toMatchObject({
    maxmemoryBytes: 1024 * MIB,
    maxResidentBytes: 192 * MIB,
    storageSize: '3584Mi',
  });
  expect(await namespace.list('pvc')).toHaveLength(5);
  expect(await namespace.list('pvc', 'holdfast.dev/cluster=shop')).toHaveLength(3);
});

test('400 MB of values survive the deletion of each primary pod, and no member is killed', {
  timeout: 900_000,
}, async () => {
  await run('write');
  await deletePrimary();
  await run('compare');
  // The next primary is the member that rebuilt its tier file.
  await deletePrimary();
  await run('compare');
  const path = 'jsonpath={.items[*].status.containerStatuses[*].restartCount}';
  const restarts = await namespace.kubectl(
    'get',
    'pods',
    '-l',
    'holdfast.dev/cluster=shop',
    '-o',
    path,
  );
  expect(restarts.trim()).toBe('0 0 0');
});
