/** The most common first run. first-run-matrix.test.ts has the other versions of Node and npm. */
import { expect, test } from 'vitest';
import { freshClone, MINUTES, runQuickstart } from './first-run.ts';

test('the quickstart runs in a fresh clone with Node 26 and npm 11', {
  timeout: 12 * MINUTES,
}, async () => {
  const clone = await freshClone({ node: '26.0.0', npm: '11.12.1' });
  await clone.machine.cacheWasm();
  expect(await runQuickstart(clone)).not.toContain('Could not');
  expect(await clone.machine.run(clone.folder, 'sh bin/setup 2>&1; git status --short')).toBe('');
});
