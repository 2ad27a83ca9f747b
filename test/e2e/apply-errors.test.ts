/**
 * Checks that the status reports Kubernetes' own error message when an object is refused or a pod cannot start, and
 * that unrelated work continues. The tests mostly wait for the operator, so they run concurrently in separate
 * namespaces.
 */
import { afterAll, describe, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { memoryCluster, Namespace } from './cluster.ts';

const made: Namespace[] = [];

afterAll(async () => {
  await Promise.all(made.map((namespace) => namespace.drop()));
});

async function makeNamespace(name: string): Promise<Namespace> {
  const namespace = await Namespace.create(`e2e-apply-err-${name}`);
  made.push(namespace);
  return namespace;
}

/** Waits until the Stalled condition has `reason`, and returns its message. */
async function stalled(namespace: Namespace, name: string, reason: string): Promise<string> {
  const condition = { type: 'Stalled', status: 'True', reason };
  const tookMs = await namespace.waitFor('memorycluster', name, condition);
  console.log(`e2e: ${reason} was reported after ${tookMs} ms`);
  const { status } = await namespace.cluster(name);
  return status.conditions.find(({ type }) => type === 'Stalled')?.message ?? '';
}

const small = { numShards: 1, numReplicasPerShard: 0 };

/** Returns the pod that is labeled as the primary of the namespace's only shard, or '' if there is none. */
async function primary(namespace: Namespace): Promise<string> {
  const [pod] = await namespace.list('pod', 'holdfast.dev/role=primary');
  return pod?.metadata.name ?? '';
}

describe.concurrent('Kubernetes errors are reported and do not block unrelated work', () => {
  test('an image that cannot be pulled', async () => {
    const namespace = await makeNamespace('image');
    await namespace.apply(memoryCluster('picture', { ...small, image: 'absent.invalid/none:1' }));
    expect(await stalled(namespace, 'picture', 'ImageUnavailable')).toContain(
      'absent.invalid/none:1',
    );
    await namespace.kubectl('delete', 'memorycluster', 'picture');
  });

  test('a StorageClass that does not exist', async () => {
    const namespace = await makeNamespace('class');
    const storage = { storageClassName: 'absent' };
    await namespace.apply(memoryCluster('classless', { ...small, storage }));
    expect(await stalled(namespace, 'classless', 'VolumeUnavailable')).toContain(
      '"absent" not found',
    );
    await namespace.kubectl('delete', 'memorycluster', 'classless');
  });

  test('no node has enough memory', async () => {
    const namespace = await makeNamespace('too-large');
    const resources = { limits: { memory: '4Ti' } };
    await namespace.apply(memoryCluster('giant', { ...small, resources }));
    expect(await stalled(namespace, 'giant', 'Unschedulable')).toMatch(/Insufficient memory/);
    await namespace.kubectl('delete', 'memorycluster', 'giant');
  });

  test('a LimitRange, and a ResourceQuota', async () => {
    const namespace = await makeNamespace('limits');
    const limits = [{ type: 'Container', max: { memory: '100Mi' } }];
    await namespace.apply({
      apiVersion: 'v1',
      kind: 'LimitRange',
      metadata: { name: 'narrow' },
      spec: { limits },
    });
    await namespace.apply(memoryCluster('limited', small));
    expect(await stalled(namespace, 'limited', 'PodRefused')).toContain(
      'maximum memory usage per Container',
    );
    await namespace.kubectl('delete', 'limitrange', 'narrow');
    await namespace.kubectl('delete', 'memorycluster', 'limited');
    await namespace.apply({
      apiVersion: 'v1',
      kind: 'ResourceQuota',
      metadata: { name: 'none' },
      spec: { hard: { 'requests.memory': '1Mi' } },
    });
    await namespace.apply(memoryCluster('counted', small));
    expect(await stalled(namespace, 'counted', 'PodRefused')).toContain('exceeded quota: none');
    await namespace.kubectl('delete', 'resourcequota', 'none');
    await namespace.kubectl('delete', 'memorycluster', 'counted');
  });

  test('a refused claim expansion and an invalid NetworkPolicy peer do not block a switchover', async () => {
    const namespace = await makeNamespace('growth');
    await namespace.apply(memoryCluster('going', { numShards: 1 }));
    await namespace.ready('going');
    await namespace.apply({
      apiVersion: 'v1',
      kind: 'ResourceQuota',
      metadata: { name: 'full' },
      spec: { hard: { 'requests.storage': '1Gi' } },
    });
    const from = [{ ipBlock: { cidr: '10.0.0.0/8', except: ['192.168.0.0/16'] } }];
    await namespace.apply(
      memoryCluster('going', { numShards: 1, storage: { size: '2Gi' }, access: { from } }),
    );
    const message = await stalled(namespace, 'going', 'Refused');
    expect(message).toContain('NetworkPolicy.networking.k8s.io "going" is invalid');
    expect(message).toContain('exceeded quota: full');
    await namespace.settled('going');
    const before = await primary(namespace);
    await namespace.kubectl('annotate', 'memorycluster', 'going', 'holdfast.dev/failover=0001@1');
    await eventually('the other member is the primary', 120_000, async () => {
      return ['', before].includes(await primary(namespace)) ? undefined : true;
    });
    // The condition clears once the causes are fixed.
    await namespace.kubectl('delete', 'resourcequota', 'full');
    await namespace.apply(memoryCluster('going', { numShards: 1, storage: { size: '2Gi' } }));
    await eventually('the Stalled condition clears', 120_000, async () => {
      const { status } = await namespace.cluster('going');
      return status.conditions.some(({ type }) => type === 'Stalled') ? undefined : true;
    });
  });

  test('a second disruption budget over the same pods delays their restart', async () => {
    const namespace = await makeNamespace('budget');
    await namespace.apply(memoryCluster('guarded', { numShards: 1 }));
    await namespace.ready('guarded');
    await namespace.apply({
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name: 'theirs' },
      spec: {
        maxUnavailable: 1,
        selector: { matchLabels: { 'holdfast.dev/cluster': 'guarded' } },
      },
    });
    const resources = { limits: { memory: '600Mi' } };
    await namespace.apply(memoryCluster('guarded', { numShards: 1, resources }));
    expect(await stalled(namespace, 'guarded', 'Refused')).toContain(
      'more than one PodDisruptionBudget',
    );
    await namespace.kubectl('delete', 'poddisruptionbudget', 'theirs');
    await namespace.settled('guarded');
  });
});
