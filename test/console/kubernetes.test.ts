/** Tests the console's server with the Kubernetes platform, against a fake API server. */
import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { createServer } from 'node:tls';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { EVENTS, Kubernetes, PODS, withCondition } from '#cli/testing/kubernetes.ts';
import { startConsole } from '#console/server/server.ts';
import { type Call, clientOf } from '#console/server/testing/client.ts';
import { KubeClient } from '#kube/client.ts';
import { type KubeObject, stringAt } from '#kube/object.ts';
import { DataSessions } from '#management/data/sessions.ts';
import { KubernetesPlatform } from '#management/kubernetes/platform.ts';
import { createCa, issue, type KeyPair } from '#control/pki/certificate.ts';

const SHOP = { namespace: 'app', name: 'shop' };
const MEMBER = 'shop-0001-001';
const HOST = 'shop.app.svc.cluster.local';

let kubernetes: Kubernetes;
let platform: KubernetesPlatform;
let cluster: KubeObject;
let call: Call;

beforeEach(async () => {
  kubernetes = new Kubernetes();
  await kubernetes.start();
  cluster = kubernetes.putCluster();
  const config = kubernetes.server.config();
  const client = new KubeClient({ config });
  platform = new KubernetesPlatform({ client, namespace: 'app', fieldManager: 'test' }, config);
  const server = await startConsole({ platform, port: 0, page: new Map() });
  call = clientOf(server.url);
  return async () => {
    await server.close();
    await kubernetes.stop();
  };
});

function requestsTo(suffix: string): number {
  return kubernetes.server.requests.filter(({ path }) => path.endsWith(suffix)).length;
}

function put(kind: string, name: string, data: object): void {
  const path = `/api/v1/namespaces/app/${kind.toLowerCase()}s`;
  kubernetes.server.put(path, { apiVersion: 'v1', kind, metadata: { name }, data });
}

test('a caller that may only read clusters gets the view, and the reason for each missing part', async () => {
  kubernetes.refuse = ({ path }) =>
    path.includes('/app/memoryclusters') ? null : { status: 403, body: { message: 'no access' } };
  await expect
    .poll(() => call('cluster', SHOP))
    .toMatchObject({
      healthy: true,
      hidden: ['pods', 'metrics'].map(
        (what) => `${what}: Kubernetes denied the request: no access`,
      ),
    });
  expect(await call('clusters', SHOP)).toMatchObject([{ shardCount: 1, memberCount: 3 }]);
  expect((await call('charts', SHOP)).points).toEqual([]);
  expect((await call('environment', {})).namespaces).toEqual(['app']);
  expect((await call('connection', SHOP)).snippets[0].code).toContain(`-h ${HOST} -p 6379 --tls`);
  await expect(call('logs', { ...SHOP, source: '0001' })).rejects.toThrow('Forbidden');
});

test('denials name the missing permission, respect a role for one object, and are cached', async () => {
  kubernetes.refuse = ({ body }) => {
    const allowed = stringAt(body, 'spec', 'resourceAttributes', 'name') === 'shop';
    return { status: 201, body: { status: { allowed } } };
  };
  const object = { kind: 'MemoryCluster', name: 'shop' } as const;
  expect(await call('denials', { namespace: 'app', object })).not.toHaveProperty('failover');
  const reviews = requestsTo('/selfsubjectaccessreviews');
  expect(await call('denials', { namespace: 'app' })).toMatchObject({
    failover: 'You lack permission to patch memoryclusters.holdfast.dev in namespace app.',
    logs: 'You lack permission to get pods/log in namespace app.',
  });
  expect(requestsTo('/selfsubjectaccessreviews')).toBe(reviews);
});

test('concurrent views share their requests, and a hanging primary does not hide its successor', async () => {
  const { fault } = kubernetes.server;
  const hanging = `${MEMBER}-0:9121/proxy/metrics`;
  kubernetes.server.fault = (seen, response) =>
    seen.path.endsWith(hanging) ? 'handled' : fault(seen, response);
  kubernetes.metrics.set(
    'shop-0001-002-0',
    'holdfast_role{role="primary"} 1\nholdfast_raft_term 99',
  );
  await Promise.all(Array.from({ length: 5 }, () => call('cluster', SHOP)));
  expect([requestsTo(PODS), requestsTo(hanging)]).toEqual([1, 1]);
  await expect
    .poll(async () => (await call('cluster', SHOP)).shards[0].members.map(({ role }) => role))
    .toEqual(['replica', 'primary', 'log']);
});

test('a suspended cluster is marked and is not scraped', async () => {
  kubernetes.putCluster({}, (status) => withCondition(status, 'Ready', 'False', 'Suspended', ''));
  expect(await call('cluster', SHOP)).toMatchObject({ suspended: true });
  expect(requestsTo('/metrics')).toBe(0);
});

test('a lost API server is reported instead of the last view', async () => {
  await call('cluster', SHOP);
  kubernetes.server.fault = (_, response) => {
    response.destroy();
    return 'handled';
  };
  await expect(call('cluster', SHOP)).rejects.toThrow(/^unreachable/);
  expect(await call('environment', {})).toMatchObject({ platform: 'kubernetes' });
});

test('logs and events are redacted', async () => {
  put('Secret', 'login', { value: btoa('correct-horse') });
  const [note, clean] = ['saw correct-horse, token=abc', 'saw (redacted), token=(redacted)'];
  kubernetes.logs.set(`${MEMBER}-0`, JSON.stringify({ msg: note }));
  const regarding = { kind: 'MemoryCluster', name: 'shop' };
  kubernetes.server.put(EVENTS, {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: SHOP,
    regarding,
    note,
  });
  expect(await call('events', SHOP)).toMatchObject([{ message: clean }]);
  expect(await call('logs', { ...SHOP, source: '0001' })).toMatchObject([
    { raw: JSON.stringify({ msg: clean }), fields: { msg: clean } },
  ]);
});

test('dry runs ask the API server to store nothing', async () => {
  await platform.dryRunCreate({ ...cluster, metadata: { ...SHOP, name: 'other' } });
  await platform.dryRunMerge('MemoryCluster', 'app', 'shop', {});
  expect(kubernetes.server.requests.map(({ query }) => query.get('dryRun'))).toEqual([
    'All',
    'All',
  ]);
});

/** Accepts port-forwards as the kubelet does: the data channel (0) and the error channel (1) start with the port. */
function acceptForwards(serve: (socket: WebSocket) => void): void {
  const server = new WebSocketServer({
    noServer: true,
    handleProtocols: () => 'v4.channel.k8s.io',
  });
  kubernetes.server.onUpgrade((request, stream, head) => {
    expect(request.url).toBe(`${PODS}/${MEMBER}-0/portforward?ports=6379`);
    server.handleUpgrade(request, stream, head, (socket) => {
      for (const channel of [0, 1]) socket.send(Buffer.of(channel, 0xeb, 0x18));
      serve(socket);
    });
  });
}

/** Serves a member that repeats its first request `times` times and closes the connection. */
async function serveMember(ca: KeyPair, name: string, times = 1): Promise<void> {
  const { certificate, key } = await issue({ ca, commonName: 'member', dnsNames: [name] });
  const member = createServer({ cert: certificate, key }, (client) => {
    client.once('data', (bytes) => client.end(bytes.toString().repeat(times)));
  });
  acceptForwards((socket) => {
    const channel = new Duplex({
      read: () => undefined,
      write: (bytes: Buffer, _, done) =>
        socket.send(Buffer.concat([Buffer.of(0), bytes]), () => done()),
      final: () => socket.close(),
    });
    socket.on('message', (bytes: Buffer) => channel.push(bytes.subarray(1)));
    socket.on('close', () => channel.destroy());
    member.emit('connection', channel);
  });
}

test('the console logs in with a generated password that it can read, until the user logs out', async () => {
  kubernetes.putCluster({ spec: { aclName: 'generated-password' } });
  const sessions = new DataSessions(platform);
  onTestFinished(() => sessions.close());
  expect((await sessions.view(SHOP)).user).toBeNull();
  put('Secret', 'shop-connection', { password: btoa('generated') });
  expect((await sessions.view(SHOP)).user).toBe('default');
  expect((await sessions.logOut(SHOP)).user).toBeNull();
});

async function publishCa(): Promise<KeyPair> {
  const ca = await createCa('shop');
  put('ConfigMap', 'shop-ca', { 'ca.crt': ca.certificate });
  return ca;
}

test('a port-forward carries TLS, including a large reply', async () => {
  await serveMember(await publishCa(), HOST, 500_000);
  const stream = await platform.connect(cluster, MEMBER);
  stream.write('PING');
  expect((await buffer(stream)).length).toBe(2_000_000);
});

test('a certificate from another CA is refused', async () => {
  await publishCa();
  await serveMember(await createCa('other'), HOST);
  await expect(platform.connect(cluster, MEMBER)).rejects.toThrow('unable to verify');
});

test('a certificate for another host is refused', async () => {
  await serveMember(await publishCa(), 'other.test');
  await expect(platform.connect(cluster, MEMBER)).rejects.toThrow('does not match');
});

test("the kubelet's error is reported", async () => {
  await publishCa();
  acceptForwards((socket) => socket.send(Buffer.from('\x01connection refused')));
  await expect(platform.connect(cluster, MEMBER)).rejects.toThrow('connection refused');
});

test('a forbidden port-forward names the permission', async () => {
  await publishCa();
  kubernetes.server.onUpgrade((_, stream) => stream.end('HTTP/1.1 403 Forbidden\r\n\r\n'));
  await expect(platform.connect(cluster, MEMBER)).rejects.toThrow('pods/portforward');
});

test('a stream without TLS closes when its port-forward breaks', async () => {
  acceptForwards((socket) => socket.once('message', () => socket.terminate()));
  const stream = await platform.connect({ ...cluster, spec: { tlsEnabled: false } }, MEMBER);
  stream.resume().write('PING');
  await once(stream, 'close');
});
