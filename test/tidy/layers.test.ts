/** Programs depend on libraries, and not on each other. Tests are exempt, because they combine programs on purpose. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const src = join(import.meta.dirname, '../../src');

/** From the bottom up. A library may import only those before it, so they cannot form a cycle. */
const LIBRARIES = [
  'base',
  'api',
  'monitoring',
  'protocol',
  'storage',
  'engine',
  'service',
  'kube',
  'clients',
  'backup',
  'control',
  'management',
];

/** Released pod templates name the entry points, so two programs are inside the backup library's folder. */
const PROGRAMS = [
  'backup/archiver',
  'backup/main.ts',
  'cli',
  'console',
  'copy',
  'gateway',
  'local',
  'node',
  'operator',
  'replicator',
];

/** The CLI starts other programs. */
const PERMITTED = ['cli → console', 'cli → copy', 'cli → gateway', 'cli → local'];

function ownerOf(path: string): string {
  const owners = [...PROGRAMS, ...LIBRARIES];
  return owners.find((owner) => path === owner || path.startsWith(`${owner}/`)) ?? path;
}

test('every folder of src is a library or a program', () => {
  const folders = [...LIBRARIES, ...PROGRAMS.filter((program) => !program.includes('/'))];
  expect(globSync('*', { cwd: src }).toSorted()).toEqual(folders.toSorted());
});

test('programs import only libraries, and libraries import only those below them', () => {
  const upward = new Set<string>();
  for (const file of globSync('**/*.{ts,tsx}', { cwd: src })) {
    if (file.endsWith('.test.ts') || file.includes('/testing/')) continue;
    const from = ownerOf(file);
    const below = PROGRAMS.includes(from) ? LIBRARIES : LIBRARIES.slice(0, LIBRARIES.indexOf(from));
    const text = readFileSync(join(src, file), 'utf8');
    for (const [, path] of text.matchAll(/\b(?:from |import\(|import )'([#.][^']+)'/g)) {
      const to = ownerOf(path.startsWith('#') ? path.slice(1) : join(dirname(file), path));
      if (to !== from && !below.includes(to)) upward.add(`${from} → ${to}`);
    }
  }
  expect([...upward].toSorted()).toEqual(PERMITTED);
});
