/**
 * Tests copying a backup to another location: the copy has the same content or does not exist, even if a job is killed.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Manifest } from '#protocol/backup/manifest.ts';
import type { Access, CopyTask } from '#protocol/backup/task.ts';
import { openStore } from '#backup/store/open.ts';
import { HEAD } from '#storage/snapshot/testing/file.ts';
import { completeBackup, readManifest } from './stored-backups.ts';
import { folderAt, lastReport, makeBackup } from './testing/made-backup.ts';

const COPY = 'shop/id/far-away.json';

let root: string;
let original: Manifest;
let task: CopyTask;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-copy-'));
  const { object, manifest } = makeBackup(join(root, 'here'), 'monday');
  original = manifest;
  const from = folderAt(join(root, 'here'));
  const to = folderAt(join(root, 'there'));
  task = { ...to, task: 'copy', from, manifest: object, backup: 'far-away' };
});
afterEach(() => rmSync(root, { recursive: true }));

async function verified(location: Access): Promise<unknown> {
  const { store, encryptionKeyFile } = location;
  return await lastReport({ store, encryptionKeyFile, task: 'verify', manifest: COPY });
}

test('a copy has the same cluster and time as the original, and does not depend on it', async () => {
  const report = await lastReport(task);
  expect(report).toMatchObject({
    type: 'backup',
    object: COPY,
    manifest: { backup: 'far-away', cluster: original.cluster, completedAt: original.completedAt },
  });
  rmSync(join(root, 'here'), { recursive: true });
  expect(await verified(task)).toMatchObject({ type: 'verified', records: 6 });
  // A job that repeats the task reports the same result.
  expect(await lastReport(task)).toEqual(report);
});

test('two runs of one task at the same time report the same intact backup', async () => {
  const [one, other] = await Promise.all([lastReport(task), lastReport(task)]);
  expect(one).toMatchObject({ type: 'backup' });
  expect(other).toEqual(one);
  expect(await verified(task)).toMatchObject({ type: 'verified', records: 6 });
});

test('a late run writes no manifest for a backup that was deleted meanwhile', async () => {
  await lastReport(task);
  const store = await openStore(task);
  const manifest = await readManifest(store, COPY);
  await lastReport({ ...folderAt(join(root, 'there')), task: 'remove', manifest: COPY });
  await expect(completeBackup(store, COPY, manifest)).rejects.toThrow('was deleted before');
  await expect(readManifest(store, COPY)).rejects.toMatchObject({ code: 'Missing' });
});

test('a copy can be encrypted with a different key', async () => {
  const encryptionKeyFile = join(root, 'keys');
  writeFileSync(encryptionKeyFile, `far ${'5a'.repeat(32)}\n`);
  const sealed = { ...task, encryptionKeyFile };
  expect(await lastReport(sealed)).toMatchObject({ type: 'backup', manifest: { keyId: 'far' } });
  expect(await verified(sealed)).toMatchObject({ type: 'verified', records: 6 });
  expect(await verified(task)).toMatchObject({ type: 'failed' });
});

test('a corrupt part is not copied', async () => {
  const { object } = original.parts[1];
  const path = join(root, 'here', object);
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1] ^= 1;
  writeFileSync(path, bytes);
  expect(await lastReport(task)).toMatchObject({
    type: 'failed',
    code: 'Damaged',
    message: expect.stringContaining(`${object} in`),
  });
  const left = readdirSync(join(root, 'there'), { recursive: true }).map(String);
  expect(left.filter((name) => /\.json$|0002\.snapshot$/.test(name))).toEqual([]);
});

test('a backup that contains settings is still intact, and its copy and export contain none', async () => {
  const hasSettings = (location: string, object: string): boolean =>
    readFileSync(join(root, location, object)).includes(Buffer.from(HEAD.settings));
  const old = { ...task.from, manifest: task.manifest };
  expect(hasSettings('here', original.parts[0].object)).toBe(true);
  expect(await lastReport({ ...old, task: 'verify' })).toMatchObject({ type: 'verified' });
  await lastReport({ ...old, task: 'export', version: 11 });
  expect(hasSettings('here', 'shop/id/monday.rdb')).toBe(false);
  const report = await lastReport(task);
  const parts = report?.type === 'backup' ? report.manifest.parts : [];
  expect(parts.map(({ object }) => hasSettings('there', object))).toEqual([false, false]);
});
