/** Tests the access of a cluster whose manifest has no `aclName`, and of a User without passwords. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { Change } from './change.ts';
import { ClientPod } from './client-pod.ts';
import { acl, memoryCluster, Namespace } from './cluster.ts';
import { Terminal } from './pasted.ts';

const SHOP = memoryCluster('shop', { aclName: undefined, clusterMode: false, tlsEnabled: false });

let namespace: Namespace;
let terminal: Terminal;
let pod: ClientPod;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-password');
  terminal = await Terminal.open(namespace);
  await terminal.installPlugin();
  await namespace.apply(SHOP);
  pod = await ClientPod.start(namespace, { caConfigMap: '' });
  await namespace.ready('shop');
});

afterAll(async () => {
  await terminal.close();
  await namespace.drop();
});

async function uriIn(secret: string): Promise<string> {
  return atob((await namespace.get<{ data: { uri: string } }>('secret', secret)).data.uri);
}

function whoAmI(uri: string): Promise<string> {
  return pod.exec(['sh', '-c', `redis-cli --no-auth-warning -u ${uri} acl whoami 2>&1`]);
}

test('a client needs the generated password, also without TLS', async () => {
  expect(
    await eventually('the Service has endpoints', 30_000, () => whoAmI('redis://shop')),
  ).toContain('NOAUTH');
  expect(await whoAmI(await uriIn('shop-connection'))).toBe('default\n');
  expect(await terminal.paste('kubectl holdfast connect shop -- acl whoami')).toBe('default\n');
});

test('both passwords work after a rotation, and only the new one after the revocation', async () => {
  const old = await uriIn('shop-connection');
  await terminal.paste('kubectl holdfast rotate-password shop --yes');
  const next = await uriIn('shop-connection');
  expect(next).not.toBe(old);
  expect(await Promise.all([old, next].map(whoAmI))).toEqual(['default\n', 'default\n']);
  await terminal.paste('kubectl holdfast revoke-password shop --yes');
  expect(await whoAmI(old)).toContain('WRONGPASS');
  expect(await whoAmI(next)).toBe('default\n');
});

test('a report contains no generated password', async () => {
  const { password } = new URL(await uriIn('shop-connection'));
  const report = await terminal.paste(
    'kubectl holdfast report shop >/dev/null && tar -xzOf shop-report*gz',
  );
  expect(report).toContain('shop-generated-passwords');
  for (const form of [password, btoa(password)]) expect(report).not.toContain(form);
});

test('a User without passwords gets a connection Secret, and a manifest without aclName keeps its ACL', async () => {
  const old = await uriIn('shop-connection');
  const spec = { accessString: 'on ~* &* +@all', authenticationMode: { type: 'password' } };
  await namespace.apply(
    { apiVersion: 'holdfast.dev/v1alpha1', kind: 'User', metadata: { name: 'app' }, spec },
    acl('apps', ['app']),
  );
  await (await Change.begin(namespace, 'shop', { aclName: 'apps' })).observed();
  await expect.poll(() => whoAmI(old), { timeout: 30_000 }).toContain('WRONGPASS');
  const uri = await uriIn('shop-connection-app');
  await expect.poll(() => whoAmI(uri), { timeout: 30_000 }).toBe('app\n');

  await (await Change.begin(namespace, 'shop', { aclName: null })).observed();
  expect((await namespace.cluster('shop')).status.acl?.name).toBe('apps');
  expect(await whoAmI('redis://shop')).toContain('NOAUTH');
  expect(await whoAmI(uri)).toBe('app\n');
});
