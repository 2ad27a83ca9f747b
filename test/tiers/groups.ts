/**
 * Assigns every test file to one group, and every group to a tier (docs/internals/test-tiers.md). Each group is a
 * Vitest project named `TIER:GROUP`. test/tidy/tiers.test.ts fails if a file is in no group or in two, or if a pattern
 * matches no file.
 */

export type Tier = 'quick' | 'system' | 'e2e';

export interface Group {
  readonly name: `${Tier}:${string}`;
  readonly include: readonly string[];
  readonly exclude: readonly string[];
  /** Phases run in ascending order. The groups of one phase share the workers. */
  readonly phase: number;
  /** `shared`: one worker per CPU, reused across files. `parallel`: a new process per file. `serial`: one at a time. */
  readonly workers: 'shared' | 'parallel' | 'serial';
}

export function testsIn(...folders: string[]): string[] {
  return folders.map((folder) => `${folder}/**/*.test.ts`);
}

/** Returns the paths of the named test files in a folder of `test`. */
export function filesIn(folder: string, ...names: string[]): string[] {
  return names.map((name) => `test/${folder}/${name}.test.ts`);
}

/** The folders of `src` whose tests start real clusters. */
const SOURCES_WITH_CLUSTERS = testsIn('src/cli', 'src/local');
/** Unit tests that take too long for the quick tier. */
const SLOW_UNIT_TESTS = 'src/**/*.slow.test.ts';
/** Unit tests that compare long random runs with a model. The gate runs them, but the quick tier does not. */
export const LONG_MODEL_TESTS = [
  'src/backup/convert/reshard.test.ts',
  'src/backup/replay/slot-assignment.test.ts',
  'src/engine/commands/json/model.test.ts',
  'src/engine/search/execution/execute.test.ts',
  'src/engine/vectors/vector-index.test.ts',
  'src/node/log/crash.test.ts',
  'src/node/log/snapshot/crash.test.ts',
  'src/node/raft/raft.fuzz.test.ts',
  'src/node/session/scripting/full-stack.test.ts',
  'src/storage/data/hash/hash.test.ts',
  'src/storage/data/list/list.test.ts',
  'src/storage/data/sorted-set/sorted-set.test.ts',
  'src/storage/data/stream/stream.test.ts',
  'src/storage/data/table.test.ts',
  'src/storage/keyspace/effects/conflicts.test.ts',
  'src/storage/keyspace/effects/undo.test.ts',
  'src/storage/keyspace/model.test.ts',
  'src/storage/keyspace/transfer/snapshot-scan.test.ts',
];
/** Evaluates the alert rules with promtool, in simulated time. */
const ALERT_RULES = 'test/metrics/alerts.test.ts';

/** Tests of real clusters that wait for each result, so that a second cluster on the machine only slows them down. */
const LOAD_TOLERANT = [
  ...SOURCES_WITH_CLUSTERS,
  ...testsIn('test/aws', 'test/console', 'test/metrics', 'test/released'),
  'test/conformance/{copy,copy-*,follow-*,propagation}.test.ts',
  'test/crash/{damage,follow-*,full-disk,point-in-time,recovery,standby,tiered-recovery}.test.ts',
  'test/wire/{archiver,bloom,change-feed,replicator}.test.ts',
  'test/wire/{backup,bad-input,bullmq,dramatiq,external,initial-snapshot,queue}.test.ts',
  'test/wire/{search,sentinel,sessions,standalone-programs,streams,test-commands}.test.ts',
];

/** The groups that need no Kubernetes. */
export const LOCAL_GROUPS: readonly Group[] = [
  {
    name: 'quick:unit',
    phase: 1,
    workers: 'shared',
    include: testsIn('src', 'tools', 'bench'),
    exclude: [...SOURCES_WITH_CLUSTERS, SLOW_UNIT_TESTS, ...LONG_MODEL_TESTS],
  },
  {
    name: 'quick:smoke',
    phase: 2,
    workers: 'serial',
    include: testsIn('test/smoke', 'test/tidy', 'test/tiers'),
    exclude: [],
  },
  {
    // These tests depend on real time (elections, leases, expiry) or measure the process, so they run alone.
    name: 'system:serial',
    phase: 3,
    workers: 'serial',
    include: ['allocations', 'chaos', 'conformance', 'crash', 'docs', 'wire'].flatMap((folder) =>
      testsIn(`test/${folder}`),
    ),
    exclude: LOAD_TOLERANT,
  },
  {
    name: 'system:parallel',
    phase: 4,
    workers: 'parallel',
    include: [...LOAD_TOLERANT, SLOW_UNIT_TESTS, ...testsIn('test/package')],
    exclude: [ALERT_RULES],
  },
  {
    // These tests only compute.
    name: 'system:simulated',
    phase: 4,
    workers: 'shared',
    include: [
      ALERT_RULES,
      ...LONG_MODEL_TESTS,
      ...testsIn('test/fuzz', 'test/history', 'test/operator-sim', 'test/sim'),
    ],
    exclude: [],
  },
];

/** End-to-end files that leave the nodes and the operator alone, and whose results do not depend on latency. */
export const E2E_IN_OWN_NAMESPACE = filesIn(
  'e2e',
  'adoption',
  'apply-errors',
  'bad-manifests',
  'change-capture',
  'connecting',
  'console',
  'deletion',
  'external',
  'follow-redis',
  'how-to',
  'point-in-time',
  'repairs',
  'rule-samples',
  'same-as-local',
  'users-and-acl',
  'generated-password',
  'volume-loss',
);

/** The groups that need Kubernetes. */
export const E2E_GROUPS: readonly Group[] = [
  {
    name: 'e2e:parallel',
    phase: 1,
    workers: 'parallel',
    include: E2E_IN_OWN_NAMESPACE,
    exclude: [],
  },
  {
    name: 'e2e:serial',
    phase: 2,
    workers: 'serial',
    include: testsIn('test/e2e'),
    exclude: E2E_IN_OWN_NAMESPACE,
  },
];
