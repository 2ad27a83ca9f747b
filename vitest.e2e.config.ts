/** The tests that need a real Kubernetes: one file per behaviour, one after the other. */
import { defineConfig } from 'vitest/config';
import { IS_FULL } from './test/e2e/size.ts';

export default defineConfig({
  test: {
    include: ['test/e2e/**/*.test.ts'],
    exclude: IS_FULL ? [] : ['test/e2e/pages.test.ts'],
    globalSetup: ['test/e2e/setup.ts'],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    pool: 'forks',
    fileParallelism: false,
    testTimeout: 600_000,
    hookTimeout: 600_000,
  },
});
