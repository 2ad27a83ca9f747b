/**
 * Runs a few simulator seeds; `npm run sim` runs many. Set `SEED` and `TEST_SCALE` to choose other seeds. No seed
 * is pinned, because any code change alters what a seed does.
 */
import { expect, test } from 'vitest';
import { scaled, scaledTimeout, seedOr } from '#base/testing/seeds.ts';
import { runSeed } from './run.ts';

const SEEDS = scaled(20);
const FIRST = seedOr(1);

/** Runs a seed that must pass. Returns the number of acknowledged writes. */
function check(seed: number): number {
  const { failure, acknowledged } = runSeed(seed);
  expect({ seed, failure }).toEqual({ seed, failure: null });
  return acknowledged;
}

test(
  `${SEEDS} seeds from seed ${FIRST} break no rule and lose no acknowledged write`,
  () => {
    let acknowledged = 0;
    for (let seed = FIRST; seed < FIRST + SEEDS; seed++) acknowledged += check(seed);
    expect(acknowledged).toBeGreaterThan(SEEDS * 50);
  },
  scaledTimeout(600_000),
);

test('a seed repeats the same run, event by event', () => {
  const first = runSeed(7);
  const lines: string[] = [];
  const second = runSeed(7, 'events', (line) => lines.push(line));
  expect({ ...second }).toEqual({ ...first });
  expect(lines.length).toBeGreaterThan(20);
  expect(runSeed(8).traceHash).not.toBe(first.traceHash);
});
