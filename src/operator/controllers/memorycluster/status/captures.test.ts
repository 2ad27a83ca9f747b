import { expect, test } from 'vitest';
import {
  reasonOf,
  summarizeActions,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  PRIMARY,
  REPLICA,
  SimulatedCluster,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';
import type { CaptureStatus, StreamStatus } from '#protocol/capture/status.ts';

const ORDERS = { changeCaptures: [{ name: 'orders' }] };

/** Reconciles once. Returns the reason of the condition, followed by the actions on settings. */
function step(cluster: SimulatedCluster): readonly string[] {
  const result = cluster.reconcile();
  const stored = result.actions.find((action) => action.type === 'store-settings');
  if (stored !== undefined) cluster.observed = { ...cluster.observed, settings: stored.settings };
  return [
    reasonOf(result.status, 'CapturesHealthy'),
    ...summarizeActions(result).filter((line) => line.includes('-settings')),
  ];
}

function report(
  cluster: SimulatedCluster,
  change: Partial<CaptureStatus> = {},
  stream: Partial<StreamStatus> = {},
) {
  const [definition] = cluster.observed.settings?.captures ?? [];
  const streams = [
    { key: '__changes__:orders:0', partition: 0, state: 'open', slowestGroup: '', ...stream },
  ];
  return { captures: [{ definition, state: 'capturing', streams, ...change } as CaptureStatus] };
}

function withCapture(spec: object = {}): SimulatedCluster {
  const cluster = new SimulatedCluster(spec).write(ORDERS);
  step(cluster);
  for (const name of [PRIMARY, REPLICA]) cluster.setStatus(name, { settingsRevision: 2 });
  return cluster;
}

test.each([
  [{}, {}, 'Capturing'],
  [{}, { state: 'starting' }, 'CaptureStarting'],
  [{ streams: [] }, {}, 'CaptureStarting'],
  [{}, { state: 'full' }, 'CaptureFull'],
  [{}, { state: 'gap' }, 'CaptureGap'],
  [{ state: 'nameCollision', collidingKey: 'k' }, {}, 'CaptureNameTaken'],
  [{ state: 'olderMembers' }, {}, 'CaptureStarting'],
  [{ state: 'following' }, {}, 'CaptureAwaitsPromotion'],
] as const)(
  'a primary that reports %o and the stream %o causes the reason %s',
  (capture, stream, reason) => {
    const cluster = withCapture();
    expect(step(cluster.setStatus(PRIMARY, report(cluster, capture, stream)))).toEqual([reason]);
  },
);

test('a changed filter is not reported as healthy until the primary has it', () => {
  const cluster = withCapture();
  cluster
    .setStatus(PRIMARY, report(cluster))
    .write({ changeCaptures: [{ name: 'orders', prefixes: ['a'] }] });
  expect(step(cluster)).toEqual(['CaptureStarting', 'store-settings 3']);
  expect(step(cluster.write({}))).toEqual(['', 'store-settings 4']);
  expect(cluster.observed.settings).not.toHaveProperty('captures');
});

test('a new capture waits until no member runs with async durability', () => {
  const cluster = new SimulatedCluster().setStatus(REPLICA, { isAsync: true }).write(ORDERS);
  expect(step(cluster)).toEqual(['CaptureUnsupported']);
  expect(step(cluster.setStatus(REPLICA, { isAsync: false }))).toContain('store-settings 2');
});

test('a rejected size keeps the applied definition', () => {
  const cluster = withCapture().write({ changeCaptures: [{ name: 'orders', maxBytes: '1Ti' }] });
  const { status, actions } = cluster.reconcile();
  expect(reasonOf(status, 'Accepted')).toBe('CaptureRefused');
  expect(actions.map(({ type }) => type)).not.toContain('store-settings');
});

test('the memory limit cannot fall below twice the size of the captures', () => {
  const large = { changeCaptures: [{ name: 'orders', maxBytes: '100Mi' }] };
  const cluster = new SimulatedCluster({ ...large, resources: { limits: { memory: '1Gi' } } });
  const { status } = cluster.write({ resources: { limits: { memory: '400Mi' } } }).reconcile();
  const accepted = status.conditions.find(({ type }) => type === 'Accepted');
  expect(accepted?.message).toMatch(
    /^limits\.memory stays 1Gi, not 400Mi: the captures reserve 100Mi/,
  );
});

test('a capture cannot reserve memory that the running members do not have yet', () => {
  const cluster = new SimulatedCluster()
    .setStatus(PRIMARY, { maxmemoryBytes: 192 * 2 ** 20 })
    .write({
      changeCaptures: [{ name: 'orders', maxBytes: '200Mi' }],
      resources: { limits: { memory: '2Gi' } },
      storage: { size: '8Gi' },
    });
  expect(reasonOf(cluster.reconcile().status, 'Accepted')).toBe('CaptureRefused');
  cluster.setStatus(PRIMARY, { maxmemoryBytes: 2 ** 30 });
  expect(step(cluster)).toContain('store-settings 2');
});
