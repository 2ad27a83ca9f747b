/**
 * Assigns every test file to one group, and every group to a tier (docs/internals/test-tiers.md). Each group is a
 * Vitest project named `TIER:GROUP`. test/tidy/tiers.test.ts fails if a file is in no group or in two, or if a pattern
 * matches no file.
 */

export interface Group {
  readonly name: `${'quick' | 'system' | 'e2e'}:${string}`;
  readonly include: readonly string[];
  readonly exclude: readonly string[];
  /** Phases run in ascending order. The groups of one phase share the workers. */
  readonly phase: number;
  /** `shared`: one worker per CPU, reused across files. `parallel`: a new process per file. `serial`: one at a time. */
  readonly workers: 'shared' | 'parallel' | 'serial';
}

function testsIn(...folders: string[]): string[] {
  return folders.map((folder) => `${folder}/**/*.test.ts`);
}

/** The folders of `src` whose tests start real clusters. */
const SOURCES_WITH_CLUSTERS = testsIn('src/cli', 'src/local');
/** Unit tests that take too long for the quick tier. */
const SLOW_UNIT_TESTS = 'src/**/*.slow.test.ts';
/** Evaluates the alert rules with promtool, in simulated time. */
const ALERT_RULES = 'test/metrics/alerts.test.ts';

/** Tests of real clusters that wait for each result, so that a second cluster on the machine only slows them down. */
const LOAD_TOLERANT = [
  ...SOURCES_WITH_CLUSTERS,
  ...testsIn('test/aws', 'test/console', 'test/metrics', 'test/released'),
  'test/conformance/{copy,follow-*,propagation}.test.ts',
  'test/crash/{damage,follow-*,full-disk,point-in-time,recovery,standby}.test.ts',
  'test/wire/{archiver,change-feed,replicator}.test.ts',
  'test/wire/{backup,bad-input,bullmq,dramatiq,external,initial-snapshot,queue}.test.ts',
  'test/wire/{search,sentinel,sessions,standalone-programs,streams,test-commands}.test.ts',
];

/** The groups that need no Kubernetes. */
export const LOCAL_GROUPS: readonly Group[] = [
  {
    name: 'quick:unit',
    phase: 1,
    workers: 'shared',
    include: testsIn('src', 'tools'),
    exclude: [...SOURCES_WITH_CLUSTERS, SLOW_UNIT_TESTS],
  },
  {
    name: 'quick:smoke',
    phase: 2,
    workers: 'serial',
    include: testsIn('test/smoke', 'test/tidy'),
    exclude: [],
  },
  {
    // These tests depend on real time (elections, leases, expiry) or measure the process, so they run alone.
    name: 'system:serial',
    phase: 3,
    workers: 'serial',
    include: [
      ...testsIn('bench', 'test/allocations', 'test/conformance', 'test/crash', 'test/docs'),
      ...testsIn('test/wire'),
    ],
    exclude: LOAD_TOLERANT,
  },
  {
    name: 'system:clusters',
    phase: 4,
    workers: 'parallel',
    include: LOAD_TOLERANT,
    exclude: [ALERT_RULES],
  },
  {
    // Vitest starts the groups of a phase in alphabetical order, so the longest file, the installation, starts first.
    name: 'system:install',
    phase: 5,
    workers: 'parallel',
    include: testsIn('test/package'),
    exclude: [],
  },
  {
    // These tests only compute, so they can run at a low priority.
    name: 'system:simulated',
    phase: 5,
    workers: 'shared',
    include: [ALERT_RULES, ...testsIn('test/fuzz', 'test/history', 'test/sim')],
    exclude: [],
  },
  { name: 'system:units', phase: 5, workers: 'parallel', include: [SLOW_UNIT_TESTS], exclude: [] },
];

function e2eFile(name: string): string {
  return `test/e2e/${name}.test.ts`;
}

/** End-to-end files that disturb the nodes or the operator, mostly wait for Kubernetes, and tolerate competing load. */
const E2E_DISRUPTIVE = [
  'backup-pods',
  'chart',
  'failover',
  'gateway',
  'gone-node',
  'install-file',
  'rollout',
  'zone-lost',
].map(e2eFile);

/** End-to-end files that leave the nodes and the operator alone, and whose results do not depend on latency. */
const E2E_IN_OWN_NAMESPACE = [
  'addresses',
  'adoption',
  'apply-errors',
  'backup',
  'bad-manifests',
  'connecting',
  'console',
  'deletion',
  'external',
  'follow-redis',
  'follow-standby',
  'how-to',
  'point-in-time',
  'reshape',
  'users-and-acl',
  'volume-loss',
].map(e2eFile);

/** The groups that need Kubernetes. */
export const E2E_GROUPS: readonly Group[] = [
  { name: 'e2e:disruptive', phase: 1, workers: 'serial', include: E2E_DISRUPTIVE, exclude: [] },
  {
    name: 'e2e:parallel',
    phase: 2,
    workers: 'parallel',
    include: E2E_IN_OWN_NAMESPACE,
    exclude: [],
  },
  {
    name: 'e2e:serial',
    phase: 3,
    workers: 'serial',
    include: testsIn('test/e2e'),
    exclude: [...E2E_DISRUPTIVE, ...E2E_IN_OWN_NAMESPACE],
  },
];
