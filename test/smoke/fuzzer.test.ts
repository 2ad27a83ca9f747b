/** A short run of the session fuzzer for the quick tier. test/fuzz runs it for longer, with a new seed each time. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { luaProgram } from '#engine/lua/testing/program.ts';

const FUZZER = join(import.meta.dirname, '../fuzz/sessions/main.ts');

test('random client sessions keep every invariant (seed 1)', () => {
  // The fuzzer runs scripts, in a process that cannot skip this test.
  luaProgram();
  const args = [FUZZER, '--seed', '1', '--commands', '20000'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect(stdout + stderr).not.toContain('failed');
  expect(status).toBe(0);
});
