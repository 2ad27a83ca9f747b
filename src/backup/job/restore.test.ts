import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { encodeManifest } from '#backup/catalog/manifest.ts';
import { loadableBytes } from '#node/config/budget.ts';
import { folderAt, lastReport, makeBackup } from './testing/made-backup.ts';

const MAXMEMORY_BYTES = 192 << 20;

test.each([
  [0, { type: 'restored' }],
  [2, { type: 'failed', code: 'DoesNotFit' }],
])('a backup of %i bytes more than a full member holds ends as %o', async (extraBytes, end) => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const { object, manifest } = makeBackup(path, 'monday');
  const memoryBytes = (loadableBytes(MAXMEMORY_BYTES) + extraBytes) / manifest.parts.length;
  const parts = manifest.parts.map((part) => ({ ...part, memoryBytes }));
  writeFileSync(join(path, object), encodeManifest({ ...manifest, parts }));
  // The shard has no members, so these files are read but never used.
  for (const name of ['tls.crt', 'tls.key', 'ca.crt']) writeFileSync(join(path, name), '');
  const shards = [{ name: '0001', slots: [[0, 16383]], members: [] }] as const;
  const report = await lastReport({
    ...folderAt(path),
    task: 'restore',
    manifest: object,
    cluster: { name: 'shop', namespace: 'app', clusterId: 'new', shards, tlsDir: path },
    clusterMode: true,
    maxmemoryBytes: MAXMEMORY_BYTES,
    expiry: 'keep',
    nowMs: Date.now(),
  });
  expect(report).toMatchObject(end);
});

test.each([
  ['7.2', { type: 'checked' }],
  ['7.3', { type: 'failed', code: 'DoesNotFit' }],
])('a %s backup with a library that uses os ends as %o on 7.2', async (engineVersion, end) => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const code = "#!lua name=lib\nredis.register_function('f', function() return os.clock() end)";
  const libraries = new Map([['lib', { name: 'lib', source: Buffer.from(code) }]]);
  const { object, manifest } = makeBackup(path, 'monday', 1, libraries);
  const cluster = { ...manifest.cluster, engineVersion };
  writeFileSync(join(path, object), encodeManifest({ ...manifest, cluster }));
  const report = await lastReport({
    ...folderAt(path),
    task: 'check',
    manifest: object,
    shards: [{ name: '0001', slots: [[0, 16383]] }],
    engineVersion: '7.2',
    clusterMode: true,
    maxmemoryBytes: MAXMEMORY_BYTES,
    expiry: 'keep',
    nowMs: Date.now(),
  });
  expect(report).toMatchObject(end);
});
