/**
 * Runs clients with their default settings through a failover after which the old primary stays down, and checks that
 * no reply counts that member.
 */
import { GlideClient } from '@valkey/valkey-glide';
import Queue from 'bee-queue';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { clusterForTests } from './cluster.ts';
import { startService } from './service.ts';

const shop = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {clusterMode: false, numReplicasPerShard: 1, tlsEnabled: false}
`);
const TIMES = { timeout: 90_000 };
const PATIENCE = { timeout: 30_000 };
const HOST = '127.0.0.1';

function open(port: number): Redis {
  const client = new Redis({ host: HOST, port });
  client.on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

async function dataMembers(): Promise<{ primary: Member; replica: Member }> {
  await shop.ready();
  const name = await shop.primaryOf('0001');
  const [primary, replica] = shop
    .members()
    .filter(({ kind }) => kind === 'data')
    .toSorted((one) => (one.name === name ? -1 : 1));
  return { primary, replica };
}
type Member = ReturnType<typeof shop.members>[number];

/** Returns the number of replicas according to INFO, ROLE and WAIT. */
async function replicaCounts(client: Redis): Promise<readonly number[]> {
  const [, connected] = /connected_slaves:(\d+)/.exec(await client.info('replication')) ?? [];
  const [, , replicas] = await client.role();
  return [Number(connected), (replicas as unknown[]).length, await client.wait(0, 0)];
}

test('a frozen replica is not counted, and satisfies a WAIT when it returns', TIMES, async () => {
  const { primary, replica } = await dataMembers();
  const client = open(primary.ports.client);
  await expect.poll(() => replicaCounts(client), PATIENCE).toEqual([1, 1, 1]);
  shop.kill(replica.name, 'SIGSTOP');
  onTestFinished(() => void shop.kill(replica.name, 'SIGCONT'));
  await expect.poll(() => replicaCounts(client), PATIENCE).toEqual([0, 0, 0]);
  const waiting = open(primary.ports.client).wait(1, 0);
  await expect.poll(() => client.info('clients'), PATIENCE).toContain('blocked_clients:1');
  shop.kill(replica.name, 'SIGCONT');
  expect(await waiting).toBe(1);
});

test(
  'Valkey GLIDE and bee-queue continue after a failover that leaves no replica',
  TIMES,
  async () => {
    const { primary, replica } = await dataMembers();
    const port = await startService(shop);
    // The proxy leads these clients to different members.
    const glides: GlideClient[] = [];
    for (const _ of shop.endpoints) {
      const glide = await GlideClient.createClient({ addresses: [{ host: HOST, port }] });
      onTestFinished(() => glide.close());
      glides.push(glide);
    }
    const queue = new Queue<number>('orders', { redis: { host: HOST, port } });
    queue.on('error', () => {});
    onTestFinished(() => queue.close(1000));
    const done = new Set<number>();
    queue.process((job) => Promise.resolve(done.add(job.data).size));
    const work = async (order: number): Promise<void> => {
      for (const glide of glides)
        await expect.poll(() => glide.set('last', `${order}`), PATIENCE).toBe('OK');
      await expect
        .poll(async () => (await queue.createJob(order).save()).data, PATIENCE)
        .toBe(order);
      await expect.poll(() => done.has(order), PATIENCE).toBe(true);
    };
    await work(1);
    await expect.poll(async () => (await queue.checkHealth()).succeeded, PATIENCE).toBe(1);

    // The local cluster restarts a member that exits, so each new process is killed too.
    const keepDown = setInterval(() => shop.kill(primary.name, 'SIGKILL'), 10);
    onTestFinished(() => clearInterval(keepDown));
    const client = open(replica.ports.client);
    await expect.poll(() => client.info(), PATIENCE).toContain('role:master');
    expect(await replicaCounts(client)).toEqual([0, 0, 0]);
    await work(2);

    const sentinel = open(replica.ports.sentinel ?? 0);
    const replicas = (): Promise<unknown> => sentinel.call('SENTINEL', 'REPLICAS', 'shop');
    await expect.poll(async () => JSON.stringify(await replicas()), PATIENCE).toContain('s_down');
  },
);
