/** Checks the links from the README and the manual to files and headings in this repository. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { anchorOf } from '../../tools/docs/site/config.ts';
import { PAGES, ROOT } from './pages.ts';

function resolves(page: string, link: string): boolean {
  const [path, anchor] = link.split('#');
  const file = path === '' ? join(ROOT, page) : join(ROOT, dirname(page), path);
  if (!existsSync(file)) return false;
  if (anchor === undefined) return true;
  const headings = readFileSync(file, 'utf8').match(/^#+ .+$/gm) ?? [];
  return headings.some((heading) => anchorOf(heading.replace(/^#+ /, '')) === anchor);
}

test('every link points to an existing file and heading', () => {
  const links = PAGES.flatMap(({ path, markdown }) =>
    [...markdown.matchAll(/\]\(([^)\s]+)\)/g)].map(([, link]) => ({ path, link })),
  ).filter(({ link }) => !/^https?:/.test(link));
  expect(links.length).toBeGreaterThan(50);
  expect(links.filter(({ path, link }) => !resolves(path, link))).toEqual([]);
});

test('the index links to every page of the manual', () => {
  const index = readFileSync(join(ROOT, 'docs/README.md'), 'utf8');
  const pages = PAGES.map(({ path }) => path.replace('docs/', ''));
  expect(pages.filter((page) => page !== 'README.md' && !index.includes(`](${page})`))).toEqual([]);
});
