/** Tests exporting a backup as an RDB file, including repeated runs and races with other jobs. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ExportTask } from '#protocol/backup/task.ts';
import { loadRdb } from '#backup/convert/testing/rdb-file.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { exportRdb } from './export.ts';
import { folderAt, lastReport, makeBackup } from './testing/made-backup.ts';

let folder: string;
let task: ExportTask;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-export-'));
  const { object } = makeBackup(folder, 'monday');
  task = { ...folderAt(folder), task: 'export', manifest: object, version: 10 };
});
afterEach(() => rmSync(folder, { recursive: true }));

test('all shards are exported to one file, and a repeated export reports the same result', async () => {
  const first = await lastReport(task);
  expect(first).toMatchObject({ type: 'exported', object: 'shop/id/monday.rdb', leftOut: [] });
  const path = join(folder, 'shop/id/monday.rdb');
  const file = readFileSync(path);
  expect(file.subarray(0, 9).toString()).toBe('REDIS0010');
  expect(loadRdb(file).driver.describeAll().size).toBe(6);
  expect(await lastReport(task)).toEqual(first);
  expect(readFileSync(path)).toEqual(file);
});

test('a different file with the same name is kept and reported', async () => {
  await lastReport({ ...task, version: 12 });
  expect(await lastReport(task)).toMatchObject({
    type: 'failed',
    code: 'Exists',
    message: expect.stringContaining('already exists with version 12'),
  });
  writeFileSync(join(folder, 'shop/id/monday.rdb'), 'REDIS0010 and something else');
  expect(await lastReport(task)).toMatchObject({ type: 'failed', code: 'Exists' });
});

test('no file remains if the backup is deleted during the export', async () => {
  class Removed extends FolderStore {
    override async create(...given: Parameters<FolderStore['create']>): Promise<void> {
      await this.remove([task.manifest]);
      await super.create(...given);
    }
  }
  const exported = exportRdb(task, new Removed(folder), () => undefined);
  await expect(exported).rejects.toMatchObject({ code: 'Missing' });
  expect(existsSync(join(folder, 'shop/id/monday.rdb'))).toBe(false);
});
