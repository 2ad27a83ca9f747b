/**
 * Defines the two levels of testing as lists of parts: the merge gate (`.ci/run`) and the full run
 * (`npm run test:full`). test/tidy/tiers.test.ts fails if the full run omits a test file or a switch.
 */
import { join } from 'node:path';
import { FULL_SCALE } from '#base/testing/seeds.ts';
import { ADDRESS_UNITS } from '#protocol/config/address-unit.ts';
import { E2E_IN_OWN_NAMESPACE, filesIn, LONG_MODEL_TESTS, type Tier, testsIn } from './groups.ts';
import { groupsOf, matchesAny, ROOT, TEST_FILES } from './test-files.ts';

export interface Part {
  readonly name: string;
  /** The expected duration on two CPUs. A part that takes longer is reported, but does not fail. */
  readonly budgetMinutes: number;
  readonly tier: Tier;
  /** Patterns of test files in the tier. A file belongs to the first part of the level that matches it. */
  readonly files: readonly string[];
  /** Commands that run after the files. Each counts as one test. */
  readonly commands?: readonly (readonly string[])[];
  /** Kubernetes may start while this part runs, because competing load cannot change its results. */
  readonly toleratesLoad?: true;
}

export interface Level {
  /** The option of `bin/setup` that installs the tools of the quick and system tiers. */
  readonly setupOption: string;
  readonly environment: Readonly<Record<string, string>>;
  /** A skipped test, or a code block of the manual that its test did not reach, is a failure. */
  readonly isComplete: boolean;
  readonly parts: readonly Part[];
}

/** The budget for installing the tools, which precedes the parts. */
export const SETUP_MINUTES = { gate: 1, full: 10 } as const;

export const QUICK: Part = { name: 'quick', budgetMinutes: 5, tier: 'quick', files: ['**'] };

export const GATE: Level = {
  setupOption: '--gate',
  environment: {},
  isComplete: false,
  parts: [
    QUICK,
    {
      name: 'crashes',
      budgetMinutes: 3,
      tier: 'system',
      files: [...filesIn('crash', 'crash', 'partition', 'full-disk'), ...filesIn('wire', 'backup')],
    },
    {
      name: 'conformance',
      budgetMinutes: 2,
      tier: 'system',
      files: filesIn('conformance', 'redis', 'scripts', 'redis-8.10/recording'),
    },
    {
      name: 'simulation',
      budgetMinutes: 6,
      tier: 'system',
      files: [
        ...LONG_MODEL_TESTS,
        ...filesIn('sim', 'sim', 'rules', 'mutants', 'capture/access', 'capture/events'),
        ...filesIn('operator-sim', 'seeds'),
        ...filesIn('package', 'first-run'),
        ...testsIn('test/fuzz/native-io', 'test/fuzz/sessions', 'test/released'),
      ],
      toleratesLoad: true,
    },
    {
      name: 'kubernetes',
      budgetMinutes: 8,
      tier: 'e2e',
      files: filesIn('e2e', 'install-and-ready', 'rule-samples', 'failover', 'backup'),
    },
  ],
};

function system(name: string, ...files: string[]): Part {
  return { name, budgetMinutes: 30, tier: 'system', files };
}

function kubernetes(name: string, files: readonly string[]): Part {
  return { name: `kubernetes-${name}`, budgetMinutes: 30, tier: 'e2e', files };
}

function npmRun(script: string, ...words: (string | number)[]): string[] {
  return ['npm', 'run', '--silent', script, '--', ...words.map(String)];
}

/** Repeats the tests in `folders` without the native I/O module. The longest tests keep their default sizes. */
function onPortablePath(name: string, ...folders: string[]): Part {
  const environment = [
    'env',
    'HOLDFAST_IO_PATH=portable',
    'MEMORY_SHIFT_MINUTES=1',
    'MANY_SHARDS=5',
    'TIERING_FULL=0',
  ];
  // The limit loads expect the native path's cost of a connection.
  const files = TEST_FILES.filter(
    (file) => matchesAny(file, testsIn(...folders)) && !file.endsWith('/limit-loads.test.ts'),
  );
  const commands = [[...environment, ...npmRun('test:only', ...files)]];

  return { ...system(`portable-${name}`), commands };
}

/** Repeats the tests of everything that decodes arena addresses, near the end of the address space. */
function withAddressUnit(unit: number): Part {
  const environment = ['env', `HOLDFAST_ADDRESS_UNIT=${unit}`, 'HIGH_ADDRESSES=1'];
  const folders = ['src/storage', 'src/engine/commands', 'src/engine/search'];
  return {
    ...system(`unit-${unit}`),
    commands: [[...environment, ...npmRun('test:only', ...folders)]],
  };
}

/** Repeats tests with a tier that spills every value after every command. The longest test keeps its default size. */
function withSpills(name: string, ...commands: string[][]): Part {
  return {
    ...system(`spills-${name}`),
    commands: commands.map((command) => ['env', 'TIER_EAGER=1', 'COPY_FULL=0', ...command]),
  };
}

/** The full run has a fixed seed, so that its results stay valid. The nightly run looks for new faults with fresh ones. */
export const RELEASE_SEED = 1;

/** These parts only check the tests themselves, or repeat other parts under a switch. */
export const NIGHTLY_PARTS = ['mutants', 'unit-8', 'portable-crashes', 'spills-conformance'];

/** @param seed the first seed of the random tests */
export function fullRun(seed: number, isNightly = false): Level {
  const level = nightlyRun(seed);
  if (isNightly) return level;
  return {
    ...level,
    environment: { ...level.environment, MEMORY_SHIFT_MINUTES: '3' },
    parts: level.parts.filter(({ name }) => !NIGHTLY_PARTS.includes(name)),
  };
}

function nightlyRun(seed: number): Level {
  return {
    setupOption: '--full',
    environment: {
      CHAOS_FULL: '1',
      COPY_FULL: '1',
      E2E_FULL: '1',
      FOLLOW_FULL: '1',
      FOLLOW_KEYS: '1000000',
      MANY_SHARDS: '20',
      MEMORY_FULL: '1',
      MEMORY_SHIFT_MINUTES: '28',
      HOLDFAST_TOFU: join(ROOT, 'node_modules/.servers/opentofu'),
      TIERING_FULL: '1',
      TEST_SCALE: String(FULL_SCALE),
      SEED: String(seed),
    },
    isComplete: true,
    parts: [
      QUICK,
      {
        ...system(
          'simulation',
          ...LONG_MODEL_TESTS,
          ...testsIn('test/sim', 'test/fuzz', 'test/history'),
        ),
        commands: [
          npmRun('sim', '--seed', seed + 1000, '--seeds', 200),
          npmRun('sim', '--seed', seed, '--seeds', 40, '--moves'),
          npmRun('sim', '--seed', seed, '--seeds', 20, '--search'),
          npmRun('sim', '--seed', seed, '--seeds', 40, '--capture'),
          npmRun('sim', '--seed', seed, '--seeds', 20, '--following'),
          npmRun('fuzz', '--seed', seed + 1000, '--commands', 500_000),
        ],
      },
      // The search for each mutant starts at seed 1, because some are caught by only one seed in hundreds.
      { ...system('mutants'), commands: [npmRun('sim:mutants')] },
      {
        ...system('operator-simulation', ...testsIn('test/operator-sim')),
        commands: [
          npmRun('sim:operator', '--seed', seed + 1000, '--seeds', 2000),
          npmRun('sim:operator', '--autoscaling', '--seed', seed + 1000, '--seeds', 300),
        ],
      },
      system('conformance', ...testsIn('test/conformance')),
      system('shards', ...filesIn('crash', 'many-shards')),
      system('tiering', ...filesIn('crash', 'tiering')),
      system('crashes', ...testsIn('test/crash', 'test/released')),
      system('chaos', ...testsIn('test/chaos')),
      system('memory', ...filesIn('wire', 'memory-shifts')),
      system('limits', ...filesIn('wire', 'limit-loads')),
      system('clients', ...testsIn('test/wire', 'test/allocations')),
      onPortablePath('clients', 'src/node/net', 'test/wire'),
      onPortablePath('crashes', 'test/crash'),
      ...[Math.min(...ADDRESS_UNITS), Math.max(...ADDRESS_UNITS)].map(withAddressUnit),
      withSpills(
        'engine',
        npmRun(
          'test:only',
          'src/storage/keyspace',
          'src/storage/snapshot',
          'src/engine',
          'src/node/session',
          // Each change of a large collection now loads and spills all of it.
          '--testTimeout=600000',
        ),
        npmRun('fuzz', '--seed', seed + 2000, '--commands', 200_000),
        npmRun('sim', '--seed', seed + 2000, '--seeds', 100),
        npmRun('sim', '--seed', seed, '--seeds', 20, '--moves'),
        npmRun('sim', '--seed', seed, '--seeds', 10, '--search'),
        npmRun('sim', '--seed', seed, '--seeds', 10, '--following'),
      ),
      withSpills('conformance', npmRun('test:only', 'test/conformance')),
      system('aws', ...testsIn('test/aws')),
      system('first-run', ...filesIn('package', 'first-run', 'first-run-lua')),
      system('installation', ...testsIn('test/package')),
      system('programs', '**'),
      kubernetes('features', E2E_IN_OWN_NAMESPACE),
      kubernetes(
        'faults',
        filesIn('e2e', 'failover', 'standalone', 'gone-node', 'alerts', 'scheduling'),
      ),
      kubernetes('reshape', filesIn('e2e', 'reshape', 'data-tiering', 'zones')),
      kubernetes('changes', filesIn('e2e', 'changes', 'rollout', 'operator-killed', 'upgrade')),
      kubernetes('backups', filesIn('e2e', 'backup', 'backup-pods', 'follow-standby', 'gateway')),
      kubernetes('mistakes', filesIn('e2e', 'mistakes', 'from-claims', 'primary-service')),
      kubernetes('production', filesIn('e2e', 'autoscaling', 'production')),
      kubernetes('installation', ['**']),
    ],
  };
}

/** Returns the test files that `part` runs. */
export function filesOf({ parts }: Level, part: Part): string[] {
  const matches = (file: string, { tier, files }: Part): boolean =>
    matchesAny(file, files) && groupsOf(file).some((group) => group.startsWith(tier));
  const earlier = parts.slice(0, parts.indexOf(part));
  return TEST_FILES.filter(
    (file) => matches(file, part) && !earlier.some((other) => matches(file, other)),
  );
}
