/** Writes more data than two shards can hold into an autoscaled cluster, and reads all of it back. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { blockOf } from '../docs/excerpts.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';

const VALUE_BYTES = 4000;
/** Any error reply, such as OOM, ends the program. The steady rate is about 0.4 MB/s. */
const CLIENT = `
  import { readFileSync } from 'node:fs';
  import { setTimeout as delay } from 'node:timers/promises';
  import { Cluster } from 'ioredis';
  const client = new Cluster([{ host: 'shop', port: 6379 }], {
    redisOptions: { tls: { ca: readFileSync('/ca/ca.crt') } },
    maxRedirections: 200,
  });
  const { MODE, FROM, TO } = process.env;
  const valueOf = (i) => String(i).padEnd(${VALUE_BYTES}, '-' + i);
  const visit = async (i) => MODE === 'read'
    ? (await client.get('key:' + i)) === valueOf(i)
    : (await client.set('key:' + i, valueOf(i))) === 'OK';
  let good = 0;
  for (let first = Number(FROM); first < Number(TO); first += 100) {
    const pace = delay(MODE === 'steady' ? 1000 : 0);
    const results = await Promise.all(Array.from({ length: 100 }, (_, at) => visit(first + at)));
    good += results.filter(Boolean).length;
    await pace;
  }
  console.log(good);
  client.disconnect();`;

let namespace: Namespace;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-autoscaling');
});

afterAll(() => namespace.drop());

test('a cluster grows under a steady writer, which gets no error and loses nothing', async () => {
  const { spec } = parse(blockOf('docs/how-to/autoscale.md', 'maxShards')) as { spec: object };
  await namespace.apply(memoryCluster('shop', spec));
  await namespace.ready('shop');
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
  const { maxmemoryBytes = 0 } = (await namespace.cluster('shop')).status.effective ?? {};
  const keysFor = (share: number) =>
    Math.ceil((share * 2 * maxmemoryBytes) / VALUE_BYTES / 100) * 100;
  const run = async (MODE: string, fromShare: number, toShare: number) => {
    const [from, to] = [fromShare, toShare].map(keysFor);
    const environment = { MODE, FROM: String(from), TO: String(to) };
    const good = await pod.script(['node', '--input-type=module', '-'], CLIENT, environment);
    expect(Number(good)).toBe(to - from);
  };

  await run('load', 0, 0.76);
  expect((await namespace.cluster('shop')).status.shards).toHaveLength(2);
  // One command in a pod may take five minutes.
  await run('steady', 0.76, 0.88);
  await run('steady', 0.88, 1);
  await namespace.settled('shop');
  await run('read', 0, 1);
  const { metadata, status } = await namespace.cluster('shop');
  console.log(`e2e: ${keysFor(1)} keys in ${status.shards.length} shards`);
  expect(status).toMatchObject({ ready: '3/3', autoscaling: { targetShards: 3 } });
  expect(metadata.generation).toBe(1);
  await namespace.waitForEvents('MemoryCluster', 'shop', 'ScalingOut');
}, 1_200_000);

test('the shards stay if autoscaling is removed', async () => {
  await namespace.apply(memoryCluster('shop', { numShards: 2 }));
  const refused = { type: 'Accepted', status: 'False', reason: 'AutoscalingRemoved' };
  await namespace.waitFor('memorycluster', 'shop', refused);
  await namespace.apply(memoryCluster('shop', { numShards: 3 }));
  await namespace.waitFor('memorycluster', 'shop', { type: 'Accepted', status: 'True' });
  const { status } = await namespace.cluster('shop');
  expect(status.ready).toBe('3/3');
  expect(status).not.toHaveProperty('autoscaling');
});
