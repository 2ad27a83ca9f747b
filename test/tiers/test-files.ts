/** Lists the test files of the repository, and finds the groups of each. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';
import { E2E_GROUPS, type Group, LOCAL_GROUPS } from './groups.ts';

export const ROOT = join(import.meta.dirname, '..', '..');
export const GROUPS: readonly Group[] = [...LOCAL_GROUPS, ...E2E_GROUPS];

/** The files that Git tracks or would track, relative to the root. */
export const REPOSITORY_FILES: readonly string[] = execFileSync(
  'git',
  ['ls-files', '-z', '--cached', '--others', '--exclude-standard'],
  { cwd: ROOT, encoding: 'utf8' },
)
  .split('\0')
  .filter((file) => file !== '' && existsSync(join(ROOT, file)))
  .toSorted();

export const TEST_FILES: readonly string[] = REPOSITORY_FILES.filter((file) =>
  /\.(?:test|spec)\.[cm]?[jt]sx?$/.test(file),
);

export function matchesAny(file: string, patterns: readonly string[]): boolean {
  // matchesGlob compiles the pattern on each call, so the literal prefix is compared first.
  return patterns.some(
    (pattern) => file.startsWith(pattern.split(/[^\w/.-]/, 1)[0]) && matchesGlob(file, pattern),
  );
}

export function groupsOf(file: string): string[] {
  return GROUPS.filter(
    ({ include, exclude }) => matchesAny(file, include) && !matchesAny(file, exclude),
  ).map(({ name }) => name);
}
