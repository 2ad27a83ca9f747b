/** The most common first run. first-run-matrix.test.ts has the other versions of Node and npm. */
import { expect, test } from 'vitest';
import { freshClone, MINUTES, runQuickstart } from './first-run.ts';

test('the quickstart runs in a fresh clone with Node 20 and npm 10', {
  timeout: 12 * MINUTES,
}, async () => {
  const clone = await freshClone({ node: '20.19.5', npm: '10.8.2' });
  await clone.machine.cacheWasm();
  expect(await runQuickstart(clone)).not.toContain('Could not');
  expect(await clone.machine.run(clone.folder, 'sh bin/setup 2>&1; git status --short')).toBe('');
});
