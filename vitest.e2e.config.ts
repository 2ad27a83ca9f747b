/** The tests that need a Kubernetes cluster. Each file tests one behavior, and the files run one at a time. */
import { configDefaults, defineConfig } from 'vitest/config';
import { IS_FULL } from './test/e2e/size.ts';
import { E2E_GROUP } from './test/tiers/groups.ts';
import { TierReporter } from './test/tiers/reporter.ts';

export default defineConfig({
  test: {
    include: [...E2E_GROUP.include],
    exclude: IS_FULL ? [] : ['test/e2e/pages.test.ts'],
    globalSetup: ['test/e2e/setup.ts'],
    reporters: [...configDefaults.reporters, new TierReporter()],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    pool: 'forks',
    fileParallelism: false,
    testTimeout: 600_000,
    hookTimeout: 600_000,
  },
});
