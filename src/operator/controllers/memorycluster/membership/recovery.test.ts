/**
 * Tests `unsafe-recover`: the condition that reports a lost majority, and the annotation that the condition suggests.
 */
import { expect, test } from 'vitest';
import { parseManifest } from '#api/schema/parse.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  running,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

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
  const condition = status.conditions.find(({ type }) => type === 'QuorumHealthy');
  expect(condition).toMatchObject({ status: 'False', reason: 'MajorityLost' });
  expect(condition?.message).toContain(`${LEFT} (log up to entry 1234 of term 7)`);
  const [, order = ''] =
    /holdfast\.dev\/unsafe-recover=(\S+)$/.exec(condition?.message ?? '') ?? [];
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
    const condition = status.conditions.find(({ type }) => type === 'QuorumHealthy');
    expect(condition).toMatchObject({ status: 'False', reason: 'MajorityLost' });
    expect(condition?.message).toContain(`${ANNOTATION}=0001/${LEFT}:1234@1`);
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
  const condition = after.conditions.find(({ type }) => type === 'QuorumHealthy');
  expect(condition?.message).toContain(`0001/${LEFT}:1234@2`);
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
