/** Tests how the MemoryDB operations map to objects, with the JavaScript SDK. */
import type { ServiceInputTypes, ServiceOutputTypes } from '@aws-sdk/client-memorydb';
import type { FinalizeRequestMiddleware, HttpRequest } from '@smithy/types';
import { expect, test } from 'vitest';
import { accountOf } from '#gateway/auth/identity.ts';
import { outcome, SHOP, startGateway } from '#gateway/testing/gateway.ts';

const ClusterName = 'shop';
const APP = {
  UserName: 'App',
  AccessString: 'on  ~* +@ALL',
  AuthenticationMode: { Type: 'password' as const, Passwords: ['0123456789abcdef'] },
};
const WINDOW = '2030-01-01T00:00:00Z';

async function withShop() {
  const gateway = await startGateway();
  await gateway.db.createCluster(SHOP);
  await gateway.reconcile();
  const { db, store } = gateway;
  const describe = async () =>
    (await db.describeClusters({ ShowShardDetails: true })).Clusters?.[0];
  return { ...gateway, describe, stored: () => store.get('MemoryCluster', 'default', 'shop') };
}

function notAccepted(reason: string) {
  return [
    { type: 'Accepted', status: 'False' as const, reason, message: '', lastTransitionTime: WINDOW },
  ];
}

test.each([
  [{ NodeType: 'constructor' }, 'chart value nodeTypes'],
  [{ SecurityGroupIds: ['sg-x'] }, 'chart value securityGroups.sg-x'],
  [{ SnapshotRetentionLimit: 7 }, 'chart value backups'],
  [{ SnapshotArns: ['arn:aws:s3:::bucket/dump.rdb'] }, 'chart value backups.s3'],
  [{ ACLName: '' }, 'ACLNotFoundFault'],
  [{ SubnetGroupName: 'x' }, 'SubnetGroupNotFoundFault'],
  [{ ParameterGroupName: 'x' }, 'ParameterGroupNotFoundFault'],
  [{ SnapshotName: 'x' }, 'SnapshotNotFoundFault'],
  [{ KmsKeyId: 'key' }, 'does not support KmsKeyId'],
  [{ DataTiering: true }, 'DataTiering requires a node type'],
  [{ Engine: 'Valkey', EngineVersion: '6.2' }, 'unknown engine version'],
  [{ NumShards: 0 }, 'numShards'],
  [{ MaintenanceWindow: 'sun:05:00-sun:05:30' }, 'at least one hour'],
  [{ SnapshotWindow: 'night' }, 'snapshotWindow'],
])('CreateCluster refuses %j', async (change, message) => {
  const { db } = await startGateway({ backups: null });
  expect(await outcome(db.createCluster({ ...SHOP, ...change }))).toMatch(
    new RegExp(`^40.*${message}`),
  );
  expect((await db.describeClusters({})).Clusters).toEqual([]);
});

test('as in MemoryDB, a cluster without TLS has no users', async () => {
  const { db } = await startGateway();
  await db.createACL({ ACLName: 'staff' });
  const plain = { ...SHOP, TLSEnabled: false };
  expect(await outcome(db.createCluster({ ...plain, ACLName: 'staff' }))).toMatch(
    /^400.*TLS is disabled/,
  );
  await db.createCluster(plain);
  expect(await outcome(db.updateCluster({ ClusterName: 'shop', ACLName: 'staff' }))).toMatch(
    /^400.*TLS is disabled/,
  );
});

test('a following cluster is available, shows its state in tags, and refuses resharding', async () => {
  const { db, reconcile, describe } = await withShop();
  const source = 'redis:6379';
  await reconcile({ follow: { phase: 'following', epoch: 1, source, findings: [], streams: [] } });
  const { Status, ARN } = (await describe()) ?? {};
  expect(Status).toBe('available');
  expect((await db.listTags({ ResourceArn: ARN })).TagList).toEqual([
    { Key: 'aws:holdfast:follow-phase', Value: 'following' },
    { Key: 'aws:holdfast:follow-source', Value: source },
  ]);
  const resharding = db.updateCluster({ ClusterName, ShardConfiguration: { ShardCount: 3 } });
  expect(await outcome(resharding)).toMatch(/InvalidClusterStateFault.*promote it/);
});

test('an autoscaled cluster refuses a shard count that would have no effect', async () => {
  const { db, reconcile, stored, describe } = await withShop();
  await reconcile({ autoscaling: { targetShards: 4 } });
  expect((await describe())?.NumberOfShards).toBe(4);
  const reshard = (ShardCount: number) =>
    db.updateCluster({ ClusterName, ShardConfiguration: { ShardCount } });
  expect(await outcome(reshard(3))).toMatch(/InvalidClusterStateFault.*maxShards/);
  await reshard(5);
  expect(await stored()).toMatchObject({ spec: { numShards: 5 } });
});

test('a return to the old node type withdraws a volume size that has not taken effect', async () => {
  const { db, reconcile, stored } = await withShop();
  const { spec } = await stored();
  await db.updateCluster({ ClusterName, NodeType: 'large' });
  // The status still reports volumes of 1Gi.
  await reconcile();
  await db.updateCluster({ ClusterName, NodeType: SHOP.NodeType });
  expect((await stored())['spec']).toEqual(spec);
});

test('a new node type starts at once and grows the volume, which never shrinks', async () => {
  const { db, stored, describe } = await withShop();
  expect(await describe()).toMatchObject({ Status: 'available', Shards: [{ NumberOfNodes: 2 }] });
  expect((await db.listAllowedNodeTypeUpdates({ ClusterName })).ScaleUpNodeTypes).toEqual([
    'large',
  ]);
  await db.updateCluster({ ClusterName, NodeType: 'large', ReplicaConfiguration: {} });
  await db.updateCluster({ ClusterName, NodeType: 'small' });
  expect(await stored()).toMatchObject({
    metadata: { annotations: { 'holdfast.dev/apply-now': expect.stringMatching(/^@/) } },
    spec: {
      numReplicasPerShard: 0,
      storage: { size: expect.stringMatching(/^\d\dGi$/), reclaimPolicy: 'Delete' },
    },
  });
  expect((await describe())?.Status).toBe('updating');
  expect(await outcome(db.updateCluster({ ClusterName, EngineVersion: '7.0' }))).toMatch(
    'cannot be lowered',
  );
});

test('a cluster has only the states that Terraform knows, and shows the old values after a refusal', async () => {
  const { db, reconcile, describe } = await withShop();
  await reconcile({ phase: 'unavailable' });
  expect((await describe())?.Status).toBe('updating');
  await reconcile({ phase: 'create-failed', conditions: notAccepted('SnapshotNotReady') });
  expect((await describe())?.Status).toBe('creating');
  await db.updateCluster({ ClusterName, NodeType: 'large', ShardConfiguration: { ShardCount: 2 } });
  await reconcile({ conditions: notAccepted('DataTooLarge') });
  expect(await describe()).toMatchObject({
    Status: 'available',
    NodeType: 'small',
    NumberOfShards: 1,
  });
});

test('an image that waits for the window is a service update', async () => {
  const { db, reconcile, describe, stored } = await withShop();
  await reconcile({
    phase: 'updating',
    pendingUpdates: { image: 'holdfast:2', notBefore: WINDOW, members: [] },
  });
  expect((await describe())?.Status).toBe('available');
  const { ServiceUpdates = [] } = await db.describeServiceUpdates({ Status: ['scheduled'] });
  const ServiceUpdate = { ServiceUpdateNameToApply: ServiceUpdates[0].ServiceUpdateName };
  expect(
    await db.batchUpdateCluster({ ClusterNames: ['shop', 'gone'], ServiceUpdate }),
  ).toMatchObject({
    ProcessedClusters: [{ Name: 'shop' }],
    UnprocessedClusters: [{ ErrorType: 'ClusterNotFoundFault' }],
  });
  expect((await stored()).metadata.annotations).toHaveProperty(['holdfast.dev/apply-now']);
});

test('a failover does not replace one that has not run', async () => {
  const { db, describe } = await withShop();
  const failover = (ShardName: string) => outcome(db.failoverShard({ ClusterName, ShardName }));
  expect(await failover('0002')).toMatch('ShardNotFoundFault');
  expect(await failover('0001')).toBe('ok');
  expect(await failover('0001')).toMatch('in progress');
  expect((await describe())?.Status).toBe('updating');
});

test.each([
  [{ annotations: { 'holdfast.dev/managed-by': null } }, 'not created through the AWS API'],
  [{ labels: { 'kustomize.toolkit.fluxcd.io/name': 'apps' } }, 'managed by Flux'],
])('a cluster with %j is read-only', async (metadata, message) => {
  const { db, store, describe } = await withShop();
  await store.merge('MemoryCluster', 'default', 'shop', { metadata });
  const results = [
    db.tagResource({ ResourceArn: (await describe())?.ARN, Tags: [] }),
    db.updateCluster({ ClusterName }),
    db.failoverShard({ ClusterName, ShardName: '0001' }),
    db.deleteCluster({ ClusterName }),
  ].map(outcome);
  expect(await Promise.all(results)).toEqual(Array(4).fill(expect.stringContaining(message)));
});

test("tags keep any text, and another namespace's ARN is denied", async () => {
  const { db, describe } = await withShop();
  const ResourceArn = (await describe())?.ARN ?? '';
  const Tags = ['Cost Center', '__proto__', 'old'].map((Key) => ({ Key, Value: '"é"' }));
  await db.tagResource({ ResourceArn, Tags });
  await db.untagResource({ ResourceArn, TagKeys: ['old'] });
  expect((await db.listTags({ ResourceArn })).TagList).toEqual(Tags.slice(0, 2));
  const foreign = ResourceArn.replace(accountOf('default'), accountOf('other'));
  expect(await outcome(db.listTags({ ResourceArn: foreign }))).toMatch('403 AccessDeniedException');
});

test('a retry of CreateUser completes the user, and another call gets AlreadyExists', async () => {
  const { db, store } = await startGateway();
  let invocationId = 'first';
  const setId: FinalizeRequestMiddleware<ServiceInputTypes, ServiceOutputTypes> =
    (next) => (call) => {
      (call.request as HttpRequest).headers['amz-sdk-invocation-id'] = invocationId;
      return next(call);
    };
  db.middlewareStack.addRelativeTo(setId, {
    relation: 'before',
    toMiddleware: 'httpSigningMiddleware',
  });
  expect((await db.createUser(APP)).User).toMatchObject({
    Name: 'app',
    AccessString: APP.AccessString,
  });
  const [{ metadata, data }] = (await store.list('Secret', 'default')).items;
  await store.delete('Secret', 'default', metadata.name);
  await db.createUser(APP);
  expect(await store.get('Secret', 'default', metadata.name)).toMatchObject({ data });
  invocationId = 'second';
  expect(await outcome(db.createUser(APP))).toMatch('UserAlreadyExistsFault');
});

test('DeleteUser removes the user from its ACLs, and resources in use cannot be deleted', async () => {
  const { db } = await startGateway();
  const names = { ACLName: 'team', SubnetGroupName: 'zones', ParameterGroupName: 'tuning' };
  await db.createUser(APP);
  await db.createACL({ ...names, UserNames: ['app', 'default'] });
  expect(await outcome(db.createSubnetGroup({ ...names, SubnetIds: ['subnet-b'] }))).toMatch(
    'chart value subnets',
  );
  await db.createSubnetGroup({ ...names, SubnetIds: ['subnet-a'] });
  await db.createParameterGroup({ ...names, Family: 'memorydb_redis7' });
  await db.createCluster({ ...SHOP, ...names });
  expect(await outcome(db.updateACL({ ...names, UserNamesToRemove: ['ap'] }))).toMatch(
    'UserNotFoundFault',
  );
  await db.deleteUser(APP);
  expect((await db.describeACLs(names)).ACLs).toMatchObject([{ UserNames: ['default'] }]);
  expect(await outcome(db.deleteACL(names))).toMatch('InvalidACLStateFault');
  expect(await outcome(db.deleteSubnetGroup(names))).toMatch('SubnetGroupInUseFault');
  expect(await outcome(db.deleteParameterGroup(names))).toMatch('InvalidParameterGroupStateFault');
  expect(await outcome(db.deleteUser({ UserName: 'default' }))).toMatch('built in');
});

test('parameters are checked, paged and reset', async () => {
  const { db } = await startGateway();
  const group = { ParameterGroupName: 'tuning' };
  await db.createParameterGroup({ ...group, Family: 'memorydb_redis7' });
  const set = (ParameterName: string, ParameterValue: string) =>
    outcome(
      db.updateParameterGroup({
        ...group,
        ParameterNameValues: [{ ParameterName, ParameterValue }],
      }),
    );
  expect(await set('timeout', 'soon')).toMatch('InvalidParameterValueException');
  expect(await set('search-enabled', 'yes')).toMatch('no parameter search-enabled');
  expect(await set('acllog-max-len', '7')).toBe('ok');
  const first = await db.describeParameters({ ...group, MaxResults: 1 });
  expect(first.Parameters).toMatchObject([{ Name: 'acllog-max-len', Value: '7' }]);
  const { Parameters: defaults } = await db.describeParameters({
    ParameterGroupName: 'default.memorydb-redis7',
  });
  expect(
    (await db.describeParameters({ ...group, NextToken: first.NextToken })).Parameters,
  ).toEqual(defaults?.slice(1));
  await db.resetParameterGroup({ ...group, AllParameters: true });
  expect((await db.describeParameters(group)).Parameters).toEqual(defaults);
});

test('a running backup protects its cluster, and a running restore protects its snapshot', async () => {
  const { db, store } = await withShop();
  const SnapshotName = 'backup';
  await db.createSnapshot({ ClusterName, SnapshotName });
  await db.createCluster({ ...SHOP, ClusterName: 'restored', SnapshotName });
  expect(await outcome(db.deleteCluster({ ClusterName }))).toMatch('is being backed up');
  store.writeStatus(await store.get('Snapshot', 'default', SnapshotName), { phase: 'available' });
  expect(await outcome(db.deleteSnapshot({ SnapshotName }))).toMatch('to create restored');
  expect(await outcome(db.deleteCluster({ ClusterName, FinalSnapshotName: SnapshotName }))).toMatch(
    'AlreadyExists',
  );
  expect((await db.deleteCluster({ ClusterName })).Cluster?.Status).toBe('deleting');
});

test('the final snapshot of a cluster from a manifest is read-only, and a failed cluster gets no snapshot', async () => {
  const { db, store, reconcile } = await withShop();
  const metadata = { name: 'last', namespace: 'default' };
  const final = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'Snapshot',
    metadata,
    spec: { clusterName: 'old' },
  };
  store.writeStatus(await store.create(final), { phase: 'available', source: 'final' });
  expect(await outcome(db.deleteSnapshot({ SnapshotName: 'last' }))).toMatch('read-only');
  await reconcile({ phase: 'create-failed' });
  expect(await outcome(db.createSnapshot({ ClusterName, SnapshotName: 'new' }))).toMatch(
    'failed to start',
  );
});

test('a deletion waits for its final snapshot even if the operator has not seen the request', async () => {
  const { db, store, stored } = await withShop();
  await store.merge('MemoryCluster', 'default', 'shop', {
    metadata: { finalizers: ['example.com/other'] },
  });
  await db.deleteCluster({ ClusterName, FinalSnapshotName: 'last' });
  expect(await stored()).toMatchObject({
    metadata: { finalizers: ['example.com/other', 'holdfast.dev/final-snapshot'] },
    spec: { finalSnapshotName: 'last' },
  });
});

test('DescribeEvents filters by source', async () => {
  const { db, store, stored, clock } = await withShop();
  store.recordEvent(await stored(), { type: 'Normal', reason: 'Failover', note: 'new primary' });
  clock.nowMs = Date.now() + 1000;
  expect((await db.describeEvents({ SourceName: 'shop' })).Events).toMatchObject([
    { Message: 'new primary' },
  ]);
  expect((await db.describeEvents({ SourceType: 'user' })).Events).toEqual([]);
});

test('DescribeEngineVersions lists 7.4 and 8.0, and CreateCluster accepts them', async () => {
  const { db } = await startGateway({ backups: null });
  const versions = async (DefaultOnly: boolean): Promise<unknown> => {
    const { EngineVersions } = await db.describeEngineVersions({ Engine: 'redis', DefaultOnly });
    return EngineVersions?.map(({ EngineVersion }) => EngineVersion);
  };
  expect(await versions(false)).toEqual(['6.2', '7.0', '7.1', '7.2', '7.3', '7.4', '8.0']);
  expect(await versions(true)).toEqual(['7.2']);
  const { Cluster } = await db.createCluster({ ...SHOP, EngineVersion: '8.0' });
  expect(Cluster?.EngineVersion).toBe('8.0');
});
