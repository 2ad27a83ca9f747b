import { ContainerClient, StorageSharedKeyCredential } from '@azure/storage-blob';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import type { Manifest } from '#protocol/backup/manifest.ts';
import {
  AZURE_ACCOUNT,
  HAS_AZURITE,
  HAS_FAKE_GCS,
  setCloudEnvironment,
  startAzurite,
  startFakeGcs,
} from '#backup/store/testing/emulators.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { loadManifests } from '#local/manifest/manifest.ts';

async function holdfast(...args: string[]): Promise<string> {
  const main = join(import.meta.dirname, '../../main.ts');
  return (await promisify(execFile)(process.execPath, [main, ...args])).stdout;
}

function manifestOf(folder: string, name: string, spec: object): string {
  const path = join(folder, `${name}.json`);
  const defaults = { aclName: 'open-access', tlsEnabled: false, numReplicasPerShard: 0 };
  const object = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { name },
    spec: { ...defaults, ...spec },
  };
  writeFileSync(path, JSON.stringify(object));
  return path;
}

test('a running cluster is backed up, listed, exported and restored from a terminal', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-cli-backup-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [data, location] = [join(folder, 'data'), join(folder, 'backups')];
  const [definition] = defineClusters(loadManifests([manifestOf(folder, 'shop', {})]));
  const shop = new LocalCluster({ definition, directory: data, basePort: 0 });
  await shop.start();
  const [{ port }] = shop.endpoints;
  const client = new Redis({ port });
  await client.set('k', 'v');
  client.disconnect();

  const made = await holdfast('backup', 'shop', location, '--data', data, '--name', 'monday');
  await shop.stop();
  expect(made).toMatch(
    /^shop\/[-0-9a-f]{36}\/monday\.json {2}\S+Z {2}1 keys {2}\d+ B {2}namespace default\n$/,
  );
  expect(await holdfast('backups', location)).toBe(made);
  const [object] = made.split(' ');
  const { parts } = JSON.parse(readFileSync(join(location, object), 'utf8')) as Manifest;
  expect(readFileSync(join(location, parts[0].object), 'latin1')).not.toContain('+@all');
  const rdb = object.replace('.json', '.rdb');
  expect(await holdfast('export', location, object)).toMatch(`${rdb}: `);
  await expect(holdfast('export', location, object, '--key-file', 'key')).rejects.toThrow(
    'Redis could not load it',
  );
  for (const [from, name, expiry] of [
    [object, 'again', 'shift'],
    [rdb, 'moved', 'keep'],
  ]) {
    const manifest = manifestOf(folder, name, { numShards: 2 });
    const where = ['--data', data, '--expiry', expiry];
    const output = await holdfast('restore', location, from, manifest, ...where, '--once');
    expect(output).toContain(`${name}: shard 0002 is formed`);
  }
  const over = holdfast(
    'restore',
    location,
    rdb,
    join(folder, 'again.json'),
    '--data',
    data,
    '--once',
  );
  await expect(over).rejects.toMatchObject({
    stderr: expect.stringMatching(/again already exists/),
  });
  const none = holdfast(
    'restore',
    location,
    'none.json',
    manifestOf(folder, 'none', {}),
    '--data',
    data,
    '--once',
  );
  await expect(none).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/none\.json/),
  });
}, 180_000);

test('a Snapshot in a manifest is created once, in the folder that represents its volume claim', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-cli-snapshot-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const data = join(folder, 'data');
  const backups = { volumeClaim: { name: 'backups', path: 'shops' } };
  const cluster = manifestOf(folder, 'shop', { backups });
  const snapshot = join(folder, 'monday.yaml');
  writeFileSync(
    snapshot,
    `{apiVersion: holdfast.dev/v1alpha1, kind: Snapshot, metadata: {name: monday}, spec: {clusterName: shop}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: backups}}
`,
  );
  const run = async (): Promise<string | undefined> => {
    const output = await holdfast('local', cluster, snapshot, '--data', data, '--once');
    return /shop: snapshot monday: (.*)/.exec(output)?.[1];
  };
  const made = await run();
  expect(made).toMatch(/^shop\/[-0-9a-f]{36}\/monday\.json {2}\S+Z {2}0 keys/);
  expect(await run()).toBe(made);
  expect(await holdfast('backups', join(data, 'volume.backups', 'shops'))).toBe(`${made}\n`);
}, 180_000);

test.skipIf(!HAS_AZURITE || !HAS_FAKE_GCS)(
  'a cluster is backed up to Google Cloud Storage and Azure, and restored from each (needs `sh bin/setup --emulators`)',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'holdfast-cli-cloud-'));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const { name: account, key } = AZURE_ACCOUNT;
    setCloudEnvironment({ AZURE_STORAGE_KEY: key });
    const [gcs, azurite] = await Promise.all([startFakeGcs(), startAzurite(folder)]);
    for (const emulator of [gcs, azurite]) onTestFinished(() => emulator.kill());
    const azureUrl = `http://127.0.0.1:${azurite.port}/${account}`;
    await new ContainerClient(
      `${azureUrl}/backups`,
      new StorageSharedKeyCredential(account, key),
    ).create();
    const data = join(folder, 'data');
    const [definition] = defineClusters(loadManifests([manifestOf(folder, 'shop', {})]));
    const shop = new LocalCluster({ definition, directory: data, basePort: 0 });
    onTestFinished(() => shop.stop());
    await shop.start();
    const client = new Redis({ port: shop.endpoints[0].port });
    await client.set('k', 'v');
    client.disconnect();

    for (const [name, location, endpoint] of [
      ['google', 'gs://backups/a', `http://127.0.0.1:${gcs.port}`],
      ['azure', `azure://${account}/backups/a`, azureUrl],
    ]) {
      const options = ['--endpoint', endpoint, '--data', data];
      const made = await holdfast('backup', 'shop', location, ...options);
      expect(made).toContain('1 keys');
      const [object] = made.split(' ');
      const manifest = manifestOf(folder, name, {});
      const output = await holdfast('restore', location, object, manifest, ...options, '--once');
      expect(output).toContain(`${name}: shard 0001 is formed`);
    }
  },
  120_000,
);

test('a missing or invalid argument is named in the error', async () => {
  await expect(holdfast('backup', 'shop', '--data', '.data')).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/missing argument LOCATION/),
  });
  const never = holdfast('restore', 'location', 'backup', 'manifest', '--expiry', 'never');
  await expect(never).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/invalid --expiry never: expected keep or shift/),
  });
  await expect(holdfast('backups', 's3://x')).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/s3:\/\/x is not a valid bucket URL/),
  });
});
