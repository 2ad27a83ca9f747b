import { expect, test } from 'vitest';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { accept } from '#operator/controllers/memorycluster/accept.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  created,
  plannedChanges,
  serving,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const NOW = '2026-01-04T06:00:00.000Z';

function withSpec(observed: Observed, change: Partial<MemoryClusterSpec>): Observed {
  const object = { ...observed.object, spec: { numShards: 1, ...change } };
  return { ...observed, object, cluster: parseManifest('MemoryCluster', object) };
}

/** Returns a serving cluster whose members report no engine version, under an operator with this image. */
function released(operatorImage: string): Observed {
  const base = serving();
  const members = new Map(
    Array.from(base.members, ([name, member]) => {
      if (member.status === null) return [name, member];
      const { newestEngineVersion: _, ...status } = member.status;
      return [name, { ...member, status }];
    }),
  );
  return { ...base, members, operator: { ...base.operator, image: operatorImage } };
}

function outcome(observed: Observed, change: Partial<MemoryClusterSpec>): string {
  const { cluster } = withSpec(observed, change);
  if (!cluster.ok) throw new Error('the spec is invalid');
  const { spec, refusals } = accept(observed, cluster.value.spec);
  return [spec.engineVersion, ...refusals.map(({ reason }) => reason)].join(' ');
}

test.each([
  ['holdfast:2', { engineVersion: '7.3' }, '7.3'],
  ['holdfast:2', { engineVersion: '7.4' }, '7.2 ImageTooOld'],
  ['holdfast:2', { engineVersion: '8.0', image: 'holdfast:1' }, '7.2 ImageTooOld'],
  ['holdfast:2', { engineVersion: '8.0', image: 'holdfast:2' }, '8.0'],
  ['holdfast:2', { engineVersion: '8.0', image: 'unknown:1' }, '7.2 ImageTooOld'],
  ['holdfast:1', { engineVersion: '8.0' }, '7.2 ImageTooOld'],
  ['holdfast:2', { engineVersion: '7.0' }, '7.2 DowngradeRefused'],
] as const)('released members under the operator %s: %j gives %s', (image, change, expected) => {
  expect(outcome(released(image), change)).toBe(expected);
  expect(outcome({ ...released(image), previous: undefined }, change)).toBe(expected);
});

test('a refused engine version restarts no member, and the condition names the image', () => {
  const result = plan(
    withSpec(released('holdfast:2'), { engineVersion: '8.0', autoMinorVersionUpgrade: false }),
    NOW,
  );
  expect(plannedChanges(result)).toEqual([]);
  expect(result.status).toMatchObject({ phase: 'available', effective: { engineVersion: '7.2' } });
  expect(result.status.conditions.find(({ type }) => type === 'Accepted')).toMatchObject({
    reason: 'ImageTooOld',
    message: expect.stringContaining('the image holdfast:1 supports at most 7.3, not 8.0'),
  });
});

test('the version applies with the upgrade of the members', () => {
  const observed = withSpec(released('holdfast:2'), {
    engineVersion: '8.0',
    maintenanceWindow: 'sun:05:30-sun:06:30',
  });
  const { status } = plan(observed, NOW);
  expect(status.effective).toMatchObject({ image: 'holdfast:2', engineVersion: '7.2' });
  expect(plan({ ...observed, previous: status }, NOW).status.effective?.engineVersion).toBe('8.0');
});

test('another image is accepted once its members report the version', () => {
  const base = serving({ spec: { image: 'mine:2' } });
  expect(outcome(base, { engineVersion: '8.0', image: 'mine:2' })).toBe('8.0');
});

test('a new cluster starts with the version, which can be lowered until a shard is formed', () => {
  const change = { engineVersion: '8.0', image: 'unknown:1' } as const;
  expect(outcome(created(), change)).toBe('8.0');
  const formed = serving({ spec: change });
  const lower = { ...change, engineVersion: '7.3' } as const;
  expect(outcome(formed, lower)).toBe('8.0 DowngradeRefused');
  expect(outcome({ ...formed, records: new Map(), previous: undefined }, lower)).toBe('7.3');
});
