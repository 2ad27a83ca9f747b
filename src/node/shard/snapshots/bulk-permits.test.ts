import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import type { FollowerProgress } from '#node/raft/raft.ts';
import { BulkPermits } from './bulk-permits.ts';

/** Member 0 leads, and the last `downCount` voters are down. */
function start(voterCount: number, downCount: number) {
  const voters = Array.from({ length: voterCount }, (_, at) => String(at));
  const state = { nowMs: 0, isConnected: true };
  const progress = () =>
    voters
      .slice(1)
      .map((id) => ({ id, caughtUp: Number(id) < voterCount - downCount }) as FollowerProgress);
  const members: BulkPermits[] = voters.slice(0, voterCount - downCount).map(
    (id) =>
      new BulkPermits(
        {
          id,
          leaderId: '0',
          membership: { voters, learners: [] },
          progress,
          suspendDeferral: () => {},
        },
        {
          send: (to, _type, bytes) =>
            state.isConnected && members[Number(to)].receive(id, bytes, state.nowMs),
        },
      ),
  );
  return { state, members };
}

test(`permits leave a healthy majority free, and all work ends (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  for (let round = 0; round < 100; round++) {
    const minority = 1 + random.below(3);
    const downCount = random.below(minority);
    const { state, members } = start(2 * minority + 1, downCount);
    const jobs = members
      .map((member) => ({ member, startMs: random.below(2000), ticks: random.below(100) }))
      .reverse();
    for (; state.nowMs < 12_000; state.nowMs += 10) {
      const working = jobs.filter(
        ({ member, startMs, ticks }) =>
          ticks > 0 && state.nowMs >= startMs && member.request(state.nowMs) === 'granted',
      );
      if (working.length > minority - downCount)
        throw new Error(`too many permits in round ${round} at ${state.nowMs} ms`);
      for (const job of working) job.ticks--;
    }
    expect(jobs.filter(({ ticks }) => ticks > 0)).toEqual([]);
  }
});

test('no member gets a permit or waits for one while commits need every healthy voter', () => {
  expect(start(3, 1).members.map((member) => member.request(0))).toEqual(['none', 'none']);
});

test('a member stops waiting if the leader does not answer', () => {
  const { state, members } = start(3, 0);
  expect(members.toReversed().map((member) => member.request(0))).toEqual([
    'granted',
    'queued',
    'queued',
  ]);
  state.isConnected = false;
  expect(members.map((member) => member.request(250))).toEqual(['granted', 'none', 'none']);
});
