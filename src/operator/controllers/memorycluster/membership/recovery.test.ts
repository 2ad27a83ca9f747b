/**
 * Tests `unsafe-recover`: the condition that reports a lost majority, and the annotation that the condition suggests.
 */
import { expect, test } from 'vitest';
import { parseManifest } from '#api/schema/parse.ts';
import { shardNames } from '#control/topology/members.ts';
import { equalSlotRanges } from '#control/topology/slots.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  running,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { Cluster, condition } from '#operator/controllers/memorycluster/testing/resharding.ts';

const LEFT = 'shop-0001-002';
const ANNOTATION = 'holdfast.dev/unsafe-recover';

/** Returns a shard in which only one of three members responds. */
function lost(): Observed {
  let observed = serving();
  for (const name of ['shop-0001-001', 'shop-0001-l01']) {
    observed = withMember(observed, { ...changed(observed, name, {}), status: null });
  }
  const alone = { leader: '', quorum: false, ready: false, lastIndex: 1234, lastTerm: 7 };
  return withMember(observed, changed(observed, LEFT, alone));
}

function annotated(observed: Observed, value: string): Observed {
  const { object } = observed;
  const metadata = { ...object.metadata, annotations: { [ANNOTATION]: value } };
  return { ...observed, object: { ...object, metadata } };
}

function recoveries(observed: Observed) {
  return plan(observed, NOW).actions.filter(({ type }) => type === 'recover');
}

test('the condition suggests the annotation, and no recovery starts without it', () => {
  const { status } = plan(lost(), NOW);
  const quorum = condition(status, 'QuorumHealthy');
  expect(quorum).toMatchObject({ status: 'False', reason: 'MajorityLost' });
  expect(quorum?.message).toContain(`${LEFT} (log up to entry 1234 of term 7)`);
  const [, order = ''] = /holdfast\.dev\/unsafe-recover=(\S+)$/.exec(quorum?.message ?? '') ?? [];
  expect(order).toBe(`0001/${LEFT}:1234@1`);
  expect(recoveries(lost())).toEqual([]);
  const { memberId, clusterId } = lost().members.get(LEFT)?.status ?? {};
  expect(recoveries(annotated(lost(), order))).toEqual([
    {
      type: 'recover',
      member: LEFT,
      request: {
        clusterId,
        shard: '0001',
        memberId,
        lastIndex: 1234,
        lastTerm: 7,
        slots: [[0, 16383]],
      },
      command: { name: 'unsafe-recover', token: '1' },
    },
  ]);
});

test.each(['unreachable', 'back with empty disks'])(
  'a lost majority of replacement members is reported when they are %s',
  (how) => {
    const { memberId = '' } = lost().members.get(LEFT)?.status ?? {};
    const voters = [memberId, 'later-1', 'later-2'];
    let observed = withMember(lost(), changed(lost(), LEFT, { voters }));
    if (how !== 'unreachable') {
      for (const name of ['shop-0001-001', 'shop-0001-l01']) {
        observed = withMember(observed, changed(running(), name, { memberId: `new-${name}` }));
      }
    }
    const { status } = plan(observed, NOW);
    const quorum = condition(status, 'QuorumHealthy');
    expect(quorum).toMatchObject({ status: 'False', reason: 'MajorityLost' });
    expect(quorum?.message).toContain(`${ANNOTATION}=0001/${LEFT}:1234@1`);
  },
);

test('a mismatched request is refused once with its reason, and the next suggestion has a new token', () => {
  const wrong = annotated(lost(), `0001/${LEFT}:1233@1`);
  expect(recoveries(wrong)).toEqual([]);
  const { status } = plan(wrong, NOW);
  const result = `Refused: the last entry of ${LEFT} is 1234, not 1233`;
  expect(status.commands).toEqual([{ name: 'unsafe-recover', token: '1', result, time: NOW }]);
  const after = plan({ ...wrong, previous: status }, NOW).status;
  expect(after.commands).toEqual(status.commands);
  const quorum = condition(after, 'QuorumHealthy');
  expect(quorum?.message).toContain(`0001/${LEFT}:1234@2`);
  const healthy = plan(annotated(serving(), `0001/${LEFT}:1234@1`), NOW);
  expect(healthy.status.commands).toMatchObject([
    { result: 'Refused: shard 0001 has not lost its majority' },
  ]);
});

test('a shard that recovers with only a log member has a valid status', () => {
  const alone = 'shop-0001-l01';
  let observed = lost();
  const { memberId = '' } = serving().members.get(alone)?.status ?? {};
  for (const { name } of observed.members.values()) {
    const observedMember = changed(serving(), name, { voters: [memberId], leader: memberId });
    observed = withMember(
      observed,
      name === alone ? observedMember : { ...observedMember, status: null },
    );
  }
  const { status } = plan(observed, NOW);
  const parsed = parseManifest('MemoryCluster', { ...observed.object, status });
  expect(parsed.ok && parsed.value.status?.acl?.appliedRevision).toBe(1);
});

test.each(['before it has a primary', 'after it has served'])(
  'an adopted shard that loses its majority %s never takes the slots of a missing shard',
  (when) => {
    for (const numShards of [2, 3, 4]) {
      const shards = shardNames(numShards);
      for (const [shard, missing] of shards.flatMap((one) => shards.map((two) => [one, two]))) {
        if (shard === missing) continue;
        const cluster = new Cluster(numShards);
        cluster.remake(numShards - 1, missing);
        const survivor = `shop-${shard}-001`;
        const loseMajority = (): void => {
          if (cluster.observed.members.get(survivor)?.status?.formed !== true) return;
          const { memberId = '' } = cluster.observed.members.get(survivor)?.status ?? {};
          const voters = [memberId, 'lost-1', 'lost-2'];
          const alone = { role: 'replica', leader: '', lease: false, quorum: false } as const;
          for (const name of cluster.observed.members.keys()) {
            if (!name.startsWith(`shop-${shard}-`)) continue;
            const status = { ...alone, voters, lastIndex: 9, lastTerm: 1 };
            cluster.observed = withMember(
              cluster.observed,
              changed(cluster.observed, name, status),
            );
          }
        };
        for (let round = 0; round < 12; round++) {
          if (when.startsWith('before') || round > 8) loseMajority();
          const { status } = cluster.reconcile();
          expect(condition(status, 'SlotsAssigned')?.status).toBe('False');
          expect(condition(status, 'Ready')?.status).toBe('False');
        }
        expect(cluster.events).not.toContain('ShardRemoved');
        const own = equalSlotRanges(numShards)[shards.indexOf(shard)];
        expect(recoveries(annotated(cluster.observed, `${shard}/${survivor}:9@1`))).toMatchObject([
          { member: survivor, request: { slots: [own] } },
        ]);
      }
    }
  },
);

test('a shard of a complete cluster also recovers the slots that its survivor has missed', () => {
  const { status: previous } = plan(serving(), NOW);
  const shards = previous.shards.map((shard) => ({ ...shard, slots: ['0-99'] }));
  const stale = withMember(lost(), changed(lost(), LEFT, { slots: ['0-99'] }));
  const later = plan({ ...stale, previous: { ...previous, shards } }, NOW).status;
  expect(recoveries(annotated({ ...stale, previous: later }, `0001/${LEFT}:1234@1`))).toMatchObject(
    [{ request: { slots: [[0, 16383]] } }],
  );
});
