/** The tests that need no Kubernetes. Each group in test/tiers/groups.ts is one project. */
import { configDefaults, defineConfig } from 'vitest/config';
import { scaledTimeout } from './src/base/testing/seeds.ts';
import { LOCAL_GROUPS } from './test/tiers/groups.ts';
import { TierReporter } from './test/tiers/reporter.ts';

// The workers inherit the image's allocator settings. Without them, glibc fills every new arena chunk with zeros, and
// the tests create thousands of arenas.
process.env['MALLOC_MMAP_THRESHOLD_'] ??= '1048576';
process.env['MALLOC_TRIM_THRESHOLD_'] ??= '16777216';

/**
 * By default, V8 starts a full collection after every few arena chunks, although most of their pages are never touched.
 * Each collection marks all modules that a shared process has loaded.
 */
const FEWER_COLLECTIONS = [
  '--external-memory-accounted-in-global-limit',
  '--initial-old-space-size=1024',
  '--min-semi-space-size=32',
];

const WORKERS = {
  shared: { maxWorkers: '100%', isolate: false, execArgv: FEWER_COLLECTIONS },
  parallel: { maxWorkers: '100%' },
  serial: { fileParallelism: false },
};

export default defineConfig({
  test: {
    globalSetup: ['test/built-programs.ts'],
    setupFiles: ['test/tiers/fast-assertions.ts'],
    reporters: [...configDefaults.reporters, new TierReporter()],
    // Node loads the sources itself, as it does for users. CPU-bound tests take twice as long with Vite's loader.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    pool: 'forks',
    hookTimeout: 60_000,
    // The default of one second is too short for a slow machine. Only a failing poll waits this long.
    expect: { poll: { timeout: 30_000 } },
    projects: LOCAL_GROUPS.map(({ name, include, exclude, phase, workers }) => ({
      extends: true,
      test: {
        name,
        include: [...include],
        exclude: [...configDefaults.exclude, ...exclude],
        sequence: { groupOrder: phase },
        // These system tests are long, and may get only part of a CPU in CI.
        testTimeout: scaledTimeout(
          name.startsWith('system:') && workers !== 'serial' ? 300_000 : 60_000,
        ),
        ...WORKERS[workers],
      },
    })),
  },
});
