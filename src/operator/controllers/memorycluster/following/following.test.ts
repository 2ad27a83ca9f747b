/** Tests the plans of a following cluster from its creation to its promotion and demotion. */
import { describe, expect, test } from 'vitest';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { type Plan, plan } from '#operator/controllers/memorycluster/plan.ts';
import { after, NOW_MS } from '#operator/controllers/memorycluster/testing/archived.ts';
import {
  FollowingCluster,
  REDIS_SPEC,
  replicatorStatus,
  shardState,
} from '#operator/controllers/memorycluster/testing/following.ts';
import {
  changed,
  created,
  NOW,
  reasonOf,
  running,
  serving,
  summarizeActions,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { cutoverStep } from '#control/topology/following/requests.ts';
import { UNKNOWN_FENCE } from '#api/follow/status.ts';
import type { ReplicatorStatus } from '#protocol/replicator/status.ts';

const READY = { result: 'ready', token: 'switchover', request: '1' } as const;
const PROBLEM = { code: 'Code', message: 'the cause' };

function stageOf({ actions }: Plan): string | undefined {
  return actions.find((action) => action.type === 'apply-replicator')?.config.stage;
}

describe('a new cluster', () => {
  function planned(
    base: Observed,
    reported: Partial<ReplicatorStatus>,
    laterSpec: object = REDIS_SPEC,
  ): Plan {
    const following = { ...base.following, replicator: replicatorStatus(reported) };
    const withSpec = (spec: object): Observed => ({
      ...base,
      following,
      cluster: created({ spec }).cluster,
    });
    return plan({ ...withSpec(laterSpec), previous: plan(withSpec(REDIS_SPEC), NOW).status }, NOW);
  }

  function holding(digest: string): Observed {
    const base = running();
    const names = [...base.members.keys()];
    const seed = { digest, records: 1, voters: names.map((name) => `id-${name}`) };
    const status = { seed, following: shardState(0) };
    return { ...base, members: new Map(names.map((name) => [name, changed(base, name, status)])) };
  }

  const forms = ({ actions }: Plan): boolean => actions.some(({ type }) => type === 'create');

  test('needs room for the reservations of its change captures in the initial copy', () => {
    const changeCaptures = [{ name: 'orders', groups: ['billing'], maxBytes: '16Mi' }];
    const bare = { ...created(), certificates: running().certificates };
    const { actions } = planned(bare, { phase: 'checked' }, { ...REDIS_SPEC, changeCaptures });
    expect(actions.find(({ type }) => type === 'apply-replicator')).toMatchObject({
      config: { reservations: [{ name: 'orders', maxBytes: 16 << 20 }] },
    });
  });

  test('gets members only after the preflight check has passed', () => {
    const bare = { ...created(), certificates: running().certificates };
    const failed = planned(bare, {
      phase: 'checking',
      findings: [{ ...PROBLEM, severity: 'error' }],
    });
    expect(summarizeActions(failed).join()).not.toMatch(/StatefulSet|Claim/);
    expect(failed.actions.at(-1)).toMatchObject({
      config: { stage: 'check', cluster: { shards: [{ slots: [[0, 16383]], members: [] }] } },
    });
    expect(reasonOf(failed.status, 'Following')).toBe('PreflightFailed');
    expect(reasonOf(failed.status, 'Stalled')).toBe('FollowFailed');
    expect(summarizeActions(planned(bare, { phase: 'checked' })).join()).toContain('StatefulSet');
  });

  test('is formed only from the initial snapshots that the replicator reports', () => {
    const seeded = {
      phase: 'seeded',
      seeds: [{ shard: '0001', digest: 'new', records: 1 }],
    } as const;
    const copying = planned(holding('new'), { phase: 'seeding', doneBytes: 1, totalBytes: 4 });
    expect([stageOf(copying), forms(copying)]).toEqual(['seed', false]);
    expect(copying.status.follow?.progressPercentage).toBe(25);
    expect(forms(planned(holding('old'), seeded))).toBe(false);
    expect(forms(planned(holding('new'), seeded))).toBe(true);
  });

  test('does not start empty if spec.follow is removed', () => {
    const result = planned(running(), { phase: 'checked' }, {});
    expect([reasonOf(result.status, 'Following'), forms(result)]).toEqual(['NoSource', false]);
  });
});

describe('a following cluster', () => {
  test.each([{ suspend: true, pointInTimeRecovery: undefined }, { follow: undefined }])(
    'stays read-only and keeps its spool with %o',
    (spec) => {
      const cluster = new FollowingCluster(1);
      cluster.spec = spec;
      expect(summarizeActions(cluster.settle())).toContain('stop-replicator');
      expect(cluster.readOnlyShards()).toBe(2);
      cluster.spec = {};
      expect(stageOf(cluster.reconcile())).toBe('follow');
    },
  );

  test('defers resharding', () => {
    const cluster = new FollowingCluster(1);
    cluster.spec = { numShards: 3 };
    const { status } = cluster.settle();
    expect(status.shards).toHaveLength(2);
    expect(JSON.stringify(status.conditions)).toContain('promote it first');
  });

  test('is healthy after an election, unless the replicator does not find the primary', () => {
    const cluster = new FollowingCluster(1);
    cluster.replicator = replicatorStatus({ error: { ...PROBLEM, code: 'NotPrimary' } });
    expect(reasonOf(cluster.reconcile().status, 'Following')).toBe('Replicating');
    cluster.seconds = 61;
    expect(reasonOf(cluster.reconcile().status, 'Following')).toBe('ReplicationFailing');
  });

  test('updates its lag at a bounded rate, also without a replicator', () => {
    const cluster = new FollowingCluster(1);
    cluster.seconds = 9;
    expect(cluster.reconcile().status.follow?.lagSeconds).toBe(0);
    cluster.seconds = 61;
    expect(reasonOf(cluster.reconcile().status, 'Following')).toBe('ReplicationLagging');
  });
});

describe('a promotion', () => {
  test.each([0, 1, 2])('needs a request, and survives a crash in reconcile %i', (crashAt) => {
    const cluster = new FollowingCluster(1);
    cluster.cutover = READY;
    cluster.settle();
    cluster.request('promote', '@1').reconcile(true);
    expect(cluster.readOnlyShards()).toBe(2);
    expect(summarizeActions(cluster.settle(crashAt))).toContain('delete-replicator');
    expect(cluster.result('promote')).toBe('Done');
    for (const state of cluster.states.values())
      expect(state).toMatchObject({ isFollowing: false, token: READY.token });
  });

  test.each(['expired', 'withdrawn', 'paused'])('never begins after the request is %s', (end) => {
    const cluster = new FollowingCluster(1).request('promote', '@1');
    cluster.cutover = { result: 'waiting', ...PROBLEM };
    expect(cluster.settle().status.follow?.request?.waitingFor).toBe('the cause');
    if (end === 'expired') cluster.seconds = 60;
    if (end === 'withdrawn') cluster.request('promote', '');
    cluster.spec = { paused: end === 'paused' };
    cluster.cutover = READY;
    cluster.reconcile();
    cluster.spec = {};
    expect(cluster.settle().status.follow).not.toHaveProperty('request');
    expect(cluster.readOnlyShards()).toBe(2);
  });

  test('works with a released replicator, which names no request', () => {
    const cluster = new FollowingCluster(1).request('promote', '@1');
    cluster.cutover = { result: 'ready', token: READY.token };
    cluster.settle();
    expect(cluster.readOnlyShards()).toBe(0);
  });

  test.each(['', 'force'])('with "%s" waits for the decision on its own request', (argument) => {
    const cluster = new FollowingCluster(1).request('promote', `${argument}@1`);
    cluster.cutover = { ...READY, request: '' };
    expect(cluster.settle().actions.find(({ type }) => type === 'apply-replicator')).toMatchObject({
      config: { promotion: { request: '1', isForced: argument === 'force' } },
    });
    cluster.cutover = { result: 'refused', ...PROBLEM, request: '1' };
    cluster.settle();
    expect([cluster.result('promote'), cluster.readOnlyShards()]).toEqual([
      'Refused: the cause',
      2,
    ]);
    cluster.cutover = { ...READY, request: '2' };
    cluster.request('promote', `${argument}@2`);
    expect(cluster.settle().status.follow?.phase).toBe('promoted');
  });

  test.each([
    { awaited: null, offered: { token: 'east/3' } },
    { awaited: { token: 'own/1', successorId: 'east', successorEpoch: 3 }, offered: null },
  ])('by force at %j proceeds without a decision, and is then checked for a split', (position) => {
    const cluster = new FollowingCluster(1).request('promote', 'force@1');
    const detail = JSON.stringify(position);
    cluster.states.set('0001', {
      ...shardState(1),
      positions: { a: { offset: 0, timeMs: NOW_MS, detail } },
    });
    cluster.settle();
    expect(cluster.readOnlyShards()).toBe(2);
    cluster.seconds = 40;
    expect(cluster.settle().actions.find(({ type }) => type === 'apply-archiver')).toMatchObject({
      config: { promotion: { peerToken: 'east/3', epoch: 1, isForced: true } },
    });
    expect(cluster.states.get('0001')).toMatchObject({ isFollowing: false, token: '' });
    const reasons = [
      { epoch: 0, split: '' },
      { epoch: 1, split: '' },
      null,
      { epoch: 1, split: 'both accept writes' },
      null,
      { epoch: 1, split: '' },
    ].map((check) => {
      cluster.splitCheck = check;
      return reasonOf(cluster.settle().status, 'Following');
    });
    expect(reasons.join(' ')).toBe(
      'PromotionUnverified Promoted Promoted SplitBrain SplitBrain Promoted',
    );
  });

  test.each([
    [false, 'Promoted'],
    [true, 'PromotionUnverified'],
  ])('by force with isUnverified %s has the reason %s', (isUnverified, reason) => {
    const cluster = new FollowingCluster(1).request('promote', 'force@1');
    cluster.cutover = { ...READY, isUnverified };
    expect(reasonOf(cluster.settle().status, 'Following')).toBe(reason);
    cluster.spec = { follow: undefined, pointInTimeRecovery: undefined };
    expect(reasonOf(cluster.settle().status, 'Following')).toBe('Promoted');
  });

  test("gives the archiver the source's location", () => {
    const cluster = new FollowingCluster(1);
    cluster.spec = {
      follow: { archive: { clusterName: 'b', backups: { s3: { bucket: 'east' } } } },
    };
    expect(cluster.settle().actions.find(({ type }) => type === 'apply-archiver')).toMatchObject({
      peer: { s3: { bucket: 'east' } },
    });
  });

  test('by force needs no replicator, and reports the lowest positions and the stop reason', () => {
    const cluster = new FollowingCluster(1);
    cluster.states.set('0001', shardState(1, 9));
    cluster.states.set('0002', {
      ...shardState(1, 7),
      stopReason: { ...PROBLEM, isInconsistent: true },
    });
    cluster.cutover = { result: 'refused', ...PROBLEM };
    expect(cluster.request('promote', '@1').settle().status.follow?.phase).toBe('stopped');
    expect(cluster.result('promote')).toBe('Refused: the cause');
    cluster.request('promote', 'force@2').settle();
    cluster.seconds += 60;
    expect(cluster.settle().status.follow).toMatchObject({
      phase: 'promoted',
      unverified: true,
      promotion: { forced: true },
      streams: [{ name: 'a', offset: 7, time: after(7) }],
      stopReason: { inconsistent: true },
    });
  });

  test('is finished but never begun after the status is lost', () => {
    const cluster = new FollowingCluster(2).request('promote', 'force@old');
    cluster.previous = undefined;
    expect(cluster.settle().status.follow).toMatchObject({ phase: 'following', epoch: 2 });
    cluster.states.set('0001', { ...shardState(2), isFollowing: false, token: 'first' });
    cluster.previous = undefined;
    cluster.settle();
    expect(cluster.states.get('0002')).toMatchObject({ isFollowing: false, token: 'first' });
  });
});

describe('a demotion', () => {
  test('needs a request, is stored before it begins, and ends with the published token', () => {
    const cluster = new FollowingCluster(0);
    expect(reasonOf(cluster.settle().status, 'Following')).toBe('NotFollowing');
    expect(stageOf(cluster.request('demote', '@1').reconcile())).toBeUndefined();
    expect(stageOf(cluster.reconcile())).toBe('demote');
    cluster.states.set('0001', shardState(1));
    cluster.seconds = 600;
    expect(stageOf(cluster.settle())).toBe('demote');
    cluster.states.set('0002', shardState(1));
    cluster.replicator = replicatorStatus({ phase: 'demoted' });
    expect(stageOf(cluster.settle())).toBe('follow');
    expect(cluster.result('demote')).toBe('Done');
  });

  test.each([-1, 0])(
    'is fenced if it does not begin in time (crash in reconcile %i)',
    (crashAt) => {
      const cluster = new FollowingCluster(0).request('demote', '@1');
      cluster.replicator = replicatorStatus({ phase: 'demoting', error: PROBLEM });
      cluster.settle();
      cluster.seconds = 60;
      cluster.settle(crashAt);
      expect(cluster.result('demote')).toBe('Refused: not ready within 60 s: the cause');
      expect([...cluster.states.values()].map(({ epoch }) => epoch)).toEqual([1, 1]);
      expect(cluster.request('demote', '@2').settle().status.follow?.epoch).toBe(2);
    },
  );

  test('shortens the archive interval until the standby is promoted', () => {
    const cluster = new FollowingCluster(0).request('demote', '@1');
    const intervalMs = () =>
      cluster.settle().actions.find((action) => action.type === 'apply-archiver')?.config
        .intervalMs;
    expect(intervalMs()).toBe(250);
    cluster.states.set('0001', shardState(1)).set('0002', shardState(1));
    cluster.replicator = replicatorStatus({ phase: 'demoted' });
    expect(intervalMs()).toBe(250);
    cluster.replicator = replicatorStatus({ phase: 'following' });
    expect(intervalMs()).toBe(5000);
  });

  test('is canceled by a forced promotion only after the switchover record was consulted', () => {
    const cluster = new FollowingCluster(0).request('demote', '@1');
    cluster.settle();
    cluster.states.set('0001', shardState(1));
    const { status, actions } = cluster.request('promote', 'force@2').settle();
    expect(actions.find(({ type }) => type === 'apply-replicator')).toMatchObject({
      config: { stage: 'demote', promotion: { request: '2', isForced: true } },
    });
    const pending = [{ name: 'promote', argument: 'force', token: '2' }];
    expect(cutoverStep(status.follow, pending)).toBe('check');
    expect(cluster.result('demote')).toBe('Refused: a forced promotion was requested');
    cluster.cutover = { result: 'refused', ...PROBLEM, request: '2' };
    expect(cluster.settle().status.follow?.phase).toBe('demoting');
    expect([cluster.result('promote'), cluster.readOnlyShards()]).toEqual([
      'Refused: the cause',
      1,
    ]);
    cluster.cutover = { ...READY, request: '3' };
    expect(cluster.request('promote', 'force@3').settle().status.follow?.phase).toBe('promoted');
  });

  test.each([
    ['must name the standby', { spec: REDIS_SPEC }],
    ['healthy archive', { previous: serving({ spec: { numShards: 2 } }).previous }],
    ['older than the status', { previous: undefined }],
  ])('is refused with "%s"', (words, change) => {
    const cluster = new FollowingCluster(0);
    Object.assign(cluster, change);
    expect(cluster.request('demote', '@1').settle().status.follow).toBeUndefined();
    expect(cluster.result('demote')).toContain(words);
  });
});

describe('a promotion with a fence', () => {
  const UNDO = 'run "CONFIG SET min-replicas-to-write 0" on redis:6379';

  function fencing(): FollowingCluster {
    const cluster = new FollowingCluster(1).request('promote', 'fence@1');
    cluster.spec = REDIS_SPEC;
    cluster.replicator = replicatorStatus({ fence: UNDO });
    return cluster;
  }

  test('begins only when the status can record how to undo the fence, and then keeps the fence', () => {
    const cluster = fencing();
    cluster.cutover = READY;
    cluster.replicator = null;
    expect(cluster.settle().status.follow?.phase).toBe('following');
    cluster.replicator = replicatorStatus({ fence: UNDO });
    expect(cutoverStep(cluster.reconcile().status.follow, [])).toBeNull();
    cluster.replicator = null;
    expect(cluster.settle().status.follow).toMatchObject({ phase: 'promoted', fence: UNDO });
  });

  test.each(['expired', 'withdrawn'])('removes the fence after the request is %s', (end) => {
    const cluster = fencing();
    const pending = [{ name: 'promote', argument: 'fence', token: '1' }];
    expect(cutoverStep(cluster.settle().status.follow, pending)).toBe('fence');
    if (end === 'expired') cluster.seconds = 60;
    else cluster.request('promote', '');
    const { status, requeueAfterMs } = cluster.settle();
    expect(cutoverStep(status.follow, [])).toBe('unfence');
    expect(requeueAfterMs).toBeLessThanOrEqual(1000);
    cluster.replicator = replicatorStatus({});
    expect(cutoverStep(cluster.reconcile().status.follow, [])).toBeNull();
  });

  test.each(['fence', ''])(
    'with the argument "%s" is in the status before it fences',
    (argument) => {
      const cluster = fencing().request('promote', `${argument}@1`);
      const pending = [{ name: 'promote', argument, token: '1' }];
      expect(cutoverStep(cluster.previous?.follow, pending, true)).toBeNull();
      const { follow } = cluster.reconcile().status;
      expect(follow?.request).not.toHaveProperty('waitingFor');
      expect(cutoverStep(follow, pending, true)).toMatch(/^fence/);
    },
  );

  test.each(['expired', 'withdrawn'])(
    'that is %s assumes a fence while the replicator is silent',
    (end) => {
      const cluster = fencing();
      cluster.replicator = null;
      cluster.settle();
      if (end === 'expired') cluster.seconds = 60;
      else cluster.request('promote', '');
      expect(cluster.reconcile().status.follow?.fence).toBe(UNKNOWN_FENCE);
      expect(cutoverStep(cluster.settle().status.follow, [])).toBe('unfence');
      cluster.replicator = replicatorStatus({});
      expect(cluster.reconcile().status.follow).not.toHaveProperty('fence');
    },
  );

  test('is the default for an idle Redis source, and then also waits for the undo commands', () => {
    const cluster = fencing().request('promote', '@1');
    const { follow } = cluster.settle().status;
    const stepFor = (argument: string, isRedisSource: boolean): unknown =>
      cutoverStep(follow, [{ name: 'promote', argument, token: '1' }], isRedisSource);
    expect(stepFor('', true)).toBe('fence-if-idle');
    expect([stepFor('no-fence', true), stepFor('', false)]).toEqual(['check', 'check']);
    cluster.cutover = { ...READY, isFenced: true };
    cluster.replicator = null;
    expect(cluster.settle().status.follow?.phase).toBe('following');
    cluster.replicator = replicatorStatus({ fence: UNDO });
    expect(cluster.settle().status.follow).toMatchObject({ phase: 'promoted', fence: UNDO });
  });

  test('is refused while search indexes are skipped, unless the spec accepts that', () => {
    const cluster = fencing().request('promote', 'fence@1');
    const finding = { severity: 'warning', code: 'IndexesSkipped', message: 'places' } as const;
    cluster.replicator = replicatorStatus({ fence: UNDO, findings: [finding] });
    cluster.cutover = READY;
    expect(cluster.settle().status.follow?.phase).toBe('following');
    expect(cluster.result('promote')).toMatch(/skipIndexes.* places/);
    cluster.spec = { follow: { redis: { ...REDIS_SPEC.follow.redis, skipIndexes: true } } };
    cluster.cutover = { ...READY, request: '2' };
    expect(cluster.request('promote', 'fence@2').settle().status.follow?.phase).toBe('promoted');
  });

  test('is refused for a standby', () => {
    const cluster = new FollowingCluster(1).request('promote', 'fence@1');
    cluster.settle();
    expect(cluster.result('promote')).toContain('only a Redis source');
  });
});
