/**
 * Tests every alert with promtool over simulated days. Each alert must fire with a text that names the fault, stay
 * silent in the closest harmless case, and resolve. All rules see all series, including those of a second, healthy
 * cluster, so each expectation lists every firing alert.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { RELEASE_NAMESPACE } from '#monitoring/alerts/operator.ts';
import { ALERTS, ruleGroups } from '#monitoring/alerts/render.ts';
import { ARCHIVE_SCENARIOS } from './archive-scenarios.ts';
import { AUTOSCALING_SCENARIOS } from './autoscaling-scenarios.ts';
import { CAPTURE_SCENARIOS, SLOW_GROUP_SCENARIO } from './capture-scenarios.ts';
import { FOLLOWING_SCENARIOS } from './following-scenarios.ts';
import { DAY_SECONDS, GB, healthy, type Labels, SYSTEM } from './healthy-series.ts';
import { isKnownMetric, metricsIn } from './known-metrics.ts';
import { PLACEMENT_SCENARIOS } from './placement-scenarios.ts';
import type { Scenario, Values } from './scenario.ts';
import { TIERING_SCENARIOS } from './tiering-scenarios.ts';

const HAS_HELM = spawnSync('helm', ['version']).status === 0;
const directory = mkdtempSync(join(tmpdir(), 'holdfast-alerts-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function inputOf({ series, stepMinutes = 1, fires }: Scenario): object[] {
  const last = Math.max(...Object.keys(fires).map(minutesOf));
  const always = (value: string): Values => `${value}x${Math.ceil(last / stepMinutes) + 5}`;
  const input: { series: string; values: Values }[] = [];
  for (const namespace of ['app', 'other']) {
    const all = healthy(namespace);
    const changed = namespace === 'app' ? { ...series } : {};
    for (const [key, { labels, value }] of Object.entries(all)) {
      const values = key in changed ? changed[key] : always(value);
      delete changed[key];
      if (values !== null) input.push({ series: named(key, labels), values });
    }
    // Series that a healthy cluster does not have carry their labels in the key: `role 003 {"role":"primary"}`.
    for (const [key, values] of Object.entries(changed)) {
      const at = key.indexOf('{');
      if (at === -1) throw new Error(`no series ${key}`);
      const labels = { namespace, memorycluster: 'shop', ...(JSON.parse(key.slice(at)) as Labels) };
      if (values !== null) input.push({ series: named(key, labels), values });
    }
  }
  return input;
}

function named(key: string, labels: Labels): string {
  const [name] = key.split(' ');
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
  return `${/^(process_|up$)/.test(name) ? name : `holdfast_${name}`}{${pairs.join()}}`;
}

function minutesOf(time: string): number {
  const [, days = '0', hours = '0', minutes = '0'] =
    /^(?:(\d+)d)?(?:(\d+)h)?(?:(\d+)m)?$/.exec(time) ?? [];
  return Number(days) * 1440 + Number(hours) * 60 + Number(minutes);
}

/** Runs promtool and returns its failure output, or '' if the test passes. */
function promtool(stepMinutes: number, test: object): string {
  const interval = `${stepMinutes}m`;
  const tests = [{ interval, ...test }];
  const rules = join(directory, 'rules.yaml');
  const file = join(directory, 'tests.yaml');
  // JSON is valid YAML, so both files can be written as JSON.
  writeFileSync(rules, JSON.stringify(ruleGroups()).replaceAll(RELEASE_NAMESPACE, SYSTEM));
  writeFileSync(
    file,
    JSON.stringify({ rule_files: [rules], evaluation_interval: interval, tests }),
  );
  const { stdout, stderr, status } = spawnSync('promtool', ['test', 'rules', file], {
    encoding: 'utf8',
  });
  return status === 0 ? '' : `${stdout}${stderr}`;
}

function check(scenario: Scenario): string {
  const { fires, stepMinutes = 1 } = scenario;
  return promtool(stepMinutes, {
    input_series: inputOf(scenario),
    promql_expr_test: Object.entries(fires).map(([time, alerts]) => ({
      eval_time: time,
      expr: 'sum by (alertname, shard, member, code, listener, domain) (ALERTS{alertstate="firing"})',
      exp_samples: alerts.map((alert) => {
        const [name, ...labels] = alert.split(' ');
        const pairs = labels.map((label) => label.replace(/=(.*)/, '="$1"'));
        return { labels: `{${[`alertname="${name}"`, ...pairs].join()}}`, value: 1 };
      }),
    })),
  });
}

const SHARD = 'shard=0001';
const PRIMARY = 'member=shop-0001-001';
const GONE = '1x10 stale';
/** All member series end after ten minutes. */
const NO_MEMBERS = Object.fromEntries(
  Object.entries(healthy('app'))
    .filter(([key]) => !key.startsWith('operator_'))
    .map(([key, { value }]) => [key, `${value}x10 stale`]),
);
/** Free space that falls from 10 GB to 4 GB in each hour and then recovers. */
const SAWTOOTH = '10e9 8e9 6e9 4e9 '.repeat(60).trim();

/** Expects the same alerts at every minute from `first` to `last`. */
function throughout(first: number, last: number, ...alerts: string[]): Scenario['fires'] {
  const minutes = Array.from({ length: last - first + 1 }, (_, at) => first + at);
  return Object.fromEntries(minutes.map((minute) => [`${minute}m`, alerts]));
}

/** Builds a series with one value for each minute. */
function byMinute(minutes: number, valueAt: (minute: number) => number): Values {
  return Array.from({ length: minutes }, (_, minute) => valueAt(minute)).join(' ');
}

/** A member logs `bytes` and `syncs` in each step, with one entry for each sync, and stops after `steps`. */
function logging(member: string, bytes: number, syncs: number, steps = 120): Scenario['series'] {
  const rising = (by: number): Values => `0+${by}x${steps} ${by * steps}x120`;
  return {
    [`log_append_bytes_total ${member}`]: rising(bytes),
    [`log_append_entries_total ${member}`]: rising(syncs),
    [`log_sync_duration_seconds_count ${member}`]: rising(syncs),
  };
}
const TOO_OLD = `HoldfastSnapshotTooOld ${SHARD} member=shop-0001-l01`;

const SCENARIOS: readonly Scenario[] = [
  {
    what: 'nothing fires in an idle, healthy cluster',
    stepMinutes: 15,
    series: {},
    fires: { '0m': [], '15m': [], '1h': [], '1d': [], '2d': [] },
  },
  {
    what: 'NoPrimary: fires after the primary is lost, and resolves when another is elected',
    series: {
      'role 001': GONE,
      'lease_valid 001': GONE,
      'voters 001': GONE,
      'voters_in_touch 001': GONE,
      'role 002': '0x20 1x20',
      'lease_valid 002': '0x20 1x20',
    },
    fires: { '12m': [], '14m': [`HoldfastNoPrimary ${SHARD}`], '23m': [] },
  },
  {
    what: 'NoPrimary: does not fire for a failover or a briefly lost lease',
    series: {
      'role 001': GONE,
      'lease_valid 001': '1x5 0 1x4 stale',
      'role 002': '0x11 1x20',
      'lease_valid 002': '0x11 1x20',
    },
    fires: { '6m': [], '7m': [], '12m': [], '13m': [], '14m': [], '20m': [] },
  },
  {
    what: 'NoPrimary: fires while the leader is still loading its data',
    series: { 'role 001': '1x10 0x10 1x10' },
    fires: { '14m': [`HoldfastNoPrimary ${SHARD}`], '24m': [] },
  },
  {
    what: 'NoPrimary: fires from the operator metric if all members are down',
    series: { ...NO_MEMBERS, operator_memorycluster_shard_serving: '1x10 0x10 1x10' },
    fires: { '14m': [`HoldfastNoPrimary ${SHARD}`], '24m': [] },
  },
  {
    what: 'nothing fires for a suspended or deleted cluster',
    stepMinutes: 15,
    series: {
      ...NO_MEMBERS,
      operator_memorycluster_shard_serving: GONE,
      operator_memorycluster_backup_healthy: GONE,
    },
    fires: { '2h30m': [], '2h45m': [], '3h': [], '4h': [], '1d12h': [] },
  },
  {
    what: 'nothing fires for a shard that is added or removed, formed or not',
    series: Object.fromEntries(
      ['001', '002', 'l01'].flatMap((member) => {
        const labels = { shard: '0002', member: `shop-0002-${member}` };
        const leads = member === '001' ? '1' : '0';
        return [
          [`role ${JSON.stringify({ ...labels, role: 'primary' })}`, `0x20 ${leads}x20 stale`],
          [`lease_valid ${JSON.stringify(labels)}`, `0x20 ${leads}x20 stale`],
          [`raft_term ${JSON.stringify(labels)}`, '0x20 1x20 stale'],
          [`log_room_bytes ${JSON.stringify(labels)}`, `0x20 ${GB}x20 stale`],
          [`log_disk_size_bytes ${JSON.stringify(labels)}`, `0x20 ${GB}x20 stale`],
        ];
      }),
    ),
    fires: { '10m': [], '21m': [], '30m': [], '45m': [], '1h': [] },
  },
  {
    what: 'MajorityAtRisk: fires while one of three voters is missing',
    series: { 'voters_in_touch 001': '3x5 2x30 3x20' },
    fires: { '15m': [], '22m': [`HoldfastMajorityAtRisk ${SHARD}`], '37m': [] },
  },
  {
    what: 'MajorityAtRisk: does not fire for a rolling restart',
    series: { 'voters_in_touch 001': '3x5 2x8 3x2 2x8 3x2 2x8 3x10' },
    fires: { '14m': [], '22m': [], '30m': [], '35m': [] },
  },
  {
    what: 'MajorityAtRisk: fires if two of five voters are missing, but not for one',
    series: { 'voters 001': '5x80', 'voters_in_touch 001': '4x40 3x40' },
    fires: { '30m': [], '1h': [`HoldfastMajorityAtRisk ${SHARD}`] },
  },
  {
    what: 'WritesRefused: fires for persistent errors, and resolves when they stop',
    series: { 'errors_total 001': '0x5 0+10x15 150x20' },
    fires: { '9m': [], '15m': [`HoldfastWritesRefused ${SHARD} code=OOM`], '23m': [] },
  },
  {
    what: 'WritesRefused: does not fire for a single burst of errors',
    series: { 'errors_total 001': '0x5 20x30' },
    fires: { '8m': [], '11m': [], '15m': [] },
  },
  {
    what: 'WritesRefused: never fires for three minutes of errors',
    series: { 'errors_total 001': '0x5 10+10x2 30x30' },
    fires: throughout(5, 25),
  },
  {
    what: 'DiskFullSoon: fires while free space keeps falling, and resolves when the disk grows',
    stepMinutes: 15,
    series: { 'log_room_bytes 001': '10e9x99 9.7e9-0.3e9x23 30e9x40' },
    fires: { '1d4h': [], '1d6h15m': [`HoldfastDiskFullSoon ${SHARD} ${PRIMARY}`], '1d8h': [] },
  },
  {
    what: 'DiskFullSoon: fires for a full disk',
    stepMinutes: 15,
    series: { 'log_room_bytes 001': '10e9x10 0x150' },
    fires: {
      '2h30m': [],
      '4h': [`HoldfastDiskFullSoon ${SHARD} ${PRIMARY}`],
      '1d12h': [`HoldfastDiskFullSoon ${SHARD} ${PRIMARY}`],
    },
  },
  {
    what: 'DiskFullSoon: does not fire for log growth between snapshots',
    stepMinutes: 15,
    series: { 'log_room_bytes 001': SAWTOOTH },
    fires: { '1h45m': [], '10h45m': [], '1d45m': [], '1d1h30m': [], '2d45m': [] },
  },
  {
    what: 'DiskFullSoon: never fires for a ten-minute import',
    series: { 'log_room_bytes 001': '10e9x90 10e9-0.5e9x10 5e9-1e6x90' },
    fires: throughout(90, 180),
  },
  {
    what: 'DiskFullSoon: fires although snapshots free some space',
    series: {
      'log_room_bytes 001': `10e9x90 ${byMinute(120, (at) => 10e9 - at * 5e7 - (at % 10) * 1e8)}`,
    },
    fires: throughout(170, 210, `HoldfastDiskFullSoon ${SHARD} ${PRIMARY}`),
  },
  {
    what: 'MemoryFullSoon: fires while usage keeps growing, and resolves when the limit is raised',
    stepMinutes: 15,
    series: {
      'memory_used_bytes 001': '1e9x99 1.1e9+0.1e9x23 3.4e9x40',
      'maxmemory_bytes 001': '4e9x123 8e9x40',
    },
    fires: { '1d4h': [], '1d6h': [`HoldfastMemoryFullSoon ${SHARD}`], '1d8h': [] },
  },
  {
    what: 'MemoryFullSoon: does not fire if eviction is enabled',
    stepMinutes: 15,
    series: {
      'memory_used_bytes 001': '1e9x99 1.1e9+0.1e9x29 4e9x40',
      'eviction_enabled 001': '1x170',
      'eviction_enabled 002': '1x170',
    },
    fires: { '1d6h': [], '1d8h': [], '1d12h': [] },
  },
  {
    what: 'MemoryFullSoon: does not fire for a daily cycle',
    stepMinutes: 15,
    // Flat for fourteen hours, then up by 2.3 GB in ten hours.
    series: { 'memory_used_bytes 001': '1e9x55 1e9+0.06e9x39 '.repeat(3).trim() },
    fires: { '1d20h': [], '1d23h45m': [], '2d23h': [] },
  },
  {
    what: 'MemoryFullSoon: never fires for a ten-minute import',
    series: { 'memory_used_bytes 001': '1e9x90 1e9+0.15e9x10 2.5e9+1e5x90' },
    fires: throughout(90, 180),
  },
  {
    what: 'MemoryFullSoon: fires for growth every 15 minutes, and resolves when it stops',
    series: {
      'memory_used_bytes 001': `1e9x89 ${byMinute(120, (at) => 1.25e9 + Math.floor(at / 15) * 0.25e9)} 3e9x30`,
    },
    fires: { ...throughout(170, 209, `HoldfastMemoryFullSoon ${SHARD}`), '211m': [] },
  },
  {
    what: 'MemberUnstable: fires promptly, and resolves soon after the restarts stop',
    series: { 'process_start_time_seconds 002': '100x5 400+60x4 640x70' },
    fires: {
      '9m': [],
      '11m': [`HoldfastMemberUnstable ${SHARD} member=shop-0001-002`],
      ...throughout(26, 70),
    },
  },
  {
    what: 'MemberUnstable: keeps firing during the restart backoff of the kubelet',
    series: {
      'process_start_time_seconds 002': [...Array(12).keys()].join(' stale _x3 '),
      'info 002': '1 stale _x3 '.repeat(12).trim(),
    },
    fires: throughout(27, 55, `HoldfastMemberUnstable ${SHARD} member=shop-0001-002`),
  },
  {
    what: 'MemberUnstable: fires for a crash loop, and resolves when the process stays up',
    series: { 'process_start_time_seconds 002': `100x5 ${'0+300x1 '.repeat(10)}9000x100` },
    fires: {
      '5m': [],
      '25m': [`HoldfastMemberUnstable ${SHARD} member=shop-0001-002`],
      '1h40m': [],
    },
  },
  {
    what: 'MemberUnstable: fires for a member that loses its disk twice',
    stepMinutes: 15,
    series: {
      'info 002': '1x3 stale',
      ...Object.fromEntries(
        Object.entries({ b: '_x4 1x3 stale', c: '_x9 1x200' }).map(([id, values]) => {
          const labels = { shard: '0001', member: 'shop-0001-002', member_id: id, version: '1' };
          return [`info ${JSON.stringify(labels)}`, values];
        }),
      ),
    },
    fires: {
      '1h30m': [],
      '3h': [`HoldfastMemberUnstable ${SHARD} member=shop-0001-002`],
      '1d6h': [],
    },
  },
  {
    what: 'MemberUnstable: does not fire for an upgrade and a manual restart',
    series: { 'process_start_time_seconds 002': '100x5 400x5 700x60' },
    fires: { '12m': [], '25m': [], '1h': [] },
  },
  {
    what: 'SnapshotTooOld: fires for fast log growth, and resolves with the next snapshot',
    stepMinutes: 15,
    series: { ...logging('l01', GB, 1000), 'snapshot_index l01': '7x12 9x12' },
    fires: { '1h45m': [], '2h15m': [TOO_OLD], '3h15m': [] },
  },
  {
    what: 'SnapshotTooOld: fires after a day of slow growth or of many small writes',
    stepMinutes: 15,
    series: { ...logging('l01', GB / 50, 1000), ...logging('001', 512 * 500_000, 500_000) },
    fires: { '23h': [], '1d2h': [TOO_OLD, `HoldfastSnapshotTooOld ${SHARD} ${PRIMARY}`] },
  },
  {
    what: 'SnapshotTooOld: does not fire with regular snapshots, for padding, or after writes stop',
    stepMinutes: 15,
    series: {
      ...logging('001', GB, 1000),
      'snapshot_index 001': '7+1000x120',
      ...logging('002', 512 * 100_000, 100_000),
      ...logging('l01', 10 * GB, 1000, 4),
    },
    fires: { '2h': [], '3h': [], '1d1h': [], '1d2h': [] },
  },
  {
    what: 'MemberDiffers: fires after one mismatch, and resolves when the member restarts',
    series: { 'snapshot_mismatches_total 002': '0x5 1x10 0x20' },
    fires: { '5m': [], '8m': [`HoldfastMemberDiffers ${SHARD} member=shop-0001-002`], '17m': [] },
  },
  {
    what: 'ApplyConflict: a conflict fires until the member restarts',
    series: { 'apply_conflicts_total 002': '0x5 1x10 0x20' },
    fires: { '5m': [], '8m': [`HoldfastApplyConflict ${SHARD} member=shop-0001-002`], '17m': [] },
  },
  {
    what: 'ApplyConflict: a conflict during the replay before the first scrape fires too',
    series: { 'apply_conflicts_total 002': '3x20' },
    fires: { '3m': [`HoldfastApplyConflict ${SHARD} member=shop-0001-002`] },
  },
  {
    what: 'CertificateEnds: fires until the certificate is renewed',
    stepMinutes: 15,
    series: {
      'tls_not_after_timestamp_seconds 001': `${8 * DAY_SECONDS}x110 ${90 * DAY_SECONDS}x40`,
    },
    fires: { '1d': [], '1d2h': ['HoldfastCertificateEnds listener=client'], '1d6h': [] },
  },
  {
    what: 'CertificateEnds: does not fire without TLS',
    stepMinutes: 15,
    series: Object.fromEntries(
      ['001', '002', 'l01'].map((member) => [`tls_not_after_timestamp_seconds ${member}`, '0x120']),
    ),
    fires: { '2h': [], '1d': [] },
  },
  ...ARCHIVE_SCENARIOS,
  ...AUTOSCALING_SCENARIOS,
  ...CAPTURE_SCENARIOS,
  ...FOLLOWING_SCENARIOS,
  ...PLACEMENT_SCENARIOS,
  ...TIERING_SCENARIOS,
  {
    what: 'NotRestartable: fires until every member can start again',
    series: { operator_memorycluster_restartable: '1x5 0x10 1x10' },
    fires: { '7m': [], '10m': ['HoldfastNotRestartable'], '20m': [] },
  },
  {
    what: 'NotRestartable: does not fire for a claim that is replaced at once',
    series: { operator_memorycluster_restartable: '1x5 0 1x10' },
    fires: { '6m': [], '9m': [] },
  },
  {
    what: 'BackupsFail: fires until a backup succeeds',
    series: { operator_memorycluster_backup_healthy: '1x5 0x90 1x20' },
    fires: { '1h': [], '1h10m': ['HoldfastBackupsFail'], '1h40m': [] },
  },
  {
    what: 'BackupsFail: does not fire if a retry succeeds',
    series: { operator_memorycluster_backup_healthy: '1x5 0x30 1x60' },
    fires: { '34m': [], '1h10m': [] },
  },
  {
    what: 'OperatorDown: fires if the operator is absent or has no leader',
    series: { operator_is_leader: '1x5 stale _x30 0x30 1x10' },
    fires: {
      '15m': [],
      '22m': ['HoldfastOperatorDown'],
      '1h': ['HoldfastOperatorDown'],
      '1h10m': [],
    },
  },
  {
    what: 'OperatorDown: does not fire if another replica takes over',
    series: { operator_is_leader: '1x5 0x5 1x40' },
    fires: { '9m': [], '22m': [], '30m': [] },
  },
];

test.each(SCENARIOS)('$what', (scenario) => {
  expect(check(scenario)).toBe('');
});

test.skipIf(!HAS_HELM)('the chart installs these rules, and promtool accepts them', () => {
  const rendered = (...values: string[]): { readonly spec: object } => {
    const chart = join(import.meta.dirname, '..', '..', 'charts', 'holdfast');
    const set = ['crds.create=false', 'metrics.prometheusRule.create=true', ...values].join();
    const only = ['--show-only', 'templates/metrics.yaml', '--namespace', SYSTEM];
    const { stdout, stderr } = spawnSync(
      'helm',
      ['template', 'holdfast', chart, ...only, '--set', set],
      {
        encoding: 'utf8',
      },
    );
    expect(stderr).toBe('');
    const objects = parseAllDocuments(stdout).map((one) => one.toJS() as { kind?: string } | null);
    return objects.find((one) => one?.kind === 'PrometheusRule') as unknown as { spec: object };
  };
  const { groups } = ruleGroups();
  const here = JSON.stringify(groups).replaceAll(RELEASE_NAMESPACE, SYSTEM);
  const { spec } = rendered('metrics.serviceMonitor.create=true');
  expect(spec).toEqual({ groups: JSON.parse(here) as unknown });
  const file = join(directory, 'rendered.yaml');
  writeFileSync(file, JSON.stringify(spec));
  const checked = spawnSync('promtool', ['check', 'rules', file], { encoding: 'utf8' });
  expect(`${checked.stdout}${checked.stderr}`).toContain(`SUCCESS: ${ALERTS.length} rules found`);
  // The operator alert is omitted if the operator is not scraped.
  const linked = JSON.stringify(
    rendered('metrics.prometheusRule.runbookUrl=https://wiki.example/a'),
  );
  expect(linked).not.toContain('HoldfastOperatorDown');
  expect(linked).toContain('"runbook_url":"https://wiki.example/a#holdfastnoprimary"');
});

test('each alert has a scenario in which it fires, and at least one other scenario', () => {
  for (const { name } of ALERTS) {
    const fired = SCENARIOS.filter(({ fires }) => JSON.stringify(fires).includes(name));
    expect([name, fired.length > 0]).toEqual([name, true]);
    const about = SCENARIOS.filter(({ what }) => what.startsWith(name.replace('Holdfast', '')));
    expect([name, about.length > 1 || name === 'HoldfastMemberDiffers']).toEqual([name, true]);
  }
});

test('expressions use only metrics that exist', () => {
  for (const { name, expression } of ALERTS) {
    const metrics = metricsIn(expression);
    expect([name, metrics.length > 0]).toEqual([name, true]);
    expect([name, metrics.filter((metric) => !isKnownMetric(metric))]).toEqual([name, []]);
  }
});

test('CaptureBacklogHigh names the group that is currently the slowest', () => {
  // Expect no alerts, so that promtool prints the actual ones.
  const found = promtool(1, {
    input_series: inputOf(SLOW_GROUP_SCENARIO),
    alert_rule_test: [{ eval_time: '7m', alertname: 'HoldfastCaptureBacklogHigh', exp_alerts: [] }],
  });
  expect(found).toMatch(/60% of its capacity\. The slowest group is \W+search\W/);
});

test('alert texts name the cluster and use only labels that the alert has', () => {
  const tests = SCENARIOS.flatMap((scenario) =>
    Object.entries(scenario.fires).flatMap(([time, alerts]) =>
      alerts.map((alert) => ({ scenario, time, alertname: alert.split(' ')[0] })),
    ),
  );
  const seen = new Set<string>();
  for (const { scenario, time, alertname } of tests) {
    if (seen.has(alertname)) continue;
    seen.add(alertname);
    // Expect no alerts, so that promtool prints the actual ones.
    const found = promtool(scenario.stepMinutes ?? 1, {
      input_series: inputOf(scenario),
      alert_rule_test: [{ eval_time: time, alertname, exp_alerts: [] }],
    });
    const [, text] = /got:([\s\S]*)/.exec(found) ?? ['', ''];
    expect(text).toContain(alertname === 'HoldfastOperatorDown' ? SYSTEM : 'app');
    expect(text).not.toMatch(/no value|error|\{\{|in {2}|of \/| $/);
  }
  expect([...seen].toSorted()).toEqual(ALERTS.map(({ name }) => name).toSorted());
});
