/** Checks the table in test/tiers/groups.ts against the repository, so that no test file is left out or runs twice. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';
import { expect, test } from 'vitest';
import { E2E_GROUPS, LOCAL_GROUPS } from '../tiers/groups.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const GROUPS = [...LOCAL_GROUPS, ...E2E_GROUPS];
const LIST_FILES = ['ls-files', '--cached', '--others', '--exclude-standard'];
const TEST_FILES = execFileSync('git', LIST_FILES, { cwd: ROOT, encoding: 'utf8' })
  .split('\n')
  .filter((file) => /\.(?:test|spec)\.[cm]?[jt]s$/.test(file) && existsSync(join(ROOT, file)));

function groupsOf(file: string): string[] {
  const matches = (pattern: string): boolean => matchesGlob(file, pattern);
  return GROUPS.filter(
    ({ include, exclude }) => include.some(matches) && !exclude.some(matches),
  ).map(({ name }) => name);
}

test('every test file belongs to exactly one group of one tier', () => {
  const assignments = TEST_FILES.map((file) => ({ file, groups: groupsOf(file) }));
  expect(assignments.filter(({ groups }) => groups.length !== 1)).toEqual([]);
});

test('every pattern of a group matches a test file', () => {
  const patterns = GROUPS.flatMap(({ include, exclude }) => [...include, ...exclude]);
  const unused = patterns.filter(
    (pattern) => !TEST_FILES.some((file) => matchesGlob(file, pattern)),
  );
  expect(unused).toEqual([]);
});

test('a new folder under test belongs to no tier until the table lists it', () => {
  expect(groupsOf('test/unlisted/example.test.ts')).toEqual([]);
});
