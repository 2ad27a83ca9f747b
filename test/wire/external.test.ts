/**
 * Tests the port for clients outside Kubernetes on real processes. The test sends the operator's peer hints, with
 * `localhost` as the external host, while the internal host is 127.0.0.1.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { createSecureContext } from 'node:tls';
import { Cluster, Redis } from 'ioredis';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { PeerHint } from '#protocol/admin/wire.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { APP, clusterForTests } from './cluster.ts';
import { RawClient } from './raw-client.ts';

const PATIENCE = { timeout: 20_000 };

function manifests(spec: string): string {
  return `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {aclName: apps, ${spec}}
---
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata: {name: apps}
spec: {userNames: [app, default]}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: default}
spec: {accessString: "on ~* &* +@all", authenticationMode: {type: no-password}}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: app}
spec:
  accessString: on ~* &* +@all
  authenticationMode: {type: password, passwords: [{name: app, key: password}]}
---
apiVersion: v1
kind: Secret
metadata: {name: app}
stringData: {password: ${APP.password}}
`;
}

const sharded = clusterForTests(manifests('numShards: 2'));
const standalone = clusterForTests(manifests('clusterMode: false'), {
  ioThreads: 2,
  maxConnections: 16,
});

/** The external port of each data member, by its client port. */
const externalPorts = new Map<number, number>();

async function occupy(port: number): Promise<Server> {
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  return server;
}

/** Sends the hints. The member `hidden` opens its port but has no address; with `all`, no member opens one. */
async function expose(cluster: LocalCluster, hidden = ''): Promise<void> {
  const hints = cluster.members().map(({ name, shard, kind, ports }): PeerHint => {
    const hint = {
      name,
      shard,
      kind,
      host: '127.0.0.1',
      peerPort: ports.peer,
      clientPort: ports.client,
    };
    const port = externalPorts.get(ports.client);
    if (port === undefined || hidden === 'all') return hint;
    const address = name === hidden ? {} : { address: { host: 'localhost', port } };
    const names = ['localhost', '127.0.0.1', 'db.example.com', '192.0.2.1'];
    return { ...hint, external: { listenPort: port, names, ...address } };
  });
  for (const { name } of hints) await cluster.clientOf(name).putPeers(hints);
}

beforeAll(async () => {
  const members = [sharded, standalone]
    .flatMap((one) => one.members())
    .filter(({ kind }) => kind === 'data');
  const servers = await Promise.all(members.map(() => occupy(0)));
  for (const [at, server] of servers.entries()) {
    externalPorts.set(members[at].ports.client, (server.address() as AddressInfo).port);
    await once(server.close(), 'close');
  }
  await Promise.all([expose(sharded), expose(standalone)]);
});

/** Returns the primary or the replica of a shard, with both of its ports. */
async function memberOf(cluster: LocalCluster, role: 'primary' | 'replica', shard = '0001') {
  const primary = await cluster.primaryOf(shard);
  const [{ name, ports }] = cluster
    .members()
    .filter((one) => one.shard === shard && one.kind === 'data')
    .filter((one) => (one.name === primary) === (role === 'primary'));
  return { name, inside: ports.client, outside: externalPorts.get(ports.client) ?? 0 };
}

function clientAt(cluster: LocalCluster, port: number, login: object = APP): Redis {
  const tls = { ca: cluster.ca ?? '' };
  const once = { retryStrategy: () => null, enableReadyCheck: false };
  const client = new Redis({ host: '127.0.0.1', port, tls, ...once, ...login });
  client.on('error', () => undefined);
  onTestFinished(() => client.disconnect());
  return client;
}

/** Returns the reply or the error as text. */
function ask(client: Redis, line: string): Promise<string> {
  const [name, ...args] = line.split(' ');
  return client.call(name, args).then(
    (reply) => JSON.stringify(reply),
    (error: Error) => error.message,
  );
}

test('every reply with an address uses the addresses of the port that the client connected to', async () => {
  const primary = await memberOf(sharded, 'primary');
  const replica = await memberOf(sharded, 'replica');
  const other = await memberOf(sharded, 'primary', '0002');
  for (const [side, host, wrongHost] of [
    ['outside', 'localhost', '127.0.0.1'],
    ['inside', '127.0.0.1', 'localhost'],
  ] as const) {
    const client = clientAt(sharded, replica[side]);
    await expect
      .poll(() => ask(client, 'SET b 1'), PATIENCE)
      .toBe(`MOVED 3300 ${host}:${primary[side]}`);
    await expect
      .poll(() => ask(client, 'SET a 1'), PATIENCE)
      .toBe(`MOVED 15495 ${host}:${other[side]}`);
    for (const line of [
      'CLUSTER SLOTS',
      'CLUSTER SHARDS',
      'CLUSTER NODES',
      'ROLE',
      'INFO replication',
    ]) {
      const reply = await ask(client, line);
      expect(reply).toContain(String(primary[side]));
      expect(reply).not.toContain(wrongHost);
    }
    expect(await ask(clientAt(sharded, primary[side]), 'ROLE')).toContain(
      `["${host}","${replica[side]}"`,
    );
  }
});

test('a member reports its port, its address and the names that its certificate covers', async () => {
  const { name, outside } = await memberOf(sharded, 'replica');
  expect((await sharded.statusOf(name)).external).toEqual({
    listenPort: outside,
    error: '',
    certifiedNames: ['localhost', '127.0.0.1'],
    address: { host: 'localhost', port: outside },
  });
});

test('a primary without an external address is omitted, and never advertised with its internal one', async () => {
  const client = clientAt(sharded, (await memberOf(sharded, 'primary')).outside);
  const hidden = await memberOf(sharded, 'primary', '0002');
  await expose(sharded, hidden.name);
  onTestFinished(() => expose(sharded));
  await expect.poll(() => ask(client, 'SET a 1'), PATIENCE).toMatch(/^CLUSTERDOWN/);
  expect(await client.call('CLUSTER', 'SLOTS')).toHaveLength(1);
  expect(await ask(client, 'CLUSTER NODES')).not.toContain('127.0.0.1');
  expect(await ask(client, 'SET b 1')).toBe('"OK"');
});

test('a cluster client stays on external addresses across a crash, after which the port opens again', async () => {
  const { name, outside } = await memberOf(sharded, 'primary');
  const client = new Cluster([{ host: '127.0.0.1', port: outside }], {
    redisOptions: { ...APP, tls: { ca: sharded.ca ?? '' } },
  });
  client.on('error', () => undefined);
  onTestFinished(() => client.disconnect());
  await expect
    .poll(() => Promise.all([client.set('a', 'one'), client.set('b', 'two')]), PATIENCE)
    .toEqual(['OK', 'OK']);
  sharded.kill(name, 'SIGKILL');
  await expect
    .poll(() => Promise.all([client.get('a'), client.get('b')]), PATIENCE)
    .toEqual(['one', 'two']);
  const used = client.nodes().map(({ options }) => options.port);
  expect([...externalPorts.values()]).toEqual(expect.arrayContaining(used));
  await expect.poll(() => ask(clientAt(sharded, outside), 'PING'), PATIENCE).toBe('"PONG"');
});

test.each(['primary', 'replica'] as const)(
  'the external port of a %s requires a password although the default user has none',
  async (role) => {
    const { inside, outside } = await memberOf(standalone, role);
    expect(await ask(clientAt(standalone, inside, {}), 'SET k v')).toBe('"OK"');
    const client = await RawClient.open(outside, createSecureContext({ ca: standalone.ca ?? '' }));
    onTestFinished(() => void client.socket.destroy());
    const send = async (line: string): Promise<string> => {
      client.socket.resume().write(`${line}\r\n`);
      return String((await once(client.socket, 'data'))[0]);
    };
    expect(await send('GET k')).toMatch(/^-NOAUTH/);
    expect(await send('AUTH default anything')).toMatch(/^-WRONGPASS/);
    expect(await send('HELLO 3 AUTH default anything')).toMatch(/^-WRONGPASS/);
    expect(await send(`AUTH ${APP.username} ${APP.password}`)).toBe('+OK\r\n');
    // The replica proxies the connection from here on.
    expect(await send('SET k w')).toBe('+OK\r\n');
    const { outside: replicaPort } = await memberOf(standalone, 'replica');
    expect(await send('ROLE')).toContain(`localhost\r\n$${String(replicaPort).length}\r\n`);
    expect(await send('RESET')).toBe('+RESET\r\n');
    expect(await send('GET k')).toMatch(/^-NOAUTH/);
  },
);

test('both ports share one connection limit', async () => {
  const { inside, outside } = await memberOf(standalone, 'primary');
  const context = createSecureContext({ ca: standalone.ca ?? '' });
  const ping = async (port: number): Promise<string> => {
    const client = await RawClient.open(port, context);
    onTestFinished(() => void client.socket.destroy());
    return client.ping();
  };
  for (let count = 0; count < 16; count++) await ping(inside);
  expect(await ping(outside)).toBe('-ERR max number of clients reached');
});

test('without a hint the port and its connections close, and a port that is in use is retried', async () => {
  const { name, inside, outside } = await memberOf(standalone, 'replica');
  const write = (client: Redis): Promise<string> => ask(client, 'SET k v');
  await expect.poll(() => write(clientAt(standalone, inside)), PATIENCE).toBe('"OK"');
  const [internal, external] = [inside, outside].map((port) => clientAt(standalone, port));
  expect([await write(internal), await write(external)]).toEqual(['"OK"', '"OK"']);
  await expose(standalone, 'all');
  await expect.poll(() => external.status, PATIENCE).toBe('end');
  await expect(once(connect(outside, '127.0.0.1'), 'connect')).rejects.toThrow('ECONNREFUSED');
  expect(await write(internal)).toBe('"OK"');

  const other = await occupy(outside);
  await expose(standalone);
  expect((await standalone.statusOf(name)).external?.error).toContain('EADDRINUSE');
  other.close();
  await expect.poll(() => write(clientAt(standalone, outside)), PATIENCE).toBe('"OK"');
});
