/**
 * Adds and removes replicas, including the last one, and shards under load. No acknowledged write may be lost, a shard
 * must keep three voters, and the objects of removed members must be deleted.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Change, change } from './change.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { withJobs } from './jobs.ts';
import { underLoad } from './load.ts';
import { expectShards } from './shape.ts';
import { eventually } from './shell.ts';

const cluster = driver();
let namespace: Namespace;
let pod: ClientPod;

beforeAll(async () => {
  const nodes = await cluster.nodes();
  namespace = await Namespace.create('e2e-reshape');
  await namespace.apply(memoryCluster('shop', { numReplicasPerShard: 1 }));
  await namespace.ready('shop');
  await namespace.settled('shop');
  pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca', node: nodes[0].name });
});

afterAll(async () => {
  await namespace.drop();
});

/** Scales the replicas, and checks that exactly the `expected` members remain and are all voters. */
async function replicas(count: number, expected: readonly string[]): Promise<void> {
  await namespace.kubectl('scale', 'memorycluster', 'shop', `--replicas=${count}`);
  const { shards } = await new Change(namespace, 'shop', `${count} replicas`).applied();
  const [{ members }] = shards;
  expect(members.map(({ name }) => name).toSorted()).toEqual(expected.toSorted());
  expect(members.filter(({ voter }) => !voter)).toEqual([]);
  const sets = await namespace.list('statefulsets');
  expect(sets.map(({ metadata }) => metadata.name).toSorted()).toEqual(expected.toSorted());
  const [budget] = await namespace.list('pdb');
  expect(budget.spec).toMatchObject({ minAvailable: 2 });
}

test('scaling from 1 to 2, 0 and 1 replicas under load loses no write', async () => {
  const load = { namespace, pod, settings: { HOST: 'shop' } };
  const shapes: readonly [number, readonly string[]][] = [
    [2, ['shop-0001-001', 'shop-0001-002', 'shop-0001-003']],
    [0, ['shop-0001-001', 'shop-0001-l01', 'shop-0001-l02']],
    [1, ['shop-0001-001', 'shop-0001-002', 'shop-0001-l01']],
  ];
  for (const [count, expected] of shapes) {
    // Make a member that will be removed the primary, to force a switchover.
    if (count === 0) {
      const token = `shop-0001-003@${Date.now()}`;
      await namespace.kubectl(
        'annotate',
        'memorycluster',
        'shop',
        `holdfast.dev/failover=${token}`,
      );
      await eventually('the last replica leads', 120_000, async () => {
        const { status } = await namespace.cluster('shop');
        return status.shards[0].primary === 'shop-0001-003' ? true : undefined;
      });
    }
    const scale = () => replicas(count, expected);
    for (const result of await underLoad(load, `${count} replicas`, scale)) {
      expect(result.violations.slice(0, 5)).toEqual([]);
      expect(result.acknowledged).toBeGreaterThan(100);
    }
  }
  await namespace.waitForEvents('MemoryCluster', 'shop', 'MemberAdded', 'MemberRemoved');
  const services = await namespace.list('services', 'holdfast.dev/member');
  expect(services.map(({ metadata }) => metadata.name)).not.toContain('shop-0001-003');
});

test('scaling from 1 to 3 and 2 shards loses nothing under pipelines, blocking commands and subscribers', async () => {
  await namespace.apply(memoryCluster('wide', { numReplicasPerShard: 0 }));
  await namespace.ready('wide');
  await namespace.settled('wide');
  const clients = await ClientPod.start(namespace, {
    name: 'wide-client',
    caConfigMap: 'wide-ca',
    node: (await cluster.nodes())[0].name,
  });
  const load = { namespace, pod: clients, settings: { HOST: 'wide' } };
  const reshard = async (): Promise<void> => {
    for (const numShards of [3, 2]) {
      await change(namespace, 'wide', { numShards });
      await expectShards(namespace, 'wide', numShards);
    }
  };
  const results = await underLoad(load, 'shards', async () => {
    const missedMessages = await withJobs(load, 'shards', reshard);
    expect(missedMessages).toBe(0);
  });
  for (const result of results) {
    expect(result.violations.slice(0, 5)).toEqual([]);
    expect(result.acknowledged).toBeGreaterThan(200);
  }
});
