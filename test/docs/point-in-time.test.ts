/** Runs the plugin commands of the point-in-time recovery page against a fake API server. */
import { beforeEach, expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { CLUSTERS, Kubernetes, withCondition } from '#cli/testing/kubernetes.ts';
import { blockOf } from './excerpts.ts';

const SNAPSHOTS = CLUSTERS.replace('memoryclusters', 'snapshots');
const ID = '5f0c0000-0000-4000-8000-000000000001';
const EARLIER_ID = '5f0c0000-0000-4000-8000-000000000002';
const [START, MIDDLE, END] = [1, 2, 3].map((day) => `2026-03-0${day}T00:00:00.000Z`);
const CUT = { shard: '0001', index: 7, time: START };
const POINT = { time: MIDDLE, clusterId: ID, base: 'base-1', cuts: [CUT] };
const PLAN = `replaying to ${MIDDLE} from the base backup base-1
the archived cluster has the ID ${ID}
SHARD  LAST INDEX  LAST ENTRY
0001   7           ${START}
`;
let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
  kube.server.put(CLUSTERS, {
    apiVersion: API_VERSION,
    kind: 'MemoryCluster',
    metadata: { name: 'shop' },
    spec: { aclName: 'app', suspend: true },
    status: { clusterId: ID },
  });
  return () => kube.stop();
});

function operatorSetsStatus(collection: string, name: string, status: object): void {
  kube.refuse = () => {
    const object = kube.server.object(`${collection}/${name}`);
    if (object !== undefined) kube.server.put(collection, { ...object, status });
    return null;
  };
}

function conditions(type: string, reason: string, message = ''): object {
  return { conditions: [{ type, status: 'True', reason, message }] };
}

test('status shows the window, the lag and the gaps, and reports an open gap as a problem', async () => {
  const gaps = [{ from: END, shard: '0001', reason: 'Compacted' } as const];
  kube.putCluster({}, (status) => {
    const archiving = withCondition(status, 'ArchiveHealthy', 'True', 'Archiving', '');
    return {
      ...withCondition(archiving, 'ArchiveHealthy', 'False', 'ArchiveGap', 'there is a gap'),
      pointInTimeRecovery: { earliestTime: START, latestTime: END, lagSeconds: 65, gaps },
    };
  });
  const { stdout, exitCode } = await kube.runLine(
    blockOf('docs/how-to/point-in-time-recovery.md', 'holdfast status'),
  );
  expect(stdout).toContain(`point-in-time recovery:
  window  ${START} to ${END}
  lag     1m 5s
  gap     ${END} to the next base backup (shard 0001: Compacted)
`);
  expect(stdout).toContain('shop is available, but there is a gap');
  expect(exitCode).toBe(1);
});

test('restore copies the ACL, selects the archive by cluster ID and prints the cuts', async () => {
  operatorSetsStatus(CLUSTERS, 'shop-rescued', {
    restore: { recoveryPoint: POINT },
    ...conditions('Ready', 'Available'),
  });
  const { stderr } = await kube.runLine(
    blockOf('docs/how-to/point-in-time-recovery.md', 'shop-rescued'),
  );
  expect(stderr).toContain(PLAN);
  expect(kube.server.object(`${CLUSTERS}/shop-rescued`)?.['spec']).toEqual({
    aclName: 'app',
    restoreFrom: { clusterName: 'shop', clusterId: ID, beforeFlush: true, expiry: 'keep' },
  });
});

test('a refused time ends restore at the first poll', async () => {
  const message = `the nearest time is ${END}`;
  operatorSetsStatus(CLUSTERS, 'shop-earlier', conditions('Stalled', 'RestoreFailed', message));
  const run = kube.runLine(blockOf('docs/how-to/point-in-time-recovery.md', 'shop-earlier'));
  await expect(run).rejects.toThrow(message);
  expect(kube.server.requests.filter(({ path }) => path.endsWith('/shop-earlier'))).toHaveLength(1);
});

test('backup stores a past state, even of a suspended cluster', async () => {
  operatorSetsStatus(SNAPSHOTS, 'before-the-flush', {
    recoveryPoint: POINT,
    ...conditions('Ready', 'Complete'),
  });
  const { stderr } = await kube.runLine(
    blockOf('docs/how-to/point-in-time-recovery.md', 'holdfast backup'),
  );
  expect(stderr).toBe(PLAN);
  const created = kube.server.requests.find(({ method }) => method === 'POST')?.body;
  expect(parseManifest('Snapshot', created)).toMatchObject({
    value: { spec: { clusterName: 'shop', beforeFlush: true } },
  });
});

test('the flags that select a history reach restoreFrom', async () => {
  const { stdout } = await kube.runLine(
    `restore shop new --at 2026-03-01T01:00+01:00 --base b --index 1=5 --index 0002=6 --cluster-id ${EARLIER_ID} --like shop --dry-run -o json`,
  );
  const indexes = { '0001': 5, '0002': 6 };
  const restoreFrom = { time: START, base: 'b', indexes, clusterId: EARLIER_ID };
  expect(JSON.parse(stdout)).toMatchObject({ spec: { restoreFrom } });
});

test.each([
  ['restore shop new --at 2026-03-01T14:30:00', 'has no zone'],
  ['restore shop new --at latest --before-flush', 'cannot be used with'],
  ['restore shop new --base b', '--base requires --at'],
  ['restore shop new --at latest --index 5', 'expected SHARD=N'],
  ['restore shop new --at latest --index 1=5 --index 0001=6', 'twice'],
  ['restore shop --at latest', 'requires CLUSTER and NAME'],
  ['restore shop shop --at latest', 'already exists'],
  ['restore gone new --at latest', '--acl NAME'],
  [`restore shop new --at latest --cluster-id ${EARLIER_ID}`, 'is a different one'],
  ['backup shop --at 2026-02-30T00:00:00Z', 'does not exist'],
  ['history shop --since 1h --until 2h', 'must not be later'],
  ['history shop --limit 1001', 'from 1 to 1000'],
  ['history shop --db 1', '--db requires KEY'],
  ['history shop', 'does not archive its log'],
])('"%s" is refused and creates nothing', async (line, message) => {
  await expect(kube.runLine(line)).rejects.toThrow(message);
  expect(kube.server.requests.filter(({ method }) => method !== 'GET')).toEqual([]);
});
