import { expect, test } from 'vitest';
import { parseSecurityGroups } from '#api/network-tables.ts';
import { fieldAt, listAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  created,
  NOW,
  reasonOf,
  summarizeActions,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  PRIMARY,
  REPLICA,
  SimulatedCluster,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';

const TUNED = {
  problem: null,
  generation: 3,
  parameters: { 'slowlog-max-len': '7', timeout: '60' },
  inactive: [],
};
const INVALID = {
  ...TUNED,
  generation: 4,
  parameters: {},
  problem: { reason: 'ParameterInvalid', message: 'bad' },
} as const;
const [WEB, JOBS] = ['web', 'jobs'].map((app) => ({ podSelector: { matchLabels: { app } } }));

/** Reconciles with these groups, and lets the members apply the resulting settings. */
function sync(cluster: SimulatedCluster, groups: Partial<Observed['groups']>) {
  cluster.observed = {
    ...cluster.observed,
    groups: { parameters: null, subnets: null, ...groups },
  };
  const first = cluster.reconcile();
  const settings = first.actions.find((action) => action.type === 'store-settings')?.settings;
  if (settings !== undefined) {
    cluster.observed = { ...cluster.observed, settings };
    for (const name of [PRIMARY, REPLICA])
      cluster.setStatus(name, { settingsRevision: settings.revision });
  }
  return {
    before: first.status,
    status: cluster.reconcile().status,
    parameters: cluster.observed.settings?.parameters,
  };
}

function allowedClients(
  cluster: SimulatedCluster,
  table: object = { web: [WEB], empty: [] },
): unknown {
  const securityGroups = parseSecurityGroups(JSON.stringify(table));
  cluster.observed = {
    ...cluster.observed,
    operator: { ...cluster.observed.operator, securityGroups },
  };
  cluster.settle();
  const [rule] = listAt(cluster.observed.live.get('NetworkPolicy/shop'), 'spec', 'ingress');
  return fieldAt(listAt(rule, 'ports')[0], 'port') === 6379
    ? (fieldAt(rule, 'from') ?? 'all')
    : 'none';
}

test('spec.parameters overrides the group, whose generation is reported once it is applied', () => {
  const cluster = new SimulatedCluster().write({
    parameterGroupName: 'tuned',
    parameters: { timeout: '90' },
  });
  const { before, status, parameters } = sync(cluster, { parameters: TUNED });
  expect(parameters).toEqual({ 'slowlog-max-len': '7', timeout: '90' });
  expect(before.parameterGroup).toBeUndefined();
  expect(status.parameterGroup).toEqual({ name: 'tuned', generation: 3 });
  expect(sync(cluster.write({}), {}).parameters).toEqual({});
  expect(cluster.disruptions).toEqual([]);
});

test.each([
  ['ParameterGroupNotFound', 'missing'],
  ['ParameterGroupInvalid', INVALID],
] as const)('with %s, the parameters stay and users are still revoked', (reason, group) => {
  const cluster = new SimulatedCluster({ parameterGroupName: 'tuned' });
  sync(cluster, { parameters: TUNED });
  cluster.observed = { ...cluster.observed, acl: { state: 'found', name: 'apps', users: [] } };
  const { status, parameters } = sync(cluster, { parameters: group });
  expect(parameters).toEqual(TUNED.parameters);
  expect(reasonOf(status, 'ParameterGroupSynced')).toBe(reason);
  expect(cluster.observed.settings?.users).toMatchObject([{ on: false }]);
});

test('a new cluster waits for its SubnetGroup and security groups, but not for its ParameterGroup', () => {
  const statusOf = (spec: object, groups: Partial<Observed['groups']>) =>
    plan({ ...created({ spec }), groups: { parameters: null, subnets: null, ...groups } }, NOW)
      .status;
  expect(statusOf({ parameterGroupName: 'any' }, { parameters: 'missing' })).toMatchObject({
    phase: 'creating',
    inactiveFields: ['parameterGroupName'],
  });
  expect(statusOf({ subnetGroupName: 'any' }, { subnets: 'missing' }).phase).toBe('create-failed');
  const refused = statusOf({ securityGroupIds: ['constructor'] }, {});
  expect(refused.phase).toBe('create-failed');
  expect(refused.conditions[0].message).toContain('chart value securityGroups');
});

test('new members use the zones of the SubnetGroup, even after it is deleted', () => {
  const cluster = new SimulatedCluster({ subnetGroupName: 'east' });
  const zones = ['zone-a', 'zone-b', 'zone-c', 'zone-d'];
  expect(
    sync(cluster, { subnets: { problem: null, subnets: [], zones } }).status.inactiveFields,
  ).toEqual([]);
  expect(reasonOf(sync(cluster, { subnets: 'missing' }).status, 'Accepted')).toBe(
    'SubnetGroupNotFound',
  );
  expect(summarizeActions(cluster.write({ numReplicasPerShard: 3 }).reconcile())).toContain(
    'apply StatefulSet shop-0001-004',
  );
  expect(JSON.stringify([...cluster.observed.live.values()])).toContain('zone-d');
});

test('security groups add to access.from, and an empty one allows no client', () => {
  const cluster = new SimulatedCluster({ aclName: 'apps' });
  expect(
    allowedClients(cluster.write({ securityGroupIds: ['web'], access: { from: [JOBS] } })),
  ).toEqual([JOBS, WEB]);
  expect(allowedClients(cluster.write({ securityGroupIds: ['empty'] }))).toBe('none');
});

test.each([
  [{}, [{ podSelector: {} }]],
  [{ access: { from: [] } }, 'none'],
  [{ access: { from: [JOBS] } }, [JOBS]],
  [{ securityGroupIds: ['web'] }, [WEB]],
])('an unknown security group that replaces %j changes no access', (spec, expected) => {
  const cluster = new SimulatedCluster({ aclName: 'apps' });
  expect(allowedClients(cluster.write(spec))).toEqual(expected);
  expect(allowedClients(cluster.write({ securityGroupIds: ['typo'] }))).toEqual(expected);
});

test('a security group that is removed from the chart allows no client', () => {
  const cluster = new SimulatedCluster({ aclName: 'apps' }).write({ securityGroupIds: ['web'] });
  expect(allowedClients(cluster)).toEqual([WEB]);
  expect(allowedClients(cluster, {})).toBe('none');
});
