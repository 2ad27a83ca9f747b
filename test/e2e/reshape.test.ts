/**
 * Changes the replica count, shard count, image and volumes of one cluster under load, which includes pipelines,
 * blocking commands and subscribers. A zone loses power during most changes. Such a change waits for the zone or
 * proceeds without it, and must complete once the zone returns. No acknowledged write may be lost.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { Change, change } from './change.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { imageByAnotherName } from './images.ts';
import { withJobs } from './jobs.ts';
import { type Load, underLoad } from './load.ts';
import { cutPower, withoutPower } from './power-cut.ts';
import { expectShards } from './shape.ts';

/** The members of a shard for each replica count. A shard has an odd number of voters, and at least three. */
const MEMBERS: Readonly<Record<number, readonly string[]>> = {
  0: ['001', 'l01', 'l02'],
  1: ['001', '002', 'l01'],
  2: ['001', '002', '003'],
  3: ['001', '002', '003', '004', 'l01'],
};

let namespace: Namespace;
let load: Load;
let clientNode = '';

beforeAll(async () => {
  namespace = await Namespace.create('e2e-reshape');
  await namespace.apply(memoryCluster('shop', { numReplicasPerShard: 1 }));
  await namespace.ready('shop');
  await namespace.settled('shop');
  clientNode = await nodeOf('shop-0001-l01');
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca', node: clientNode });
  load = { namespace, pod, settings: { HOST: 'shop', PACE_MS: '100' } };
});

afterAll(async () => {
  await namespace.drop();
});

async function nodeOf(member: string): Promise<string> {
  const { spec } = await namespace.get('pod', `${member}-0`);
  return String(spec?.['nodeName']);
}

/** Returns the node to power off: that of the first shard's primary, or another one if the clients run there. */
async function victim(): Promise<string> {
  const { status } = await namespace.cluster('shop');
  const node = await nodeOf(status.shards[0].primary ?? '');
  if (node !== clientNode) return node;
  const others = (await driver().nodes()).filter(({ name }) => name !== clientNode);
  return others[0].name;
}

async function slots(): Promise<string> {
  const { status } = await namespace.cluster('shop');
  return status.shards.flatMap((shard) => shard.slots).join();
}

/** Returns the number of messages that subscribers missed. */
async function expectNothingLost(what: string, changes: () => Promise<void>): Promise<number> {
  let missed = 0;
  const results = await underLoad(load, what, async () => {
    missed = await withJobs(load, what, changes);
  });
  for (const result of results) {
    expect(result.violations.slice(0, 5)).toEqual([]);
    expect(result.acknowledged).toBeGreaterThan(100);
  }
  return missed;
}

async function scaleReplicas(count: number): Promise<Change> {
  await namespace.kubectl('scale', 'memorycluster', 'shop', `--replicas=${count}`);
  return new Change(namespace, 'shop', `${count} replicas`);
}

/** Checks that each shard has exactly the expected members as voters, and that removed members left no objects. */
async function expectReplicas(count: number): Promise<void> {
  const { shards } = (await namespace.cluster('shop')).status;
  const expected = shards.flatMap(({ name }) => MEMBERS[count].map((id) => `shop-${name}-${id}`));
  const members = shards.flatMap((shard) => shard.members);
  expect(members.map(({ name }) => name).toSorted()).toEqual(expected);
  expect(members.filter(({ voter }) => !voter)).toEqual([]);
  const sets = await namespace.list('statefulsets');
  expect(sets.map(({ metadata }) => metadata.name).toSorted()).toEqual(expected);
  const [budget] = await namespace.list('pdb');
  expect(budget.spec).toMatchObject({ minAvailable: MEMBERS[count].length - 1 });
}

async function switchOverTo(member: string): Promise<void> {
  const request = `holdfast.dev/failover=${member}@${Date.now()}`;
  await namespace.kubectl('annotate', 'memorycluster', 'shop', request);
  await eventually(`${member} is the primary`, 120_000, async () => {
    const { status } = await namespace.cluster('shop');
    return status.shards[0].primary === member ? true : undefined;
  });
}

test('a replica is added and becomes the primary, and then all replicas are removed', async () => {
  await expectNothingLost('2 and 0 replicas', async () => {
    await (await scaleReplicas(2)).applied();
    await expectReplicas(2);
    await switchOverTo('shop-0001-003');
    await (await scaleReplicas(0)).applied();
    await expectReplicas(0);
  });
  await namespace.waitForEvents('MemoryCluster', 'shop', 'MemberAdded', 'MemberRemoved');
  const services = await namespace.list('services', 'holdfast.dev/member');
  expect(services.map(({ metadata }) => metadata.name)).not.toContain('shop-0001-003');
});

test('subscribers miss no message while the cluster grows to 3 shards and shrinks to 2', async () => {
  const missedMessages = await expectNothingLost('3 and 2 shards', async () => {
    for (const numShards of [3, 2]) {
      await change(namespace, 'shop', { numShards });
      await expectShards(namespace, 'shop', numShards);
    }
  });
  expect(missedMessages).toBe(0);
});

test.for([3, 0, 1])('a zone loses power during a change to %i replicas', async (count) => {
  await expectNothingLost(`${count} replicas`, async () => {
    const node = await victim();
    const scaling = await scaleReplicas(count);
    await scaling.observed();
    await cutPower(node);
    await scaling.applied();
    await expectReplicas(count);
  });
});

test.for([5, 2])('a zone loses power during a change to %i shards', async (numShards) => {
  await expectNothingLost(`${numShards} shards`, async () => {
    const [node, before] = [await victim(), await slots()];
    const resharding = await Change.begin(namespace, 'shop', { numShards });
    await eventually('the first slots have moved', 300_000, async () =>
      (await slots()) === before ? undefined : true,
    );
    await cutPower(node);
    await resharding.applied();
    await expectShards(namespace, 'shop', numShards);
  });
});

test('a zone loses power during an image change, and a volume expansion is requested meanwhile', async () => {
  const image = imageByAnotherName();
  await expectNothingLost('image and volumes', async () => {
    const node = await victim();
    await (await Change.begin(namespace, 'shop', { image })).observed();
    // An expansion may finish before a node can be stopped, so request it while the node is off.
    const grow = () => Change.begin(namespace, 'shop', { storage: { size: '3Gi' } });
    const { effective } = await (await withoutPower(node, grow)).applied();
    expect(effective?.image).toBe(image);
  });
  for (const { metadata, status } of await namespace.list('pvc', '!holdfast.dev/retired')) {
    expect([metadata.name, status?.['capacity']]).toEqual([metadata.name, { storage: '3Gi' }]);
  }
});
