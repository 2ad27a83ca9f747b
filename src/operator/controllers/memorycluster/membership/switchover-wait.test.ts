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
  const poll = () => Promise.resolve(states[Math.min(polls++, states.length - 1)].members);
  const members = await pollPastSwitchover(poll, states[0].previous, limitMs);
  return { polls, ...plan({ ...states[0], members }, NOW) };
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

test('a failed primary is reported after one poll', async () => {
  const failed = withMember(before, { ...changed(before, OLD, {}), status: null });
  const { polls, status } = await planned([failed, after]);
  expect([polls, reasonOf(status, 'Ready')]).toEqual([1, 'ShardUnavailable']);
});
