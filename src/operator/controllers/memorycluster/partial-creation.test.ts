/**
 * The operator creates StatefulSets before it first writes the status, and its cache receives them in any order. No
 * subset of them may change what a new cluster becomes.
 */
import { expect, test } from 'vitest';
import { accept } from './accept.ts';
import type { Observed } from './observed.ts';
import { created, running } from './testing/observations.ts';

const SPECS = [
  {},
  { dataTiering: { capacity: '1Gi' } },
  { dataTiering: { capacity: '100Gi' }, resources: { limits: { memory: '26Gi' } }, numShards: 2 },
  { engineVersion: '8.0', clusterMode: false, tlsEnabled: false },
  { resources: { limits: { memory: '4Gi' } }, numReplicasPerShard: 0, image: 'holdfast:2' },
];

function accepted(observed: Observed) {
  if (!observed.cluster.ok) throw new Error('the spec is invalid');
  const { spec, image, resources, zoneSpread, refusals } = accept(
    observed,
    observed.cluster.value.spec,
  );
  return { spec, image, resources, zoneSpread, refusals };
}

test.each(SPECS)('a new cluster keeps %j, whichever of its StatefulSets are visible', (spec) => {
  const fresh = created({ spec });
  const expected = accepted(fresh);
  expect(expected.refusals).toEqual([]);
  const sets = [...running({ spec }).live].filter(([, { kind }]) => kind === 'StatefulSet');
  expect(sets.length).toBeGreaterThanOrEqual(3);
  for (let subset = 1; subset < 2 ** sets.length; subset++) {
    const live = new Map(sets.filter((_, at) => (subset >> at) % 2 === 1));
    const visible = [...live.keys()];
    expect({ visible, ...accepted({ ...fresh, live }) }).toEqual({ visible, ...expected });
  }
});
