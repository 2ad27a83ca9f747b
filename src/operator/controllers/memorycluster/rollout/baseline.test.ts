import { expect, test } from 'vitest';
import { parseManifest } from '#api/schema/parse.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  reasonOf,
  serving,
  summarizeActions,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const PRIMARY = 'shop-0001-001';
const STEP = `${PRIMARY} runs version 0.2.0; upgrade to 0.3.0 first`;

/** Returns a cluster that is pinned to 0.2.0, and whose spec asks for a new image and another shard. */
function pinned(): Observed {
  const base = serving({ spec: { image: 'holdfast:0.2.0' } });
  const object = { ...base.object, spec: { numShards: 2, image: 'holdfast:2' } };
  return { ...base, object, cluster: parseManifest('MemoryCluster', object) };
}

function withSilentPrimary(observed: Observed, isTooOld: boolean): Observed {
  const member = changed(observed, PRIMARY, {});
  return withMember(observed, { ...member, status: null, error: STEP, isTooOld });
}

test('a cluster with a member before 0.3.0 is left untouched, and its conditions name the step', () => {
  expect(plan(pinned(), NOW).actions).not.toEqual([]);
  const observed = withSilentPrimary(pinned(), true);
  const { actions, finalizers, status, events, upgradeState } = plan(observed, NOW);
  expect([actions, finalizers, upgradeState]).toEqual([[], null, 'excluded']);
  expect(status.effective).toEqual(observed.previous?.effective);
  expect(status.conditions.slice(0, 3)).toMatchObject([
    { type: 'Accepted', status: 'False', reason: 'VersionUnsupported', message: STEP },
    { type: 'Stalled', status: 'True', reason: 'VersionUnsupported', message: STEP },
    { type: 'Ready', status: 'Unknown' },
  ]);
  expect(events).toContainEqual(
    expect.objectContaining({ type: 'Warning', reason: 'VersionUnsupported' }),
  );
});

test('the cluster stays untouched until every member reports a supported version', () => {
  const previous = plan(withSilentPrimary(pinned(), true), NOW).status;
  const silent = plan({ ...withSilentPrimary(pinned(), false), previous }, NOW);
  expect([silent.actions, reasonOf(silent.status, 'Accepted')]).toEqual([[], 'VersionUnsupported']);
  expect(reasonOf(plan({ ...pinned(), previous }, NOW).status, 'Accepted')).toBe('Accepted');
});

test('the cluster is deleted like any other', () => {
  const base = pinned();
  const finalizers = plan(base, NOW).finalizers ?? base.object.metadata.finalizers ?? [];
  const metadata = { ...base.object.metadata, finalizers, deletionTimestamp: NOW };
  const deleted = { ...base, object: { ...base.object, metadata } };
  const [usual, tooOld] = [deleted, withSilentPrimary(deleted, true)].map((one) => plan(one, NOW));
  expect(tooOld.finalizers).toEqual(usual.finalizers);
  expect(summarizeActions(usual)).toEqual(expect.arrayContaining([...summarizeActions(tooOld)]));
});
