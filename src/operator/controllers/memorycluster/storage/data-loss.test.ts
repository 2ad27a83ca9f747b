/** Tests the loss of all volumes of a shard: the operator reports it and does not form the shard again by itself. */
import { expect, test } from 'vitest';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  plannedChanges,
  NOW,
  serving,
  withMember,
  running,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const EMPTY: Partial<MemberStatus> = {
  formed: false,
  disk: { everFormed: false, healthy: true, freeBytes: 1, totalBytes: 1 },
  record: null,
  role: 'unformed',
  ready: false,
  lease: false,
  leader: '',
  voters: [],
  slots: [],
  quorum: false,
  settingsRevision: 0,
};

/** Returns a cluster in which the named members have returned with empty disks. */
function withEmptyDisks(...names: readonly string[]): Observed {
  return names.reduce(
    (observed, name) =>
      withMember(observed, changed(observed, name, { ...EMPTY, memberId: `new-${name}` })),
    serving(),
  );
}

const ALL = ['shop-0001-001', 'shop-0001-002', 'shop-0001-l01'];

test('a shard stays bootstrapped while its record is missing and no member responds', () => {
  const { status } = plan(serving(), NOW);
  const silent = ALL.reduce(
    (observed, name) => withMember(observed, { ...changed(observed, name, {}), status: null }),
    running(),
  );
  const bootstrapped = (observed: Observed) => plan(observed, NOW).status.shards[0].bootstrapped;
  expect(bootstrapped(silent)).toBe(false);
  expect(bootstrapped({ ...silent, previous: status })).toBe(true);
});

test('conditions and Events report the data loss and the fix, and no member is changed', () => {
  const { status, events, ...rest } = plan(withEmptyDisks(...ALL), NOW);
  const message =
    'every member of shard 0001 has an empty disk: its data is lost unless its volumes can be ' +
    'restored. The shard is not recreated automatically. To start it empty, set suspend to true, delete the ConfigMap ' +
    'shop-0001-identity, and set suspend to false';
  const shown = status.conditions.filter(({ reason }) => reason === 'DataLost');
  expect(shown.map(({ type, status, message }) => [type, status, message])).toEqual([
    ['QuorumHealthy', 'False', message],
    ['Stalled', 'True', message],
  ]);
  expect(events).toContainEqual({
    type: 'Warning',
    reason: 'DataLost',
    action: 'Observe',
    note: `Stalled: ${message}`,
  });
  expect(status.shards[0]).toMatchObject({ state: 'unavailable', bootstrapped: true });
  const planned = plannedChanges({ status, events, ...rest }).filter(
    (line) => !line.startsWith('put-peers'),
  );
  expect(planned).toEqual([]);
});

test('if one disk survives, the reason is MajorityLost', () => {
  const { status } = plan(withEmptyDisks(ALL[0], ALL[1]), NOW);
  const stalled = status.conditions.find(({ type }) => type === 'Stalled');
  expect(stalled?.reason).toBe('MajorityLost');
});

test('the shard is formed again after an administrator deletes its bootstrap record', () => {
  const forgotten = { ...withEmptyDisks(...ALL), records: new Map() };
  expect(plannedChanges(plan(forgotten, NOW))).toContain('create ConfigMap shop-0001-identity');
});
