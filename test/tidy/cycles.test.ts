/** The linter rejects import cycles at run time. In the largest modules, type imports must not form cycles either. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const src = join(import.meta.dirname, '../../src');
const MODULES = [
  'storage/keyspace',
  'operator/controllers/memorycluster',
  'node/session',
  'node/shard',
];

function importsOf(file: string): string[] {
  const text = readFileSync(join(src, file), 'utf8');
  return [...text.matchAll(/^(?:import|export) [^;']*from '([#.][^']*\.ts)'/gm)].map(([, path]) =>
    path.startsWith('#') ? path.slice(1) : join(dirname(file), path),
  );
}

function cyclesOf(graph: ReadonlyMap<string, readonly string[]>): string[] {
  const cycles: string[] = [];
  const done = new Set<string>();
  const visit = (file: string, path: readonly string[]): void => {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(' → '));
    if (path.includes(file) || done.has(file)) return;
    for (const next of graph.get(file) ?? []) visit(next, [...path, file]);
    done.add(file);
  };
  for (const file of graph.keys()) visit(file, []);
  return cycles;
}

test.each(MODULES)('%s has no import cycle, counting type imports', (module) => {
  const files = globSync(`${module}/**/*.ts`, { cwd: src });
  expect(files.length).toBeGreaterThan(20);
  expect(cyclesOf(new Map(files.map((file) => [file, importsOf(file)])))).toEqual([]);
});

test('the cycle finder reports a cycle but not a shared import', () => {
  const graph = new Map(Object.entries({ a: ['b', 'c'], b: ['d'], c: ['d', 'a'] }));
  expect(cyclesOf(graph)).toEqual(['a → c → a']);
});
