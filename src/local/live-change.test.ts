/** Tests which manifest changes a running cluster applies, and how it reports them. */
import { expect, test } from 'vitest';
import { type ClusterDefinition, defineClusters } from './definition.ts';
import { liveChange } from './live-change.ts';
import { parseManifests } from './manifest/manifest.ts';

function shop(spec: object): ClusterDefinition {
  const apiVersion = 'holdfast.dev/v1alpha1';
  const items = [
    { apiVersion, kind: 'MemoryCluster', metadata: { name: 'shop' }, spec },
    { apiVersion, kind: 'ACL', metadata: { name: 'staff' }, spec: { userNames: ['default'] } },
  ];
  return defineClusters(parseManifests('test', JSON.stringify({ kind: 'List', items })))[0];
}

test.for([
  ['numShards', { numShards: 2 }],
  ['numReplicasPerShard', { numReplicasPerShard: 2 }],
  ['transactionLog.copies', { transactionLog: { copies: 5 } }],
  ['storage.reclaimPolicy', { storage: { reclaimPolicy: 'Delete' } }],
  ['parameters.timeout', { parameters: { timeout: '60' } }],
  ['pointInTimeRecovery, the archive location', { pointInTimeRecovery: { retentionDays: 1 } }],
  ['aclName, users', { aclName: 'staff' }],
] as const)('%s is applied, while changes that need a restart are not', ([fields, spec]) => {
  expect(liveChange(shop({}), shop({ ...spec, durability: 'async' }))).toEqual({
    definition: shop(spec),
    lines: [`applying changes to: ${fields}`, 'restart required for: durability'],
  });
});

test('a standalone cluster gets no more shards until it restarts', () => {
  const standalone = shop({ clusterMode: false });
  const { definition, lines } = liveChange(standalone, shop({ numShards: 2 }));
  expect(definition).toEqual(standalone);
  expect(lines.join()).toMatch(/^restart required for: .*numShards/);
});

test('a manifest that has lost its aclName is ignored and does not open the cluster', () => {
  const closed = shop({ aclName: 'staff', numShards: 3 });
  const { definition, lines } = liveChange(closed, shop({}));
  expect(definition).toBe(closed);
  expect(lines.join()).toContain(
    'removing the ACL staff opens the cluster to all clients and requires a restart',
  );
});
