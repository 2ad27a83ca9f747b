/** Tests exporting a backup as an RDB file, including repeated runs and races with other jobs. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ExportTask } from '#protocol/backup/task.ts';
import { loadRdb } from '#backup/convert/testing/rdb-file.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { storedCatalog } from '#engine/search/catalog/catalog.ts';
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import type { Driver } from '#storage/keyspace/testing/driver.ts';
import { addEntry } from '#storage/keyspace/testing/stream-model.ts';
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

function taskWith(fill: (driver: Driver, tag: string) => void, catalog = NO_LIBRARIES): ExportTask {
  const { object } = makeBackup(folder, 'tuesday', 3, NO_LIBRARIES, 0, catalog, fill);
  return { ...task, manifest: object };
}

function exported(): Driver {
  return loadRdb(readFileSync(join(folder, 'shop/id/tuesday.rdb'))).driver;
}

const refusalOf = (kind: string) => ({
  type: 'failed',
  message: expect.stringContaining(`add --omit ${kind}, or set spec.rdbOmit to [${kind}]`),
});

function addToken(driver: Driver, tag: string): void {
  driver.hashSetUntil(`${tag}user`, 'token', 4e12, 'abc');
}

test('hash fields keep their expiry times, in a higher version if the task permits that', async () => {
  const expiring = taskWith(addToken);
  const fixed = { ...expiring, isVersionFixed: true };
  expect(await lastReport(fixed)).toMatchObject(refusalOf('field-expiry'));
  expect(await lastReport(expiring)).toMatchObject({ version: 12, leftOut: [] });
  expect(exported().find('{a}user')?.value).toMatchObject({ times: new Map([['token', 4e12]]) });
});

test('a task that omits the expiry times of fields keeps its version', async () => {
  const report = await lastReport({ ...taskWith(addToken), omit: ['field-expiry'] });
  expect(report).toMatchObject({ version: 10, leftOut: [expect.stringContaining('2 hashes')] });
});

test('search indexes are omitted only on request', async () => {
  const indexes = [{ name: 'docs', id: 1, aliases: [], args: ['SCHEMA', 'body', 'TEXT'] }];
  const indexed = taskWith(() => {}, storedCatalog(1, { indexes, changeIds: [] }));
  expect(await lastReport(indexed)).toMatchObject(refusalOf('search-indexes'));
  expect(await lastReport({ ...indexed, omit: ['search-indexes'] })).toMatchObject({
    leftOut: [expect.stringContaining('1 search indexes')],
  });
});

test('no file has a stream on which a server could crash', async () => {
  const streams = taskWith(({ keyspace }, tag) =>
    addEntry(keyspace, `${tag}s`, 1, 'x'.repeat(tag === '{a}' ? 16_378 : 16_377)),
  );
  expect(await lastReport(streams)).toMatchObject(refusalOf('unportable-streams'));
  await lastReport({ ...streams, omit: ['unportable-streams'] });
  expect(['{a}s', '{b}s'].map((key) => exported().find(key) !== null)).toEqual([false, true]);
});
