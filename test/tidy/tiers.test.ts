/** Checks the tables in test/tiers against the repository, so that no test file is left out or runs twice. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { filesOf, fullRun, GATE, SETUP_MINUTES } from '../tiers/levels.ts';
import {
  GROUPS,
  groupsOf,
  matchesAny,
  REPOSITORY_FILES,
  ROOT,
  TEST_FILES,
} from '../tiers/test-files.ts';

const FULL = fullRun(1);

test('every test file belongs to exactly one group of one tier', () => {
  const assignments = TEST_FILES.map((file) => ({ file, groups: groupsOf(file) }));
  expect(assignments.filter(({ groups }) => groups.length !== 1)).toEqual([]);
});

test('every pattern of a group or a part matches a test file', () => {
  const patterns = [
    ...GROUPS.flatMap(({ include, exclude }) => [...include, ...exclude]),
    ...[...GATE.parts, ...FULL.parts].flatMap(({ files }) => files),
  ];
  const unused = patterns.filter(
    (pattern) => !TEST_FILES.some((file) => matchesAny(file, [pattern])),
  );
  expect(unused).toEqual([]);
});

test('a new folder under test belongs to no tier until the table lists it', () => {
  expect(groupsOf('test/unlisted/example.test.ts')).toEqual([]);
});

test('the full run has every test file in exactly one part', () => {
  expect(FULL.parts.flatMap((part) => filesOf(FULL, part)).toSorted()).toEqual(TEST_FILES);
});

test('the full run sets every switch that enables more tests', () => {
  const switches = REPOSITORY_FILES.filter((file) => /^(?:src|test)\/.*\.ts$/.test(file)).flatMap(
    (file) => readFileSync(join(ROOT, file), 'utf8').match(/(?<=env\W+)\w+_FULL\b/g) ?? [],
  );
  expect(switches).toContain('E2E_FULL');
  expect(switches.filter((name) => FULL.environment[name] !== '1')).toEqual([]);
});

test('no test chooses a seed that the full run cannot repeat', () => {
  expect(fullRun(7).environment).toMatchObject({ SEED: '7', TEST_SCALE: '2' });
  const ownSeed =
    /process\.env\W+\w*(?:SEED|SCALE)|seed = .*(?:Date\.now|Math\.random|randomInt)\(/i;
  const files = TEST_FILES.filter((file) => ownSeed.test(readFileSync(join(ROOT, file), 'utf8')));
  expect(files, 'these files must use #base/testing/seeds.ts').toEqual([]);
});

test('the budget is 25 minutes for the gate, and at most 30 for a part of the full run', () => {
  const budgets = [SETUP_MINUTES.gate, ...GATE.parts.map(({ budgetMinutes }) => budgetMinutes)];
  expect(budgets.reduce((a, b) => a + b)).toBe(25);
  expect(FULL.parts.filter(({ budgetMinutes }) => budgetMinutes > 30)).toEqual([]);
});
