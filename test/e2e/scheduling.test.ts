/**
 * Tests specs that Kubernetes cannot fulfill: a StorageClass that does not exist, and resources that fit no node or no
 * quota. The status must name the cause, nothing irreversible may happen, and a corrected spec must take effect.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { Change, change } from './change.ts';
import { type KubeObject, memoryCluster, Namespace } from './cluster.ts';

const MEMBERS = 'holdfast.dev/cluster=shop';
const PLACEHOLDERS = 'holdfast.dev/placeholder=shop';

let namespace: Namespace;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-scheduling');
});

afterAll(() => namespace.drop());

async function stalled(reason: string): Promise<string> {
  await namespace.waitFor('memorycluster', 'shop', { type: 'Stalled', status: 'True', reason });
  const { status } = await namespace.cluster('shop');
  return status.conditions.find(({ type }) => type === 'Stalled')?.message ?? '';
}

async function podUids(): Promise<readonly string[]> {
  return (await namespace.list('pods', MEMBERS)).map(({ metadata }) => metadata.uid);
}

async function expectClaims(storage: string): Promise<void> {
  const claim = { spec: { resources: { requests: { storage } } }, status: { phase: 'Bound' } };
  expect(await namespace.list('pvc', MEMBERS)).toMatchObject([claim, claim, claim]);
}

async function expectNoPlaceholders(): Promise<void> {
  await eventually('the placeholders are gone', 30_000, async () =>
    (await namespace.list('pods', PLACEHOLDERS)).length === 0 ? true : undefined,
  );
}

function quota(hard: object): object {
  return { apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'tight' }, spec: { hard } };
}

test('unbound claims get a corrected StorageClass and size', async () => {
  const storage = { storageClassName: 'absent', size: '5Gi', reclaimPolicy: 'Delete' };
  await namespace.apply(memoryCluster('shop', { numShards: 1, numReplicasPerShard: 0, storage }));
  expect(await stalled('VolumeUnavailable')).toMatch(
    /claim shop-0001-001-1: .*"absent" not found; .*spec.storage.storageClassName/,
  );
  const classes = await namespace.list<
    KubeObject & { metadata: { annotations?: Record<string, string> } }
  >('storageclasses');
  const usual = classes.find(
    ({ metadata }) =>
      metadata.annotations?.['storageclass.kubernetes.io/is-default-class'] === 'true',
  );
  await change(namespace, 'shop', {
    storage: { storageClassName: usual?.metadata.name, size: '1Gi' },
  });
  await expectClaims('1Gi');
});

test('resources that fit no node stop no member and grow no volume, and can be reverted', async () => {
  const before = await podUids();
  const resources = { limits: { memory: '4Ti' } };
  await Change.begin(namespace, 'shop', { resources, storage: { size: '55Gi' } });
  expect(await stalled('ChangeBlocked')).toMatch(
    /shop-0001-001 fits no node: .*Insufficient memory/,
  );
  // A node autoscaler reacts to this pod.
  expect(await namespace.list('pods', PLACEHOLDERS)).toContainEqual(
    expect.objectContaining({
      spec: expect.objectContaining({
        containers: [expect.objectContaining({ resources: expect.objectContaining(resources) })],
      }),
      status: expect.objectContaining({ phase: 'Pending' }),
    }),
  );
  await namespace.ready('shop');
  await change(namespace, 'shop', { resources: null, storage: { size: '1Gi' } });
  await expectClaims('1Gi');
  await expectNoPlaceholders();
  expect(await podUids()).toEqual(before);
});

test('a change waits for a quota, and proceeds if the new pod fits only after the old one is gone', async () => {
  const before = await podUids();
  const limits = [{ type: 'Container', min: { cpu: '10m' } }];
  const range = {
    apiVersion: 'v1',
    kind: 'LimitRange',
    metadata: { name: 'floor' },
    spec: { limits },
  };
  // The members request 512Mi, 192Mi and 192Mi.
  await namespace.apply(range, quota({ 'requests.memory': '1000Mi' }));
  await eventually(
    'the quota is enforced',
    30_000,
    async () => (await namespace.get('resourcequota', 'tight')).status?.['used'],
  );
  const larger = await Change.begin(namespace, 'shop', {
    resources: { limits: { memory: '640Mi' } },
  });
  expect(await stalled('ChangeBlocked')).toContain('exceeded quota: tight');
  expect(await podUids()).toEqual(before);
  await namespace.apply(quota({ 'requests.memory': '1024Mi' }));
  expect((await larger.applied()).effective?.resources.limits.memory).toBe('640Mi');
  await expectNoPlaceholders();
});
