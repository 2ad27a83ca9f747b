import { afterEach, beforeEach, expect, test } from 'vitest';
import { CommandError } from '#cli/subcommand.ts';
import { EVENTS, Kubernetes, withCondition } from '#cli/testing/kubernetes.ts';
import { pathOf } from '#kube/kinds.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { NOW, serving } from '#operator/controllers/memorycluster/testing/observations.ts';
import { networkPolicy } from '#control/resources/policies.ts';
import { status } from './status.ts';

let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
});

afterEach(async () => {
  await kube.stop();
});

const metrics = (role: string, used: number, more = ''): string =>
  `# HELP holdfast_role x\nholdfast_role{memorycluster="shop",role="${role}"} 1\n` +
  `holdfast_memory_used_bytes{member="x"} ${used}\nholdfast_maxmemory_bytes{member="x"} 1048576\n${more}`;

async function failure(promise: Promise<unknown>): Promise<CommandError> {
  const error = await promise.then(() => null).catch((thrown: unknown) => thrown);
  if (!(error instanceof CommandError)) throw new Error(`unexpected result: ${String(error)}`);
  return error;
}

test('a member with data tiering shows its resident and cold bytes', async () => {
  kube.putCluster();
  const tier = (limit: number): string =>
    `holdfast_tier_resident_limit_bytes ${limit}\nholdfast_tier_resident_bytes 131072\nholdfast_tier_cold_bytes 393216\n`;
  kube.metrics.set('shop-0001-001-0', metrics('primary', 524288, tier(262144)));
  kube.metrics.set('shop-0001-002-0', metrics('replica', 262144, tier(0)));
  const { stdout } = await kube.run(status, ['shop']);
  expect(stdout).toContain('512 KiB of 1.0 MiB (50%): 128 KiB resident, 384 KiB cold\n');
  expect(stdout).toContain('256 KiB of 1.0 MiB (25%)\n');
});

function captureMetrics(backlogBytes: number, outboxBytes: number, group = 'search'): string {
  const stream = 'capture="orders",partition="0"';
  return `holdfast_capture_stream_state{${stream},state="starting"} 0
holdfast_capture_stream_state{${stream},state="open"} 1
holdfast_capture_backlog_events{${stream}} 12
holdfast_capture_backlog_bytes{${stream}} ${backlogBytes}
holdfast_capture_capacity_bytes{${stream}} 1000
holdfast_capture_backlog_age_seconds{${stream}} 65.2
holdfast_capture_capacity_lasts_seconds{${stream}} 120
holdfast_capture_slowest_group{${stream},group="${group}"} 1
holdfast_capture_outbox_events{capture="orders"} ${outboxBytes / 100}
holdfast_capture_outbox_bytes{capture="orders"} ${outboxBytes}
holdfast_capture_outbox_capacity_bytes{capture="orders"} 1000
`;
}

test('the backlog of a capture comes from the primary of the latest term', async () => {
  kube.putCluster();
  const primary = (term: number, bytes: number): string =>
    metrics('primary', 0, `holdfast_raft_term ${term}\n${captureMetrics(bytes, 0)}`);
  kube.metrics.set('shop-0001-001-0', primary(1, 900));
  kube.metrics.set('shop-0001-002-0', primary(2, 500));
  const { stdout } = await kube.run(status, ['shop']);
  expect(stdout).toContain(`change capture:
  NAME                  SHARD  STATE  EVENTS  BACKLOG                OLDEST  ROOM FOR  SLOWEST GROUP
  __changes__:orders:0  0001   open   12      500 B of 1000 B (50%)  1m 5s   2m        search
to connect:`);
  expect(stdout).not.toContain('warnings');
  expect(JSON.parse((await kube.run(status, ['shop'], { output: 'json' })).stdout)).toMatchObject({
    changeCaptures: {
      streams: [{ capture: 'orders', partition: 0, backlogEvents: 12, slowestGroup: 'search' }],
      outboxes: [{ capture: 'orders', shard: '0001', backlogEvents: 0 }],
    },
  });
});

test('a capture above half of its capacity is a warning that names the slowest group', async () => {
  kube.putCluster();
  kube.metrics.set('shop-0001-001-0', metrics('primary', 0, captureMetrics(501, 600, '\u001b[2J')));
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(stdout).toContain('half full, because the group "\\u001b[2J" is behind');
  expect(stdout).toContain('the outbox of orders in shard 0001 is more than half full');
  expect(stdout).toMatch(/outbox of orders +0001 +6 +600 B of 1000 B \(60%\)\n/);
  expect(stdout).not.toContain('\u001b');
  expect(exitCode).toBe(0);
});

test.each([
  ['CaptureGap', 'False', 1],
  ['CaptureFull', 'False', 1],
  ['CaptureStarting', 'False', 0],
  ['CaptureAwaitsPromotion', 'Unknown', 0],
] as const)('%s with status %s has the exit code %i', async (reason, holds, code) => {
  const condition = {
    type: 'CapturesHealthy',
    status: holds,
    reason,
    message: '',
    lastTransitionTime: NOW,
  };
  kube.putCluster({}, (before) => ({ ...before, conditions: [...before.conditions, condition] }));
  expect((await kube.run(status, ['shop'])).exitCode).toBe(code);
});

test.each([0, 1, 2])(
  'a cluster is unhealthy while member %i is not ready, even if its pod is',
  async (at) => {
    kube.putCluster({}, (before) => {
      const [shard] = before.shards;
      const members = shard.members.with(at, { ...shard.members[at], state: 'creating' });
      return { ...before, shards: [{ ...shard, state: 'degraded', members }] };
    });
    const { stdout, exitCode } = await kube.run(status, ['shop']);
    expect(stdout).toMatch(
      /^shop is available, but a member is unhealthy: shop-\S+: it is not ready\n/,
    );
    expect(exitCode).toBe(1);
  },
);

test('a healthy cluster is printed as a tree of shards and members, with exit code 0', async () => {
  kube.putCluster();
  const lag = 'holdfast_replication_lag_entries{peer="shop-0001-002"} 3\n';
  kube.metrics.set('shop-0001-001-0', metrics('primary', 524288, lag));
  kube.metrics.set('shop-0001-002-0', metrics('replica', 262144));
  kube.metrics.set('shop-0001-l01-0', metrics('log', 0));
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(stdout).toBe(`shop is healthy
└─ shard 0001  available  slots 0-16383
   ├─ shop-0001-001  primary  zone-a  available  512 KiB of 1.0 MiB (50%)
   ├─ shop-0001-002  replica  zone-b  available  256 KiB of 1.0 MiB (25%)  3 entries behind
   └─ shop-0001-l01  log      zone-c  available
to connect:
  endpoint  shop.app.svc.cluster.local:6379
  primary   shop-primary.app.svc.cluster.local:6379
  Secret    shop-connection
missing for production:
  users                set aclName to generated-password or to an ACL whose users all have a password or a token
  backups              set snapshotRetentionLimit
  archive              set pointInTimeRecovery
  alerts               set the chart value metrics.prometheusRule.create
  deletion protection  set deletionProtection to true
`);
  expect(exitCode).toBe(0);
});

test('the first line reports that resharding waits for a backup', async () => {
  const paused = 'slot migration is paused until Snapshot monday has captured every shard';
  kube.putCluster({}, (before) =>
    withCondition(
      before,
      'Reconciling',
      'True',
      'Resharding',
      `shard 0002 is being emptied; ${paused}`,
    ),
  );
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(stdout.split('\n')[0]).toBe(`shop is available, but ${paused}`);
  expect(exitCode).toBe(0);
});

test('the first line states the problem, followed by remedies and recent events', async () => {
  kube.putCluster({}, (before) =>
    withCondition(
      withCondition(before, 'Ready', 'False', 'ShardUnavailable', 'no primary serves shard 0001'),
      'Stalled',
      'True',
      'Unschedulable',
      'shop-0001-002: 0/3 nodes are available: 3 Insufficient memory',
    ),
  );
  const scheduled = { type: 'PodScheduled', status: 'False', message: 'Insufficient memory' };
  kube.putPod('shop-0001-002', { conditions: [scheduled] });
  const at = new Date(Date.now() - 180_000).toISOString();
  kube.server.put(EVENTS, {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { name: 'shop.1' },
    regarding: { kind: 'MemoryCluster', name: 'shop' },
    type: 'Warning',
    note: 'shop-0001-002 has no node',
    eventTime: at,
  });
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(stdout.split('\n')[0]).toBe(
    'shop is unavailable: no primary serves shard 0001; shop-0001-002: 0/3 nodes are available: 3 Insufficient memory',
  );
  expect(stdout).toContain('Stalled (Unschedulable): shop-0001-002');
  expect(stdout).toContain('  → Add capacity, or change the resources, taints or selectors');
  expect(stdout).toContain('its pod cannot be scheduled: Insufficient memory');
  expect(stdout).toContain('3m  Warning  shop  shop-0001-002 has no node');
  expect(stdout).toContain('could not be read:\n  memory and lag: ');
  const asked = kube.server.requests
    .map(({ path }) => path)
    .filter((path) => path.includes(':9121'));
  expect(asked.some((path) => path.includes('shop-0001-001'))).toBe(true);
  expect(asked.some((path) => path.includes('shop-0001-002'))).toBe(false);
  expect(exitCode).toBe(1);
});

test('a user with the built-in role view or edit sees the Events through the core API', async () => {
  kube.putCluster({});
  kube.refuse = ({ path }) => (path.includes('events.k8s.io') ? { status: 403, body: {} } : null);
  kube.server.put('/api/v1/namespaces/app/events', {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name: 'shop.1' },
    involvedObject: { kind: 'Pod', name: 'shop-0001-002-0' },
    type: 'Warning',
    message: 'no node fits',
    count: 2,
    lastTimestamp: new Date(Date.now() - 180_000).toISOString(),
  });
  const { stdout } = await kube.run(status, ['shop']);
  expect(stdout).toContain('3m  Warning  shop-0001-002-0  no node fits (2 times)');
  expect(stdout).not.toContain('  events:');
});

test('a CA rotation is shown as in progress', async () => {
  const message = 'client CA: trusting, waiting for clients';
  kube.putCluster({}, (before) => withCondition(before, 'TLSReady', 'True', 'Rotating', message));
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(stdout).toContain(`in progress:\n  ${message}`);
  expect(exitCode).toBe(0);
});

test('a known root cause is in the first line, and no remedy advises waiting', async () => {
  const pull = 'shop-0001-002: Back-off pulling image "typo"';
  kube.putCluster({}, (before) => {
    const missing = withCondition(before, 'QuorumHealthy', 'True', 'VoterMissing', 'one is gone');
    const silent = withCondition(missing, 'MembersReachable', 'False', 'Unreachable', 'no answer');
    return withCondition(silent, 'Stalled', 'True', 'ImageUnavailable', pull);
  });
  const { stdout } = await kube.run(status, ['shop']);
  expect(stdout.split('\n')[0]).toBe(`shop is available, but one is gone; ${pull}`);
  expect(stdout).toContain('MembersReachable (Unreachable): no answer');
  expect(stdout.match(/→ .*/g)).toEqual([expect.stringMatching(/image/)]);
});

test('an unschedulable pod shows its memory request, without advice to enlarge the volume', async () => {
  kube.putCluster({}, (before) => {
    const forming = withCondition(before, 'Ready', 'False', 'Creating', 'it is being formed');
    const small = withCondition(forming, 'StorageFits', 'False', 'TooSmall', 'too small');
    return withCondition(small, 'Stalled', 'True', 'Unschedulable', 'Insufficient memory');
  });
  const scheduled = { type: 'PodScheduled', status: 'False', message: 'Insufficient memory' };
  const containers = [
    { name: 'a-proxy' },
    { name: 'holdfast', resources: { requests: { memory: '200Gi' } } },
  ];
  kube.putPod('shop-0001-002', { conditions: [scheduled] }, { containers });
  const { stdout } = await kube.run(status, ['shop']);
  expect(stdout).toMatch(/^shop cannot be created: Insufficient memory\n/);
  expect(stdout).toContain('its pod, which requests 200Gi of memory, cannot be scheduled');
  expect(stdout).not.toContain('StorageFits');
});

test('an unreachable member is not shown as up to date', async () => {
  kube.putCluster({}, (before) => ({
    ...before,
    shards: before.shards.map((shard) => ({
      ...shard,
      members: shard.members.map((member) =>
        member.name === 'shop-0001-002' ? { ...member, state: 'unreachable' as const } : member,
      ),
    })),
  }));
  const lag = 'holdfast_replication_lag_entries{peer="shop-0001-002"} 0\n';
  kube.metrics.set('shop-0001-001-0', metrics('primary', 524288, lag));
  expect((await kube.run(status, ['shop'])).stdout).toMatch(/shop-0001-002 .* unreachable\n/);
});

test('a nearly full disk is reported while it still accepts writes', async () => {
  kube.putCluster();
  const withFreeBytes = async (bytes: number): Promise<string> => {
    const disk = `holdfast_log_disk_size_bytes 1000\nholdfast_log_room_bytes ${bytes}\n`;
    kube.metrics.set('shop-0001-001-0', metrics('primary', 524288, disk));
    return (await kube.run(status, ['shop'])).stdout;
  };
  expect(await withFreeBytes(99)).toContain(
    '10% of the disk is free for writes on shop-0001-001\n',
  );
  expect(await withFreeBytes(100)).not.toContain('DiskNearlyFull');
});

test('full memory is a problem unless the member evicts keys', async () => {
  kube.putCluster();
  const using = async (bytes: number, more = ''): Promise<string> => {
    kube.metrics.set('shop-0001-001-0', metrics('primary', bytes, more));
    return (await kube.run(status, ['shop'])).stdout;
  };
  expect(await using(2 ** 30)).toMatch(
    /^shop is available, but the memory is full on shop-0001-001/,
  );
  expect(await using(2 ** 30, 'holdfast_eviction_enabled 1\n')).toMatch(/^shop is healthy/);
});

test('a failing pod is reported even if the operator has not noticed it', async () => {
  kube.putCluster();
  const waiting = { reason: 'CrashLoopBackOff', message: 'back-off 5m0s' };
  const lastState = { terminated: { reason: 'OOMKilled', exitCode: 137 } };
  kube.putPod('shop-0001-002', {
    containerStatuses: [{ name: 'a-proxy' }, { name: 'holdfast', state: { waiting }, lastState }],
  });
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(stdout).toMatch(
    /^shop is available, but a member is unhealthy: shop-0001-002: CrashLoopBackOff: back-off 5m0s; last terminated with OOMKilled \(exit code 137\)\n/,
  );
  expect(exitCode).toBe(1);
});

test('a full disk is reported in preference to the pod status', async () => {
  kube.putCluster();
  kube.putPod('shop-0001-001', { conditions: [{ type: 'Ready', status: 'False', message: 'x' }] });
  const disk = 'holdfast_log_disk_size_bytes 1000\nholdfast_log_room_bytes 0\n';
  kube.metrics.set('shop-0001-001-0', metrics('primary', 524288, disk));
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(stdout).toMatch(
    /^shop is available, but a member is unhealthy: shop-0001-001: its disk is full/,
  );
  expect(exitCode).toBe(1);
});

test('a slow disk is reported with a remedy that depends on whether a majority is slow', async () => {
  kube.putCluster();
  const syncsIn = (member: string, role: string, seconds: number): void => {
    const usual = `holdfast_log_usual_sync_seconds ${seconds}\n`;
    kube.metrics.set(`shop-0001-${member}-0`, metrics(role, 524288, usual));
  };
  syncsIn('001', 'primary', 0.02);
  syncsIn('002', 'replica', 0.25);
  const one = await kube.run(status, ['shop']);
  expect(one.stdout).toMatch(
    /^shop is available, but the disk is slow on shop-0001-002 \(250 ms per sync\)\n/,
  );
  expect(one.stdout).toContain('kubectl holdfast rebuild -n app shop shop-0001-002\n');
  expect(one.exitCode).toBe(1);
  syncsIn('001', 'primary', 0.1);
  const most = await kube.run(status, ['shop']);
  expect(most.stdout).toContain('Every write waits for one of these disks.');
  expect(most.stdout).not.toContain('rebuild');
  syncsIn('002', 'replica', 0.002);
  expect(one.stdout).not.toContain('failover');
  expect((await kube.run(status, ['shop'])).stdout).toContain('failover -n app shop 0001');
});

test('-o json prints one cluster, or a list of all clusters if none is named', async () => {
  kube.putCluster();
  const one = JSON.parse((await kube.run(status, ['shop'], { output: 'json' })).stdout) as object;
  expect(one).toMatchObject({ name: 'shop', namespace: 'app', healthy: true, problems: [] });
  const all = JSON.parse((await kube.run(status, [], { output: 'json' })).stdout) as object;
  expect(all).toMatchObject({ items: [{ name: 'shop', shards: [{ name: '0001' }] }] });
});

test('the error for an unknown cluster lists the existing clusters', async () => {
  kube.putCluster();
  const { message, exitCode } = await failure(kube.run(status, ['shp']));
  expect(message).toBe('MemoryCluster shp not found in namespace app; available clusters: shop');
  expect(exitCode).toBe(3);
});

test('the error names a missing permission', async () => {
  const message =
    'memoryclusters.holdfast.dev is forbidden: User "jane" cannot list resource "memoryclusters" in API group ' +
    '"holdfast.dev" in the namespace "app"';
  kube.refuse = () => ({ status: 403, body: { kind: 'Status', reason: 'Forbidden', message } });
  expect((await failure(kube.run(status, []))).message).toBe(
    'user jane lacks permission to list memoryclusters.holdfast.dev in namespace app',
  );
});

test('without the CRDs, status reports that Holdfast is not installed', async () => {
  kube.refuse = () => ({ status: 404, body: {} });
  for (const operands of [[], ['shop']]) {
    expect((await failure(kube.run(status, operands))).message).toMatch(
      /^Holdfast is not installed/,
    );
  }
});

test('a missing kubeconfig or context is reported clearly', async () => {
  const none = await failure(kube.run(status, [], { kubeconfig: `${kube.folder}/none` }));
  expect(none.message).toMatch(/^there is no kubeconfig: .*\/none does not exist/);
  const other = await failure(kube.run(status, [], { context: 'prod' }));
  expect(other.message).toBe(
    'the kubeconfig has no context prod; available contexts: loaded-context',
  );
});

function putOutage(unreachable: readonly string[]): void {
  kube.putCluster({}, (before) => {
    const missing = withCondition(before, 'QuorumHealthy', 'True', 'VoterMissing', 'some are gone');
    const silent = withCondition(missing, 'MembersReachable', 'False', 'Unreachable', 'no answer');
    const message = 'zone zone-b is down, which affects shop-0001-002';
    return {
      ...withCondition(silent, 'NodesDown', 'True', 'ZoneDown', message),
      shards: before.shards.map((shard) => ({
        ...shard,
        members: shard.members.map((member) =>
          unreachable.includes(member.name) ? { ...member, state: 'unreachable' as const } : member,
        ),
      })),
    };
  });
}

async function problemReasons(): Promise<readonly string[]> {
  const { stdout } = await kube.run(status, ['shop'], { output: 'json' });
  const { problems } = JSON.parse(stdout) as { problems: { reason: string }[] };
  return problems.map(({ reason }) => reason);
}

test('a zone that is down is the only problem, unless another member is unreachable too', async () => {
  putOutage(['shop-0001-002']);
  expect((await kube.run(status, ['shop'])).stdout).toMatch(
    /^shop is available, but zone zone-b is down, which affects shop-0001-002\n/,
  );
  expect(await problemReasons()).toEqual(['ZoneDown']);
  putOutage(['shop-0001-002', 'shop-0001-l01']);
  expect(await problemReasons()).toEqual(['ZoneDown', 'VoterMissing', 'Unreachable']);
});

test('the first line reports an operator that is not running or does not watch the namespace', async () => {
  kube.putCluster();
  const { context } = plan(serving(), NOW);
  if (context === null) throw new Error('the spec cannot be read');
  kube.server.put(pathOf('NetworkPolicy', 'app'), networkPolicy(context));
  const withOperator = async (podStatus: object, watched = ''): Promise<string> => {
    const metadata = { name: 'operator-1', namespace: 'holdfast-system' };
    const spec = { containers: [{ args: [`--watch-namespaces=${watched}`] }] };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec, status: podStatus };
    for (const scope of ['', metadata.namespace]) kube.server.put(pathOf('Pod', scope), pod);
    return (await kube.run(status, ['shop'])).stdout.split('\n')[0];
  };
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(stdout).toMatch(/^shop is not managed.*: the operator is not running: it has no pod\n/);
  expect(exitCode).toBe(1);
  const ready = { conditions: [{ type: 'Ready', status: 'True' }] };
  expect(await withOperator(ready)).toBe('shop is healthy');
  expect(await withOperator(ready, 'web,app')).toBe('shop is healthy');
  expect(await withOperator(ready, 'web')).toContain('does not watch namespace app');
  expect(await withOperator({})).toContain('the operator is not running: its pod is not ready');
  kube.refuse = ({ path }) => (path.includes('holdfast-system') ? { status: 403, body: {} } : null);
  expect(await problemReasons()).toEqual([]);
});
