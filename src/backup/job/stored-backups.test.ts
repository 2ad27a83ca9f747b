/** Tests cleanup in a folder that also contains unrelated files. */
import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { CopyTask } from '#protocol/backup/task.ts';
import { folderAt, lastReport, makeBackup } from './testing/made-backup.ts';

const PART = '0123456789ab/0001.snapshot';
const TEMPORARY = '.holdfast-0123456789abcdef.tmp';
const FOREIGN = [
  '.bashrc',
  '.ssh/id_ed25519',
  'project/.env',
  'a/b/c/d/e.txt',
  TEMPORARY,
  `other/id/${TEMPORARY}`,
  `other/id/killed/${PART}`,
  'shop/id/.notes',
  'shop/id/.0123456789abcdef',
  'shop/id/monday/README',
  'shop/id/monday/0123456789ab/.keep',
  'shop/id/monday/0123456789ab/0001.snapshot.bak',
  'shop/id/mine/saved/0001.snapshot',
];

let root: string;
let location: string;
let copy: CopyTask;

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'holdfast-catalog-'));
  location = join(root, 'location');
  const { object } = makeBackup(join(root, 'source'), 'sunday');
  const from = folderAt(join(root, 'source'));
  copy = { ...folderAt(location), task: 'copy', from, manifest: object, backup: 'monday' };
});
afterEach(() => fs.rmSync(root, { recursive: true }));

function plantOld(names: readonly string[]): void {
  for (const path of names.map((name) => join(location, name))) {
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, 'content');
    fs.utimesSync(path, 1, 1);
  }
}

function existing(names: readonly string[]): readonly string[] {
  return names.filter((name) => fs.existsSync(join(location, name)));
}

function remove(manifest: string): Promise<unknown> {
  return lastReport({ ...folderAt(location), task: 'remove', manifest });
}

test('writing, exporting and removing a backup delete only files that Holdfast wrote', async () => {
  const abandoned = [
    `shop/id/${TEMPORARY}`,
    `shop/id/killed/${PART}`,
    `shop/id/killed/0123456789ab/${TEMPORARY}`,
    'shop/id/killed/0123456789ab/.0123456789abcdef',
  ];
  plantOld([...FOREIGN, ...abandoned]);
  const report = await lastReport(copy);
  if (report?.type !== 'backup') throw new Error(JSON.stringify(report));
  expect(existing(abandoned)).toEqual([]);
  const { object, manifest } = report;
  await lastReport({ ...folderAt(location), task: 'export', manifest: object, version: 11 });
  const written = [object, 'shop/id/monday.rdb', ...manifest.parts.map((part) => part.object)];
  expect(existing(written)).toEqual(written);
  expect(await remove(object)).toEqual({ type: 'removed' });
  expect(existing(written)).toEqual([]);
  expect(await remove('a/b/c/d/e.txt')).toMatchObject({ type: 'failed' });
  expect(existing(FOREIGN)).toEqual(FOREIGN);
});

test('a copy of a manifest that is outside a cluster folder cleans up nothing', async () => {
  plantOld(FOREIGN);
  fs.renameSync(join(root, 'source', copy.manifest), join(root, 'source', 'moved.json'));
  expect(await lastReport({ ...copy, manifest: 'moved.json' })).toMatchObject({ type: 'backup' });
  expect(existing(FOREIGN)).toEqual(FOREIGN);
});

test('cleanup follows no symbolic link out of the cluster folder', async () => {
  const outside = [`../outside/${PART}`, `../outside/${TEMPORARY}`];
  plantOld([...outside, 'shop/id/.notes']);
  fs.symlinkSync(join(root, 'outside'), join(location, 'shop/id/linked'));
  expect(await lastReport(copy)).toMatchObject({ type: 'backup' });
  expect(await remove('shop/id/linked.json')).toEqual({ type: 'removed' });
  expect(existing(outside)).toEqual(outside);
});

test('unreadable folders fail neither a backup nor the list of backups', async () => {
  const closed = ['lost+found', 'private', 'shop/id/private'].map((name) => join(location, name));
  for (const folder of closed) fs.mkdirSync(folder, { recursive: true });
  for (const folder of [root, location, join(location, 'shop/id')]) fs.chmodSync(folder, 0o777);
  for (const folder of closed) fs.chmodSync(folder, 0);
  // Root can read everything, so the child process gives up that user once its code is loaded.
  const script = `
    const { run } = await import(${JSON.stringify(join(import.meta.dirname, 'run-task.ts'))});
    if (process.getuid() === 0) process.setuid(65534);
    for (const task of JSON.parse(process.argv[1])) await run(task, (report) => console.log(JSON.stringify(report)));`;
  const tasks = JSON.stringify([copy, { ...folderAt(location), task: 'list' }]);
  const args = ['--input-type=module', '-e', script, tasks];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  for (const folder of closed) fs.chmodSync(folder, 0o700);
  expect(stdout).not.toContain('"failed"');
  expect(JSON.parse(stdout.trim().split('\n').at(-1) ?? '')).toMatchObject({
    backups: [{ object: 'shop/id/monday.json' }],
  });
});
