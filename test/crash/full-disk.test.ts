import { expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { fillDisks } from './full-disk.ts';
import { whyNoSmallDisks } from './small-disk.ts';
import { describeResult } from './trial.ts';

/** One of each kind by default. */
const ROUNDS = scaled(4, 10);

const skipReason = whyNoSmallDisks();
if (skipReason !== null)
  console.log(`disks are not filled: no file system can be mounted: ${skipReason}`);

test.runIf(skipReason === null)(
  `members with full disks refuse writes, serve reads and lose no data (seed ${SEED})`,
  { timeout: 120_000 + ROUNDS * 30_000 },
  async () => {
    const report = await fillDisks({ rounds: ROUNDS, seed: SEED, lastsMs: 1500 });
    console.log([`seed ${SEED}`, ...report.lines, ...describeResult(report)].join('\n'));
    expect(report.violations).toEqual([]);
    expect(new Set(Object.values(report.digests)).size).toBe(1);
  },
);
