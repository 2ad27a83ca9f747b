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
