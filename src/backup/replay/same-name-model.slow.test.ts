import { expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { RecordedCluster } from './testing/recorded-cluster.ts';
import { World } from './testing/same-name-world.ts';

const SEEDS = scaled(10);
/** With fixed seeds, these histories reach every kind of outcome. */
const SCRIPTS = [
  'create write flush delete restore write delete restore create create',
  'create delete create delete create write flush delete restore write',
  'create follow write sync switch write switch delete promote write',
  'create write restart flush write unarchive restore',
].map((script) => script.split(' '));
const STEPS = 14;

test(`a restore by name gives the intended data or a refusal (${SEEDS} seeds from ${SEED})`, async () => {
  const outcomes = new Set<string>();
  const fresh = Array.from({ length: SEEDS }, (_, at) => ({ seed: SEED + at, script: [] }));
  for (const { seed, script } of [...fresh, ...SCRIPTS.map((one) => ({ seed: 1, script: one }))]) {
    const world = new World(seed, await RecordedCluster.create());
    world.log.push(`seed ${seed}`);
    for (let step = 0; step < STEPS; step++) await world.step(script.at(step));
    for (const outcome of world.outcomes) outcomes.add(outcome);
  }
  const expected =
    'Ambiguous NoFlush NotRestorable beforeFlush latest outlived promoted restored standby time';
  expect([...outcomes].sort().join(' ')).toBe(expected);
}, 1_800_000);
