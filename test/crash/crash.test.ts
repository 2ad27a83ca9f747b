import { expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { crash, describeReport, longestGapMs } from './rounds.ts';

const ROUNDS = scaled(6, 10);

const CLIENTS = { 'in cluster mode': false, 'in standalone mode': true };

for (const [clients, standalone] of Object.entries(CLIENTS)) {
  test(`kill -9 of random members loses no acknowledged write of clients ${clients} (seed ${SEED})`, {
    timeout: 120_000 + ROUNDS * 20_000,
  }, async () => {
    const onRound = (line: string): void => console.log(line);
    const report = await crash({ rounds: ROUNDS, seed: SEED, standalone, onRound });
    console.log(describeReport(report));
    expect(report.violations).toEqual([]);
    expect(report.acknowledgedWrites).toBeGreaterThan(0);
    expect(new Set(Object.values(report.digests)).size).toBe(1);
  });
}

test("'the longest gap is measured from the kill to the first write, and between later writes'", () => {
  expect(longestGapMs([10, 20, 30, 90, 95], 25)).toBe(60);
  expect(longestGapMs([10, 100, 105], 25)).toBe(75);
});
