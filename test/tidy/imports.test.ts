/**
 * Enforces the table in modules.ts: which modules each module may import, and which modules are pure.
 * A pure module takes no `node:*` module, no package, and no clock, timer, randomness, console or process.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { expect, test } from 'vitest';
import { MODULES } from './modules.ts';
import { NODE_MODULES } from './node-modules.ts';

const root = join(import.meta.dirname, '..', '..');

/** Files that write a pure module's generated output. They may do I/O although they are in that module. */
const GENERATORS = new Set([
  'src/monitoring/alerts/generate.ts',
  'src/api/generate.ts',
  'src/protocol/config/generate.ts',
  'src/monitoring/dashboards/generate.ts',
]);

const IMPURE =
  /\b(?:Date\.now|new Date\(\)|performance\.|Math\.random|console\.|process\.|setTimeout|setInterval|setImmediate|queueMicrotask|Buffer\b|crypto\.)/;

test('every file belongs to a module and imports only what its module may', () => {
  const broken: string[] = [];
  for (const file of sources()) {
    const module = moduleOf(file);
    if (module === null) {
      broken.push(`${file} is in no module`);
      continue;
    }
    const { may } = MODULES[module];
    for (const specifier of imports(file)) {
      if (specifier.startsWith('./') && !specifier.includes('..')) continue;
      if (isTest(file) && (specifier === 'vitest' || specifier === 'fast-check')) continue;
      if (isTest(file) && !MODULES[module].pure) continue;
      if (isTest(file) && specifier.startsWith('node:')) continue;
      if (isTest(file) && isPureModuleOfSameSide(specifier, module)) continue;
      if (GENERATORS.has(file) && (specifier.startsWith('node:') || specifier === 'yaml')) continue;
      if (specifier.startsWith(`#${module.slice('src/'.length)}/`)) continue;
      if (may.some((allowed) => matches(specifier, allowed))) continue;
      broken.push(`${file} may not import ${specifier}`);
    }
  }
  expect(broken).toEqual([]);
});

test('pure modules take no clock, timer, randomness, console, process or Buffer', () => {
  const broken: string[] = [];
  for (const file of sources()) {
    const module = moduleOf(file);
    if (module === null || !MODULES[module].pure || isTest(file) || GENERATORS.has(file)) continue;
    const code = withoutComments(readFileSync(join(root, file), 'utf8'));
    const found = IMPURE.exec(code);
    if (found) broken.push(`${file}: ${found[0]}`);
  }
  expect(broken).toEqual([]);
});

test('no file is named utils, helpers, common or types', () => {
  const utilityFiles = sources().filter((file) =>
    /\/(?:utils?|helpers?|common|types)\.ts$/.test(file),
  );
  expect(utilityFiles).toEqual([]);
});

test('no folder outside commands has more than 21 source files', () => {
  const files = sources().filter((file) => !/\.test\.ts$|^src\/engine\/commands\//.test(file));
  const folders = [...Map.groupBy(files, (file) => dirname(file))];
  expect(folders.filter(([, inside]) => inside.length > 21).map(([folder]) => folder)).toEqual([]);
});

test('the import finder sees an import in every form', () => {
  expect(
    specifiers(`import a from 'x';\nexport { b } from "#y/z.ts";\nawait import('node:fs')`),
  ).toEqual(['x', '#y/z.ts', 'node:fs']);
  expect(withoutComments("a // b\n/* c */ d 'x // y'")).toBe("a \n d 'x // y'");
});

function moduleOf(file: string): string | null {
  const parts = file.split(sep);
  for (const length of [4, 3, 2]) {
    const module = parts.slice(0, length).join('/');
    if (module in MODULES) return module;
  }
  return null;
}

function matches(specifier: string, allowed: string): boolean {
  if (allowed === 'node:') return specifier.startsWith('node:');
  if (allowed.endsWith('.ts')) return specifier === allowed;
  return specifier === allowed || specifier.startsWith(`${allowed}/`);
}

/**
 * Tests of a pure module may use other pure modules on the same side: the member with its libraries, or the control
 * plane.
 */
function isPureModuleOfSameSide(specifier: string, module: string): boolean {
  const other = moduleOf(`src/${specifier.slice(1)}`);
  if (other === null || !MODULES[other].pure) return false;
  return other in NODE_MODULES === module in NODE_MODULES;
}

function isTest(file: string): boolean {
  return file.endsWith('.test.ts') || file.includes('/testing/');
}

function sources(): string[] {
  const files: string[] = [];
  const visit = (folder: string): void => {
    for (const name of readdirSync(folder)) {
      const path = join(folder, name);
      if (statSync(path).isDirectory()) visit(path);
      else if (/\.tsx?$/.test(name)) files.push(relative(root, path));
    }
  };
  visit(join(root, 'src'));
  return files;
}

function imports(file: string): string[] {
  return specifiers(withoutComments(readFileSync(join(root, file), 'utf8')));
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
