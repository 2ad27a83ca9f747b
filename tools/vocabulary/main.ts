/**
 * Checks the names and contents of the files in the current Git checkout for the words in terms.ts, and prints the term
 * to use for each finding: `npm run check:words [-- PATH…]`. The exit code is 1 if there is a finding.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { createFinder } from './find.ts';
import { RELEASED_NAMES, TERMS } from './terms.ts';

/** Files with text that other projects wrote. */
const THIRD_PARTY = [
  /(^|\/)LICENSE(S\.txt)?$/,
  /^package-lock\.json$/,
  /^src\/engine\/lua\/shim\/[\w-]+\.patch$/,
  /^test\/conformance\/compatibility\/cases\.json$/,
];

const find = createFinder(TERMS, RELEASED_NAMES);

/** Returns the tracked files and the new files that are not ignored. */
function listFiles(paths: readonly string[]): string[] {
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ...paths];
  return execFileSync('git', list, { encoding: 'utf8' })
    .split('\0')
    .filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile() === true);
}

function check(file: string): string[] {
  const content = readFileSync(file);
  const isBinary = content.includes(0);
  return [
    ...find(file).map(({ found, use }) => `${file}: "${found}" in the file name: use ${use}`),
    ...find(isBinary ? '' : content.toString('utf8')).map(
      ({ line, found, use }) => `${file}:${line}: "${found}": use ${use}`,
    ),
  ];
}

const findings = listFiles(process.argv.slice(2))
  .filter((file) => !THIRD_PARTY.some((pattern) => pattern.test(file)))
  .flatMap(check);
if (findings.length > 0) {
  const advice = 'Replace these words. If one is a released name, see tools/vocabulary/terms.ts.';
  process.stdout.write(`${findings.join('\n')}\nFindings: ${findings.length}. ${advice}\n`);
  process.exitCode = 1;
}
