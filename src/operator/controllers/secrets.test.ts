import { expect, test } from 'vitest';
import { ApiError } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { OWN_SECRET_MS, SecretReader, secretText, REFERENCED_SECRET_MS } from './secrets.ts';

function secret(ownerUid: string, text = 'x'): KubeObject {
  const owner = {
    apiVersion: 'v1',
    kind: 'MemoryCluster',
    name: 'shop',
    uid: ownerUid,
    controller: true,
  };
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'shop-tls', namespace: 'app', ownerReferences: [owner] },
    data: { key: Buffer.from(text).toString('base64') },
  };
}

/** Returns a reader over a fake server with at most one Secret, a fake clock and a request counter. */
function setUp(present: KubeObject | null) {
  const state = { present, nowMs: 0, asked: 0 };
  const client = {
    get: async () => {
      state.asked++;
      if (state.present === null) throw new ApiError(404, 'NotFound', 'none');
      return state.present;
    },
  };
  return { state, reader: new SecretReader(client, () => state.nowMs) };
}

test('a Secret is cached until its maximum age', async () => {
  const { state, reader } = setUp(secret('u1'));
  for (let i = 0; i < 3; i++) await reader.read('app', 'shop-tls', 1000);
  expect(state.asked).toBe(1);
  state.nowMs = 1000;
  await reader.read('app', 'shop-tls', 1000);
  expect(state.asked).toBe(2);
});

test('a missing Secret is not cached', async () => {
  const { state, reader } = setUp(null);
  expect(await reader.read('app', 'shop-tls', 1000)).toBeNull();
  state.present = secret('u1', 'found');
  expect(secretText(await reader.read('app', 'shop-tls', 1000), 'key')).toBe('found');
});

test('the Secret of an earlier cluster with the same name is ignored, even if it is cached', async () => {
  const { state, reader } = setUp(secret('old'));
  expect(await reader.readOwned('app', 'shop-tls', 'old')).not.toBeNull();
  expect(await reader.readOwned('app', 'shop-tls', 'new')).toBeNull();
  state.present = null;
  expect(await reader.readOwned('app', 'shop-tls', 'new')).toBeNull();
  state.present = secret('new');
  expect(await reader.readOwned('app', 'shop-tls', 'new')).not.toBeNull();
  state.nowMs = REFERENCED_SECRET_MS - 1;
  state.asked = 0;
  await reader.readOwned('app', 'shop-tls', 'new');
  expect(state.asked).toBe(0);
});

test('the absence of a Secret is cached on request, until the operator writes it', async () => {
  const { state, reader } = setUp(null);
  for (let i = 0; i < 3; i++) await reader.readOwned('app', 'shop-tls', 'u1', 1000);
  expect(state.asked).toBe(1);
  reader.wrote(secret('u1'));
  expect(await reader.readOwned('app', 'shop-tls', 'u1', 1000)).not.toBeNull();
});

test('Secrets that are no longer read leave the cache', async () => {
  const { state, reader } = setUp(secret('u1'));
  for (const name of ['a', 'b', 'c']) await reader.read('app', name, OWN_SECRET_MS);
  state.nowMs = OWN_SECRET_MS;
  await reader.read('app', 'a', OWN_SECRET_MS);
  expect(reader.size).toBe(1);
});

test.each([
  [10, 20_000],
  [1000, 200_000],
  [5000, 300_000],
])('an operator with %i Secrets notices a deletion after %i ms', async (count, delayMs) => {
  const { state, reader } = setUp(secret('uid'));
  for (let at = 0; at < count; at++) await reader.readOwned('app', `secret-${at}`, 'uid');
  state.present = null;
  state.nowMs = delayMs - 1;
  expect(await reader.readOwned('app', 'secret-0', 'uid')).not.toBeNull();
  state.nowMs = delayMs;
  expect(await reader.readOwned('app', 'secret-0', 'uid')).toBeNull();
});
