/**
 * Every test that needs no Kubernetes: beside the code in src, and under test except test/e2e. First those that only
 * compute: as many at once as there are processors, in processes that have loaded most of what the next one needs. Then
 * those that start programs, one after another, each in a process of its own.
 */
import { configDefaults, defineConfig } from 'vitest/config';

const WITH_PROGRAMS = [
  'test/**/*.test.ts',
  'bench/**/*.test.ts',
  'src/cli/**/*.test.ts',
  'src/local/**/*.test.ts',
];

export default defineConfig({
  test: {
    globalSetup: ['test/built-programs.ts'],
    // Node reads the sources by itself, as it does for users: what computes takes half the time that Vite's way takes.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    pool: 'forks',
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // only what never comes costs so much; without it a slow machine has a second
    expect: { poll: { timeout: 30_000 } },
    projects: [
      {
        extends: true,
        test: {
          name: 'code',
          include: ['src/**/*.test.ts', 'tools/**/*.test.ts'],
          exclude: [...configDefaults.exclude, ...WITH_PROGRAMS],
          isolate: false,
          maxWorkers: '100%',
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'programs',
          include: WITH_PROGRAMS,
          exclude: [...configDefaults.exclude, 'test/e2e/**'],
          fileParallelism: false,
          sequence: { groupOrder: 1 },
        },
      },
    ],
  },
});
