/** Writes the performance page, its charts and the README's rows from the results of `bench:page` and `bench:tail`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkComplete, type Results } from '#bench/page/results.ts';
import { renderCharts } from './charts.ts';
import { withHeadline } from './headline.ts';
import { renderPage } from './page.ts';
import type { TailResults } from '#bench/tail/results.ts';
import { drawTailChart } from './tail-chart.ts';

const ROOT = join(import.meta.dirname, '../../..');
const FOLDER = 'docs/reference/performance';
export const PAGE_FILE = `${FOLDER}.md`;
export const RESULTS_FILE = `${FOLDER}/results.json`;

/** Throws if the results are incomplete, or come from several commits or machines. */
export function readResults(root = ROOT): Results {
  const results = JSON.parse(readFileSync(join(root, RESULTS_FILE), 'utf8')) as Partial<Results>;
  checkComplete(results);
  return results;
}

export function readTailResults(): TailResults {
  return JSON.parse(readFileSync(join(ROOT, FOLDER, 'tail.json'), 'utf8')) as TailResults;
}

/** Returns the content of each generated file, by its path. */
export function renderFiles(results: Results, readme: string): [path: string, text: string][] {
  const tail = readTailResults();
  return [
    [PAGE_FILE, renderPage(results, tail)],
    [`${FOLDER}/tail.svg`, drawTailChart(tail)],
    ['README.md', withHeadline(readme, results)],
    ...Object.entries(renderCharts(results)).map(([name, svg]): [string, string] => [
      `${FOLDER}/${name}.svg`,
      svg,
    ]),
  ];
}

/** Renders the results below `root` into that folder, and returns the paths of the files. */
export function writePage(root: string): string[] {
  const files = renderFiles(readResults(root), readFileSync(join(ROOT, 'README.md'), 'utf8'));
  for (const [path, text] of files) writeFileSync(join(root, path), text);
  return files.map(([path]) => join(root, path));
}

if (import.meta.main) writePage(ROOT);
