/** Runs the operator's simulator for a minute. The full run sets a fresh `SEED`. */
import { expect, test } from 'vitest';
import { seedOr } from '#base/testing/seeds.ts';
import { sourcesOf } from '../sim/plant.ts';
import { MUTANTS } from './mutants.ts';
import { simulate } from './spawn.ts';
import { fieldNames } from './spec-changes.ts';

const SEED = seedOr(1);

test(`the operator keeps its rules under generated mistakes (SEED=${SEED})`, async () => {
  const output = await simulate('--seed', SEED, '--seeds', 400, '--seconds', 60);
  expect(output).toMatch(/^first seed: \d+\n[1-9]\d* seeds, 0 with violations/);
}, 300_000);

test(`an autoscaled cluster grows under generated mistakes (SEED=${SEED})`, async () => {
  const output = await simulate('--autoscaling', '--seed', SEED, '--seeds', 20, '--seconds', 20);
  expect(output).toMatch(/^first seed: \d+\n[1-9]\d* seeds, 0 with violations/);
}, 300_000);

const NEWER_FIELDS = [
  'maxConnections',
  'electionTimeoutMs',
  'maxStallMs',
  'changeCaptures',
  'autoscaling',
];

test('NEWER_FIELDS has every field that would change the runs of the seeds below', () => {
  expect(fieldNames.difference(new Set(NEWER_FIELDS)).size).toBe(50);
  // The seeds after the first list ran with all of these fields. Pass any later one to them in `--without`.
  expect(NEWER_FIELDS).toHaveLength(5);
});

test.for([
  [60_300_151, 'the claims of a new cluster are deleted while its image is mistyped'],
  [60_300_457, 'a paused cluster loses every object with its ID, and its claims are deleted'],
  [60_304_752, 'a claim with a mistyped StorageClass is restored with its namespace'],
  [60_305_085, 'a standby gets more shards at the moment of its formation'],
  [296_390_628, 'a Snapshot is deleted between its annotation and its complete status'],
  [60_306_291, 'the status of a Snapshot is not written after its job has started'],
  [70_103_302, 'the StatefulSet of a removed member is restored and loses its label'],
  [70_105_048, 'a new record loses its labels, and its shard is removed'],
] as const)('seed %i keeps the rules: %s', { timeout: 300_000 }, async ([seed]) => {
  expect(await simulate('--without', [...NEWER_FIELDS, 'users'].join(), seed)).toContain(
    '1 seeds, 0 with violations',
  );
});

test.for([
  [968_802_857, 'a webhook delays a promotion for minutes'],
  [968_803_906, 'a running backup job loses its NetworkPolicy and then its result'],
  [742_468_623, 'a memory limit that fits no node is reverted while the data members are down'],
  [213_738_941, 'a cluster is recreated without the members whose claims remain'],
  [267_169_799, 'a restore job loses its labels and then becomes obsolete'],
  [890_873_289, 'a claim is deleted while the ServiceAccount has no sign of its owner'],
  [95_497_631, 'the key Secret is deleted just before the first restart with encryption'],
  [828_665_368, 'a cluster is suspended while a member with a retired claim is half removed'],
] as const)('newer seed %i keeps the rules: %s', { timeout: 300_000 }, async ([seed]) => {
  expect(await simulate('--without', 'users', seed)).toContain('1 seeds, 0 with violations');
});

test.for([
  [101_582_210, 'a memory limit that fits no node is reverted while the shards are nearly full'],
  [36_554_724, 'StatefulSets are edited while their cluster is deleted with orphaned objects'],
  [101_582_286, 'the key Secret and a claim are deleted while encryption is being switched on'],
  [95_495_849, 'a memory limit that fits no node is reverted during a suspension'],
] as const)('autoscaling seed %i keeps the rules: %s', { timeout: 300_000 }, async ([seed]) => {
  expect(await simulate('--autoscaling', '--without', 'users', seed)).toContain(
    '1 seeds, 0 with violations',
  );
});

test.for([
  [301, 'a cluster is opened while the cache lacks its wider NetworkPolicy'],
  [352, 'the settings and the peer CA are lost while a user needs no password'],
] as const)('seed %i with users keeps the rules: %s', { timeout: 300_000 }, async ([seed]) => {
  expect(await simulate(seed)).toContain('1 seeds, 0 with violations');
});

test('a seed repeats its run, whichever seeds came before it', async () => {
  const [, first, , again] = (await simulate('--trace', 7, 8, 7, 9)).split(/^ +0 create \{/m);
  expect(first).toContain('revert all mistakes');
  expect(again).toBe(first);
}, 300_000);

test('each rule has a mutant that still finds the text that it changes', () => {
  expect(MUTANTS.map(({ rule }) => rule).join()).toBe('O1,O2,O3,O4,O5,O6,O7,O8');
  for (const mutant of MUTANTS) expect(sourcesOf(mutant).size).toBe(1);
});
