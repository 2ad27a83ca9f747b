/**
 * Powers off a zone during each change to a cluster's shard count, replica count, image or volumes. The change either
 * waits for the zone or proceeds without it, and must complete once the zone returns. No acknowledged write may be
 * lost.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Change } from './change.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { imageByAnotherName } from './images.ts';
import { withJobs } from './jobs.ts';
import { type Load, underLoad } from './load.ts';
import { cutPower, withoutPower } from './power-cut.ts';
import { eventually } from './shell.ts';
import { IS_FULL } from './size.ts';

const cluster = driver();
let namespace: Namespace;
let load: Load;
let clientNode = '';

beforeAll(async () => {
  namespace = await Namespace.create('e2e-zone-lost');
  await namespace.apply(memoryCluster('shop', { numShards: IS_FULL ? 3 : 1 }));
  await namespace.ready('shop');
  await namespace.settled('shop');
  clientNode = await nodeOf('shop-0001-l01');
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca', node: clientNode });
  load = { namespace, pod, settings: { HOST: 'shop', ...(IS_FULL ? { PACE_MS: '100' } : {}) } };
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
  const others = (await cluster.nodes()).filter(({ name }) => name !== clientNode);
  return others[0].name;
}

type Step = readonly [what: string, spec: Readonly<Record<string, unknown>>];

const SHAPES: readonly Step[] = IS_FULL
  ? [
      ['five shards', { numShards: 5 }],
      ['two shards', { numShards: 2 }],
      ['three replicas', { numReplicasPerShard: 3 }],
      ['no replica', { numReplicasPerShard: 0 }],
      ['one replica', { numReplicasPerShard: 1 }],
    ]
  : [
      ['two replicas', { numReplicasPerShard: 2 }],
      ['one replica', { numReplicasPerShard: 1 }],
      ['two shards', { numShards: 2 }],
      ['one shard', { numShards: 1 }],
    ];

async function slots(): Promise<string> {
  const { status } = await namespace.cluster('shop');
  return status.shards.flatMap((shard) => shard.slots).join();
}

/** Applies the spec change, powers off a zone while it is in progress, and waits for it to complete. */
async function reshape(spec: Step[1]): Promise<void> {
  const node = await victim();
  const before = await slots();
  const change = await Change.begin(namespace, 'shop', spec);
  await change.observed();
  if (IS_FULL && 'numShards' in spec) {
    await eventually('the first slots have moved', 300_000, async () =>
      (await slots()) === before ? undefined : true,
    );
  }
  await cutPower(node);
  const { shards } = await change.applied();
  const replicas = shards[0].members.filter(({ kind }) => kind === 'data').length - 1;
  expect({ numShards: shards.length, numReplicasPerShard: replicas }).toMatchObject(spec);
}

async function expectNothingLost(what: string, change: () => Promise<void>): Promise<void> {
  const fault = IS_FULL ? () => withJobs(load, what, change) : change;
  for (const result of await underLoad(load, what, fault)) {
    expect(result.violations.slice(0, 5)).toEqual([]);
    expect(result.acknowledged).toBeGreaterThan(100);
  }
}

test.for(SHAPES)('a zone loses power during a change: %s', async ([what, spec]) => {
  await expectNothingLost(what, () => reshape(spec));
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
