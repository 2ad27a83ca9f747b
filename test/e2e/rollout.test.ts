/**
 * Tests rolling updates: a pod template change, replacing volumes that cannot be expanded, and the `restart` and
 * `rebuild` commands. Members are updated one at a time, the primary last and after a switchover, and no write may be
 * lost.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { Change, change } from './change.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { farWindow } from './far-window.ts';
import { PROJECT_FOLDER } from './images.ts';
import { ioPathsOf } from './io-paths.ts';
import { type Load, underLoad } from './load.ts';
import { withNewConnections } from './new-connections.ts';
import { SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl, run } from './shell.ts';
import { IS_FULL } from './size.ts';

const FIXED_SIZE = 'holdfast-e2e-fixed-size';

let namespace: Namespace;
let load: Load;

interface StorageClass {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
}

/** Returns a copy of the default StorageClass that does not allow volume expansion. */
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

function holdfast(...words: string[]): Promise<string> {
  const program = join(PROJECT_FOLDER, 'src', 'cli', 'main.ts');
  return run(process.execPath, [program, ...words, '-n', namespace.name]);
}

/** Waits until the `Reconciling` condition is gone. Every member must already be available in that same status. */
async function reconciled(): Promise<void> {
  const { shards } = await eventually('nothing is Reconciling', 240_000, async () => {
    const { status } = await namespace.cluster('shop');
    return status.conditions.some(({ type }) => type === 'Reconciling') ? undefined : status;
  });
  expect(shards).toMatchObject([{ state: 'available' }]);
}

async function countEvents(reason: string): Promise<number> {
  const reasons = await namespace.eventReasons('MemoryCluster', 'shop');
  return reasons.filter((one) => one === reason).length;
}

test('a memory increase waits for the maintenance window or apply-now, then restarts the data members without losing a write', async () => {
  const before = await namespace.list('pods', 'holdfast.dev/cluster=shop');
  const resources = { limits: { memory: '640Mi' } };
  const larger = await Change.begin(namespace, 'shop', {
    resources,
    maintenanceWindow: farWindow(),
  });
  await larger.observed();
  const results = await underLoad(load, 'rollout', async () => {
    expect(await holdfast('status', 'shop')).toMatch(/the window opens at .*T10:00:00/);
    expect(await countEvents('RestartingMember')).toBe(0);
    await holdfast('apply-now', 'shop', '--yes');
    await reconciled();
    const { effective } = await larger.applied();
    expect(effective?.resources.limits.memory).toBe('640Mi');
    await namespace.settled('shop');
  });
  for (const { violations } of results) expect(violations.slice(0, 5)).toEqual([]);
  const after = await namespace.list('pods', 'holdfast.dev/cluster=shop');
  const uids = new Map(before.map(({ metadata }) => [metadata.name, metadata.uid]));
  const restarted = after.filter(({ metadata }) => uids.get(metadata.name) !== metadata.uid);
  expect(restarted.map(({ metadata }) => metadata.name).toSorted()).toEqual([
    'shop-0001-001-0',
    'shop-0001-002-0',
  ]);
});

// A member that has no other client must also wait for its Services.
test('the Services refuse no connection while an idle cluster restarts, and no Warning is recorded', async () => {
  const settings = { ...load.settings, HOSTS: 'shop,shop-primary', PAUSE_MS: '10' };
  const errors = await withNewConnections({ ...load, settings }, 'once', async () => {
    await holdfast('restart', 'shop', '--yes');
    await reconciled();
  });
  expect(errors).toEqual([]);
  expect(await namespace.warnings()).toEqual([]);
});

test('volumes that cannot be expanded are replaced, each once, without losing a write', async () => {
  const grow = () => change(namespace, 'shop', { storage: { size: '3Gi' }, maintenanceWindow: '' });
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

test('a change of the I/O path restarts every member without losing a write', async () => {
  const toPortable = () => change(namespace, 'shop', { ioPath: 'portable', maintenanceWindow: '' });
  for (const { violations } of await underLoad(load, 'portable', toPortable)) {
    expect(violations.slice(0, 5)).toEqual([]);
  }
  expect(await ioPathsOf(namespace, 'shop')).toEqual(Array(3).fill('portable'));
});

/** Restarts all members, and deletes the operator's pods once the restart has begun. */
async function restartAll(): Promise<void> {
  const before = await countEvents('RestartingMember');
  await namespace.kubectl(
    'annotate',
    'memorycluster/shop',
    '--overwrite',
    'holdfast.dev/restart=@1',
  );
  await eventually('the restart has begun', 60_000, async () =>
    (await countEvents('RestartingMember')) > before ? true : undefined,
  );
  const operator = 'app.kubernetes.io/name=holdfast-operator';
  await kubectl(['-n', SYSTEM_NAMESPACE, 'delete', 'pods', '-l', operator]);
  await reconciled();
  const { status } = await namespace.cluster('shop');
  expect(status.commands.at(-1)).toMatchObject({ name: 'restart', result: 'Done' });
}

async function podUids(): Promise<ReadonlySet<string>> {
  const pods = await namespace.list('pods', 'holdfast.dev/cluster=shop');
  return new Set(pods.map(({ metadata }) => metadata.uid));
}

test.runIf(IS_FULL)(
  'restarting all members and rebuilding the primary ignore the maintenance window and lose no write',
  async () => {
    await change(namespace, 'shop', { maintenanceWindow: farWindow() });
    const [pods, switchovers] = [await podUids(), await countEvents('PrimaryChanged')];
    let rebuilt = '';
    const results = await underLoad(load, 'restart and rebuild', async () => {
      await restartAll();
      expect(pods.isDisjointFrom(await podUids())).toBe(true);
      const restarts = await countEvents('RestartingMember');
      rebuilt = (await namespace.cluster('shop')).status.shards[0].primary ?? '';
      expect(await holdfast('rebuild', 'shop', rebuilt, '--yes')).toContain('is back');
      expect(await countEvents('RestartingMember')).toBe(restarts + 1);
    });
    for (const { violations } of results) expect(violations.slice(0, 5)).toEqual([]);
    expect(await countEvents('PrimaryChanged')).toBeGreaterThanOrEqual(switchovers + 2);
    await eventually('only its new claim is left', 60_000, async () => {
      const claims = await namespace.list('pvc', `holdfast.dev/member=${rebuilt}`);
      expect(claims.map(({ metadata }) => metadata.name)).toEqual([`${rebuilt}-3`]);
      return true;
    });
  },
);

function evict(member: string): Promise<string> {
  const name = `${member}-0`;
  const input = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } });
  const path = `/api/v1/namespaces/${namespace.name}/pods/${name}/eviction`;
  return kubectl(['create', '--raw', path, '-f', '-'], { input });
}

test('while one member is drained, neither an eviction nor a command can stop a second one', async () => {
  const node = await namespace.kubectl(
    'get',
    'pod/shop-0001-l01-0',
    '-o',
    'jsonpath={.spec.nodeName}',
  );
  await kubectl(['cordon', node]);
  try {
    await eventually('the log member is evicted', 60_000, () => evict('shop-0001-l01'));
    await namespace.waitFor('memorycluster', 'shop', { type: 'MembersReachable', status: 'False' });
    await expect(evict('shop-0001-002')).rejects.toThrow('disruption budget');
    for (const verb of ['restart', 'rebuild']) {
      await expect(holdfast(verb, 'shop', 'shop-0001-002', '--yes')).rejects.toThrow(
        'cannot safely stop shop-0001-002 now; not healthy: shop-0001-l01',
      );
    }
  } finally {
    await kubectl(['uncordon', node]);
  }
});
