/** Tests that the file store behaves like the API server and keeps its objects. */
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { FileStore } from './file-store.ts';
import { manifestObjects } from './manifest-objects.ts';

const SHOP = {
  apiVersion: API_VERSION,
  kind: 'MemoryCluster',
  metadata: { name: 'shop' },
  spec: {},
};
const STAFF = { ...SHOP, kind: 'ACL', metadata: { name: 'staff' } };

let folder: string;
let store: FileStore;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-store-'));
  store = new FileStore(folder);
  return () => rmSync(folder, { recursive: true });
});

const patch = (change: object) => store.merge('MemoryCluster', 'default', 'shop', change);
const mirror = (...items: object[]) =>
  store.mirror(
    manifestObjects(store, parseManifests('test', JSON.stringify({ kind: 'List', items }))),
  );

test('an object gets its defaults and is stored in a private file', async () => {
  const created = await store.create(SHOP);
  expect(created).toMatchObject({ metadata: { generation: 1 }, spec: { numShards: 1 } });
  expect(await new FileStore(folder).get('MemoryCluster', 'default', 'shop')).toEqual(created);
  const file = join(folder, readdirSync(folder)[0]);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  writeFileSync(file, '{}');
  expect(() => new FileStore(folder)).toThrow(`${file} is damaged`);
});

test('only a change of the spec raises the generation, and a patch keeps the status', async () => {
  store.writeStatus(await store.create(SHOP), { phase: 'creating' });
  expect(await patch({ metadata: { annotations: { a: 'b' } }, status: null })).toMatchObject({
    metadata: { generation: 1 },
    status: { phase: 'creating' },
  });
  await patch({ spec: { numShards: 2 } });
  expect(await patch({ spec: { numShards: null } })).toMatchObject({
    metadata: { generation: 3, annotations: { a: 'b' } },
    spec: { numShards: 1 },
  });
});

test.for<[string, string, () => Promise<unknown>]>([
  ['a duplicate', 'AlreadyExists', () => store.create(SHOP)],
  ['a missing object', 'NotFound', () => store.get('MemoryCluster', 'other', 'shop')],
  ['a stale version', 'Conflict', () => patch({ metadata: { resourceVersion: '1' } })],
  ['a wrong UID', 'Conflict', () => store.delete('MemoryCluster', 'default', 'shop', 'other')],
  ['an unknown field', 'Invalid', () => patch({ spec: { shards: 2 } })],
  ['a forbidden transition', 'Invalid', () => patch({ spec: { port: 7000 } })],
  [
    'a path as a name',
    'Invalid',
    () => store.create({ ...SHOP, kind: 'Secret', metadata: { name: '../a' } }),
  ],
])('%s is refused with %s', async ([, code, call]) => {
  await store.create(SHOP);
  await expect(call()).rejects.toMatchObject({ code });
});

test('a deleted cluster stays until its controller removes it, which cannot affect a successor', async () => {
  const first = await store.create(SHOP);
  await store.delete('MemoryCluster', 'default', 'shop');
  expect(store.find('MemoryCluster', 'shop')?.metadata.deletionTimestamp).toBeDefined();
  store.remove(first);
  const second = await store.create(SHOP);
  store.writeStatus(first, { phase: 'deleting' });
  store.remove(first);
  expect(new FileStore(folder).objects('MemoryCluster')).toEqual([second]);
});

test('objects from manifests are read-only, are not stored, and replace no stored object', async () => {
  mirror({
    ...SHOP,
    metadata: { name: 'shop', annotations: { 'holdfast.dev/managed-by': 'gateway' } },
  });
  expect(store.find('MemoryCluster', 'shop')?.metadata.annotations).toEqual({});
  await expect(patch({})).rejects.toMatchObject({ status: 403 });
  expect(readdirSync(folder)).toEqual([]);
  await store.create(STAFF);
  expect(() => mirror(SHOP, STAFF)).toThrow('ACL/staff was already created');
});

test('a cluster from a manifest accepts only requests of operations, which survive a save', async () => {
  mirror(SHOP);
  const annotations = { 'holdfast.dev/restart': '@1' };
  for (const refused of [
    { metadata: { annotations }, spec: { numShards: 2 } },
    { metadata: { annotations: { ...annotations, 'holdfast.dev/managed-by': 'gateway' } } },
  ]) {
    await expect(patch(refused)).rejects.toMatchObject({ status: 403 });
  }
  await patch({ metadata: { annotations } });
  mirror(SHOP);
  expect(store.find('MemoryCluster', 'shop')?.metadata.annotations).toEqual(annotations);
});

test('a saved manifest changes its cluster, but cannot open or remove it', () => {
  const closed = (spec: object) => ({ ...SHOP, spec: { aclName: 'staff', ...spec } });
  mirror(STAFF, closed({}));
  mirror(STAFF, closed({ numShards: 2 }));
  expect(() => mirror(STAFF, SHOP)).toThrow('opens the cluster to all clients');
  expect(() => mirror(STAFF)).toThrow('removing a cluster');
  expect(() => mirror(STAFF, closed({ port: 7000 }))).toThrow('port cannot be changed');
  expect(store.find('MemoryCluster', 'shop')).toMatchObject({
    metadata: { generation: 2 },
    spec: { numShards: 2 },
  });
});

test('a cluster without aclName is open, and a request for a generated password is refused', async () => {
  const closed = { ...SHOP, spec: { aclName: 'generated-password' } };
  const user = {
    ...SHOP,
    kind: 'User',
    spec: { accessString: 'on', authenticationMode: { type: 'password' } },
  };
  for (const object of [closed, user]) {
    await expect(store.create(object)).rejects.toThrow('only Kubernetes generates passwords');
    expect(() => mirror(object)).toThrow('only Kubernetes generates passwords');
  }
  expect(await store.create(SHOP)).toMatchObject({ spec: { aclName: 'open-access' } });
});

test.each(['storage', 'backups'])(
  'a saved manifest without %s.encryption does not decrypt the backups',
  (field) => {
    const key = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'key' },
      stringData: { key: `k1 ${'ab'.repeat(32)}` },
    };
    mirror(key, { ...SHOP, spec: { [field]: { encryption: { secretName: 'key' } } } });
    const next = parseManifests('test', JSON.stringify(SHOP));
    expect(() => manifestObjects(store, next, false)).toThrow('would store backups unencrypted');
  },
);

test('a saved manifest neither admits clients without a certificate nor redirects a Snapshot', () => {
  const strict = { ...SHOP, spec: { tls: { clientAuth: 'Required' } } };
  const monday = (clusterName: string) => ({ ...SHOP, kind: 'Snapshot', spec: { clusterName } });
  mirror(strict, monday('shop'));
  expect(() => mirror(SHOP, monday('shop'))).toThrow('lowering tls.clientAuth');
  expect(() => mirror(strict, monday('blog'))).toThrow(/Snapshot.*clusterName/);
});

test('a cluster that could not be created may be removed from the manifests', () => {
  mirror(SHOP);
  store.writeStatus(SHOP, { phase: 'create-failed' });
  mirror();
  expect(store.objects('MemoryCluster')).toEqual([]);
});
