import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadingTimeMs } from './loading-time.ts';

test('members get time in proportion to the size of their files', () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-loading-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const times = ['a', 'b', 'c'].map((member) => {
    const file = join(folder, member, 'snapshot');
    mkdirSync(join(folder, member));
    writeFileSync(file, '');
    truncateSync(file, 0.75 * 2 ** 30);
    return loadingTimeMs(folder);
  });
  expect(times).toEqual([230_400, 460_800, 691_200]);
  expect(loadingTimeMs(join(folder, 'missing'))).toBe(0);
});
