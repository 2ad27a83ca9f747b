import { expect, test } from 'vitest';
import { RecordedCluster } from './testing/recorded-cluster.ts';
import { World } from './testing/same-name-world.ts';

const FIRST_SEED = Number(process.env['MODEL_SEED'] ?? Date.now() % 1_000_000);
const SEEDS = Number(process.env['MODEL_SEEDS'] ?? 5);
/** Together, these reach every kind of outcome. */
const COVERING_SEEDS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
const STEPS = 14;

test(`a restore by name gives the intended data or a refusal (${SEEDS} seeds from ${FIRST_SEED})`, async () => {
  const outcomes = new Set<string>();
  const fresh = Array.from({ length: SEEDS }, (_, at) => FIRST_SEED + at);
  for (const seed of [...fresh, ...COVERING_SEEDS]) {
    const world = new World(seed, await RecordedCluster.create());
    world.log.push(`MODEL_SEED=${seed} MODEL_SEEDS=1`);
    for (let step = 0; step < STEPS; step++) await world.step();
    for (const outcome of world.outcomes) outcomes.add(outcome);
  }
  const expected =
    'Ambiguous NoFlush NotRestorable beforeFlush latest promoted restored standby time';
  expect([...outcomes].sort().join(' ')).toBe(expected);
}, 1_800_000);
