/** Runs examples/aws/walkthrough.sh with the real AWS CLI against local mode, and checks the data between its steps. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { LocalGateway, ROOT } from './local-gateway.ts';

const PASSWORD = 'WalkThrough0123456789';
const KEYS = Array.from({ length: 200 }, (_, index) => `order:${index}`);
const gateway = new LocalGateway();

beforeAll(() => gateway.start());
afterAll(() => gateway.stop());

function step(name: string): Promise<string> {
  return gateway.run('sh', [join(ROOT, 'examples/aws/walkthrough.sh'), name], { PASSWORD });
}

async function describe(ClusterName: string) {
  const { Clusters = [] } = await gateway.memorydb.describeClusters({
    ClusterName,
    ShowShardDetails: true,
  });
  return Clusters[0];
}

async function connect(name: string): Promise<Cluster> {
  const { Address: host, Port: port } = (await describe(name)).ClusterEndpoint ?? {};
  const tls = { ca: readFileSync(join(gateway.data, name, 'ca.crt')) };
  const redisOptions = { username: 'app', password: PASSWORD, tls };
  const client = new Cluster([{ host, port }], { redisOptions, slotsRefreshTimeout: 10_000 });
  onTestFinished(() => client.disconnect());
  return client;
}

test('the walk-through scales, measures and restores a cluster with its data', {
  timeout: 600_000,
}, async () => {
  onTestFailed(() => console.log(gateway.output.slice(-8000)));
  expect(await step('create')).toContain('shop\tavailable\t3\tdb.r6g.large');
  const writer = await connect('shop');
  await Promise.all(KEYS.map((key) => writer.set(key, key)));
  writer.disconnect();

  expect(await step('change')).toContain('shop\tavailable\t5\tdb.r6g.xlarge');
  const { Shards = [], ParameterGroupStatus } = await describe('shop');
  expect(Shards.map(({ NumberOfNodes }) => NumberOfNodes)).toEqual([3, 3, 3, 3, 3]);
  expect(ParameterGroupStatus).toBe('in-sync');
  const reader = await connect('shop');
  expect(await reader.info('memory')).toContain('maxmemory_policy:volatile-ttl');
  reader.disconnect();

  const points = (await step('metrics')).split('\n').map((line) => line.split('\t'));
  const maximum = (metric: string) =>
    Math.max(...points.filter(([name]) => name === metric).map((point) => Number(point[3])));
  expect(maximum('DatabaseMemoryUsagePercentage')).toBeGreaterThan(0);
  expect(maximum('PrimaryLinkHealthStatus')).toBe(1);

  expect(await step('restore')).toContain('shop-restored\tavailable\t3');
  const restored = await connect('shop-restored');
  expect(await Promise.all(KEYS.map((key) => restored.get(key)))).toEqual(KEYS);
  restored.disconnect();

  const logs = globSync(join(gateway.data, '**/{gateway,node}.log'))
    .map((path) => readFileSync(path, 'utf8'))
    .join('');
  expect(logs).toContain('"operation":"memorydb:CreateUser"');
  expect(logs + gateway.output).not.toContain(PASSWORD);

  await step('delete');
  expect((await gateway.memorydb.describeClusters({})).Clusters).toEqual([]);
  expect(existsSync(join(gateway.data, 'shop'))).toBe(false);
});
