import { expect, test } from 'vitest';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { accept } from '#operator/controllers/memorycluster/accept.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { created, serving } from '#operator/controllers/memorycluster/testing/observations.ts';

function withSpec(observed: Observed, change: Partial<MemoryClusterSpec>): Observed {
  const object = { ...observed.object, spec: { numShards: 1, ...change } };
  return { ...observed, object, cluster: parseManifest('MemoryCluster', object) };
}

function outcome(observed: Observed, change: Partial<MemoryClusterSpec>): string {
  const { cluster } = withSpec(observed, change);
  if (!cluster.ok) throw new Error('the spec is invalid');
  const { spec, refusals } = accept(observed, cluster.value.spec);
  return [spec.engineVersion, ...refusals.map(({ reason }) => reason)].join(' ');
}

test.each([
  ['8.0', '8.0'],
  ['7.0', '7.2 DowngradeRefused'],
] as const)(
  'a change from 7.2 to %s gives %s, also without a status',
  (engineVersion, expected) => {
    expect(outcome(serving(), { engineVersion })).toBe(expected);
    expect(outcome({ ...serving(), previous: undefined }, { engineVersion })).toBe(expected);
  },
);

test('a new cluster starts with any version', () => {
  expect(outcome(created(), { engineVersion: '7.0' })).toBe('7.0');
});
