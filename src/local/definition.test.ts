/** Tests how a cluster in a manifest uses its groups and data tiering. */
import { expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { type ClusterDefinition, defineClusters, desiredOf } from './definition.ts';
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

test('a capacity that needs more memory is an error that names the memory limit', () => {
  expect(() => define({ dataTiering: { capacity: '20Gi' } }, {})).toThrow(
    'for a capacity of 20Gi, set resources.limits.memory to at least 3248Mi',
  );
});

test.each([
  ['ChangeNotSupported', undefined, '4Gi'],
  ['ShrinkRefused', { capacity: '10Gi' }, '4Gi'],
  ['DataTooLarge', { capacity: '20Gi' }, '1Gi'],
])(
  'a rejected change of data tiering (%s) keeps the applied sizes',
  (reason, dataTiering, memory) => {
    const resources = { requests: {}, limits: { memory: '4Gi' } };
    const effective = { resources, maxmemoryBytes: 20 * 2 ** 30, maxResidentBytes: 2620 * 2 ** 20 };
    const spec = { dataTiering, resources: { limits: { memory } } };
    const written = {
      apiVersion: API_VERSION,
      kind: 'MemoryCluster',
      metadata: { name: 'shop' },
      spec,
    };
    const manifests = parseManifests('test', JSON.stringify(written));
    const [cluster] = manifests.clusters.values();
    const status = { effective } as NonNullable<typeof cluster.status>;
    expect(desiredOf(manifests, { ...cluster, status }, null, null)).toMatchObject({
      definition: { spec: { dataTiering: { capacity: '20Gi' }, resources } },
      refusals: [{ reason }],
    });
  },
);
