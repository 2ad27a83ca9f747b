/** Tests which changes of a running cluster restart its members, and how they are named. */
import { expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { type ClusterDefinition, defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { differences, needsRestart, withLiveChanges } from './changes.ts';

function shop(spec: object): ClusterDefinition {
  const apiVersion = API_VERSION;
  const items = [
    { apiVersion, kind: 'MemoryCluster', metadata: { name: 'shop' }, spec },
    { apiVersion, kind: 'ACL', metadata: { name: 'staff' }, spec: { userNames: ['default'] } },
  ];
  return defineClusters(parseManifests('test', JSON.stringify({ kind: 'List', items })))[0];
}

test.for([
  ['numShards', false, { numShards: 2 }],
  ['numReplicasPerShard', false, { numReplicasPerShard: 2 }],
  ['transactionLog.copies', false, { transactionLog: { copies: 5 } }],
  ['storage.reclaimPolicy', false, { storage: { reclaimPolicy: 'Delete' } }],
  ['parameters.timeout', false, { parameters: { timeout: '60' } }],
  [
    'pointInTimeRecovery, the archive location',
    false,
    { pointInTimeRecovery: { retentionDays: 1 } },
  ],
  ['changeCaptures', false, { changeCaptures: [{ name: 'orders' }] }],
  ['aclName, users', false, { aclName: 'staff' }],
  ['durability', true, { durability: 'async' }],
  ['clusterMode', true, { clusterMode: false }],
  ['tls.clientAuth', true, { tls: { clientAuth: 'Required' } }],
  ['resources.limits.memory', true, { resources: { limits: { memory: '320Mi' } } }],
  ['maxConnections', true, { maxConnections: 500 }],
  ['electionTimeoutMs', true, { electionTimeoutMs: 1000 }],
  ['maxStallMs', true, { maxStallMs: 9000 }],
  ['ioPath', true, { ioPath: 'portable' }],
] as const)('a change of %s needs a restart: %s', ([fields, restarts, spec]) => {
  expect(differences(shop({}), shop(spec)).join(', ')).toBe(fields);
  expect(needsRestart(shop({}), shop(spec))).toBe(restarts);
  expect(withLiveChanges(shop({}), shop(spec))).toEqual(shop(restarts ? {} : spec));
});

test('a standalone cluster gets no more shards until it restarts', () => {
  const standalone = shop({ clusterMode: false });
  expect(withLiveChanges(standalone, shop({ numShards: 2 }))).toEqual(standalone);
});

test('a policy waits for the shards that a standalone cluster gets at its restart', () => {
  const standalone = shop({ clusterMode: false });
  const wanted = shop({ numShards: 2, parameters: { 'maxmemory-policy': 'allkeys-lru' } });
  expect(withLiveChanges(standalone, wanted)).toEqual(standalone);
});

test('a policy waits for a restart exactly if it can evict additional keys', () => {
  const byScope = [
    [undefined, 'noeviction'],
    ['volatile-lru', 'volatile-ttl'],
    ['allkeys-lru', 'allkeys-random'],
  ];
  const policies = byScope.flatMap((names, scope) =>
    names.map((name) => ({
      scope,
      parameters: name === undefined ? {} : { 'maxmemory-policy': name },
    })),
  );
  const sized = (memory: string, parameters: object) =>
    shop({ resources: { limits: { memory } }, parameters });
  for (const from of policies) {
    for (const to of policies) {
      const live = ['400Mi', '512Mi', '1Gi'].map(
        (memory) =>
          withLiveChanges(sized('512Mi', from.parameters), sized(memory, to.parameters)).spec
            .parameters,
      );
      const kept = to.scope > from.scope ? from : to;
      expect(live).toEqual([kept, to, kept].map((one) => one.parameters));
    }
  }
});
