/** The most common first run. first-run-lua.test.ts has the runs without a cached Lua interpreter. */
import { expect, test } from 'vitest';
import { freshClone, MINUTES, runQuickstart } from './first-run.ts';

test('the quickstart runs in a fresh clone with the oldest supported Node', {
  timeout: 12 * MINUTES,
}, async () => {
  const clone = await freshClone();
  await clone.machine.cacheWasm();
  expect(await runQuickstart(clone)).not.toContain('Could not');
  expect(await clone.machine.run(clone.folder, 'sh bin/setup 2>&1; git status --short')).toBe('');
});
