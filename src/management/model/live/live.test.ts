import { expect, test } from 'vitest';
import type { ShardStatus } from '#api/memorycluster-status.ts';
import { parseMemberMetrics } from '#management/model/metrics.ts';
import { chartPoint, type Scrape, type Scrapes } from './chart.ts';
import { liveView, localView } from './view.ts';

function shard(primary: string, replica: string): ShardStatus {
  const common = { kind: 'data', state: 'available' } as const;
  const members = [
    { ...common, name: primary, role: 'primary' },
    { ...common, name: replica, role: 'replica' },
  ] as const;
  return {
    name: primary,
    slots: ['0-1'],
    state: 'available',
    bootstrapped: true,
    primary,
    term: 2,
    members,
  };
}

function scrapes(byMember: Record<string, Partial<Scrape>>, timeMs = 0): Scrapes {
  const empty = { ...parseMemberMetrics(''), timeMs };
  return new Map(Object.entries(byMember).map(([name, one]) => [name, { ...empty, ...one }]));
}

const SHARDS = [shard('a', 'b'), shard('c', 'd')];

test.each([
  [{}, ['primary', 'replica']],
  [{ b: { role: 'primary', term: 3 } }, ['replica', 'primary']],
  [{ a: { role: 'replica', term: 1 }, b: { role: 'primary', term: 1 } }, ['primary', 'replica']],
  [{ a: { role: 'primary', term: 2 }, b: { role: 'replica', term: 3 } }, ['replica', 'replica']],
])('the highest term decides the primary, with the metrics %j', (metrics, roles) => {
  const object = { metadata: { name: 'shop' }, status: { shards: SHARDS } };
  const view = liveView({
    object,
    metrics: scrapes(metrics),
    pods: null,
    operator: null,
    hidden: [],
  });
  expect(view.shards[0].members.map(({ role }) => role)).toEqual(roles);
});

test('the remedy for a slow local disk does not involve Kubernetes', () => {
  const object = { metadata: { name: 'shop' }, status: { shards: SHARDS } };
  const metrics = scrapes({ a: { usualSyncSeconds: 1 } });
  const view = localView({ object, metrics, pods: null, operator: null, hidden: [] });
  expect(view.problems[0].remedy).toContain('this machine');
});

test('a point counts each shard once, and ignores the counters of a restarted member', () => {
  const before = scrapes({ a: { commandsTotal: 100 }, b: { commandsTotal: 900 }, c: {} });
  const a = { commandsTotal: 300, commits: 250, commitSeconds: 0.5, keys: 7 };
  const after = scrapes({ a, b: { keys: 6 }, c: { keys: 3, freeDiskFraction: 0.25 } }, 2000);
  expect(chartPoint(2000, SHARDS, before, after)).toMatchObject({
    commandsPerSecond: 100,
    commitMs: 2,
    syncMs: null,
    keys: 10,
    diskUsedPercent: 75,
  });
});

test('a point has no totals while a shard is missing', () => {
  const after = scrapes({ a: { keys: 7 } });
  expect(chartPoint(0, SHARDS, after, after)).toMatchObject({
    keys: null,
    commandsPerSecond: null,
  });
});

test('a local cluster names its ignored fields, and does not advise waiting after a failed start', () => {
  const ready = {
    type: 'Ready',
    status: 'False',
    reason: 'Creating',
    message: 'no disk',
    lastTransitionTime: '',
  } as const;
  const status = {
    phase: 'create-failed' as const,
    conditions: [ready],
    inactiveFields: ['suspend'],
  };
  const object = { metadata: { name: 'shop' }, status };
  expect(
    localView({ object, metrics: new Map(), pods: null, operator: null, hidden: [] }),
  ).toMatchObject({
    problems: [{ reason: 'StartFailed', message: 'no disk' }],
    advice: [{ message: expect.stringContaining('suspend') }],
  });
});
