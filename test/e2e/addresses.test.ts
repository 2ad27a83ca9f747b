/**
 * Checks that a member keeps its address when its pod is recreated, so clients can reach it as soon as the pod is
 * ready.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { waitForStableAddresses, knownMembers, type Load } from './load.ts';
import { eventually } from './shell.ts';

let namespace: Namespace;
let load: Load;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-addresses');
  await namespace.apply(memoryCluster('shop', { numShards: 1 }));
  await namespace.ready('shop');
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
  load = { namespace, pod, settings: { HOST: 'shop' } };
});

afterAll(async () => {
  await namespace.drop();
});

test('a new client reaches a member at its old address as soon as its pod is ready again', async () => {
  const before = await waitForStableAddresses(load);
  const member = before.find(({ role }) => role === 'master')?.member ?? '';
  const { metadata, status } = await namespace.get('pod', `${member}-0`);
  await namespace.kubectl('delete', 'pod', `${member}-0`);
  const address = await eventually('the pod is ready again', 120_000, async () => {
    const pod = await namespace.get('pod', `${member}-0`);
    const conditions = pod.status?.['conditions'] as { type: string; status: string }[];
    const ready = conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
    return ready && pod.metadata.uid !== metadata.uid ? pod.status?.['podIP'] : undefined;
  });
  expect(address).not.toBe(status?.['podIP']);
  const answers = await load.pod.exec(['node', 'greet.mjs'], load.settings);
  expect(answers).toContain(JSON.stringify({ member, answer: 'PONG' }));
  const addresses = (known: typeof before) =>
    known.map(({ member, address }) => `${member} ${address}`).toSorted();
  expect(addresses(await knownMembers(load))).toEqual(addresses(before));
});
