/**
 * Tests the deletion of a MemoryCluster. Owned objects are removed, claims follow `storage.reclaimPolicy`, and a new
 * cluster never overwrites retained volumes.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { Change, change } from './change.ts';
import { memoryCluster, Namespace, unprotect } from './cluster.ts';
import { kubectl } from './shell.ts';

let namespace: Namespace;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-deletion');
});

afterAll(async () => {
  await namespace.drop();
});

const OWNED =
  'statefulsets,pods,services,configmaps,poddisruptionbudgets,networkpolicies,serviceaccounts';

async function gone(cluster: string, kinds: string): Promise<void> {
  await eventually(`${kinds} of ${cluster} are gone`, 120_000, async () => {
    const left = await namespace.list<{ kind: string; metadata: { name: string } }>(
      kinds,
      `holdfast.dev/cluster=${cluster}`,
    );
    if (left.length === 0) return true;
    throw new Error(left.map(({ kind, metadata }) => `${kind}/${metadata.name}`).join(', '));
  });
}

test('deletion protection keeps every claim; without it Delete removes everything', async () => {
  const storage = { reclaimPolicy: 'Delete' };
  await namespace.apply(
    memoryCluster('brief', { numReplicasPerShard: 2, storage, deletionProtection: true }),
  );
  await namespace.ready('brief');
  const collection = `/apis/holdfast.dev/v1alpha1/namespaces/${namespace.name}/memoryclusters`;
  const claims = `/api/v1/namespaces/${namespace.name}/persistentvolumeclaims`;
  const refused = /MemoryCluster brief.* has deletion protection/;
  // After a first installation the API server needs up to 30 s to discover the CRD.
  const claim = () => namespace.kubectl('delete', 'pvc', 'brief-0001-001-1', '--dry-run=server');
  await expect.poll(() => claim().catch(String), { timeout: 60_000 }).toMatch(refused);
  for (const words of [
    ['memorycluster', 'brief'],
    ['namespace', namespace.name],
    ['--raw', collection],
    ['--raw', claims],
  ]) {
    await expect(namespace.kubectl('delete', ...words)).rejects.toThrow(refused);
  }
  await change(namespace, 'brief', { numReplicasPerShard: 1 });
  const retired = () =>
    namespace.list('pvc', 'holdfast.dev/member=brief-0001-003,holdfast.dev/retired');
  await expect.poll(retired, { timeout: 60_000 }).toHaveLength(1);
  await unprotect(namespace.name);
  await namespace.kubectl('delete', 'memorycluster', 'brief', '--wait');
  await gone('brief', `${OWNED},secrets,persistentvolumeclaims`);
});

test('Retain keeps the claims and the client CA, and a new cluster forms only after those claims are deleted', async () => {
  await namespace.apply(memoryCluster('kept', { numShards: 1 }));
  await namespace.ready('kept');
  const claims = await namespace.list('persistentvolumeclaims', 'holdfast.dev/cluster=kept');
  await namespace.kubectl('delete', 'memorycluster', 'kept', '--wait');
  await gone('kept', OWNED);
  const left = await namespace.list('persistentvolumeclaims', 'holdfast.dev/cluster=kept');
  expect(left.map(({ metadata }) => metadata.uid)).toEqual(
    claims.map(({ metadata }) => metadata.uid),
  );
  await eventually('only the client CA Secret is left', 60_000, async () => {
    const secrets = await namespace.list('secrets', 'holdfast.dev/cluster=kept');
    const names = secrets.map(({ metadata }) => metadata.name);
    if (names.length === 1 && names[0] === 'kept-client-ca') return true;
    throw new Error(names.join(', '));
  });
  await namespace.apply(memoryCluster('kept', { numShards: 1 }));
  const stalled = { type: 'Stalled', status: 'True', reason: 'ForeignVolume' };
  await namespace.waitFor('memorycluster', 'kept', stalled);
  expect(await namespace.list('statefulsets', 'holdfast.dev/cluster=kept')).toEqual([]);
  await namespace.kubectl('delete', 'pvc', '-l', 'holdfast.dev/cluster=kept', '--wait');
  await namespace.ready('kept');
  await namespace.kubectl('delete', 'memorycluster', 'kept', '--wait=false');
});

test('suspend removes the pods, and the cluster becomes ready again on resume', async () => {
  await namespace.apply(memoryCluster('nap', { numShards: 1 }));
  await namespace.ready('nap');
  await namespace.settled('nap');
  await namespace.apply(memoryCluster('nap', { numShards: 1, suspend: true }));
  await gone('nap', 'pods');
  await namespace.waitFor('memorycluster', 'nap', {
    type: 'Ready',
    status: 'False',
    reason: 'Suspended',
  });
  await namespace.apply(memoryCluster('nap', { numShards: 1 }));
  await namespace.ready('nap');
  await namespace.settled('nap');
  expect((await namespace.warnings()).filter((line) => line.startsWith('nap '))).toEqual([]);
});

test('an adopted cluster needs its own final snapshot, and a namespace deletion cannot skip one', async () => {
  const resources = { requests: { storage: '1Gi' } };
  const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'backups' } };
  const spec = { finalSnapshotName: 'goodbye', backups: { volumeClaim: { name: 'backups' } } };
  await namespace.apply(
    { ...claim, spec: { accessModes: ['ReadWriteOnce'], resources } },
    memoryCluster('last', { ...spec, numReplicasPerShard: 0, tlsEnabled: false }),
  );
  await namespace.ready('last');
  const { clusterId } = (await namespace.cluster('last')).status;
  await expect(
    namespace.kubectl('delete', 'memorycluster', 'last', '--cascade=foreground'),
  ).rejects.toThrow('needs its members for the final snapshot');
  await namespace.kubectl('delete', 'memorycluster', 'last', '--wait');
  await gone('last', OWNED);
  const storage = { adoptClusterId: clusterId, reclaimPolicy: 'Delete' };
  await namespace.apply(
    memoryCluster('last', { ...spec, numReplicasPerShard: 0, tlsEnabled: false, storage }),
  );
  await namespace.ready('last');
  await namespace.kubectl('exec', 'last-0001-001-0', '--', 'redis-cli', 'set', 'newer', 'data');
  await namespace.kubectl('delete', 'memorycluster', 'last', '--wait=false');
  const stalled = { type: 'Stalled', status: 'True', reason: 'FinalSnapshotMissing' };
  await namespace.waitFor('memorycluster', 'last', stalled);
  await Change.begin(namespace, 'last', { finalSnapshotName: 'goodbye-2' });
  await namespace.kubectl('wait', '--for=delete', 'memorycluster/last', '--timeout=3m');
  const snapshots = await namespace.list('snapshots');
  expect(snapshots.map(({ status }) => status?.['keys'])).toEqual([0, 1]);

  const nap = await Change.begin(namespace, 'nap', { ...spec, finalSnapshotName: 'never' });
  await nap.observed();
  await expect(kubectl(['delete', 'namespace', namespace.name])).rejects.toThrow(
    'asks for a final snapshot',
  );
});
