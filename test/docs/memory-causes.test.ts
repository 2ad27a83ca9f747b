/** Tests that every `OOM` error names a cause, and that the troubleshooting page explains every cause. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { MAXMEMORY_ERROR, MEMORY_CAUSES } from '#protocol/resp/memory-causes.ts';

const ROOT = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const MEMBER_SOURCES = globSync('src/{engine,node,protocol,storage}/**/*.ts', { cwd: ROOT })
  .filter((path) => !/\.test\.ts$|\/testing\//.test(path))
  .map(read)
  .join('\n');

test('the section on OOM has one row for each cause', () => {
  const [section] = read('docs/how-to/troubleshoot.md')
    .split('\n## Commands fail with OOM\n')[1]
    .split('\n## ');
  const explained = section.matchAll(/^\| `(\w+)` \|/gm).map(([, cause]) => cause);
  expect([...explained]).toEqual(MEMORY_CAUSES);
  expect(section).toContain(MAXMEMORY_ERROR);
});

test("every OOM error besides Redis' own names a cause, and every cause has an error", () => {
  const errors = MEMBER_SOURCES.matchAll(/(withCause\(\s*'\w+',\s*)?(['"`])(OOM \S.*)\2/g);
  const unnamed = errors.filter(([, call]) => call === undefined).map((match) => match[3]);
  expect([...unnamed]).toEqual([MAXMEMORY_ERROR]);
  const used = MEMBER_SOURCES.matchAll(/withCause\(\s*'(\w+)'/g).map(([, cause]) => cause);
  expect(new Set(['maxmemory', ...used])).toEqual(new Set(MEMORY_CAUSES));
});
