import { expect, test } from 'vitest';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import {
  LOG,
  REPLICA,
  SimulatedCluster,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';
import { Metrics } from '#operator/runtime/metrics.ts';
import { ClusterGauges } from './gauges.ts';

type Shard = MemoryClusterStatus['shards'][number];

function status(
  states: Readonly<Record<string, Shard['state']>>,
  conditions: readonly (readonly [type: string, status: string, reason?: string])[] = [],
): MemoryClusterStatus {
  const shards = Object.entries(states).map(([name, state]) => ({
    name,
    state,
    slots: [],
    bootstrapped: true,
    members: [],
  }));
  const all = conditions.map(([type, value, reason = 'Because']) => ({
    type,
    status: value as 'True' | 'False' | 'Unknown',
    reason,
    message: '',
    lastTransitionTime: '2026-01-01T00:00:00Z',
  }));
  return { shards, inactiveFields: [], commands: [], conditions: all, ready: '1/2' };
}

const SHOP = { metadata: { name: 'shop', namespace: 'app' } };
const LEAVING = { metadata: { ...SHOP.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } };

/** Returns the MemoryCluster series, without the name prefix. */
async function seriesOf(metrics: Metrics): Promise<string[]> {
  const text = await metrics.registry.metrics();
  return text.split('\n').flatMap((line) => {
    const [, name] = /^holdfast_operator_memorycluster_(.*)$/.exec(line) ?? [];
    return name === undefined ? [] : [name.replace('namespace="app",memorycluster="shop"', '*')];
  });
}

test('shard_serving is exported only for shards that are expected to serve', async () => {
  const metrics = new Metrics();
  const gauges = new ClusterGauges(metrics);
  const serving = async (): Promise<string[]> =>
    (await seriesOf(metrics)).filter((line) => line.startsWith('shard_serving'));
  const publish = (states: Parameters<typeof status>[0], object = SHOP, reason = ''): void =>
    gauges.publish('app/shop', object, status(states, [['Ready', 'False', reason]]), []);

  publish({ '0001': 'available', '0002': 'creating' });
  expect(await serving()).toEqual(['shard_serving{*,shard="0001"} 1']);
  publish({ '0001': 'unavailable', '0002': 'degraded' });
  expect(await serving()).toEqual([
    'shard_serving{*,shard="0001"} 0',
    'shard_serving{*,shard="0002"} 1',
  ]);
  publish({ '0001': 'available', '0002': 'deleting' });
  expect(await serving()).toEqual(['shard_serving{*,shard="0001"} 1']);
  publish({ '0001': 'unavailable' }, SHOP, 'Suspended');
  expect(await serving()).toEqual([]);
  publish({ '0001': 'unavailable' });
  expect(await serving()).toHaveLength(1);
  publish({ '0001': 'unavailable' }, LEAVING);
  expect(await serving()).toEqual([]);
});

test('backup_healthy is exported only if backups are expected', async () => {
  const metrics = new Metrics();
  const gauges = new ClusterGauges(metrics);
  for (const [value, expected] of [
    ['Unknown', []],
    ['True', ['backup_healthy{*} 1']],
    ['False', ['backup_healthy{*} 0']],
    ['Unknown', []],
  ] as const) {
    gauges.publish('app/shop', SHOP, status({}, [['BackupHealthy', value]]), []);
    const found = (await seriesOf(metrics)).filter((line) => line.startsWith('backup_healthy'));
    expect(found).toEqual(expected);
  }
});

test('all series of a deleted cluster are removed', async () => {
  const metrics = new Metrics();
  const gauges = new ClusterGauges(metrics);
  const snapshots = [
    { completedAt: '2026-01-01T00:00:10Z', verifiedAt: '' },
    { completedAt: '2026-01-01T00:00:00Z', verifiedAt: '2026-01-01T00:00:20Z' },
  ];
  const healthy = status({ '0001': 'available' }, [['Ready', 'True']]);
  gauges.publish('app/shop', SHOP, healthy, snapshots, 3);
  const seconds = Date.parse('2026-01-01T00:00:00Z') / 1000;
  expect((await seriesOf(metrics)).toSorted()).toEqual([
    `backup_timestamp_seconds{*} ${seconds + 10}`,
    `backup_verified_timestamp_seconds{*} ${seconds + 20}`,
    'ready{*} 1',
    'restartable{*} 1',
    'shard_serving{*,shard="0001"} 1',
    'shards{*,ready="false"} 1',
    'shards{*,ready="true"} 1',
    'stalled{*} 0',
    'wanted_shards{*} 3',
  ]);
  gauges.forget('app/shop');
  expect(await seriesOf(metrics)).toEqual([]);
});

test.each([
  [{}, 0, 0],
  [{ node: '', zone: '' }, 0, 0],
  [{ zone: 'zone-b' }, 1, 0],
  [{ zone: 'zone-b', node: 'node-b' }, 1, 1],
])(
  'if two of three voters have %o, shard_concentrated is %i for zones and %i for nodes',
  async (pod, zone, node) => {
    const cluster = new SimulatedCluster().setPod(REPLICA, pod).setPod(LOG, pod);
    const metrics = new Metrics();
    new ClusterGauges(metrics).publish(
      'app/shop',
      SHOP,
      cluster.reconcile().status,
      [],
      null,
      cluster.observed.members,
    );
    expect((await seriesOf(metrics)).filter((line) => line.includes('concentrated'))).toEqual([
      `shard_concentrated{*,shard="0001",domain="zone"} ${zone}`,
      `shard_concentrated{*,shard="0001",domain="node"} ${node}`,
    ]);
  },
);
