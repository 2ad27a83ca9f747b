/** One real cluster for the quick tier. test/crash kills random members over many rounds. */
import { expect, test } from 'vitest';
import { SHARD, trial, WRITTEN_WITHIN_MS } from '../crash/trial.ts';

const SEED = 1;

test(`a real cluster keeps every acknowledged write after kill -9 of its primary (seed ${SEED})`, {
  timeout: 120_000,
}, async () => {
  const outcome = await trial({ seed: SEED }, async ({ cluster, load }) => {
    await load.nextWrite(WRITTEN_WITHIN_MS);
    const primary = await cluster.primaryOf(SHARD);
    expect(primary !== null && cluster.kill(primary, 'SIGKILL')).toBe(true);
    await cluster.ready();
    await load.nextWrite(WRITTEN_WITHIN_MS);
  });
  expect(outcome.violations).toEqual([]);
  expect(outcome.acknowledgedWrites).toBeGreaterThan(1);
  expect(new Set(Object.values(outcome.digests)).size).toBe(1);
});
