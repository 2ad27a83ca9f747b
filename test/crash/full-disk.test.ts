import { expect, test } from 'vitest';
import { fillDisks } from './full-disk.ts';
import { whyNoSmallDisks } from './small-disk.ts';
import { describeResult } from './trial.ts';

/** One of each kind by default; set `CRASH_ROUNDS=50` for a thorough run. */
const ROUNDS = Number(process.env['CRASH_ROUNDS'] ?? 4);
const SEED = Number(process.env['CRASH_SEED'] ?? Date.now() % 1_000_000);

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
