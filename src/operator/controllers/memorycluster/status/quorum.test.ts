import { expect, test } from 'vitest';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import type { Plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  reasonOf,
  running,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const ALONE = { leader: '', lease: false, quorum: false };

function quorumOf({ status }: Plan): unknown {
  return status.conditions.find(({ type }) => type === 'QuorumHealthy');
}

function after(seconds: number): string {
  return new Date(Date.parse(NOW) + seconds * 1000).toISOString();
}

function withAll(status: Parameters<typeof changed>[2]): Observed {
  const base = serving();
  const names = [...base.members.keys()];
  return { ...base, members: new Map(names.map((name) => [name, changed(base, name, status)])) };
}

test.each([
  { state: 'have not received the bootstrap record', formed: false },
  { state: 'are opening their logs', formed: true },
])('a new shard has not lost its majority while its members $state', ({ formed }) => {
  const previous = plan(running(), NOW).status;
  const result = plan({ ...withAll({ ...ALONE, voters: [], formed }), previous }, NOW);
  expect(quorumOf(result)).toMatchObject({ status: 'Unknown', reason: 'Creating' });
  expect(reasonOf(result.status, 'Stalled')).toBe('');
});

test('a cluster is still resuming while its members open their logs, but not with empty disks', () => {
  const previous = plan(serving({ spec: { suspend: true } }), NOW).status;
  const readyReason = (status: object) =>
    reasonOf(
      plan({ ...withAll({ ...ALONE, voters: [], ...status }), previous }, NOW).status,
      'Ready',
    );
  expect(readyReason({})).toBe('Resuming');
  expect(readyReason({ formed: false, memberId: 'new' })).not.toBe('Resuming');
});

test('voters that respond but elect no leader are reported as disconnected after 15 seconds', () => {
  const observed = withAll(ALONE);
  const first = plan(observed, after(100));
  expect(quorumOf(first)).toMatchObject({ status: 'Unknown', reason: 'Electing' });
  const soon = plan({ ...observed, previous: first.status }, after(114));
  expect(soon.status).toEqual(first.status);
  const late = plan({ ...observed, previous: soon.status }, after(115));
  expect(quorumOf(late)).toMatchObject({ status: 'False', reason: 'VotersDisconnected' });
  expect(reasonOf(late.status, 'Stalled')).toBe('VotersDisconnected');
  expect(plan({ ...observed, previous: late.status }, after(116)).status).toEqual(late.status);
  const healed = plan({ ...serving(), previous: late.status }, after(117));
  expect(quorumOf(healed)).toMatchObject({ status: 'True', reason: 'AllVotersHealthy' });
});

test('two of four voters are no majority, although only three members exist', () => {
  let observed: Observed = serving();
  const voters = [...(changed(observed, 'shop-0001-001', {}).status?.voters ?? []), 'replaced'];
  for (const name of observed.members.keys()) {
    const isNew = name === 'shop-0001-l01' ? { memberId: 'new' } : {};
    observed = withMember(observed, changed(observed, name, { ...ALONE, voters, ...isNew }));
  }
  expect(quorumOf(plan(observed, NOW))).toMatchObject({
    reason: 'MajorityLost',
    message: expect.stringMatching(/of 4 voters .* holdfast.dev\/unsafe-recover=0001\//),
  });
});

test('a voter that only the operator can reach is reported as missing', () => {
  const observed = withMember(serving(), changed(serving(), 'shop-0001-002', ALONE));
  expect(quorumOf(plan(observed, NOW))).toMatchObject({
    status: 'True',
    reason: 'VoterMissing',
    message: 'voters without contact to their leader: shop-0001-002',
  });
});

test.each([
  [true, 'Unknown', 'MembersUnknown'],
  [false, 'False', 'MajorityLost'],
])(
  'if no member responds and the readiness of the pods is %s, the condition is %s',
  (ready, status, reason) => {
    let observed = serving();
    for (const member of observed.members.values()) {
      const pod = member.pod && { ...member.pod, ready };
      observed = withMember(observed, { ...member, pod, status: null });
    }
    expect(quorumOf(plan(observed, NOW))).toMatchObject({ status, reason });
  },
);

/** Returns a cluster of two shards in which the members selected by the bits of `mask` do not respond. */
function withSilent(mask: number, others: Parameters<typeof changed>[2] = {}): Observed {
  let observed = serving({ spec: { numShards: 2 } });
  for (const [at, member] of [...observed.members.values()].entries()) {
    const isSilent = (mask & (1 << at)) !== 0;
    const next = isSilent ? { ...member, status: null } : changed(observed, member.name, others);
    observed = withMember(observed, next);
  }
  return observed;
}

test('a serving cluster is never reported as down, whichever members the operator cannot reach', () => {
  for (let mask = 1; mask < 64; mask++) {
    const { status, events } = plan(withSilent(mask), NOW);
    const reasons = [...status.conditions, ...events].map(({ reason }) => reason);
    const alarms = reasons.filter((reason) => /MajorityLost|ShardUnavailable/.test(reason));
    expect({ mask, alarms, phase: status.phase }).toEqual({ mask, alarms: [], phase: 'available' });
    const primaries = status.shards.filter((_, at) => (mask & (1 << (3 * at))) === 0);
    expect(reasonOf(status, 'Ready')).toBe(
      primaries.length === 2 ? 'AllSlotsServed' : 'MembersUnknown',
    );
  }
});

test.each([0b011, 0b101, 0b110])(
  'a survivor without a leader shows the loss of the majority before the probes fail (%i)',
  (mask) => {
    const { status } = plan(withSilent(mask, ALONE), NOW);
    expect(reasonOf(status, 'Ready')).toBe('ShardUnavailable');
    expect(reasonOf(status, 'Stalled')).toBe('MajorityLost');
  },
);

/** Returns a shard in which the pods selected by the bits of `terminating` are being deleted, but still ready. */
function withTerminating(terminating: number, silent: number): Observed {
  let observed = serving();
  for (const [at, member] of [...observed.members.values()].entries()) {
    const pod = member.pod && { ...member.pod, deleting: (terminating & (1 << at)) !== 0 };
    const status = (silent & (1 << at)) === 0 ? member.status : null;
    observed = withMember(observed, { ...member, pod, status });
  }
  return observed;
}

test('a shard whose data members are all terminating is unavailable, whichever members still respond', () => {
  for (const terminating of [0b011, 0b111]) {
    for (let silent = 0; silent < 7; silent++) {
      const { status } = plan(withTerminating(terminating, silent), NOW);
      const reported = [reasonOf(status, 'Ready'), status.ready, status.shards[0].state];
      expect({ terminating, silent, reported }).toEqual({
        terminating,
        silent,
        reported: ['ShardUnavailable', '0/1', 'unavailable'],
      });
    }
  }
});

test('a shard stays ready while one of its data members responds and is not terminating', () => {
  for (const terminating of [0b001, 0b010, 0b100, 0b101, 0b110]) {
    const { status } = plan(withTerminating(terminating, 0), NOW);
    const reported = [reasonOf(status, 'Ready'), status.ready, status.shards[0].state];
    expect({ terminating, reported }).toEqual({
      terminating,
      reported: ['AllSlotsServed', '1/1', 'degraded'],
    });
  }
  const { status } = plan(withTerminating(0b001, 0b010), NOW);
  expect(reasonOf(status, 'Ready')).toBe('ShardUnavailable');
});

test('Ready suggests that clients are served only if the pods of a majority are ready', () => {
  for (let ready = 0; ready < 8; ready++) {
    for (let terminating = 0; terminating < 8; terminating++) {
      let observed = withTerminating(terminating, 0b111);
      for (const [at, member] of [...observed.members.values()].entries()) {
        const pod = member.pod && { ...member.pod, ready: (ready & (1 << at)) !== 0 };
        observed = withMember(observed, { ...member, pod });
      }
      const { status } = plan(observed, NOW);
      const reasons = [reasonOf(status, 'Ready'), reasonOf(status, 'QuorumHealthy')];
      const expected = [0b011, 0b101, 0b110, 0b111].includes(ready & ~terminating)
        ? ['MembersUnknown', 'MembersUnknown']
        : ['ShardUnavailable', 'MajorityLost'];
      expect({ ready, terminating, reasons }).toEqual({ ready, terminating, reasons: expected });
    }
  }
});

/** Returns a shard whose members in `silent` have had unready pods since `NOW`. The others have no leader. */
function withStarting(silent: number, previous: Observed['previous']): Observed {
  let observed = withAll(ALONE);
  for (const [at, member] of [...observed.members.values()].entries()) {
    const pod = member.pod && { ...member.pod, ready: false, readySince: NOW };
    const status = (silent & (1 << at)) === 0 ? member.status : null;
    observed = withMember(observed, { ...member, pod, status });
  }
  return { ...observed, previous };
}

function alarmsOf({ status, events }: Plan): readonly string[] {
  const warnings = events.filter(
    ({ type, reason }) => type === 'Warning' && reason === 'MajorityLost',
  );
  return [reasonOf(status, 'Stalled'), ...warnings.map(({ type }) => type)].filter(Boolean);
}

test.each([
  ['a suspension', serving({ spec: { suspend: true } })],
  ['an adoption', running()],
])('members that start after %s stall the cluster only after five minutes', (_what, before) => {
  for (const silent of [0b011, 0b101, 0b110, 0b111]) {
    const first = plan(withStarting(silent, plan(before, NOW).status), NOW);
    const waiting = withStarting(silent, first.status);
    const alarms = [first, plan(waiting, after(299)), plan(waiting, after(300))].map(alarmsOf);
    expect({ silent, alarms }).toEqual({ silent, alarms: [[], [], ['MajorityLost', 'Warning']] });
  }
});

test('a serving cluster that loses its majority is stalled at once', () => {
  const { status } = plan(serving(), NOW);
  for (const silent of [0b011, 0b101, 0b110, 0b111]) {
    expect(alarmsOf(plan(withStarting(silent, status), NOW))).toEqual(['MajorityLost', 'Warning']);
  }
});
