/** Tests the node types with data tiering through the JavaScript SDK. */
import { expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { outcome, SHOP, startGateway } from '#gateway/testing/gateway.ts';

const ClusterName = 'shop';
const TIERED = { ...SHOP, NodeType: 'tiered', DataTiering: true };
const nodeTypes = {
  small: { cpu: '1', memory: '512Mi' },
  tiered: { cpu: '1', memory: '4Gi', capacity: '20Gi' },
  larger: { cpu: '1', memory: '8Gi', capacity: '40Gi' },
};

function start() {
  return startGateway({ tables: { nodeTypes, subnets: {}, securityGroupIds: [] } });
}

test('DataTiering is required exactly for the node types that have a capacity', async () => {
  const { db, store } = await start();
  expect(await outcome(db.createCluster({ ...SHOP, NodeType: 'tiered' }))).toMatch(
    /requires DataTiering/,
  );
  expect(await outcome(db.createCluster({ ...SHOP, DataTiering: true }))).toMatch(
    /: tiered, larger$/,
  );
  expect((await db.createCluster(TIERED)).Cluster?.DataTiering).toBe('true');
  expect(await store.get('MemoryCluster', 'default', 'shop')).toMatchObject({
    spec: { storage: { size: '61Gi' } },
  });
  expect((await db.createCluster({ ...SHOP, ClusterName: 'plain' })).Cluster?.DataTiering).toBe(
    'false',
  );
  expect(await outcome(db.updateCluster({ ClusterName: 'plain', NodeType: 'tiered' }))).toMatch(
    /would change DataTiering/,
  );
});

test('a tiered cluster changes only to a tiered node type with at least its capacity', async () => {
  const { db, store } = await start();
  await db.createCluster(TIERED);
  expect(await db.listAllowedNodeTypeUpdates({ ClusterName })).toMatchObject({
    ScaleUpNodeTypes: ['larger'],
    ScaleDownNodeTypes: [],
  });
  expect(await outcome(db.updateCluster({ ClusterName, NodeType: 'small' }))).toMatch(
    /would change DataTiering/,
  );
  await db.updateCluster({ ClusterName, NodeType: 'larger' });
  expect(await store.get('MemoryCluster', 'default', 'shop')).toMatchObject({
    spec: { storage: { size: '121Gi' } },
  });
  expect(await outcome(db.updateCluster({ ClusterName, NodeType: 'tiered' }))).toMatch(
    /cannot shrink/,
  );
});

test('snapshots report DataTiering as it was when they were taken', async () => {
  const { db, store, reconcile } = await start();
  await db.createCluster(TIERED);
  const resources = { requests: {}, limits: {} };
  await reconcile({ effective: { resources, maxmemoryBytes: 2 ** 34, maxResidentBytes: 2 ** 31 } });
  await db.createSnapshot({ ClusterName, SnapshotName: 'manual' });
  const metadata = { name: 'other', namespace: 'default' };
  const other = await store.create({
    apiVersion: API_VERSION,
    kind: 'Snapshot',
    metadata,
    spec: { clusterName: 'shop' },
  });
  store.writeStatus(other, { dataTiering: true, shards: [], conditions: [] });
  const reported = async () =>
    (await db.describeSnapshots({})).Snapshots?.map(({ DataTiering }) => DataTiering);
  expect(await reported()).toEqual(['true', 'true']);
  await reconcile();
  expect(await reported()).toEqual(['true', 'true']);
});
