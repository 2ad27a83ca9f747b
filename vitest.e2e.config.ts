/** The tests that need a Kubernetes cluster. Each group in test/tiers/groups.ts is one project. */
import { configDefaults, defineConfig } from 'vitest/config';
import { IS_FULL } from './test/e2e/size.ts';
import { E2E_GROUPS } from './test/tiers/groups.ts';
import { TierReporter } from './test/tiers/reporter.ts';

export default defineConfig({
  test: {
    globalSetup: ['test/e2e/setup.ts'],
    reporters: [...configDefaults.reporters, new TierReporter()],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    pool: 'forks',
    testTimeout: 600_000,
    hookTimeout: 600_000,
    projects: E2E_GROUPS.map(({ name, include, exclude, phase, workers }) => ({
      extends: true,
      test: {
        name,
        include: [...include],
        exclude: [...exclude, ...(IS_FULL ? [] : ['test/e2e/pages.test.ts'])],
        sequence: { groupOrder: phase },
        maxWorkers: workers === 'serial' ? 1 : 2,
      },
    })),
  },
});
