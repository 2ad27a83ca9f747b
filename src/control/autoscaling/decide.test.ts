import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { type AutoscalingInputs, decideAutoscaling, requestedShards } from './decide.ts';

const at = (seconds: number) => new Date(Date.UTC(2027, 0, 1, 0, 0, seconds)).toISOString();

function decide(percentages: number[], seconds = 0, more: Partial<AutoscalingInputs> = {}) {
  const inputs = {
    maxShards: 8,
    stored: undefined,
    previousLimit: null,
    currentShards: percentages.length,
    primaries: percentages.map((used, i) => ({
      shard: `000${i + 1}`,
      memoryBytes: used * 1000,
      maxmemoryBytes: 100_000,
    })),
    evictsAllKeys: false,
    isResharding: false,
    wasResharding: false,
    blocker: '',
  };
  return decideAutoscaling({ ...inputs, ...more }, at(seconds));
}

test('a usage above 70% adds shards after five minutes, and a usage above 85% at once', () => {
  const stored = decide([85, 85]).status;
  expect(stored).toEqual({ targetShards: 2, highUsageSince: at(0) });
  expect(decide([71, 70], 299, { stored }).status).toEqual(stored);
  expect(decide([71, 70], 300, { stored }).status).toEqual({ targetShards: 3 });
  expect(decide([70, 70], 300, { stored }).status).toEqual({ targetShards: 2 });
  expect(decide([86, 86]).events).toMatchObject([
    { note: 'scaling from 2 to 3 shards, because 86% of their memory is used' },
  ]);
});

test('no step starts within ten minutes after a resharding', () => {
  const stored = decide([90, 90], 0, { wasResharding: true }).status;
  expect(decide([90, 90], 599, { stored })).toMatchObject({
    status: { targetShards: 2 },
    limit: { reason: 'ScalingDeferred', message: expect.stringContaining(at(600)) },
  });
  expect(decide([90, 90], 600, { stored }).status?.targetShards).toBe(3);
});

test('a failover keeps the time of high usage and the reported limit', () => {
  const before = decide([80, 80], 0, { maxShards: 2 });
  expect(before.limit?.reason).toBe('MaxShardsReached');
  const { status: stored, limit: previousLimit } = before;
  expect(decide([80, 80], 900, { primaries: null, stored, previousLimit })).toEqual(before);
});

test('one nearly full shard is reported, and adds no shard', () => {
  expect(decide([10, 90]).limit).toBeNull();
  expect(decide([10, 99])).toMatchObject({
    status: { targetShards: 2 },
    limit: { reason: 'UnevenShards', message: expect.stringContaining('shard 0002 ') },
  });
});

test('the target never falls or more than doubles, and rises only if nothing prevents a step', async () => {
  const rarely = fc.nat(4).map((number) => number === 0);
  const cases = fc.record({
    used: fc.array(fc.nat(400), { minLength: 2, maxLength: 9 }),
    maxShards: fc.integer({ min: 2, max: 30 }),
    stored: fc.constantFrom(
      undefined,
      { targetShards: 2 },
      { targetShards: 2, highUsageSince: at(0) },
    ),
    evictsAllKeys: rarely,
    isResharding: rarely,
    wasResharding: rarely,
    blocker: rarely.map((is) => (is ? 'the cluster is paused' : '')),
  });
  await fc.assert(
    fc.property(cases, ({ used, ...more }) => {
      const { status, events } = decide(used, 400, more);
      const kept = Math.min(used.length, more.maxShards);
      const isHeld =
        more.evictsAllKeys || more.isResharding || more.wasResharding || more.blocker !== '';
      const target = status?.targetShards ?? 0;
      expect(target).toBeGreaterThanOrEqual(kept);
      expect(target).toBeLessThanOrEqual(isHeld ? kept : Math.min(2 * kept, more.maxShards));
      expect(events).toHaveLength(Number(target > kept));
    }),
    { numRuns: scaled(500), seed: SEED },
  );
});

test.each([
  ['the stored target', 2, 8, 5, 3, 5],
  ['a higher numShards', 6, 8, 5, 5, 6],
  ['a lost status', 2, 8, undefined, 5, 5],
  ['an outdated status', 2, 8, 3, 5, 5],
  ['a lower maxShards', 2, 3, 5, 5, 3],
  ['removed autoscaling', 2, undefined, 5, 5, 5],
  ['no autoscaling', 2, undefined, undefined, 5, 2],
])('the requested count with %s', (_, numShards, maxShards, targetShards, current, expected) => {
  const spec = { numShards, ...(maxShards !== undefined && { autoscaling: { maxShards } }) };
  const stored = targetShards === undefined ? undefined : { targetShards };
  expect(requestedShards(spec, stored, current)).toBe(expected);
});
