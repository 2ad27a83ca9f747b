import { expect, test } from 'vitest';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  plannedChanges,
  NOW,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const [PRIMARY, REPLICA, LOG] = ['shop-0001-001', 'shop-0001-002', 'shop-0001-l01'];
const disk = { everFormed: true, healthy: false, freeBytes: 0, totalBytes: 2e9 };

/** @param ready the member whose pod is ready despite its full disk */
function full(names: readonly string[], ready: string, specHash?: string): Observed {
  let observed = serving();
  for (const name of names) {
    const { pod, ...observedMember } = changed(observed, name, { disk, ready: false });
    observed = withMember(observed, {
      ...observedMember,
      pod: pod && { ...pod, ready: name === ready, specHash: specHash ?? pod.specHash },
    });
  }
  return observed;
}

test('full disks are named in a condition and an Event, and the cluster stays ready', () => {
  const { status, events } = plan(full([PRIMARY, LOG], PRIMARY), NOW);
  expect(events).toMatchObject([
    {
      type: 'Warning',
      reason: 'DiskFull',
      note: `StorageFits: the disk is full on ${PRIMARY}, ${LOG}`,
    },
  ]);
  expect(status.conditions.find(({ type }) => type === 'Ready')?.status).toBe('True');
  expect(status.shards[0].state).toBe('degraded');
  expect(status.shards[0].members.map(({ state }) => state)).not.toContain('creating');
});

test.each([
  ['is ready', PRIMARY],
  ['is not ready', ''],
])('a rollout keeps a primary with a full disk whose pod %s, and its majority', (_, ready) => {
  const all = full([PRIMARY, REPLICA, LOG], ready, 'old');
  expect(plannedChanges(plan(all, NOW))).toEqual([`restart-pod ${REPLICA}-0 force`]);
  const away = withMember(all, { ...changed(all, REPLICA, {}), pod: null, status: null });
  expect(plannedChanges(plan(away, NOW))).toEqual([]);
  const last = plan(full([PRIMARY], ready, 'old'), NOW);
  expect(plannedChanges(last)).toEqual([]);
  expect(last.status.pendingUpdates?.waitingFor).toBe('MembersHealthy');
});
