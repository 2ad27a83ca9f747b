/** Tests leases, promises not to vote and leadership transfer (SPEC R6) on a single member. */
import { expect, test } from 'vitest';
import { NOTHING_SENT_MS } from '#node/raft/message.ts';
import { Solo, TIMEOUT_MS } from '#node/raft/testing/solo.ts';
import { Lease } from './lease.ts';

const LEASE_MS = 0.8 * TIMEOUT_MS;
const ASK = { lastIndex: 9, lastTerm: 9 };

/** Returns a leader whose followers have just acknowledged all entries. */
function leader(voters = 'abc', learners = ''): Solo {
  const a = new Solo(voters, { learners });
  a.lead();
  for (const id of `${voters}${learners}`) if (id !== 'a') a.ack(id);
  a.sync();
  a.take('append');
  return a;
}

test('§6.4.1 a lease starts at the send time of the round that a majority acknowledged', () => {
  const a = new Solo('abcde');
  a.lead();
  const sentMs = a.nowMs;
  expect(a.raft.leaseValid(a.nowMs)).toBe(false);
  a.pass(30);
  a.receive('heartbeat-reply', 'b', { sentMs });
  expect(a.raft.leaseValid(a.nowMs), 'two of five').toBe(false);
  a.receive('heartbeat-reply', 'c', { sentMs: sentMs + 10 });
  expect(a.raft.leaseValid(sentMs + LEASE_MS - 1)).toBe(true);
  expect(a.raft.leaseValid(sentMs + LEASE_MS)).toBe(false);
  a.receive('heartbeat-reply', 'b', { sentMs: sentMs + 20 });
  a.receive('heartbeat-reply', 'c', { sentMs });
  expect(a.raft.leaseValid(sentMs + 10 + LEASE_MS - 1), 'rounds may overlap').toBe(true);
  expect(a.raft.leaseValid(sentMs + 10 + LEASE_MS)).toBe(false);
});

test('§6.4.1 an append reply renews the lease like a heartbeat reply, even if it is a rejection', () => {
  const a = new Solo();
  a.lead();
  const sentMs = a.nowMs;
  a.pass(20);
  const refusal = { accepted: false, index: 0, hintIndex: 0, hintTerm: 0 };
  a.receive('append-reply', 'b', { ...refusal, sentMs });
  expect(a.raft.leaseValid(sentMs + LEASE_MS - 1)).toBe(true);
  expect(a.raft.leaseValid(sentMs + LEASE_MS)).toBe(false);
});

test('a reply to a leader of an earlier term, or to an earlier process, grants no lease', () => {
  const a = new Solo();
  a.receive('heartbeat', 'b', { term: 2, commit: 0, commitTerm: 0, sentMs: 0 });
  a.take('heartbeat-reply');
  a.receive('heartbeat', 'c', { term: 1, commit: 0, commitTerm: 0, sentMs: 5 });
  const [{ term, sentMs }] = a.take('heartbeat-reply');
  expect([term, sentMs]).toEqual([2, NOTHING_SENT_MS]);
  // When the reply arrives, c has become the leader of term 2, or has restarted with a new clock.
  const c = new Solo('abc', { term: 1 });
  c.lead();
  expect(c.raft.term).toBe(2);
  const startedMs = c.nowMs;
  c.pass(10);
  for (const ms of [sentMs, startedMs - 1, c.nowMs + 1, c.nowMs + 1e6]) {
    c.receive('heartbeat-reply', 'b', { sentMs: ms });
    expect(c.raft.leaseValid(c.nowMs)).toBe(false);
  }
  expect(c.raft.progress()[0].lastContactMs).toBe(c.nowMs);
  c.receive('heartbeat-reply', 'b', { sentMs: startedMs });
  expect(c.raft.leaseValid(c.nowMs)).toBe(true);
});

test('the reply of a learner does not count for the lease, but is required after its promotion', () => {
  const a = leader('ab', 'c');
  a.pass(LEASE_MS);
  a.receive('heartbeat-reply', 'c', { sentMs: a.nowMs });
  expect(a.raft.leaseValid(a.nowMs)).toBe(false);
  const b = leader('a', 'c');
  b.pass(LEASE_MS);
  b.ack('c', b.raft.lastIndex, b.nowMs - LEASE_MS);
  expect(b.raft.leaseValid(b.nowMs)).toBe(true);
  b.raft.proposeMembership({ kind: 'promote', id: 'c' }, 0, b.nowMs);
  expect(b.raft.membership.voters).toEqual(['a', 'c']);
  expect(b.raft.leaseValid(b.nowMs)).toBe(false);
  b.receive('heartbeat-reply', 'c', { sentMs: b.nowMs });
  expect(b.raft.leaseValid(b.nowMs)).toBe(true);
});

test('a dropped lease is restored only by a round sent later', () => {
  const a = leader();
  a.raft.dropLease(a.nowMs);
  expect(a.raft.leaseValid(a.nowMs)).toBe(false);
  const droppedMs = a.nowMs;
  a.pass(10);
  a.receive('heartbeat-reply', 'b', { sentMs: droppedMs });
  expect(a.raft.leaseValid(a.nowMs)).toBe(false);
  a.receive('heartbeat-reply', 'b', { sentMs: droppedMs + 1 });
  expect(a.raft.leaseValid(a.nowMs)).toBe(true);
  const lease = new Lease(10);
  lease.renew(100);
  lease.surrender();
  lease.renew(200);
  expect(lease.valid(201)).toBe(false);
});

test('a member that acknowledged a leader grants no vote for an election timeout', () => {
  const a = new Solo();
  a.pass(TIMEOUT_MS - 5);
  a.receive('heartbeat', 'b', { term: 1, commit: 0, commitTerm: 0, sentMs: 0 });
  a.nowMs += TIMEOUT_MS - 1;
  a.receive('pre-vote', 'c', { ...ASK, term: 2 });
  a.receive('vote', 'c', { ...ASK, term: 2, leadershipTransfer: false });
  expect(a.raft.term).toBe(1);
  expect(a.take('pre-vote-reply')).toEqual([]);
  a.nowMs += 1;
  a.receive('pre-vote', 'c', { ...ASK, term: 2 });
  a.receive('vote', 'c', { ...ASK, term: 2, leadershipTransfer: false });
  a.sync();
  expect([a.raft.term, a.take('vote-reply')[0].granted]).toEqual([2, true]);
});

test('an append causes the same promise not to vote as a heartbeat', () => {
  const a = new Solo();
  a.nowMs += TIMEOUT_MS;
  const nothing = { prevIndex: 5, prevTerm: 1, commit: 0, sentMs: 0, entries: [] };
  a.receive('append', 'b', { ...nothing, term: 1 });
  a.receive('vote', 'c', { ...ASK, term: 2, leadershipTransfer: false });
  expect([a.raft.term, a.raft.leaderId]).toEqual([1, 'b']);
});

test('a member that has just started grants no vote for an election timeout', () => {
  const a = new Solo();
  a.nowMs += TIMEOUT_MS - 1;
  a.receive('pre-vote', 'b', { ...ASK, term: 1 });
  a.receive('vote', 'b', { ...ASK, term: 1, leadershipTransfer: false });
  a.sync();
  expect([a.raft.term, a.take('pre-vote-reply')]).toEqual([0, []]);
});

test('§4.2.3 a removed member that requests votes does not depose the leader', () => {
  const a = leader();
  a.receive('vote', 'z', { ...ASK, term: 99, leadershipTransfer: false });
  a.receive('pre-vote', 'z', { ...ASK, term: 99 });
  a.receive('heartbeat-reply', 'z', { term: 99, sentMs: 0 });
  a.receive('append-reply', 'z', {
    term: 99,
    sentMs: 0,
    accepted: true,
    index: 1,
    hintIndex: 0,
    hintTerm: 0,
  });
  expect([a.raft.role, a.raft.term]).toEqual(['leader', 1]);
});

test('§3.10 an up-to-date target is sent TimeoutNow immediately, which ends the lease', () => {
  const a = leader();
  expect(a.raft.leaseValid(a.nowMs)).toBe(true);
  expect(a.raft.transferTo('z', a.nowMs)).toBe(false);
  expect(a.raft.transferTo('a', a.nowMs)).toBe(false);
  expect(a.raft.transferTo('b', a.nowMs)).toBe(true);
  expect(a.raft.transferTo('c', a.nowMs), 'one at a time').toBe(false);
  a.act();
  expect(a.take('timeout-now')).toMatchObject([{ to: 'b', term: 1 }]);
  expect(a.raft.transferring).toBe(true);
  expect(a.propose(), 'nothing is proposed meanwhile').toBe(0);
  a.receive('heartbeat-reply', 'b', { sentMs: a.nowMs });
  a.receive('heartbeat-reply', 'c', { sentMs: a.nowMs });
  expect(a.raft.leaseValid(a.nowMs), 'no lease in this term any more').toBe(false);
});

test('§3.10 a target that lacks entries is sent TimeoutNow once it has them on disk', () => {
  const a = leader();
  const index = a.propose();
  a.raft.transferTo('b', a.nowMs);
  a.ack('b', index - 1);
  expect(a.take('timeout-now')).toEqual([]);
  expect(a.raft.leaseValid(a.nowMs)).toBe(true);
  a.ack('b', index);
  expect(a.take('timeout-now')).toMatchObject([{ to: 'b' }]);
});

test('§3.10 the transfer is aborted and the leader continues if the target does not catch up in time', () => {
  const a = leader();
  a.propose();
  a.raft.transferTo('b', a.nowMs);
  for (let i = 0; i < 11; i++) {
    a.pass(10);
    a.receive('heartbeat-reply', 'c', { sentMs: a.nowMs });
  }
  expect([a.raft.role, a.raft.term, a.raft.transferring]).toEqual(['leader', 1, false]);
  expect(a.raft.leaseValid(a.nowMs)).toBe(true);
  expect(a.propose()).toBeGreaterThan(0);
});

test('§3.10 a leader whose target does not win in time starts an election in a higher term', () => {
  const a = leader();
  a.raft.transferTo('b', a.nowMs);
  a.act();
  for (let i = 0; i < 11; i++) {
    a.pass(10);
    if (a.raft.role === 'leader') a.receive('heartbeat-reply', 'c', { sentMs: a.nowMs });
  }
  expect([a.raft.role, a.raft.term]).toEqual(['candidate', 2]);
  a.sync();
  expect(a.take('vote')).toMatchObject([
    { to: 'b', term: 2, leadershipTransfer: true },
    { to: 'c', term: 2, leadershipTransfer: true },
  ]);
});

test('§3.10 TimeoutNow starts an election that bypasses all promises, unless it is from an earlier term', () => {
  const a = new Solo();
  a.receive('heartbeat', 'b', { term: 3, commit: 0, commitTerm: 0, sentMs: 0 });
  a.receive('timeout-now', 'b', { term: 2 });
  expect(a.raft.role).toBe('follower');
  a.receive('timeout-now', 'b', { term: 3 });
  expect([a.raft.role, a.raft.term]).toEqual(['candidate', 4]);
  a.sync();
  expect(a.take('vote')).toMatchObject([
    { leadershipTransfer: true },
    { leadershipTransfer: true },
  ]);
  a.pass(4 * TIMEOUT_MS);
  expect(a.raft.role, 'the next try is an ordinary one').toBe('pre-candidate');
  const b = new Solo();
  b.receive('heartbeat', 'c', { term: 3, commit: 0, commitTerm: 0, sentMs: 0 });
  b.receive('vote', 'b', { ...ASK, term: 4, leadershipTransfer: true });
  b.sync();
  expect(b.take('vote-reply')).toMatchObject([{ term: 4, granted: true }]);
  b.raft.setMayCampaign(false);
  b.receive('timeout-now', 'b', {});
  expect(b.raft.role).toBe('follower');
});

test('stepDown makes a leader a follower in the same term', () => {
  const a = leader();
  a.raft.stepDown(a.nowMs);
  expect([a.raft.role, a.raft.term, a.raft.leaderId]).toEqual(['follower', 1, '']);
  expect(a.raft.leaseValid(a.nowMs)).toBe(false);
});
