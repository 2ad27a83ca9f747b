/** A short run of the session fuzzer, and proof that it finds planted bugs. `npm run fuzz` runs it for longer. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { WATCHED_COMMANDS } from './oracle.ts';

const TIMEOUT = { timeout: 300_000 };

function fuzz(...args: string[]): { status: number | null; output: string } {
  const main = join(import.meta.dirname, 'main.ts');
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, ...args], {
    encoding: 'utf8',
    timeout: TIMEOUT.timeout,
  });
  return { status, output: stdout + stderr };
}

test(`random sessions break no rule (SEED=${SEED})`, TIMEOUT, () => {
  const { status, output } = fuzz('--seed', String(SEED), '--commands', String(scaled(60_000)));
  expect(output).not.toContain('failed');
  expect(status).toBe(0);
});

test('the fuzzer reaches every state, and every command with keys succeeds', TIMEOUT, () => {
  const { output } = fuzz('--seed', '1', '--commands', '200000');
  expect(output).toContain('never reached: none');
  const never = /never succeeded: (.*)/.exec(output)?.[1].split(' ') ?? [];
  const withKeys = never.filter((name) => WATCHED_COMMANDS.byName(name)?.hasKeys);
  // The PFDEBUG subcommand is documented as free text.
  expect(withKeys.filter((name) => name !== 'pfdebug')).toEqual([]);
});

// Each search starts at a seed that is known to find the bug, and continues with later seeds if it no longer does.
test.each([
  ['destination-not-captured', '2', /a changed key has an event/],
  ['prefixes-not-checked', '2', /a reader of events/],
  ['unit-slot-trusted', '1', /table of its slot/],
  ['first-store-checked', '234', /in \["georadius/],
  ['compile-in-paused-interpreter', '4', /a script is paused/],
])('the planted bug %s is found', TIMEOUT, (mutant, seed, failure) => {
  const { status, output } = fuzz('--seed', seed, '--mutant', mutant, '--commands', '3000000');
  expect(output).toMatch(failure);
  expect(status).toBe(1);
});
