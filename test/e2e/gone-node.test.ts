/**
 * Powers off a primary's node and removes it from Kubernetes, which also loses the member's volume. The operator must
 * rebuild the member on a new volume on another node without manual action. No acknowledged write may be lost.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { underLoad } from './load.ts';
import { kubectl, sleep } from './shell.ts';

/** How long the operator caches the node list when it chooses zones. */
const NODES_READ_MS = 1000;

const cluster = driver();
let namespace: Namespace;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-gone-node');
  await namespace.apply(memoryCluster('shop', { numReplicasPerShard: 1 }));
  await namespace.ready('shop');
  await namespace.settled('shop');
});

afterAll(async () => {
  await namespace.drop();
});

async function nodeOf(member: string): Promise<string> {
  const { spec } = await namespace.get('pod', `${member}-0`);
  return String(spec?.['nodeName']);
}

async function shard() {
  const { status } = await namespace.cluster('shop');
  const [first] = status.shards;
  return first;
}

/** Resolves when the member is a voter with a new `memberId` and the cluster is healthy. */
async function isReplaced(name: string, memberId: string | undefined): Promise<void> {
  await eventually(`${name} is a new member`, 240_000, async () => {
    const { members, state } = await shard();
    const now = members.find((member) => member.name === name);
    if (now?.voter === true && now.memberId !== memberId && state === 'available') return true;
    throw new Error(JSON.stringify({ state, members }));
  });
  await namespace.settled('shop');
}

test('a member whose node is gone gets a new volume on another one', async () => {
  const { primary = '', members } = await shard();
  const node = await nodeOf(primary);
  const lost = members.find(({ name }) => name === primary);
  const clients = { caConfigMap: 'shop-ca', node: await nodeOf('shop-0001-l01') };
  const pod = await ClientPod.start(namespace, clients);
  const load = { namespace, pod, settings: { HOST: 'shop' } };
  try {
    const results = await underLoad(load, 'node gone', async () => {
      const startedMs = performance.now();
      await cluster.stopNode(node);
      await kubectl(['delete', 'node', node]);
      // Kubernetes would delete the pod itself a minute later.
      await namespace.kubectl('delete', 'pod', `${primary}-0`, '--force', '--wait=false');
      await isReplaced(primary, lost?.memberId);
      console.log(`e2e: recovered ${Math.round(performance.now() - startedMs)} ms after the loss`);
    });
    for (const { violations, acknowledged } of results) {
      expect(violations.slice(0, 5)).toEqual([]);
      expect(acknowledged).toBeGreaterThan(100);
    }
    expect(await nodeOf(primary)).not.toBe(node);
    await namespace.waitForEvents('MemoryCluster', 'shop', 'VolumeGone');
    const left = await namespace.list('pvc', 'holdfast.dev/retired');
    expect(left.map(({ metadata }) => metadata.name)).toEqual([`${primary}-1`]);
  } finally {
    await cluster.startNode(node);
    await eventually('the node is back', 60_000, () => kubectl(['get', 'node', node]));
    await kubectl(['wait', `node/${node}`, '--for=condition=Ready', '--timeout=60s']);
  }
});

test('a cluster that is created right after a zone becomes available requires zone spreading', async () => {
  const node = await nodeOf('shop-0001-l01');
  const spreadOf = async (name: string): Promise<string> => {
    await namespace.apply(memoryCluster(name, { suspend: true }));
    return eventually(`${name} is observed`, 60_000, async () => {
      const { status } = await namespace.cluster(name);
      return status.effective?.zoneSpread;
    });
  };
  await kubectl(['cordon', node]);
  try {
    await sleep(NODES_READ_MS);
    expect(await spreadOf('before')).toBe('Preferred');
  } finally {
    await kubectl(['uncordon', node]);
  }
  await sleep(NODES_READ_MS);
  expect(await spreadOf('after')).toBe('Required');
});
