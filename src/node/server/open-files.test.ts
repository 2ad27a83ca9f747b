import { expect, test } from 'vitest';
import { affordableConnections, openFileLimit } from './open-files.ts';

test.each([
  [Number.POSITIVE_INFINITY, 10_000],
  [20_000, 10_000],
  [1024, 640],
  [256, 10],
])('%d open files allow %d clients', (limit, clients) => {
  expect(affordableConnections(10_000, limit)).toBe(clients);
});

test.runIf(process.platform === 'linux')('the limit is the one that Node reports', () => {
  const report = process.report.getReport() as { userLimits: { open_files: { soft: number } } };
  expect(openFileLimit()).toBe(report.userLimits.open_files.soft);
});
