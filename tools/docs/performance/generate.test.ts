/** Checks that the performance page, its charts and the README's rows are those of the committed results. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readResults, renderFiles, readTailResults } from './generate.ts';
import { warningsOf } from './page.ts';

function read(path: string): string {
  return readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
}

const results = readResults();
const files = renderFiles(results, read('README.md'));

test.each(files)('%s is up to date (npm run generate)', (path, text) => {
  expect(read(path)).toBe(text);
});

test('no figure or name is missing', () => {
  const broken = files.filter(([, text]) => /\b(?:NaN|Infinity|undefined)\b|\| – /.test(text));
  expect(broken.map(([path]) => path)).toEqual([]);
});

test('the results come from a complete run on an idle machine', () => {
  expect(warningsOf(results)).toEqual([]);
});

test('the latency during background work is the median of at least three runs of each server', () => {
  const { holdfast, valkey, control } = readTailResults().servers;
  expect(Math.min(holdfast.length, valkey.length, control.length)).toBeGreaterThanOrEqual(3);
});
