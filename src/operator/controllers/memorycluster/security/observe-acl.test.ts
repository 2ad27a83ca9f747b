import { afterAll, beforeAll, expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { emptyCaches } from '#operator/controllers/caches.ts';
import { SecretReader } from '#operator/controllers/secrets.ts';
import { observeAcl } from './observe-acl.ts';

const USERS = '/apis/holdfast.dev/v1alpha1/namespaces/app/users';
const server = new FakeApiServer();
let client: KubeClient;

beforeAll(async () => {
  await server.start();
  client = new KubeClient({ config: server.config() });
});

afterAll(async () => {
  client.close();
  await server.stop();
});

test('a user counts as deleted only if the API server confirms it, not if it is merely missing from the cache', async () => {
  const caches = emptyCaches();
  const env = { client, caches, secrets: new SecretReader(client) };
  server.put(USERS, {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'User',
    metadata: { name: 'there', namespace: 'app', uid: 'u1' },
    spec: { accessString: 'on ~* +@all', authenticationMode: { type: 'no-password' } },
  });
  const setting = { on: true, passwordSha256: [], noPassword: true, accessString: 'on ~* +@all' };
  const users = ['there', 'gone'].map((name) => ({ ...setting, name, uid: 'u1' }));
  const kept = { revision: 1, users, parameters: {} };
  expect(await observeAcl(env, 'app', 'my-acl', kept)).toEqual({
    state: 'missing',
    name: 'my-acl',
    users: [
      { name: 'there', uid: 'u1', setting: { ...setting, name: 'there', passwordSources: [] } },
    ],
  });
});

test('while aclName is mistyped, a user that leaves the previous ACL is revoked', async () => {
  const caches = emptyCaches();
  const metadata = { namespace: 'app', uid: 'u1' };
  const resource = (kind: string, name: string, spec: object) => ({
    apiVersion: 'holdfast.dev/v1alpha1',
    kind,
    metadata: { ...metadata, name },
    spec,
  });
  const names = ['stays', 'leaves'];
  for (const name of names)
    server.put(
      USERS,
      resource('User', name, { accessString: 'on', authenticationMode: { type: 'no-password' } }),
    );
  caches.ACL.set(resource('ACL', 'apps', { userNames: ['stays'] }));
  const users = names.map((name) => ({
    name,
    on: true,
    passwordSha256: [],
    noPassword: true,
    accessString: 'on',
    uid: 'u1',
  }));
  const kept = { revision: 1, users, parameters: {}, aclName: 'apps' };
  const env = { client, caches, secrets: new SecretReader(client) };
  expect(await observeAcl(env, 'app', 'typo', kept)).toMatchObject({
    state: 'missing',
    users: [{ name: 'stays' }],
  });
});
