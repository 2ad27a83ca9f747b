/**
 * Tests `spec.external` with clients on the test machine, which reaches the nodes but no Service address or name. The
 * clients verify the certificate of every member.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { blockOf } from '../docs/excerpts.ts';
import { acl, memoryCluster, Namespace, secret, user } from './cluster.ts';
import { Terminal } from './pasted.ts';
import { IS_FULL } from './size.ts';

const PASSWORD = 'app-password-0123456789';
const EXTERNAL = 'holdfast.dev/external';
const PATIENCE = { timeout: 120_000, interval: 500 };

/** Each has a cluster named shop, as the manual does. */
let sharded: Namespace;
let standalone: Namespace;
let terminals: readonly Terminal[] = [];

async function start(name: string, spec: object): Promise<Namespace> {
  const namespace = await Namespace.create(name);
  await namespace.apply(
    secret('app', { password: PASSWORD }),
    user('app-user', 'on ~* &* +@all', ['app']),
    acl('applications', ['app-user']),
    memoryCluster('shop', { aclName: 'applications', ...spec }),
  );
  await namespace.ready('shop');
  return namespace;
}

beforeAll(async () => {
  [sharded, standalone] = await Promise.all([
    start('e2e-external', { access: { from: [] } }),
    start('e2e-external-standalone', { clusterMode: false, external: { type: 'NodePort' } }),
  ]);
  terminals = await Promise.all([sharded, standalone].map((one) => Terminal.open(one)));
});

afterAll(async () => {
  await Promise.all(terminals.map((terminal) => terminal.close()));
  await Promise.all([sharded.drop(), standalone.drop()]);
});

/** Returns the settings of a client, from the connection Secret. */
async function settingsOf(namespace: Namespace) {
  const { data } = await namespace.get<{ data: Record<string, string> }>(
    'secret',
    'shop-connection',
  );
  return {
    host: atob(data['externalHost']),
    port: Number(atob(data['externalPort'])),
    tls: { ca: atob(data['ca.crt']) },
    username: 'app-user',
    password: PASSWORD,
  };
}

function exposure(namespace: Namespace, status: string, reason: string): Promise<number> {
  return namespace.waitFor(
    'memorycluster',
    'shop',
    { type: 'ExternalReady', status, reason },
    180_000,
  );
}

async function podUids(namespace: Namespace): Promise<readonly string[]> {
  return (await namespace.list('pods')).map(({ metadata }) => metadata.uid);
}

test('a cluster is exposed through node ports without a restart', async () => {
  const before = await podUids(sharded);
  const [terminal] = terminals;
  await terminal.paste(blockOf('docs/how-to/connect-from-outside.md', '"NodePort"'));
  const command = blockOf('docs/how-to/connect-from-outside.md', 'redis-cli -c');
  // The nodes may take a moment to route a new port.
  const reply = await eventually('redis-cli connects', 30_000, () =>
    terminal.paste(`export REDISCLI_AUTH=${PASSWORD}\n${command}`),
  );
  expect(reply).toBe('OK\n');
  expect(await podUids(sharded)).toEqual(before);
});

test('an outside cluster client loses no acknowledged write across a failover and a reshard', async () => {
  const { host, port, ...redisOptions } = await settingsOf(sharded);
  const client = new Cluster([{ host, port }], {
    redisOptions: { ...redisOptions, connectTimeout: 2000, commandTimeout: 5000 },
    slotsRefreshTimeout: 5000,
  });
  const errors = new Set<string>();
  client.on('error', () => undefined).on('node error', (error: Error) => errors.add(error.message));
  const acknowledged: string[] = [];
  const stop = new AbortController();
  let failed = 0;
  const writing = (async () => {
    for (let count = 0; !stop.signal.aborted; count++) {
      const key = `key:${count}`;
      await client.set(key, key).then(
        () => acknowledged.push(key),
        () => failed++,
      );
      await delay(20);
    }
  })();
  onTestFinished(() => {
    stop.abort();
    client.disconnect();
  });
  const moreWrites = async (): Promise<void> => {
    const before = acknowledged.length;
    await expect.poll(() => acknowledged.length, PATIENCE).toBeGreaterThan(before + 50);
  };
  const primary = async (): Promise<string | undefined> =>
    (await sharded.cluster('shop')).status.shards[0].primary;

  await moreWrites();
  const former = await primary();
  await sharded.kubectl('delete', 'pod', `${former}-0`, '--wait=false');
  await expect.poll(primary, PATIENCE).not.toBe(former);
  await moreWrites();
  await sharded.kubectl(
    'patch',
    'memorycluster',
    'shop',
    '--type=merge',
    '-p',
    '{"spec":{"numShards":2}}',
  );
  await exposure(sharded, 'True', 'Exposed');
  await sharded.settled('shop');
  await moreWrites();
  stop.abort();
  await writing;

  console.log(`${acknowledged.length} writes were acknowledged and ${failed} failed`);
  expect(await Promise.all(acknowledged.map((key) => client.get(key)))).toEqual(acknowledged);
  expect(
    [...errors].filter((message) => /certificate|altnames|ENOTFOUND|EAI_AGAIN/i.test(message)),
  ).toEqual([]);
  const { shards } = (await sharded.cluster('shop')).status;
  const primaries = shards.map(({ members, primary }) => {
    const endpoint = members.find(({ name }) => name === primary)?.externalEndpoint;
    return `${endpoint?.address}:${endpoint?.port}`;
  });
  const slots = await client.cluster('SLOTS');
  expect(primaries).toHaveLength(2);
  expect(new Set(slots.map(([, , [host, port]]) => `${host}:${port}`))).toEqual(new Set(primaries));
});

test.runIf(IS_FULL)(
  'a new shard without node ports gets no slots, and removed shards lose their Services',
  async () => {
    const scale = (numShards: number): Promise<string> =>
      sharded.kubectl(
        'patch',
        'memorycluster',
        'shop',
        '--type=merge',
        '-p',
        JSON.stringify({ spec: { numShards } }),
      );
    const status = async () => (await sharded.cluster('shop')).status;
    await sharded.kubectl('create', 'quota', 'ports', '--hard=services.nodeports=5');
    await scale(3);
    await exposure(sharded, 'False', 'ServiceRefused');
    await expect.poll(async () => (await status()).shards.at(2)?.state, PATIENCE).toBe('available');
    const progress = async () =>
      (await status()).conditions.find(({ type }) => type === 'Reconciling')?.message;
    await expect.poll(progress, PATIENCE).toContain('has an external address');
    expect((await status()).shards[2].slots).toEqual([]);
    await sharded.kubectl('delete', 'quota', 'ports');
    await exposure(sharded, 'True', 'Exposed');
    await expect.poll(async () => (await status()).shards[2].slots, PATIENCE).not.toEqual([]);
    await scale(1);
    await expect.poll(() => sharded.list('services', EXTERNAL), PATIENCE).toHaveLength(3);
    await exposure(sharded, 'True', 'Exposed');
  },
);

test('in standalone mode, an outside client writes through the bootstrap address and through every member', async () => {
  await exposure(standalone, 'True', 'Exposed');
  const settings = await settingsOf(standalone);
  const { members } = (await standalone.cluster('shop')).status.shards[0];
  const own = members.flatMap(({ externalEndpoint: one }) =>
    one ? { host: one.address, port: one.port } : [],
  );
  const counts: number[] = [];
  for (const address of [{}, ...own]) {
    const client = new Redis({ ...settings, ...address });
    onTestFinished(() => client.disconnect());
    counts.push(await client.incr('visits'));
  }
  expect(counts).toEqual([1, 2, 3]);
});

test('the ACL cannot be removed from an exposed cluster', async () => {
  const patch = '{"spec":{"aclName":"open-access"}}';
  await expect(
    standalone.kubectl('patch', 'memorycluster', 'shop', '--type=merge', '-p', patch),
  ).rejects.toThrow('external requires tlsEnabled');
});

test('load balancers are advertised once they have addresses, and are deleted with the field', async () => {
  const [, terminal] = terminals;
  const { host, port } = await settingsOf(standalone);
  await terminal.paste(blockOf('docs/how-to/connect-from-outside.md', 'type: LoadBalancer'));
  await exposure(standalone, 'False', 'LoadBalancerPending');
  // The node port keeps working until the load balancer replaces it.
  const pending = (await standalone.cluster('shop')).status;
  expect(pending.externalEndpoint).toEqual({ address: host, port });
  const services = await standalone.list('services', EXTERNAL);
  expect(services).toHaveLength(3);
  for (const [at, { metadata }] of services.entries()) {
    // Proxy mode keeps kube-proxy from routing these documentation addresses.
    const ingress = [{ ip: `192.0.2.${at + 1}`, ipMode: 'Proxy' }];
    const patch = JSON.stringify({ status: { loadBalancer: { ingress } } });
    await standalone.kubectl(
      'patch',
      'service',
      metadata.name,
      '--subresource=status',
      '--type=merge',
      '-p',
      patch,
    );
  }
  await exposure(standalone, 'True', 'Exposed');
  const { externalEndpoint, shards } = (await standalone.cluster('shop')).status;
  expect(externalEndpoint).toEqual({ address: 'shop.db.example.com', port: 6379 });
  expect(shards[0].members[0].externalEndpoint?.address).toBe('shop-0001-001.db.example.com');

  await terminal.paste(blockOf('docs/how-to/connect-from-outside.md', '"external": null'));
  await expect.poll(() => standalone.list('services', EXTERNAL), PATIENCE).toEqual([]);
  expect(JSON.stringify((await standalone.get('networkpolicy', 'shop')).spec)).not.toContain(
    '"port":6380',
  );
});
