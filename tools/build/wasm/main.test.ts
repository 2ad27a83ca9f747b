/** Runs the build in a copy of its sources, on a machine that can download nothing. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { PROGRAMS } from './programs.ts';

const ROOT = join(import.meta.dirname, '../../..');
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-offline-'));
  const filter = (path: string): boolean => !path.endsWith('.wasm');
  for (const path of [
    'tools/build/wasm',
    ...PROGRAMS.map(({ module }) => `src/engine/${module}`),
  ]) {
    cpSync(join(ROOT, path), join(folder, path), { recursive: true, filter });
  }
  writeFileSync(join(folder, 'package.json'), '{"type": "module"}');
});

afterEach(() => {
  rmSync(folder, { recursive: true });
});

/** PATH has no npm, so the compiler cannot be downloaded either. */
function build(source: string, ...args: string[]): { status: number | null; stderr: string } {
  const env = { HOME: folder, PATH: folder, HOLDFAST_REDIS_SOURCE: join(folder, source) };
  const main = join(folder, 'tools/build/wasm/main.ts');
  return spawnSync(process.execPath, [main, ...args], { env, encoding: 'utf8' });
}

test('an optional build reports a failure, and repeats it only with other settings', () => {
  const first = build('a.tar.gz', '--optional');
  expect(first.status).toBe(0);
  expect(first.stderr).toMatch(/Could not build lua\.wasm.*a\.tar\.gz/);
  const second = build('a.tar.gz', '--optional');
  expect(second.status).toBe(0);
  expect(second.stderr).toMatch(/^(?:Could not build .*`npm run setup`.*\n){2}$/);
  expect(build('b.tar.gz', '--optional').stderr).toContain('b.tar.gz');
});

test('the build of an image or a package always tries, and fails without a program', () => {
  build('a.tar.gz', '--optional');
  const { status, stderr } = build('a.tar.gz');
  expect(status).toBe(1);
  for (const { file } of PROGRAMS) {
    expect(stderr).toContain(`Compiling ${file}`);
    expect(stderr).toContain(`Could not build ${file}`);
  }
  expect(manifest.scripts['build:programs']).toMatch(/^node tools\/build\/wasm\/main\.ts &&/);
  expect(readFileSync(join(ROOT, 'Dockerfile'), 'utf8')).toMatch(/^RUN npm run build:programs$/m);
});
