/**
 * Injects faults into a standalone-mode cluster. Clients without cluster support connect through its Service, and real
 * applications run beside them in another database. Whichever member a client reaches, no acknowledged write may be
 * lost and no read may be stale.
 */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { acl, memoryCluster, Namespace, secret, user } from './cluster.ts';
import { type Load, underLoad, withFastWriters } from './load.ts';
import { StandalonePrograms } from './standalone-programs.ts';

const PASSWORD = 'app-user-password-0123456789';
const SPEC = { clusterMode: false, numShards: 1, numReplicasPerShard: 1, aclName: 'my-app-acl' };

const cluster = driver();
let namespace: Namespace;
let load: Load;
let programs: StandalonePrograms;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-plain');
  await namespace.apply(
    secret('app-user-password', { password: PASSWORD }),
    user('app-user', 'on ~* &* +@all', ['app-user-password']),
    acl('my-app-acl', ['app-user']),
    memoryCluster('shop', SPEC),
  );
  await namespace.ready('shop');
  await namespace.settled('shop');
  // Run the clients on another node than the primary, so that faults on the primary's node do not affect them.
  const { node } = await primary();
  const other = (await cluster.nodes()).find(({ name }) => name !== node);
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca', node: other?.name ?? '' });
  const settings = { HOST: 'shop', REDIS_USER: 'app-user', PASSWORD };
  load = withFastWriters({ namespace, pod, settings, standalone: true });
  programs = new StandalonePrograms(pod, `rediss://app-user:${PASSWORD}@shop:6379/4`);
  await programs.waitForProgress('startup');
});

afterEach(async () => {
  await cluster.heal();
  await namespace.settled('shop', 300_000);
});

afterAll(async () => {
  await namespace.drop();
});

async function primary(): Promise<{ readonly pod: string; readonly node: string }> {
  const { status } = await namespace.cluster('shop');
  const pod = `${status.shards[0].primary}-0`;
  const { spec } = await namespace.get('pod', pod);
  return { pod, node: String(spec?.['nodeName']) };
}

async function expectNothingLost(what: string, fault: () => Promise<void>): Promise<void> {
  for (const { violations, acknowledged } of await underLoad(load, what, fault)) {
    expect(violations.slice(0, 5)).toEqual([]);
    expect(acknowledged).toBeGreaterThan(100);
  }
  // An application that waits for a reply from a partitioned node may block until the link is restored.
  await cluster.heal();
  await programs.waitForProgress(what);
}

test("the primary's node is cut off from the other two", async () => {
  const { node } = await primary();
  await expectNothingLost('standalone, node cut off', async () => {
    for (const { name } of await cluster.nodes()) {
      if (name !== node) await cluster.cutLink(node, name);
    }
  });
});

test('the primary pod is deleted with grace 0, and a memory increase restarts the data members', async () => {
  const { pod } = await primary();
  const resources = { limits: { memory: '640Mi' } };
  await expectNothingLost('standalone, pod deleted and rollout', async () => {
    await namespace.kubectl('delete', 'pod', pod, '--grace-period=0', '--force', '--wait=false');
    await namespace.apply(memoryCluster('shop', { ...SPEC, resources }));
    await eventually('the data members are restarted', 240_000, async () => {
      const { status } = await namespace.cluster('shop');
      const limit = status.effective?.resources.limits.memory;
      return limit === '640Mi' && status.pendingUpdates === undefined ? true : undefined;
    });
  });
});

test('after all faults, the applications have lost only jobs that were in flight to a worker', async () => {
  const tooMuch: unknown[] = [];
  for (const { name, mayLose, done, lost, twice } of await programs.stop()) {
    console.log(
      `e2e: ${name}: ${done} done, ${lost.length} lost, ${twice.length} done twice`,
      ...lost,
    );
    if (lost.length > mayLose) tooMuch.push({ name, lost });
  }
  expect(tooMuch).toEqual([]);
});
