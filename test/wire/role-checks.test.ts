/** Tests the role that a standalone-mode replica reports, which depends on the host name that the client used. */
import {
  GlideClient,
  type GlideClientConfiguration,
  NodeDiscoveryMode,
} from '@valkey/valkey-glide';
import { Redis } from 'ioredis';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { clusterForTests } from './cluster.ts';

// The I/O thread performs the TLS handshake, so it must pass the host name on.
const shop = clusterForTests(
  `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {clusterMode: false, numReplicasPerShard: 1}
`,
  { ioThreads: 2 },
);

let replica = { name: '', port: 0 };

beforeAll(async () => {
  const primary = await shop.primaryOf('0001');
  for (const { name, kind, ports } of shop.members()) {
    if (kind === 'data' && name !== primary) replica = { name, port: ports.client };
  }
});

/** Sends a command on a new connection to the replica and returns the role in its reply. */
async function roleIn(line: string, servername: string, readOnly = false): Promise<string> {
  const tls = { ca: shop.ca ?? '', servername, checkServerIdentity: () => undefined };
  const client = new Redis({ host: '127.0.0.1', port: replica.port, tls });
  onTestFinished(() => client.disconnect());
  if (readOnly) await client.call('READONLY');
  const [name, ...args] = line.split(' ');
  const reply = JSON.stringify(await client.call(name, args));
  const [, role = reply] = /(?:^\["|role\W+)(master|slave|replica)/.exec(reply) ?? [];
  return role === 'master' ? 'primary' : role.replace('slave', 'replica');
}

test.each([
  ['shop', 'primary primary primary replica'],
  ['shop.web.svc.cluster.local', 'primary primary primary replica'],
  ['shop-primary', 'primary primary primary replica'],
  ['', 'primary replica replica replica'],
  ['localhost', 'primary replica replica replica'],
  ['MEMBER.web.svc.cluster.local', 'replica replica replica replica'],
  ['MEMBER-0.shop-nodes', 'replica replica replica replica'],
])(
  'with the host name "%s", INFO REPLICATION, ROLE, HELLO and INFO ALL report: %s',
  async (host, roles) => {
    const lines = ['INFO replication', 'ROLE', 'HELLO', 'INFO all'];
    const name = host.replace('MEMBER', replica.name);
    expect(await Promise.all(lines.map((line) => roleIn(line, name)))).toEqual(roles.split(' '));
    for (const line of lines) expect(await roleIn(line, name, true)).toBe('replica');
  },
);

test.each<[string, Partial<GlideClientConfiguration>]>([
  ['default settings', {}],
  ['static discovery', { nodeDiscoveryMode: NodeDiscoveryMode.Static }],
  [
    'full discovery',
    { nodeDiscoveryMode: NodeDiscoveryMode.DiscoverAll, readFrom: 'preferReplica' },
  ],
  ['a lazy connection to database 2', { lazyConnect: true, databaseId: 2 }],
  ['read-only mode', { readOnly: true }],
])('Valkey GLIDE works through a replica with %s', async (name, settings) => {
  const client = await GlideClient.createClient({
    addresses: [{ host: '127.0.0.1', port: replica.port }],
    useTLS: true,
    requestTimeout: 10_000,
    advancedConfiguration: {
      connectionTimeout: 10_000,
      tlsAdvancedConfiguration: { rootCertificates: shop.ca ?? '' },
    },
    ...settings,
  });
  onTestFinished(() => client.close());
  const value = settings.readOnly === true ? null : 'written';
  if (value !== null) await client.set(name, value);
  expect(await client.get(name)).toBe(value);
});
