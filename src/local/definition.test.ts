/** Tests how a cluster in a manifest uses its groups. */
import { expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { type ClusterDefinition, defineClusters } from './definition.ts';
import { parseManifests } from './manifest/manifest.ts';

function define(spec: object, parameters: object): ClusterDefinition {
  const head = { apiVersion: API_VERSION, metadata: { name: 'shop' } };
  const items = [
    { ...head, kind: 'MemoryCluster', spec },
    { ...head, kind: 'ParameterGroup', spec: { parameters } },
    { ...head, kind: 'SubnetGroup', spec: { subnetIds: ['subnet-1'] } },
  ];
  return defineClusters(parseManifests('test', JSON.stringify({ kind: 'List', items })))[0];
}

test('the parameters of a cluster override those of its group', () => {
  const own = { parameterGroupName: 'shop', subnetGroupName: 'shop', parameters: { timeout: 30 } };
  expect(define(own, { timeout: 60, 'slowlog-max-len': 3, unknown: 4 })).toMatchObject({
    spec: { parameters: { timeout: '30', 'slowlog-max-len': '3' } },
    inactive: ['subnetGroupName'],
  });
});

test('a missing group is reported as ignored, and an invalid value is an error', () => {
  expect(define({ parameterGroupName: 'other' }, {}).inactive).toEqual(['parameterGroupName']);
  expect(() => define({}, { timeout: 'soon' })).toThrow('ParameterGroup/shop: spec.parameters');
});
