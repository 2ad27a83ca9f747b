/**
 * Checks that hot commands create no garbage. A separate process, in which no garbage collection runs during a
 * measurement, counts the bytes that the session, the command and the keyspace allocate.
 */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { CASES } from './cases.ts';

const script = fileURLToPath(new URL('measure.ts', import.meta.url));
const flags = [
  '--expose-gc',
  '--min-semi-space-size=128',
  '--max-semi-space-size=128',
  // Otherwise inlining, and so which timestamps are boxed, would depend on when the compiler thread finishes.
  '--no-concurrent-recompilation',
];
const bytesEach = JSON.parse(
  execFileSync(process.execPath, [...flags, script], { encoding: 'utf8' }),
) as Record<string, number>;

test.each(CASES)('one $name allocates less than $maxBytes bytes', ({ name, maxBytes }) => {
  expect(bytesEach[name]).toBeLessThan(maxBytes);
});
