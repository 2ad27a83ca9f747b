import { expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { freeze } from './freeze.ts';
import { describeResult } from './trial.ts';

const ROUNDS = scaled(3, 10);

test(`frozen members serve no stale reads and lose no writes when they resume (seed ${SEED})`, {
  timeout: 120_000 + ROUNDS * 30_000,
}, async () => {
  const report = await freeze({ rounds: ROUNDS, seed: SEED, lastsMs: 1500 });
  console.log([`seed ${SEED}`, ...report.lines, ...describeResult(report)].join('\n'));
  expect(report.violations).toEqual([]);
  expect(new Set(Object.values(report.digests)).size).toBe(1);
});
