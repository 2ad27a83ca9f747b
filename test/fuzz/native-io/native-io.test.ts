/** Checks the C of the native I/O module with the compiler, a linter and sanitizers. SEED repeats a run. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { HAS_NATIVE_MODULE } from '#node/io/testing/paths.ts';
import { compile, languageOptions, sourceFiles } from '../../../tools/build/native/compile.ts';

const CONVERSATIONS = scaled(150, 1500);
const SANITIZERS = ['-fsanitize=address,undefined', '-fno-sanitize-recover=all'];

const directory = mkdtempSync(join(tmpdir(), 'holdfast-native-io-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe.runIf(process.platform === 'linux')('the native I/O module', () => {
  test('is built, so that the other tests do not silently use the portable path', () => {
    expect(HAS_NATIVE_MODULE).toBe(true);
  });

  test('compiles without a warning', () => {
    expect(() => compile(join(directory, 'strict.node'), ['-O2', '-Werror'])).not.toThrow();
  });

  test('passes clang-tidy', () => {
    const words = ['--quiet', ...sourceFiles(), '--', ...languageOptions()];
    const { status, stdout, error } = spawnSync('clang-tidy', words, { encoding: 'utf8' });
    expect({ status, stdout, error }).toEqual({ status: 0, stdout: '', error: undefined });
  });

  test(`keeps its contract under faults, without a memory error or a leak (SEED=${SEED})`, {
    timeout: 120_000 + 1000 * CONVERSATIONS,
  }, () => {
    const module = join(directory, 'sanitized.node');
    compile(module, ['-O1', '-g', '-fno-omit-frame-pointer', ...SANITIZERS]);
    const runtime = execFileSync('cc', ['-print-file-name=libasan.so'], { encoding: 'utf8' });
    const words = [module, SEED, CONVERSATIONS, join(directory, 'file')].map(String);
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [join(import.meta.dirname, 'main.ts'), ...words],
      {
        encoding: 'utf8',
        timeout: 100_000 + 1000 * CONVERSATIONS,
        env: {
          ...process.env,
          LD_PRELOAD: runtime.trim(),
          ASAN_OPTIONS: 'detect_leaks=1:malloc_context_size=64',
          LSAN_OPTIONS: `print_suppressions=0:suppressions=${join(import.meta.dirname, 'leaks.txt')}`,
        },
      },
    );
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    const totals = JSON.parse(stdout.trim().split('\n')[1]) as Record<string, number>;
    expect(totals['broken'] + totals['complete']).toBe(CONVERSATIONS);
    expect(Math.min(totals['broken'], totals['complete'])).toBeGreaterThan(0);
  });
});
