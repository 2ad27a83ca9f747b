/**
 * Finds the files on which the result of a part depends: the shipped sources, the part's tests, and the helpers,
 * fixtures and pages that those tests name. A change to any other file leaves the part passed.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path/posix';
import { filesOf, type Level, type Part, QUICK } from './levels.ts';
import { matchesAny, REPOSITORY_FILES, ROOT, TEST_FILES } from './test-files.ts';

const SHIPPED = [
  'src/**',
  'crds/**',
  'charts/**',
  'bin/**',
  'tools/build/**',
  '*.json',
  '*.ts',
  'Dockerfile',
];
const NOT_SHIPPED = ['src/**/*.test.ts', 'src/**/testing/**', 'src/**/*.md', 'tools/**/*.test.ts'];
/** A test that names one of these folders reads all of its files. */
const READ_WHOLE = /^(?:docs\/|examples\b)/;
/** These tests read the whole manual. */
const OF_MANUAL = /^(?:test|tools)\/docs\/.*\.test\.ts$/;
const FILES = new Set(REPOSITORY_FILES);
const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  scripts: Partial<Record<string, string>>;
};

const within = (folder: string, files: readonly string[]): string[] =>
  files.filter((file) => file.startsWith(`${folder}/`));

/** Returns the files that the strings of a script name, and the fixtures beside it. */
function namedBy(file: string): string[] {
  if (!/\.m?[jt]sx?$/.test(file)) return [];
  const strings =
    readFileSync(join(ROOT, file), 'utf8').match(/(?<=['"`])[-#./\w]+(?=['"`])/g) ?? [];
  const named = strings.flatMap((text) => {
    const aliased = text.replace(/^#(?=bench)/, '').replace(/^#/, 'src/');
    const paths = [aliased, join(dirname(file), text)].map((path) => path.replace(/\/$/, ''));
    return paths.flatMap((path) =>
      READ_WHOLE.test(path) ? [path, ...within(path, REPOSITORY_FILES)] : path,
    );
  });
  // Only a folder such as test/conformance has fixtures. Its parent has those of all tests.
  const beside = dirname(file).includes('/') ? within(dirname(file), REPOSITORY_FILES) : [];
  return [
    ...named.filter((path) => FILES.has(path)),
    ...beside.filter((one) => !/\.(?:tsx?|md)$/.test(one)),
    ...(OF_MANUAL.test(file) ? within('docs', REPOSITORY_FILES) : []),
  ];
}

/** Returns the tests and programs that a command of a part runs. */
function runBy(command: readonly string[]): string[] {
  const words = command.flatMap((word) => scripts[word]?.split(' ') ?? word);
  return words.flatMap((word) => (FILES.has(word) ? word : within(word, TEST_FILES)));
}

export function inputsOf(level: Level, part: Part): readonly string[] {
  // The linter and the checks of the repository read every file.
  if (part === QUICK) return REPOSITORY_FILES;
  const isShipped = (file: string) => matchesAny(file, SHIPPED) && !matchesAny(file, NOT_SHIPPED);
  const shipped = new Set(REPOSITORY_FILES.filter(isShipped));
  const setup = ['vitest.config.ts', 'vitest.e2e.config.ts'][part.tier === 'e2e' ? 1 : 0];
  const found = new Set([setup, ...filesOf(level, part), ...(part.commands ?? []).flatMap(runBy)]);
  // A set also visits the items that are added during the loop.
  for (const file of found) {
    if (file !== setup && shipped.has(file)) continue;
    // The tables of tiers name test files without running them.
    if (file.startsWith('test/tiers/')) continue;
    for (const named of namedBy(file)) found.add(named);
  }
  return [...shipped.union(found)].toSorted();
}
