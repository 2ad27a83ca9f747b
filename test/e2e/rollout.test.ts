/**
 * A change of the template, and volumes that cannot be expanded: one member at a time, the primary last after a
 * hand-over, nothing lost.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { change } from './change.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { type Load, underLoad } from './load.ts';
import { eventually, kubectl } from './shell.ts';

const FIXED_SIZE = 'holdfast-e2e-fixed-size';

let namespace: Namespace;
let load: Load;

interface StorageClass {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
}

/** The default class, but for that it expands nothing. */
async function fixedSizeClass(): Promise<object> {
  const usual = (await namespace.list<StorageClass>('storageclasses')).find(
    ({ metadata }) =>
      metadata.annotations?.['storageclass.kubernetes.io/is-default-class'] === 'true',
  );
  return { ...usual, metadata: { name: FIXED_SIZE }, allowVolumeExpansion: false };
}

beforeAll(async () => {
  namespace = await Namespace.create('e2e-rollout');
  const storage = { storageClassName: FIXED_SIZE, size: '2Gi', reclaimPolicy: 'Delete' };
  await namespace.apply(await fixedSizeClass(), memoryCluster('shop', { numShards: 1, storage }));
  await namespace.ready('shop');
  await namespace.settled('shop');
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
  load = { namespace, pod, settings: { HOST: 'shop' } };
});

afterAll(async () => {
  await namespace.drop();
  await kubectl(['delete', 'storageclass', FIXED_SIZE, '--ignore-not-found']);
});

test('more memory restarts every member once, the old primary last, without losing a write', async () => {
  const before = await namespace.list('pods', 'holdfast.dev/cluster=shop');
  const resources = { limits: { memory: '640Mi' } };
  const verdicts = await underLoad(load, 'rollout', async () => {
    const { effective } = await change(namespace, 'shop', { resources });
    expect(effective?.resources.limits.memory).toBe('640Mi');
    await namespace.settled('shop');
  });
  for (const { violations } of verdicts) expect(violations.slice(0, 5)).toEqual([]);
  const after = await namespace.list('pods', 'holdfast.dev/cluster=shop');
  const uids = new Map(before.map(({ metadata }) => [metadata.name, metadata.uid]));
  const restarted = after.filter(({ metadata }) => uids.get(metadata.name) !== metadata.uid);
  expect(restarted.map(({ metadata }) => metadata.name).toSorted()).toEqual([
    'shop-0001-001-0',
    'shop-0001-002-0',
  ]);
});

test('volumes that cannot be expanded are replaced, each once, without losing a write', async () => {
  const grow = () => change(namespace, 'shop', { storage: { size: '3Gi' } });
  for (const { violations } of await underLoad(load, 'new volumes', grow)) {
    expect(violations.slice(0, 5)).toEqual([]);
  }
  await eventually('only the new claims are left', 60_000, async () => {
    const claims = await namespace.list('pvc');
    expect(claims.map(({ metadata, status }) => [metadata.name, status?.['capacity']])).toEqual(
      ['001', '002', 'l01'].map((member) => [`shop-0001-${member}-2`, { storage: '3Gi' }]),
    );
    return true;
  });
});
