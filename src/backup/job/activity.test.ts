import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Report } from '#protocol/backup/task.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { Activity } from './activity.ts';

test('store traffic repeats the last progress after a silence, but never follows the result', async () => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-activity-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  writeFileSync(join(path, 'file'), 'abc');
  const reports: Report[] = [];
  let nowMs = 0;
  const activity = new Activity(
    (report) => reports.push(report),
    () => nowMs,
  );
  const store = activity.watch(new FolderStore(path));
  const readAfter = async (ms: number): Promise<void> => {
    nowMs += ms;
    await Array.fromAsync(store.read('file'));
  };
  await readAfter(1000);
  await readAfter(30_000);
  activity.emit({ type: 'progress', doneBytes: 1, totalBytes: 2 });
  await readAfter(30_000);
  activity.emit({ type: 'checked' });
  await readAfter(30_000);
  expect(reports).toEqual([
    { type: 'progress', doneBytes: 0, totalBytes: 0, storeBytes: 6 },
    { type: 'progress', doneBytes: 1, totalBytes: 2 },
    { type: 'progress', doneBytes: 1, totalBytes: 2, storeBytes: 9 },
    { type: 'checked' },
  ]);
});
