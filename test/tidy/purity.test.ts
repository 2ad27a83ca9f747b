/** A pure module does no I/O and uses no clock, timer or randomness, so that a simulator can run it from a seed. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const src = join(import.meta.dirname, '../../src');

/** The pure folders and files of `src`. */
const PURE = [
  'api',
  'backup/convert',
  'backup/timeline',
  'base',
  'cli/format',
  'console/protocol',
  'control',
  'engine',
  'kube/object.ts',
  'management/model',
  'monitoring',
  'node/cluster',
  'node/migration',
  'node/raft',
  'node/sentinel',
  'node/session',
  'node/shard',
  'protocol',
  'storage',
];

/** The parts of those folders that are not pure. */
const EXCEPTIONS = [
  'control/pki',
  'control/shards',
  'control/snapshot',
  'protocol/auth',
  'storage/process-unit.ts',
  'storage/tier-file',
];

/** Packages that only compute, and the address unit, which is constant in a process. */
const PERMITTED_IMPORTS = [
  '@noble/hashes',
  '@orama/stemmers',
  'double-metaphone',
  'porter2',
  '#storage/process-unit.ts',
];

const IMPURE =
  /\b(?:Date\.now|new Date\(\)|performance\.|Math\.random|console\.|process\.|setTimeout|setInterval|setImmediate|queueMicrotask|Buffer\b|crypto\.)/;

const files = globSync('**/*.{ts,tsx}', { cwd: src });
const pureSources = files
  .filter(isPure)
  .map((file) => ({ file, code: withoutComments(readFileSync(join(src, file), 'utf8')) }));

test('every listed path exists', () => {
  const paths = [...PURE, ...EXCEPTIONS];
  expect(paths.filter((path) => !files.some((file) => isWithin(file, [path])))).toEqual([]);
});

test('pure modules import only pure modules', () => {
  const broken = pureSources.flatMap(({ file, code }) =>
    specifiers(code)
      .filter((specifier) => !isPureImport(file, specifier))
      .map((specifier) => `${file} may not import ${specifier}`),
  );
  expect(broken).toEqual([]);
});

test('pure modules take no clock, timer, randomness, console, process or Buffer', () => {
  const broken = pureSources.flatMap(({ file, code }) => {
    const found = IMPURE.exec(code);
    return found === null ? [] : [`${file}: ${found[0]}`];
  });
  expect(broken).toEqual([]);
});

test('the import finder sees an import in every form', () => {
  expect(
    specifiers(`import a from 'x';\nexport { b } from "#y/z.ts";\nawait import('node:fs')`),
  ).toEqual(['x', '#y/z.ts', 'node:fs']);
  expect(withoutComments("a // b\n/* c */ d 'x // y'")).toBe("a \n d 'x // y'");
});

function isWithin(path: string, parents: readonly string[]): boolean {
  return parents.some((parent) => path === parent || path.startsWith(`${parent}/`));
}

/** Tests and generators may do I/O although they are in a pure folder. */
function isPure(file: string): boolean {
  if (/\.test\.ts$|\/testing\/|\/generate\.ts$/.test(file)) return false;
  return isWithin(file, PURE) && !isWithin(file, EXCEPTIONS);
}

function isPureImport(file: string, specifier: string): boolean {
  if (isWithin(specifier, PERMITTED_IMPORTS)) return true;
  if (specifier.startsWith('.')) return isPure(join(dirname(file), specifier));
  return specifier.startsWith('#') && isPure(specifier.slice(1));
}

function specifiers(code: string): string[] {
  const pattern = /(?:\bfrom\s*|\bimport\s*\(?\s*)(['"])([#@.\w][^'"\n]*)\1/g;
  return [...code.matchAll(pattern)].map((match) => match[2]);
}

function withoutComments(code: string): string {
  return code.replace(
    /('(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`)|\/\/[^\n]*|\/\*[\s\S]*?\*\//g,
    (_, string?: string) => string ?? '',
  );
}
