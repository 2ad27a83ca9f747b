/**
 * Tests zone spread on a node pool that starts empty and grows one zone at a time. The pool is a node label, and the
 * test acts as the node autoscaler.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { Change, change } from './change.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { underLoad } from './load.ts';
import { kubectl } from './shell.ts';

const POOL = 'e2e.holdfast.dev/pool';
const ZONE = 'topology.kubernetes.io/zone';
const MEMBERS = 'holdfast.dev/cluster=shop';

let namespace: Namespace;
let zones: readonly string[];

const emptyPool = () => kubectl(['label', 'nodes', '--all', `${POOL}-`]);
const growPool = (zone: string) =>
  kubectl(['label', 'nodes', '-l', `${ZONE}=${zone}`, `${POOL}=db`]);

beforeAll(async () => {
  namespace = await Namespace.create('e2e-zones');
  const path = `jsonpath={.items[*].metadata.labels.${ZONE.replaceAll('.', '\\.')}}`;
  zones = [...new Set((await kubectl(['get', 'nodes', '-o', path])).match(/\S+/g))];
  await emptyPool();
});

afterAll(async () => {
  await emptyPool();
  await namespace.drop();
});

async function uids(kind: string): Promise<readonly string[]> {
  return (await namespace.list(kind, MEMBERS)).map(({ metadata }) => metadata.uid);
}

async function expectSpread(text: string): Promise<void> {
  await eventually(`ZoneSpread reports "${text}"`, 300_000, async () => {
    const { conditions } = (await namespace.cluster('shop')).status;
    expect(conditions.find(({ type }) => type === 'ZoneSpread')?.message).toContain(text);
    return true;
  });
}

async function expectNoLeftovers(): Promise<void> {
  await eventually('placeholders and replaced claims are gone', 60_000, async () => {
    expect(await namespace.list('pods', 'holdfast.dev/placeholder')).toEqual([]);
    expect(await namespace.list('pvc')).toHaveLength(3);
    return true;
  });
}

test('a cluster on an empty pool starts on the first node, and keeps its volumes while no other zone has one', async () => {
  const scheduling = { nodeSelector: { [POOL]: 'db' } };
  await namespace.apply(
    memoryCluster('shop', {
      numReplicasPerShard: 1,
      scheduling,
      storage: { reclaimPolicy: 'Delete' },
    }),
  );
  await eventually('the pods exist', 60_000, async () => (await uids('pods')).at(2));
  const before = [await uids('pods'), await uids('pvc')];
  await growPool(zones[0]);
  await namespace.ready('shop');
  await expectSpread('cannot move to another zone');
  await change(namespace, 'shop', { topology: { zoneSpread: 'Preferred' } });
  await expectNoLeftovers();
  expect([await uids('pods'), await uids('pvc')]).toEqual(before);
});

test('the cluster gains spread under load, by default and after a change of zoneSpread', {
  timeout: 900_000,
}, async () => {
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
  const results = await underLoad(
    { namespace, pod, settings: { HOST: 'shop' } },
    'zone moves',
    async () => {
      await growPool(zones[1]);
      await Change.begin(namespace, 'shop', { topology: { zoneSpread: null } });
      await expectSpread('2 of 3 voters');
      await change(namespace, 'shop', { topology: { zoneSpread: 'Required' } });
      await growPool(zones[2]);
      await expectSpread('spread over 3 zones');
      await expectNoLeftovers();
      await namespace.settled('shop');
    },
  );
  for (const { violations, acknowledged } of results) {
    expect(violations.slice(0, 5)).toEqual([]);
    expect(acknowledged).toBeGreaterThan(100);
  }
  expect((await namespace.cluster('shop')).status.availabilityMode).toBe('MultiAZ');
});
