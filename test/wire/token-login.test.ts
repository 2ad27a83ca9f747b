/** Tests token login, the audit trail and the metric history on members with I/O threads, in standalone mode. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { METRIC_HISTORY_PATH, type MetricHistory } from '#protocol/admin/metric-history.ts';
import type { LocalMember } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { CLOUDWATCH_UNITS } from '#monitoring/metrics/cloudwatch.ts';
import { TestIssuer } from '#protocol/auth/testing/issuer.ts';
import { blockOf } from '../docs/excerpts.ts';
import { clusterForTests } from './cluster.ts';
import { encode, RawClient } from './raw-client.ts';

const PATIENCE = { timeout: 30_000 };
const HOST = '127.0.0.1';
const SUBJECT = 'system:serviceaccount:default:checkout';
const MANIFESTS = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {clusterMode: false, numReplicasPerShard: 1, aclName: pods, parameters: {slowlog-log-slower-than: '0'}}
---
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata: {name: pods}
spec: {userNames: [checkout]}
---
${blockOf('docs/how-to/token-login.md', 'type: iam')}
`;

const issuer = new TestIssuer('RS256');
const tokenTrust = { ...issuer.trust, keys: [{ kty: 'RSA', n: '?' }, ...issuer.trust.keys] };
const shop = clusterForTests(MANIFESTS, { ioThreads: 2 }, { tokenTrust });
const token = (claims: object = {}): string => issuer.token({ sub: SUBJECT, ...claims });

let primary: LocalMember;
let replica: LocalMember;

beforeEach(async () => {
  await shop.ready();
  const name = await shop.primaryOf('0001');
  for (const member of shop.members()) {
    if (member.name === name) primary = member;
    else if (member.kind === 'data') replica = member;
  }
}, 60_000);

async function logIn({ ports }: LocalMember, claims: object = {}): Promise<RawClient> {
  const client = await RawClient.open(ports.client, createSecureContext({ ca: shop.ca ?? '' }));
  onTestFinished(() => void client.socket.destroy());
  expect(await client.call('AUTH', 'checkout', token(claims))).toBe('+OK');
  return client;
}

function auditOf({ logFile }: LocalMember): unknown[] {
  const lines = readFileSync(logFile, 'utf8').split('\n').slice(0, -1);
  return lines
    .filter((line) => line.includes('"audit"'))
    .map((line) => JSON.parse(line) as unknown);
}

test('node-redis logs in through the replica with a credentials provider', async () => {
  const client = createClient({
    RESP: 3,
    socket: { host: HOST, port: replica.ports.client, tls: true, ca: shop.ca ?? '' },
    credentialsProvider: {
      type: 'async-credentials-provider',
      credentials: () => Promise.resolve({ username: 'checkout', password: token() }),
    },
  });
  await client.connect();
  onTestFinished(() => client.destroy());
  expect(await client.set('node-redis', 'written')).toBe('OK');
  const line = { audit: 'login', user: 'checkout', method: 'token', subject: SUBJECT };
  await expect.poll(() => auditOf(replica), PATIENCE).toContainEqual(expect.objectContaining(line));
});

test("GLIDE's IAM mode logs in with a credential_process that prints the token", async () => {
  const home = mkdtempSync(join(tmpdir(), 'holdfast-glide-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const credentials = {
    Version: 1,
    AccessKeyId: 'made-up',
    SecretAccessKey: 'made-up',
    SessionToken: token(),
    Expiration: new Date(Date.now() + 300_000).toISOString(),
  };
  writeFileSync(join(home, 'printed'), JSON.stringify(credentials));
  writeFileSync(join(home, 'config'), `[default]\ncredential_process = cat ${home}/printed\n`);
  const env = {
    PATH: process.env['PATH'],
    HOME: home,
    AWS_CONFIG_FILE: join(home, 'config'),
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ENDPOINT_URL: `http://${HOST}:${primary.ports.metrics}`,
    AWS_REGION: 'us-east-1',
  };
  const args = [
    join(import.meta.dirname, 'javascript/glide_iam.ts'),
    `${replica.ports.client}`,
    shop.caFile,
  ];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env, ...PATIENCE });
  expect(stdout).toMatch(/^checkout$/m);
});

test('tokens reach no log, SLOWLOG, MONITOR or ACL LOG, even in the wrong argument', async () => {
  const [client, monitor] = [await logIn(primary), await logIn(primary)];
  let monitored = '';
  monitor.socket.on('data', (bytes: Buffer) => (monitored += bytes.toString()));
  monitor.socket.resume().write(encode('MONITOR'));
  await expect.poll(() => monitored, PATIENCE).toContain('+OK');
  for (const words of [
    ['AUTH', 'checkout', token({ aud: 'another' })],
    ['AUTH', token(), 'checkout'],
    ['AUTH', token()],
    ['HELLO', 2, 'AUTH', 'checkout', token({ exp: 1 })],
    ['HELLO', 'AUTH', 'checkout', token()],
    ['HELLO', 2, 'checkout', token()],
  ]) {
    expect(await client.call(...words)).toMatch(/^-/);
  }
  await client.call('ECHO', 'last');
  await expect.poll(() => monitored, PATIENCE).toContain('"last"');
  for (const shown of [
    await client.call('SLOWLOG', 'GET', 16),
    await client.call('ACL', 'LOG'),
    monitored,
  ]) {
    expect(shown).toContain('(redacted)');
    expect(shown).not.toContain('eyJ');
  }
  const line = { audit: 'login-failed', reason: 'expired' };
  await expect.poll(() => auditOf(primary), PATIENCE).toContainEqual(expect.objectContaining(line));
  expect(readFileSync(primary.logFile, 'utf8')).not.toContain('eyJ');
});

test('a burst of valid and invalid logins is answered in order, and a token of 15 KB fits', async () => {
  const clients = [await logIn(primary), await logIn(replica, { padding: 'x'.repeat(10_500) })];
  const valid = token();
  const round = [
    encode('AUTH', 'checkout', `${valid}AA`),
    encode('AUTH', 'checkout', valid),
    encode('SET', 'k', 1),
  ];
  const burst = Buffer.concat(Array.from({ length: 50 }, () => round).flat());
  for (const { head } of await Promise.all(clients.map((client) => client.exchange([burst])))) {
    expect(head).toMatch(/^(?:-WRONGPASS.*\r\n\+OK\r\n\+OK\s*){50}$/);
  }
});

test('data members return metric points soon after their start', async () => {
  // These need a whole sampling interval, sampled requests, or the role of primary.
  const names = [...CLOUDWATCH_UNITS.keys()].filter((name) => !/Max|Latency|Lag/.test(name));
  for (const member of [primary, replica]) {
    const url = `http://${HOST}:${member.ports.metrics}${METRIC_HISTORY_PATH}?names=${names.join()}`;
    const newest = async (): Promise<object> => {
      const history = (await (await fetch(url)).json()) as MetricHistory;
      return Object.fromEntries(names.map((name) => [name, history[name].at(-1)?.[1]]));
    };
    await expect.poll(newest, PATIENCE).toEqual({
      ...Object.fromEntries(names.map((name) => [name, expect.any(Number)])),
      PrimaryLinkHealthStatus: 1,
      IsPrimary: Number(member === primary),
    });
  }
});

test('ioredis reconnects with a new token after the primary restarts from a snapshot', async () => {
  const client = new Redis({
    host: HOST,
    port: primary.ports.client,
    tls: { ca: shop.ca ?? '' },
    username: 'checkout',
    password: token(),
  });
  onTestFinished(() => client.disconnect());
  client.on('error', () => {});
  const subject = `${SUBJECT}-jobs`;
  client.on('reconnecting', () => (client.options.password = token({ sub: subject })));
  await client.set('ioredis', 'written');
  const admin = shop.clientOf(primary.name);
  const { index } = await admin.checkpoint();
  await expect
    .poll(async () => (await admin.snapshots()).files.some((file) => file.index >= index), PATIENCE)
    .toBe(true);
  shop.kill(primary.name, 'SIGKILL');
  await expect
    .poll(() => auditOf(primary), PATIENCE)
    .toContainEqual(expect.objectContaining({ audit: 'login', subject }));
  await expect.poll(() => client.get('ioredis'), PATIENCE).toBe('written');
});

test('removing a ServiceAccount or the user closes its direct and proxied connections', async () => {
  const jobs = { sub: `${SUBJECT}-jobs` };
  const [kept, proxied, ...direct] = await Promise.all([
    logIn(replica),
    logIn(replica, jobs),
    logIn(replica, jobs),
    logIn(primary, jobs),
  ]);
  for (const client of [kept, proxied]) expect(await client.call('SET', 'k', 1)).toBe('+OK');
  const change = (from: string, to: string) =>
    shop.follow(defineClusters(parseManifests('test', MANIFESTS.replace(from, to)))[0]);
  await change(', checkout-jobs', '');
  for (const client of [proxied, ...direct])
    await expect.poll(() => client.call('PING'), PATIENCE).toBe('');
  expect(await kept.call('PING')).toBe('+PONG');
  await change('userNames: [checkout]', 'userNames: []');
  await expect.poll(() => kept.call('PING'), PATIENCE).toBe('');
});
