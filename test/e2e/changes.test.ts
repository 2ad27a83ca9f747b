/**
 * Changes settings of a running cluster under load, other than its shard and replica counts. No acknowledged write may
 * be lost, and clients may see only redirects and connection errors. The last test also powers off a zone during a
 * change.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Change, change } from './change.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { imageByAnotherName } from './images.ts';
import { type Load, underLoad } from './load.ts';
import { cutPower } from './power-cut.ts';
import { kubectl } from './shell.ts';

const MEMBERS = ['shop-0001-001', 'shop-0001-002'];

let namespace: Namespace;
let load: Load;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-changes');
  await namespace.apply(memoryCluster('shop', { nodeType: 'db.t4g.small' }));
  await namespace.ready('shop');
  await namespace.settled('shop');
  // Run the clients on the log member's node, so that they keep running when either data member's node fails.
  const node = await nodeOf('shop-0001-l01');
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca', node });
  load = { namespace, pod, settings: { HOST: 'shop' } };
});

afterAll(async () => {
  await namespace.drop();
});

interface Pod {
  readonly spec: {
    readonly nodeName: string;
    readonly containers: readonly {
      readonly args: readonly string[];
      readonly image: string;
      readonly resources: { readonly limits: { readonly memory: string } };
    }[];
  };
}

async function nodeOf(member: string): Promise<string> {
  return (await namespace.get<Pod>('pod', `${member}-0`)).spec.nodeName;
}

/** Matches connection errors. Client libraries normally retry these, but the test clients have retries disabled. */
const OF_CONNECTION = /^Error \d+ connecting|connection|socket|timed? ?out|ECONN|EHOST|EPIPE/i;

async function expectNothingLost(what: string, changes: () => Promise<unknown>): Promise<void> {
  for (const result of await underLoad(load, what, changes)) {
    expect(result.violations.slice(0, 5)).toEqual([]);
    expect(result.errors.filter((error) => !OF_CONNECTION.test(error))).toEqual([]);
    expect(result.acknowledged).toBeGreaterThan(100);
  }
}

/** Returns the container spec of each data member. */
async function containers(): Promise<readonly Pod['spec']['containers'][number][]> {
  const pods = MEMBERS.map((member) => namespace.get<Pod>('pod', `${member}-0`));
  return (await Promise.all(pods)).map(({ spec }) => spec.containers[0]);
}

test('expanding the volumes raises maxmemory', async ({ skip }) => {
  const classes = await kubectl(['get', 'storageclasses', '-o', 'json']);
  skip(!classes.includes('"allowVolumeExpansion": true'), 'no StorageClass can expand volumes');
  const { status: before } = await namespace.cluster('shop');
  await expectNothingLost('larger volumes', () =>
    change(namespace, 'shop', { storage: { size: '3Gi' } }),
  );
  for (const { metadata, status } of await namespace.list('pvc')) {
    expect([metadata.name, status?.['capacity']]).toEqual([metadata.name, { storage: '3Gi' }]);
  }
  const { status } = await namespace.cluster('shop');
  const { maxmemoryBytes = 0 } = status.effective ?? {};
  expect(maxmemoryBytes).toBeGreaterThan(before.effective?.maxmemoryBytes ?? 0);
  for (const { args } of await containers()) {
    expect(args.join(' ')).toContain(`--maxmemory ${maxmemoryBytes / 2 ** 20}mb`);
  }
});

test('a parameter changes without a restart; the engine version and image change with one', async () => {
  const ids = async () => (await namespace.list('pods')).map(({ metadata }) => metadata.uid);
  const image = imageByAnotherName();
  await expectNothingLost('parameter, command level, image', async () => {
    const before = await ids();
    await change(namespace, 'shop', { parameters: { 'slowlog-max-len': '64' } });
    expect(await ids()).toEqual(before);
    await change(namespace, 'shop', { engineVersion: '7.3', image });
  });
  for (const container of await containers()) {
    expect(container.image).toBe(image);
    expect(container.args.join(' ')).toContain('--engine-version 7.3');
  }
});

test('a typo in a parameter is refused, and members keep the applied value', async () => {
  const policy = (value: string) => ({ parameters: { 'maxmemory-policy': value } });
  const info = ['redis-cli', '--tls', '--cacert', '/tls/client/ca.crt', 'info', 'memory'];
  const applied = async (): Promise<string | undefined> => {
    await namespace.settled('shop');
    const text = await namespace.kubectl('exec', `${MEMBERS[0]}-0`, '--', ...info);
    return /maxmemory_policy:(\S+)/.exec(text)?.[1];
  };
  await change(namespace, 'shop', policy('allkeys-lru'));
  await Change.begin(namespace, 'shop', policy('allkeys-lruu'));
  const refused = { type: 'Accepted', status: 'False', reason: 'ParameterInvalid' };
  await namespace.waitFor('memorycluster', 'shop', refused);
  expect(await applied()).toBe('allkeys-lru');
  await change(namespace, 'shop', policy('noeviction'));
  expect(await applied()).toBe('noeviction');
});

test("the node type grows while a replica's zone is powered off, and then shrinks again", async () => {
  const { status } = await namespace.cluster('shop');
  const replica = MEMBERS.find((name) => name !== status.shards[0].primary) ?? '';
  const node = await nodeOf(replica);
  await expectNothingLost('node types, zone without power', async () => {
    const larger = await Change.begin(namespace, 'shop', { nodeType: 'db.t4g.medium' });
    await larger.observed();
    await cutPower(node);
    await larger.applied();
    expect(await memoryLimits()).toEqual(['3160Mi', '3160Mi']);
    await change(namespace, 'shop', { nodeType: 'db.t4g.small' });
    expect(await memoryLimits()).toEqual(['1400Mi', '1400Mi']);
  });
});

async function memoryLimits(): Promise<readonly string[]> {
  return (await containers()).map(({ resources }) => resources.limits.memory);
}
