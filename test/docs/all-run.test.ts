/** Each line of each block of README and docs is taken by a test that runs it, or stands here with the reason. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { excerpt, type Extent, LINES } from './excerpts.ts';
import { ROOT } from './pages.ts';

/** By reason. That what they name is there, commands.test.ts checks. */
const NOT_RUN = {
  'it is what runs this test': [excerpt('line', 'README.md', 'npm test')],
  'needs Docker; the driver of test/e2e builds the same Dockerfile': [
    excerpt('line', 'README.md', 'docker build'),
  ],
  'names a bucket at AWS or at another host; test/e2e/backup.test.ts has a bucket of its own': [
    excerpt('block', 'docs/BACKUP.md', 'minio.example'),
    excerpt('block', 'docs/BACKUP.md', 'copyOf'),
    excerpt('block', 'docs/BACKUP.md', 'manifest: shop/'),
  ],
  'needs prometheus-adapter': [
    excerpt('block', 'docs/OPERATING.md', 'externalRules'),
    excerpt('block', 'docs/OPERATING.md', 'type: External'),
  ],
  'installs Valkey, and measures for many minutes on a machine that does nothing else': [
    excerpt('block', 'docs/PERFORMANCE.md', 'all groups with their usual cases'),
  ],
};

const CALL = /\b(block|line)Of\(\s*'([^']+\.md)',\s*'([^']+)',?\s*\)/g;

const excused = Object.values(NOT_RUN).flat(2);
const taken = globSync('test/**/*.test.ts', { cwd: ROOT })
  .flatMap((file) => [...readFileSync(join(ROOT, file), 'utf8').matchAll(CALL)])
  .flatMap(([, extent, page, words]) => excerpt(extent as Extent, page, words));

test('each line of a block is run by a test, or has a reason', () => {
  const left = LINES.filter((line) => !taken.includes(line) && !excused.includes(line));
  expect(left.map(({ path, text }) => `${path}: ${text}`)).toEqual([]);
});

test('no reason is given for what is run', () => {
  expect(excused.filter((line) => taken.includes(line))).toEqual([]);
});

test('words that fit nothing on a page, or several things, are refused', () => {
  expect(() => excerpt('block', 'README.md', 'helm unheard-of')).toThrow('0 blocks');
  expect(() => excerpt('line', 'README.md', 'npm ')).toThrow(/has [1-9]\d* lines/);
});
