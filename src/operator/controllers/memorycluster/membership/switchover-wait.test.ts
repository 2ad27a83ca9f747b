import { expect, test } from 'vitest';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  reasonOf,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { pollPastSwitchover } from './switchover-wait.ts';

const OLD = 'shop-0001-001';
const before = serving();
const between = withMember(before, changed(before, OLD, { role: 'replica', lease: false }));
const after = withMember(
  between,
  changed(between, 'shop-0001-002', { role: 'primary', lease: true, term: 5 }),
);

/** Plans from the first state, with members that go through `states`, one for each poll. */
async function planned(states: readonly Observed[], limitMs = 60_000) {
  let polls = 0;
  let requests = 0;
  const poll = (names: readonly string[]) => {
    const state = states[Math.min(polls++, states.length - 1)];
    requests += names.length;
    return Promise.resolve(names.flatMap((name) => state.members.get(name) ?? []));
  };
  const [{ members: first, previous }] = states;
  const options = { onWait: () => undefined, limitMs };
  const members = await pollPastSwitchover([...first.keys()], poll, previous, options);
  return { polls, requests, ...plan({ ...states[0], members }, NOW) };
}

test('a poll during a switchover causes no Warning, and the cluster stays ready', async () => {
  const { events, status } = await planned([between, between, after]);
  expect(events).toMatchObject([{ type: 'Normal', reason: 'PrimaryChanged' }]);
  expect(reasonOf(status, 'Ready')).toBe('AllSlotsServed');
});

test('a switchover that does not end is reported, and is not waited for again', async () => {
  const { events, status } = await planned([between], 100);
  expect(events).toMatchObject([{ type: 'Warning', reason: 'ShardUnavailable' }]);
  expect((await planned([{ ...between, previous: status }])).polls).toBe(1);
});

test('only the shard in a switchover is polled repeatedly, and the others once more at the end', async () => {
  const large = serving({ spec: { numShards: 10 } });
  const switching = withMember(large, changed(large, OLD, { role: 'replica', lease: false }));
  const { requests, status } = await planned([switching, switching, switching, large]);
  expect([requests, reasonOf(status, 'Ready')]).toEqual([30 + 3 * 3 + 27, 'AllSlotsServed']);
});

test.each([
  [false, 'ShardUnavailable'],
  [true, 'MembersUnknown'],
])('a failed primary is reported after one poll (its pod is ready: %s)', async (ready, reason) => {
  const old = changed(before, OLD, {});
  const failed = withMember(before, {
    ...old,
    pod: old.pod && { ...old.pod, ready },
    status: null,
  });
  const { polls, status } = await planned([failed, after]);
  expect([polls, reasonOf(status, 'Ready')]).toEqual([1, reason]);
});
