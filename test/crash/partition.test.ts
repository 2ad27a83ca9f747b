import { expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { isNetworkPossible } from './network.ts';
import { partition } from './partition.ts';
import { describeResult } from './trial.ts';

const ROUNDS = scaled(3, 10);

test.runIf(isNetworkPossible)(
  `a partitioned primary serves no stale reads and acknowledges no writes (seed ${SEED})`,
  { timeout: 120_000 + ROUNDS * 30_000 },
  async () => {
    const report = await partition({ rounds: ROUNDS, seed: SEED, lastsMs: 1500 });
    console.log([`seed ${SEED}`, ...report.lines, ...describeResult(report)].join('\n'));
    expect(report.violations).toEqual([]);
    expect(new Set(Object.values(report.digests)).size).toBe(1);
  },
);
