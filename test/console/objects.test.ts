/** Tests the object procedures on the store of local mode. Its controllers are stopped, so no members start. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { objectHandlers } from '#console/server/object-handlers.ts';
import { listAt } from '#kube/object.ts';
import { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import type { FileStore } from '#local/control-plane/file-store.ts';
import { LocalPlatform } from '#local/control-plane/platform.ts';
import type { Change } from '#management/model/objects/change.ts';
import { type Spec, withValue } from '#management/model/objects/spec.ts';

const SECRET = 'a-long-secret-value';
const SHOP = { kind: 'MemoryCluster', namespace: 'default', name: 'shop' } as const;
const SHOP_OBJECT = {
  apiVersion: API_VERSION,
  kind: 'MemoryCluster',
  metadata: { name: 'shop', annotations: { note: SECRET } },
  spec: { numShards: 2, aclName: 'staff', backupPods: { env: [{ name: 'A', value: SECRET }] } },
};
const NEW_USER: Change = {
  kind: 'User',
  namespace: 'default',
  name: 'app',
  spec: { accessString: 'on ~* +@all', authenticationMode: { type: 'password' } },
  operation: { type: 'create', password: SECRET },
};

let store: FileStore;
let handlers: ReturnType<typeof objectHandlers>;

beforeEach(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-objects-'));
  const plane = await LocalControlPlane.open({ directory, basePort: 0 });
  await plane.stop();
  store = plane.store;
  handlers = objectHandlers(new LocalPlatform(plane));
  store.add(SHOP_OBJECT);
  return () => rmSync(directory, { recursive: true });
});

async function edit(path: string, value: unknown): Promise<Change> {
  const { spec, version } = await handlers.object.run(SHOP);
  return { ...SHOP, spec: withValue(spec, path, value), operation: { type: 'update', version } };
}

async function apply(change: Change, confirmation = ''): Promise<void> {
  await handlers.applyChange.run({ ...change, confirmation });
}

async function invalidFields(change: Change): Promise<string[]> {
  const review = await handlers.reviewChange.run(change);
  return 'errors' in review ? review.errors.map(({ field }) => field) : [];
}

function storedSpec(name = 'shop'): Spec | undefined {
  return store.find('MemoryCluster', name)?.spec;
}

test('a review attributes errors to fields and writes nothing', async () => {
  const creation: Change = { ...SHOP, spec: {}, operation: { type: 'create' } };
  expect(await invalidFields(creation)).toEqual(['metadata.name']);
  expect(await invalidFields({ ...creation, name: 'other' })).toEqual([]);
  expect(await invalidFields(await edit('port', 7000))).toEqual(['spec.port']);
  expect(await invalidFields(await edit('aclName', 'typo'))).toEqual(['spec.aclName']);
  expect(await invalidFields(await edit('aclName', ' '))).toEqual(['spec.aclName']);
  expect(await invalidFields(await edit('numShards', 3))).toEqual([]);
  expect(store.resources('MemoryCluster')).toMatchObject([{ spec: { numShards: 2 } }]);
});

test('a review checks parameter values, ACL rules and the memory limit', async () => {
  expect(await invalidFields(await edit('resources.limits.memory', '512m'))).toEqual([
    'spec.resources.limits.memory',
  ]);
  expect(await invalidFields(await edit('parameters.maxmemory-policy', 'x'))).toEqual([
    'spec.parameters',
  ]);
  expect(await invalidFields(await edit('parameters.future', 'x'))).toEqual([]);
  const spec = { ...NEW_USER.spec, accessString: 'on +@unknown' };
  expect(await invalidFields({ ...NEW_USER, spec })).toEqual(['spec.accessString']);
});

test('an update survives a concurrent status change, but not a concurrent spec change', async () => {
  const [first, second] = [await edit('numShards', 3), await edit('numShards', 4)];
  const applying = apply(first);
  store.writeStatus(SHOP_OBJECT, { phase: 'available' });
  await applying;
  await expect(apply(second)).rejects.toThrow('has changed since you opened it');
  expect(storedSpec()).toMatchObject({ numShards: 3 });
});

test('a risky change needs the name', async () => {
  const change = await edit('aclName', 'open-access');
  await expect(apply(change)).rejects.toThrow('type shop to confirm');
  await apply(change, 'shop');
  expect(storedSpec()).toMatchObject({ aclName: 'open-access' });
});

test('a cluster keeps its ACL if the field is cleared', async () => {
  await apply(await edit('aclName', undefined));
  expect(storedSpec()).toMatchObject({ aclName: 'staff' });
});

test('a deletion needs the name, current policies and no protection', async () => {
  const { version } = await handlers.object.run(SHOP);
  const request = { ...SHOP, version, confirmation: 'shop' };
  const remove = async (fields: object): Promise<object> =>
    handlers.deleteObject.run({ ...request, ...fields });
  await expect(remove({ confirmation: '' })).rejects.toThrow('type shop to confirm');
  await apply(await edit('deletionProtection', true));
  await expect(remove({})).rejects.toThrow('has changed');
  await expect(remove({ version: { ...version, generation: 2 } })).rejects.toThrow('protection');
  await apply(await edit('deletionProtection', false), 'shop');
  await remove({ version: { ...version, generation: 3 } });
  expect(await handlers.object.run(SHOP)).toMatchObject({ readiness: 'Deleting' });
});

test('secrets are not shown, and a redaction is never written', async () => {
  const shown = await handlers.object.run(SHOP);
  const added = { name: 'B', value: 'b' };
  const change = await edit('backupPods.env', [added, ...listAt(shown.spec, 'backupPods', 'env')]);
  expect(JSON.stringify([shown, await handlers.reviewChange.run(change)])).not.toContain(SECRET);
  await apply(change);
  expect(storedSpec()).toMatchObject({ backupPods: { env: [added, { value: SECRET }] } });
  const renamed = await edit('backupPods.env', [{ name: 'C', value: '(redacted)' }]);
  await expect(apply(renamed)).rejects.toThrow('enter the real value');
});

test('a caller without write access still gets the YAML', async () => {
  store.remove(SHOP_OBJECT);
  store.mirror([SHOP_OBJECT]);
  expect(await handlers.reviewChange.run(await edit('numShards', 3))).toMatchObject({
    after: expect.stringContaining('numShards: 3'),
    denial: expect.stringContaining('edit the manifest'),
  });
});

test('a typed password is stored only in a Secret that the User owns', async () => {
  expect(JSON.stringify(await handlers.reviewChange.run(NEW_USER))).not.toContain(SECRET);
  await apply(NEW_USER);
  expect(store.objects('Secret')).toMatchObject([{ data: { password: btoa(SECRET) } }]);
  await store.delete('User', 'default', 'app');
  expect(store.objects('Secret')).toEqual([]);
});

test('an existing Secret is neither overwritten nor used', async () => {
  const secret = store.add({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'app-password' },
  });
  expect(await invalidFields(NEW_USER)).toEqual(['metadata.name']);
  await expect(apply(NEW_USER)).rejects.toThrow('Secret app-password already exists');
  expect([...store.objects('Secret'), ...store.objects('User')]).toEqual([secret]);
});

test('a restore copies the spec of its source, and never defaults to open access', async () => {
  const snapshot = store.add({
    apiVersion: API_VERSION,
    kind: 'Snapshot',
    metadata: { name: 'monday' },
    spec: { clusterName: 'shop' },
  });
  store.writeStatus(snapshot, { completedAt: '2026-01-01T00:00:00Z', manifest: 'shop/id/m' });
  const change: Change = {
    ...SHOP,
    name: 'copy',
    spec: { numShards: 3 },
    operation: { type: 'restore', snapshotName: 'monday' },
  };
  expect(await invalidFields(change)).toEqual(['spec.aclName']);
  store.writeStatus(SHOP_OBJECT, { clusterId: 'id' });
  await expect(apply({ ...change, spec: { aclName: 'open-access' } })).rejects.toThrow('type copy');
  await apply(change);
  expect(storedSpec('copy')).toMatchObject({
    ...SHOP_OBJECT.spec,
    numShards: 3,
    restoreFrom: { snapshotName: 'monday' },
  });
});
