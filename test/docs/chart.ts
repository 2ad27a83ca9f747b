/** Checks that the Helm chart defines a value. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { ROOT } from './pages.ts';

export const CHART = 'charts/holdfast';

const values = parse(readFileSync(join(ROOT, CHART, 'values.yaml'), 'utf8')) as unknown;

export function chartValueFaults(path: readonly string[]): readonly string[] {
  let at = values;
  for (const name of path) {
    const entries = typeof at === 'object' && at !== null ? Object.entries(at) : [];
    at = entries.find(([key]) => key === name)?.[1] as unknown;
  }
  return at === undefined ? [`the chart has no value ${path.join('.')}`] : [];
}
