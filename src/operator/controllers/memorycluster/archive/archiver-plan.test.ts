/** Tests the plans of an archived cluster: its archiver, its status, and the steps that wait for the archive. */
import { expect, test } from 'vitest';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { ANNOTATIONS, FINALIZERS } from '#api/names.ts';
import type { ShardArchiveStatus } from '#protocol/backup/archiver.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { type Plan, plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  after,
  archived,
  ARCHIVED_SPEC,
  archiverStatus,
  NOW_MS,
  withArchiver,
} from '#operator/controllers/memorycluster/testing/archived.ts';
import {
  changed,
  NOW,
  plannedChanges,
  reasonOf,
  running,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const UNAVAILABLE = { code: 'FeedUnavailable', message: 'cannot reach shard 0001' };
const OFF = { pointInTimeRecovery: { retentionDays: 0 } };
const GAP = { fromMs: NOW_MS, toMs: null, shard: '0001', reason: 'Compacted' } as const;

function actionOf<T extends Action['type']>({ actions }: Plan, type: T) {
  return actions.find((action): action is Extract<Action, { type: T }> => action.type === type);
}

function eventsOf({ events }: Plan): readonly string[] {
  return events.map(({ reason }) => reason);
}

/** Returns the state after the status of a reconcile at {@link NOW} is written. */
function reported(observed: Observed): Observed {
  return { ...observed, previous: plan(observed, NOW).status };
}

function withStatuses(
  observed: Observed,
  change: (name: string) => Partial<MemberStatus>,
): Observed {
  const names = [...observed.members.keys()];
  return {
    ...observed,
    members: new Map(names.map((name) => [name, changed(observed, name, change(name))])),
  };
}

test('a cluster without archiving has no archiver, parameter, finalizer or archive status', () => {
  const planned = plan(serving(), NOW);
  expect(JSON.stringify(planned)).not.toMatch(/archive|log-retention|pointInTime/i);
});

test('switching archiving on starts an archiver and sets the log retention, and restarts no member', () => {
  const planned = plan({ ...archived(), live: serving().live }, NOW);
  expect(plannedChanges(planned)).toEqual(['store-settings 2', 'apply-archiver']);
  expect(actionOf(planned, 'store-settings')?.settings.parameters).toEqual({
    'log-retention-bytes': String(2 ** 28),
  });
  expect(actionOf(planned, 'apply-archiver')?.config).toMatchObject({
    store: { bucket: 'backups' },
    retentionMs: 7 * 86_400_000,
    intervalMs: 5000,
    memberStopWaitMs: 10_000,
  });
  expect(planned.finalizers).toEqual([FINALIZERS.archive]);
});

test('the archiver starts after the shards are formed', () => {
  expect(plannedChanges(plan(running({ spec: ARCHIVED_SPEC }), NOW))).not.toContain(
    'apply-archiver',
  );
});

test('an unreachable member stays in the configuration', () => {
  const observed = archived();
  const down = withMember(observed, { ...changed(observed, 'shop-0001-002', {}), status: null });
  expect(actionOf(plan(down, NOW), 'apply-archiver')).toEqual(
    actionOf(plan(observed, NOW), 'apply-archiver'),
  );
});

test('the archiver reaches a new pod by its IP address until DNS caches have expired', () => {
  const member = changed(archived(), 'shop-0001-001', {});
  const observed = withMember(archived(), {
    ...member,
    pod: member.pod && { ...member.pod, readySince: NOW },
  });
  const hosts = [34, 35].map(
    (seconds) =>
      actionOf(plan(observed, after(seconds)), 'apply-archiver')?.config.cluster.shards[0]
        .members[0].host,
  );
  expect(hosts).toEqual(['10.0.0.1', 'shop-0001-001-0.shop-nodes.app.svc.cluster.local']);
});

test('switching archiving off removes the archiver, the parameter and the status', () => {
  const settings = actionOf(plan(archived(), NOW), 'store-settings')?.settings ?? null;
  const spec = { ...OFF, parameters: { unknown: '1' } };
  const planned = plan({ ...archived(spec, reported(archived())), settings, archiver: null }, NOW);
  expect(plannedChanges(planned)).toEqual(['store-settings 3', 'delete-archiver']);
  expect(actionOf(planned, 'store-settings')?.settings.parameters).toEqual({});
  expect(JSON.stringify(planned.status)).not.toMatch(/archive|pointInTime/i);
});

test.each([
  ['NoPlace', { backups: {} }, {}],
  ['ClaimNotShared', {}, { claimProblem: 'claim backups is ReadWriteOnce' }],
  ['ArchiverUnavailable', {}, { status: null, problem: 'exceeded quota' }],
  [
    'ArchiveFailing',
    {},
    { status: archiverStatus(0, { error: { code: 'Denied', message: 'denied' } }) },
  ],
  ['ArchiveFailing', {}, { status: archiverStatus(0, { error: UNAVAILABLE, lagMs: 66_000 }) }],
  ['ArchiveGap', {}, { status: archiverStatus(0, { gaps: [GAP] }) }],
  ['ArchiveLagging', {}, { status: archiverStatus(0, { lagMs: 66_000 }) }],
])('%s is reported immediately, and the cluster stays ready', (reason, spec, archiver) => {
  const planned = plan(withArchiver(archived(spec, reported(archived())), archiver), after(1));
  const reasons = ['ArchiveHealthy', 'Ready', 'Stalled'].map((type) =>
    reasonOf(planned.status, type),
  );
  expect(reasons).toEqual([reason, 'AllSlotsServed', '']);
  expect(eventsOf(planned)).toContain(reason);
  expect(plannedChanges(planned).includes('apply-archiver')).toBe(reason.startsWith('Archive'));
});

test('the window in the status advances every 30 seconds, and survives a restart of the archiver', () => {
  const observed = reported(archived());
  const at = (seconds: number): Plan['status'] =>
    plan(withArchiver(observed, { status: archiverStatus(seconds) }), after(seconds)).status;
  expect(at(29)).toEqual(observed.previous);
  expect(at(30).pointInTimeRecovery).toMatchObject({
    earliestTime: after(-3600),
    latestTime: after(30),
    lagSeconds: 2,
  });
  expect(plan(withArchiver(observed, { status: null }), after(40)).status).toEqual(
    observed.previous,
  );
});

test('a gap that has ended between two reconciles records one Event', () => {
  const status = archiverStatus(1, { gaps: [{ ...GAP, toMs: NOW_MS + 500 }], base: 'base-2.json' });
  const observed = withArchiver(reported(archived()), { status });
  expect(eventsOf(plan(observed, NOW))).toEqual(['ArchiveInterrupted', 'BaseBackupComplete']);
  expect(eventsOf(plan(reported(observed), NOW))).toEqual([]);
});

/** Returns a cluster whose second shard owns no slots and has this archive state. */
function withEmptyShard(
  spec: object,
  state: ShardArchiveStatus['state'],
  pauseMigrations = false,
): Observed {
  const base = withStatuses(serving({ spec: { numShards: 2 } }), (name) => ({
    moves: { slotsToGo: 0, moving: null, importing: 0, lastFailure: null },
    slots: name.includes('0001') ? ['0-16383'] : [],
    clientHost: `${name}.app.svc.cluster.local`,
  }));
  const shards = [...archiverStatus().shards, { name: '0002', state, index: 0, timeMs: 0 }];
  return withArchiver(archived(spec, base), {
    status: archiverStatus(0, { shards, pauseMigrations }),
  });
}

test('a new shard gets slots only after it is archived, and not while a base backup captures the shards', () => {
  const spec = { numShards: 2 };
  const migrates = (observed: Observed): boolean =>
    actionOf(plan(observed, NOW), 'put-moves') !== undefined;
  const starting = withEmptyShard(spec, 'starting');
  expect(migrates(starting)).toBe(false);
  expect(JSON.stringify(plan(starting, NOW).status)).toContain('shard 0002 gets no slots until');
  expect(migrates(withArchiver(starting, { status: null }))).toBe(false);
  expect(migrates(withEmptyShard(spec, 'archiving', true))).toBe(false);
  expect(migrates(withEmptyShard(spec, 'archiving'))).toBe(true);
  expect(migrates(withEmptyShard({ ...spec, ...OFF }, 'starting'))).toBe(true);
});

test('a new shard waits at most five minutes for the archiver', () => {
  const observed = withEmptyShard({ numShards: 2 }, 'starting');
  const metadata = { name: 'shop-0002-identity', creationTimestamp: NOW };
  const record = { apiVersion: 'v1', kind: 'ConfigMap', metadata };
  const live = new Map([...observed.live, [`ConfigMap/${metadata.name}`, record]]);
  expect(actionOf(plan({ ...observed, live }, after(299)), 'put-moves')).toBeUndefined();
  const expired = plan({ ...observed, live }, after(300));
  expect(actionOf(expired, 'put-moves')).toBeDefined();
  expect(expired.events.map(({ reason }) => reason)).toContain('ArchiveIncomplete');
});

test('a retired shard stays until its chain is closed, however long that takes', () => {
  const retiring = (state: ShardArchiveStatus['state'], seconds: number): Plan => {
    const observed = withEmptyShard({}, state);
    const annotations = seconds === 0 ? {} : { [ANNOTATIONS.retiredAt]: NOW };
    const record = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'shop-0002-identity', annotations },
    };
    const live = new Map(observed.live).set('ConfigMap/shop-0002-identity', record);
    return plan({ ...observed, live, retiring: new Set(['0002']) }, after(seconds));
  };
  for (const waiting of [retiring('archiving', 0), retiring('archiving', 86_400)]) {
    expect(actionOf(waiting, 'retire-shard')?.waitsSince).toBe(NOW);
    expect(actionOf(waiting, 'apply-archiver')?.config.cluster.shards).toHaveLength(2);
  }
  expect(actionOf(retiring('closed', 1), 'retire-shard')).not.toHaveProperty('waitsSince');
});

test('a suspension waits until the archive has passed the request or the wait has expired', () => {
  const observed = reported(archived({ suspend: true }));
  const waiting = plan(observed, after(64));
  expect(reasonOf(waiting.status, 'Reconciling')).toBe('AwaitingArchive');
  expect(plannedChanges(waiting)).toEqual(['store-settings 2', 'apply-archiver']);
  const stored = plan(withArchiver(observed, { status: archiverStatus(2) }), after(5));
  const expired = plan(observed, after(65));
  const afterward = plan({ ...observed, previous: expired.status }, after(66));
  for (const one of [stored, expired, afterward]) {
    expect(plannedChanges(one)).toEqual(
      expect.arrayContaining(['apply StatefulSet shop-0001-001', 'delete-archiver']),
    );
    expect(eventsOf(one).includes('ArchiveIncomplete')).toBe(one === expired);
  }
});

test('a deletion waits until the archive has passed it, the archiver is gone or the wait has expired', () => {
  const { object, ...rest } = archived();
  const metadata = { ...object.metadata, deletionTimestamp: NOW, finalizers: [FINALIZERS.archive] };
  const observed = { ...rest, object: { ...object, metadata } };
  expect(plan(observed, after(64))).toMatchObject({
    finalizers: null,
    actions: [],
    requeueAfterMs: 2000,
  });
  expect(plan(withArchiver(observed, { status: archiverStatus(2) }), after(5)).finalizers).toEqual(
    [],
  );
  expect(plan(withArchiver(observed, { status: null, hasPod: false }), NOW).finalizers).toEqual([]);
  const expired = plan(observed, after(65));
  expect(expired.finalizers).toEqual([]);
  expect(eventsOf(expired)).toContain('ArchiveIncomplete');
});

test('a deletion that would destroy unarchived writes stalls until archiving is switched off', () => {
  const deleted = (spec: object): Observed => {
    const { object, ...rest } = archived({ storage: { reclaimPolicy: 'Delete' }, ...spec });
    const metadata = {
      ...object.metadata,
      deletionTimestamp: NOW,
      finalizers: [FINALIZERS.archive],
    };
    return { ...rest, object: { ...object, metadata } };
  };
  const held = plan(deleted({}), after(3600));
  expect([held.finalizers, reasonOf(held.status, 'Stalled')]).toEqual([null, 'ArchiveIncomplete']);
  expect(plan(deleted({ pointInTimeRecovery: null }), after(3600)).finalizers).toEqual([]);
});

test('a shard that is briefly unavailable leaves the archive healthy', () => {
  const status = archiverStatus(0, { error: UNAVAILABLE });
  const planned = plan(withArchiver(archived({}, reported(archived())), { status }), after(1));
  expect(reasonOf(planned.status, 'ArchiveHealthy')).toBe('Archiving');
});

test.each([{ status: archiverStatus(0, { missingKeys: ['old'] }) }, { lacksKeyFile: true }])(
  'a key that the archive lacks causes an Event and unhealthy backups until it returns (%#)',
  (fault) => {
    const reasons = (observed: Observed): unknown[] =>
      ['ArchiveHealthy', 'BackupHealthy'].map((type) =>
        reasonOf(plan(reported(observed), NOW).status, type),
      );
    const lacking = withArchiver(archived(), fault);
    expect(eventsOf(plan(lacking, NOW))).toContain('KeyMissing');
    expect(reasons(lacking)).toEqual(['KeyMissing', 'KeyMissing']);
    const { previous } = reported(reported(lacking));
    expect(reasons({ ...archived(), previous })).toEqual(['Archiving', 'NotConfigured']);
  },
);
