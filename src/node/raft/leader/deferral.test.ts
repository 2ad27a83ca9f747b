/** Tests rule R15. The leader is a, the replica is b, and c may be deferred. */
import { expect, test } from 'vitest';
import { Solo } from '#node/raft/testing/solo.ts';
import {
  BACKOFF_COMMITS,
  COMMIT_GAP_MS,
  FAST_COMMIT_MS,
  MAX_DEFERRAL_MS,
  MAX_DEFERRED_BYTES,
} from './deferral.ts';

function leader() {
  const limits = { maxAppendBytes: 1 << 20, maxInFlightBytes: 1 << 20 };
  const a = new Solo('abc', { options: { ...limits, deferrable: new Set(['c']) } });
  a.lead();
  a.nowMs += FAST_COMMIT_MS;
  a.ack('c');
  a.ack('b');
  a.take('append');
  return a;
}

/** Returns the number of entries in each append that was sent to `id` since the last call. */
function appendsTo(a: Solo, id: string) {
  return a.take('append').flatMap(({ to, entries }) => (to === id ? [entries.length] : []));
}

function commit(a: Solo, { by = 'b', count = 1, latencyMs = 1, pauseMs = 0 } = {}) {
  for (let done = 0; done < count; done++) {
    a.nowMs += pauseMs;
    const index = a.propose();
    a.nowMs += latencyMs;
    a.sync();
    a.ack(by);
    expect(a.raft.commitIndex).toBe(index);
  }
}

function deferring() {
  const a = leader();
  commit(a);
  a.take('append');
  return a;
}

function expire(a: Solo) {
  a.nowMs = a.raft.deferralEndMs;
  a.raft.endDeferralIfDue(a.nowMs);
  a.act();
}

test('a voter that commits do not need gets many entries in one append, and counts as caught up', () => {
  const a = deferring();
  commit(a, { count: MAX_DEFERRAL_MS });
  expect(appendsTo(a, 'c')).toEqual([]);
  expect(a.raft.progress().map(({ caughtUp }) => caughtUp)).toEqual([true, true]);
  a.propose();
  expect(appendsTo(a, 'c')).toEqual([MAX_DEFERRAL_MS + 1]);
});

test.each([
  ['it is the faster follower', 'c', { by: 'c' }],
  ['it is a replica', 'b', { by: 'c' }],
  ['commits are slow', 'c', { latencyMs: FAST_COMMIT_MS }],
  ['commits are rare', 'c', { pauseMs: COMMIT_GAP_MS }],
])('a voter gets every entry at once if %s', (_why, id, how) => {
  const a = leader();
  commit(a, { ...how, count: 4 });
  expect(appendsTo(a, id)).toEqual([1, 1, 1, 1]);
});

test('a large entry ends the deferral', () => {
  const a = deferring();
  a.propose(MAX_DEFERRED_BYTES + 1);
  expect(appendsTo(a, 'c')).toEqual([1]);
});

test('a tick sends the deferred entries after the writes have stopped', () => {
  const a = deferring();
  commit(a, { count: 3 });
  a.pass(COMMIT_GAP_MS);
  expect(appendsTo(a, 'c')).toEqual([3]);
  expect(a.raft.deferralEndMs).toBe(Infinity);
});

test('after a deferral has delayed a commit, the leader backs off', () => {
  const a = deferring();
  a.propose();
  a.sync();
  expect(a.raft.deferralEndMs).toBe(a.nowMs + COMMIT_GAP_MS);
  expire(a);
  expect(appendsTo(a, 'c')).toEqual([1]);
  a.ack('c');
  commit(a, { count: BACKOFF_COMMITS + 5 });
  expect(appendsTo(a, 'c')).toHaveLength(BACKOFF_COMMITS);
});

test('a stall in which the deferred voter was no faster causes no backoff', () => {
  const a = deferring();
  a.propose();
  a.sync();
  expire(a);
  a.ack('b');
  commit(a, { count: 5 });
  expect(appendsTo(a, 'c')).toEqual([1, 1]);
});
