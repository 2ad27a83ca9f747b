/**
 * What Kubernetes refuses or cannot do is said in its own words, and holds up nothing that does not depend on it. The
 * tests mostly wait for the operator to notice: side by side, each in a namespace of its own.
 */
import { afterAll, describe, expect, test } from 'vitest';
import { memoryCluster, Namespace } from './cluster.ts';
import { eventually } from './shell.ts';

const made: Namespace[] = [];

afterAll(async () => {
  await Promise.all(made.map((namespace) => namespace.drop()));
});

async function makeNamespace(name: string): Promise<Namespace> {
  const namespace = await Namespace.create(`e2e-obstacles-${name}`);
  made.push(namespace);
  return namespace;
}

/** Waits until Stalled says `reason`, and resolves to its message. */
async function stalled(namespace: Namespace, name: string, reason: string): Promise<string> {
  const condition = { type: 'Stalled', status: 'True', reason };
  const tookMs = await namespace.waitFor('memorycluster', name, condition);
  console.log(`e2e: ${reason} was told after ${tookMs} ms`);
  const { status } = await namespace.cluster(name);
  return status.conditions.find(({ type }) => type === 'Stalled')?.message ?? '';
}

const small = { numShards: 1, numReplicasPerShard: 0 };

/** The pod that has the role of the only shard here, '' while none has it. */
async function primary(namespace: Namespace): Promise<string> {
  const [pod] = await namespace.list('pod', 'holdfast.dev/role=primary');
  return pod?.metadata.name ?? '';
}

describe.concurrent('said and out of the way', () => {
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

  test('no node with room', async () => {
    const namespace = await makeNamespace('room');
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

  test('a claim that may not grow and a peer that is invalid do not keep the role from moving', async () => {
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
    await eventually('the role is at the other member', 120_000, async () => {
      return ['', before].includes(await primary(namespace)) ? undefined : true;
    });
    // what is put right is noticed
    await namespace.kubectl('delete', 'resourcequota', 'full');
    await namespace.apply(memoryCluster('going', { numShards: 1, storage: { size: '2Gi' } }));
    await eventually('nothing is in the way', 120_000, async () => {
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
