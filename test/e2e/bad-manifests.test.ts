/**
 * Tests invalid manifests. The API server rejects those that it can validate, with a clear message. The operator
 * reports the rest in status conditions.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { acl, API, memoryCluster, Namespace, secret, user } from './cluster.ts';

let namespace: Namespace;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-bad');
});

afterAll(async () => {
  await namespace.drop();
});

test.each([
  [
    'no shards',
    memoryCluster('a', { numShards: 0 }),
    /spec\.numShards.*greater than or equal to 1/,
  ],
  [
    'too many nodes',
    memoryCluster('a', { numShards: 400, numReplicasPerShard: 5 }),
    /numShards × \(numReplicasPerShard \+ 1\) must be at most 500/,
  ],
  [
    'a name that is too long',
    memoryCluster('a'.repeat(41), { numShards: 1 }),
    /1 to 40 lower-case/,
  ],
  ['a name with two hyphens', memoryCluster('a--b', { numShards: 1 }), /single hyphens/],
  [
    'a reserved port',
    memoryCluster('a', { port: 9443 }),
    /port must not be 9121, 9443, 16379, 16380/,
  ],
  [
    'a password in the access string',
    user('u', 'on >secret ~* +@all', ['s']),
    /must not set passwords/,
  ],
  ['an ACL named open-access', acl('open-access', []), /are built in/],
])('%s is refused by the API server', async (_what, object, message) => {
  await expect(namespace.apply(object)).rejects.toThrow(message);
});

test('a change to an immutable field is refused', async () => {
  await namespace.apply(memoryCluster('fixed', { numShards: 1, suspend: true }));
  const changed = memoryCluster('fixed', { numShards: 1, suspend: true, port: 7000 });
  await expect(namespace.apply(changed)).rejects.toThrow(/port cannot be changed/);
});

test.each([
  ['a missing Secret', 'SecretNotFound', user('no-secret', 'on ~* +@all', ['absent'])],
  ['a short password', 'PasswordLength', user('short', 'on ~* +@all', ['short'])],
])('%s: the User is not Ready, reason %s', async (_what, reason, object) => {
  await namespace.apply(secret('short', { password: 'short' }), object);
  const { metadata } = object as { metadata: { name: string } };
  await namespace.waitFor('user.holdfast.dev', metadata.name, {
    type: 'Ready',
    status: 'False',
    reason,
  });
  await namespace.waitForEvents('User', metadata.name, reason);
});

test('a User with an invalid access string is not Accepted', async () => {
  await namespace.apply(
    secret('good', { password: 'good-password-0123456789' }),
    user('nonsense', 'on ~* +@nonsense', ['good']),
  );
  const condition = { type: 'Accepted', status: 'False', reason: 'AccessStringInvalid' };
  await namespace.waitFor('user.holdfast.dev', 'nonsense', condition);
});

test('an ACL that names an unknown user reports UserNotFound', async () => {
  await namespace.apply(acl('lonely', ['nobody-there']));
  await namespace.waitFor('acl', 'lonely', {
    type: 'Ready',
    status: 'False',
    reason: 'UserNotFound',
  });
});

test('a cluster with an unknown ACL reports ACLNotFound and NobodyAdmitted', async () => {
  await namespace.apply(memoryCluster('guarded', { numShards: 1, aclName: 'absent' }));
  const synced = { type: 'ACLSynced', status: 'False', reason: 'ACLNotFound' };
  await namespace.waitFor('memorycluster', 'guarded', synced);
  const ready = { type: 'Ready', status: 'False', reason: 'NobodyAdmitted' };
  await namespace.waitFor('memorycluster', 'guarded', ready);
});

test('an unknown node type and too little memory are refused, with the reason', async () => {
  await namespace.apply(
    memoryCluster('odd', { numShards: 1, nodeType: 'db.x9.huge', suspend: true }),
    memoryCluster('tiny', {
      numShards: 1,
      resources: { limits: { memory: '64Mi' } },
      suspend: true,
    }),
  );
  const refused = (reason: string) => ({ type: 'Accepted', status: 'False', reason });
  await namespace.waitFor('memorycluster', 'odd', refused('NodeTypeUnknown'));
  await namespace.waitFor('memorycluster', 'tiny', refused('MemoryTooSmall'));
});

test('an existing object with the same name is not modified, and the cluster reports NameTaken', async () => {
  await namespace.apply({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'taken' },
    spec: { ports: [{ port: 80 }], selector: { app: 'theirs' } },
  });
  await namespace.apply(memoryCluster('taken', { numShards: 1 }));
  await namespace.waitFor('memorycluster', 'taken', {
    type: 'Stalled',
    status: 'True',
    reason: 'NameTaken',
  });
  const service = await namespace.get('service', 'taken');
  expect(service.spec?.['selector']).toEqual({ app: 'theirs' });
});

test('a Snapshot without a backup location reports NoPlace', async () => {
  await namespace.apply({
    apiVersion: API,
    kind: 'Snapshot',
    metadata: { name: 'backup' },
    spec: { clusterName: 'guarded' },
  });
  const condition = { type: 'Ready', status: 'False', reason: 'NoPlace' };
  await namespace.waitFor('snapshot', 'backup', condition);
});
