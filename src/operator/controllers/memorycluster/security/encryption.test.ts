/**
 * Tests encryption at rest: no member is created without its key, and a missing Secret does not change a running
 * cluster.
 */
import { expect, test } from 'vitest';
import { listAt, stringAt } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { evidenceOf } from '#operator/controllers/memorycluster/safety/evidence.ts';
import {
  created,
  summarizeActions,
  plannedChanges,
  NOW,
  running,
  serving,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const spec = { storage: { encryption: { secretName: 'disk-key' } } };
const MISSING = { problem: 'SecretNotFound', message: 'Secret disk-key not found' } as const;
const THERE = { problem: null, message: '' } as const;

function accepted(observed: Observed) {
  return plan(observed, NOW).status.conditions.find(({ type }) => type === 'Accepted');
}

function mounts(action: Action): boolean {
  if (action.type !== 'apply' || action.manifest.kind !== 'StatefulSet') return false;
  const volumes = listAt(action.manifest, 'spec', 'template', 'spec', 'volumes');
  return volumes.some((volume) => stringAt(volume, 'secret', 'secretName') === 'disk-key');
}

test('a new cluster gets no members until the Secret exists, and then all members mount it', () => {
  const { certificates, settings } = running({ spec });
  const base = { ...created({ spec }), certificates, settings };
  const without = { ...base, encryption: MISSING };
  expect(accepted(without)).toMatchObject({ status: 'False', reason: 'SecretNotFound' });
  const made = (observed: Observed): string[] =>
    summarizeActions(plan(observed, NOW)).filter((line) => /StatefulSet|VolumeClaim/.test(line));
  expect(made(without)).toEqual([]);
  const withKey = { ...base, encryption: THERE };
  expect(accepted(withKey)?.status).toBe('True');
  expect(made(withKey)).toHaveLength(6);
  expect(plan(withKey, NOW).actions.filter(mounts)).toHaveLength(3);
});

test('an unencrypted cluster stays unencrypted until the Secret exists, and then starts a rollout', () => {
  const base = serving();
  const { cluster, object } = created({ spec, generation: 2 });
  const asked = { ...base, cluster, object };
  const without = { ...asked, encryption: MISSING };
  expect(plannedChanges(plan(without, NOW))).toEqual([]);
  expect(accepted(without)?.reason).toBe('SecretNotFound');
  expect(plannedChanges(plan({ ...asked, encryption: THERE }, NOW))).toEqual([
    'apply StatefulSet shop-0001-l01',
    'restart-pod shop-0001-l01-0',
  ]);
});

test('a deleted Secret is reported and does not change an encrypted cluster', () => {
  const base = serving({ spec });
  const lost = { ...base, encryption: MISSING };
  expect(plannedChanges(plan(lost, NOW))).toEqual([]);
  expect(accepted(lost)).toMatchObject({ status: 'False', reason: 'SecretNotFound' });
  const live = new Map(base.live);
  live.delete('StatefulSet/shop-0001-002');
  const { actions } = plan({ ...lost, live }, NOW);
  expect(actions.filter(mounts)).toHaveLength(1);
});

test('once one member mounts the Secret, no member can restart without it', () => {
  const { cluster, object, live: encrypted } = serving({ spec });
  const asked = { ...serving(), cluster, object, encryption: MISSING };
  const missingSecrets = (observed: Observed) =>
    evidenceOf(observed)
      .shards.get('0001')
      ?.map(({ missingSecret }) => missingSecret);
  expect(missingSecrets(asked)).toEqual([undefined, undefined, undefined]);
  const first = [...encrypted].filter(([key]) => key === 'StatefulSet/shop-0001-l01');
  const live = new Map([...asked.live, ...first]);
  expect(missingSecrets({ ...asked, live })).toEqual(['disk-key', 'disk-key', 'disk-key']);
});
