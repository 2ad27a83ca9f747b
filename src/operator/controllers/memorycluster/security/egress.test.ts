import { expect, test } from 'vitest';
import type { KubeObject } from '#kube/object.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { NOW, serving } from '#operator/controllers/memorycluster/testing/observations.ts';
import { isEgressRestricted, policyScope } from './egress.ts';

const PODS = ['data', 'log'].map((kind): KubeObject => {
  const labels = { 'holdfast.dev/cluster': 'shop', kind };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name: kind, labels } };
});

function policy(podSelector: object, policyTypes = ['Ingress', 'Egress']): KubeObject {
  const spec = { podSelector, policyTypes };
  return policyScope({ apiVersion: 'v1', kind: 'NetworkPolicy', metadata: { name: 'a' }, spec });
}

function requiring(key: string, operator: string, ...values: string[]): KubeObject {
  return policy({ matchExpressions: [{ key, operator, values }] });
}

test.each([
  ['no policy', [], false],
  ['default-deny', [policy({})], true],
  ['default-deny for ingress', [policy({}, ['Ingress'])], false],
  ['a policy for other pods', [policy({ matchLabels: { app: 'web' } })], false],
  ['a policy for the cluster', [policy({ matchLabels: { 'holdfast.dev/cluster': 'shop' } })], true],
  ['a policy for some members', [requiring('kind', 'In', 'data')], false],
  ['a policy for each', [requiring('kind', 'In', 'data'), requiring('kind', 'In', 'log')], true],
  ['an exception for other pods', [requiring('app', 'NotIn', 'web')], true],
  ['an exception for members', [requiring('holdfast.dev/cluster', 'DoesNotExist')], false],
  ['a policy for all members', [requiring('holdfast.dev/cluster', 'Exists')], true],
])('egress with %s', (_name, policies, expected) => {
  expect(isEgressRestricted(policies, 'shop', PODS)).toBe(expected);
});

test('default-deny is detected before any pod exists', () => {
  expect(isEgressRestricted([policy({})], 'shop', [])).toBe(true);
  expect(isEgressRestricted([], 'shop', [])).toBe(false);
});

function plannedPolicy(access: object, isRestricted: boolean): unknown {
  const observed = { ...serving({ spec: { access } }), isEgressRestricted: isRestricted };
  return plan(observed, NOW).actions.flatMap((action) =>
    action.type === 'apply' && action.manifest.kind === 'NetworkPolicy'
      ? [action.manifest['spec']]
      : [],
  )[0];
}

test('the members get egress rules only if their egress is restricted, unless the spec decides', () => {
  const members = [{ podSelector: { matchLabels: { 'holdfast.dev/cluster': 'shop' } } }];
  const withRules = {
    policyTypes: ['Ingress', 'Egress'],
    egress: [
      { ports: [{ port: 16379 }, { port: 16380 }, { port: 6379 }], to: members },
      { ports: expect.arrayContaining([{ port: 53, protocol: 'UDP' }]) as unknown },
    ],
  };
  expect(plannedPolicy({}, true)).toMatchObject(withRules);
  expect(plannedPolicy({ egressRules: 'Always' }, false)).toMatchObject(withRules);
  expect(plannedPolicy({}, false)).toMatchObject({ policyTypes: ['Ingress'] });
  expect(plannedPolicy({ egressRules: 'Never' }, true)).toMatchObject({ policyTypes: ['Ingress'] });
});
