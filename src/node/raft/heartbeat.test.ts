/** Tests that the heartbeat thread's acknowledgments and promises count like those of the Raft core (SPEC R6). */
import { expect, test } from 'vitest';
import type { VotePort } from './options.ts';
import { FREE_BYTES, Solo, TIMEOUT_MS } from './testing/solo.ts';

const LEASE_MS = 0.8 * TIMEOUT_MS;
const ASK = { lastIndex: 9, lastTerm: 9 };

/** A fake heartbeat thread: its promise not to vote, and the terms in which the core considered a vote. */
class Cell implements VotePort {
  promisedUntilMs = -Infinity;
  readonly terms: number[] = [];

  beforeVote(term: number): number {
    this.terms.push(term);
    return this.promisedUntilMs;
  }
}

function promised(untilMs: number, term = 3): { a: Solo; cell: Cell } {
  const cell = new Cell();
  const a = new Solo('abc', { term, options: { votePort: cell } });
  a.nowMs += TIMEOUT_MS;
  cell.promisedUntilMs = a.nowMs + untilMs;
  return { a, cell };
}

test('an acknowledged thread heartbeat counts for the lease and as contact, from its send time', () => {
  const a = new Solo();
  a.lead();
  const startedMs = a.nowMs;
  for (let i = 0; i < 40; i++) {
    a.pass(10);
    a.raft.threadHeartbeatAcked('b', a.nowMs - 5, a.nowMs);
  }
  expect(a.nowMs - startedMs).toBeGreaterThan(3 * TIMEOUT_MS);
  expect(a.raft.role).toBe('leader');
  const sentMs = a.nowMs - 5;
  expect(a.raft.progress()[0].lastContactMs).toBe(sentMs);
  expect(a.raft.leaseValid(sentMs + LEASE_MS - 1)).toBe(true);
  expect(a.raft.leaseValid(sentMs + LEASE_MS)).toBe(false);
  for (let i = 0; i < 12; i++) {
    a.pass(10);
    a.raft.threadHeartbeatAcked('b', sentMs, a.nowMs);
  }
  expect(a.raft.role, 'a repeated acknowledgment is not a new contact').toBe('follower');
});

test('an acknowledgment is ignored if it predates the term, is in the future or is from a non-voter', () => {
  const a = new Solo('ab', { learners: 'c' });
  a.lead();
  const startedMs = a.nowMs;
  a.pass(10);
  const before = a.raft.progress();
  a.raft.threadHeartbeatAcked('b', startedMs - 1, a.nowMs);
  a.raft.threadHeartbeatAcked('b', a.nowMs + 1, a.nowMs);
  a.raft.threadHeartbeatAcked('c', a.nowMs, a.nowMs);
  a.raft.threadHeartbeatAcked('z', a.nowMs, a.nowMs);
  expect(a.raft.progress()).toEqual(before);
  expect(a.raft.leaseValid(a.nowMs)).toBe(false);
  a.raft.threadHeartbeatAcked('b', a.nowMs, a.nowMs);
  expect(a.raft.leaseValid(a.nowMs)).toBe(true);
  const b = new Solo();
  b.raft.threadHeartbeatAcked('b', b.nowMs, b.nowMs);
  expect(b.raft.leaseValid(b.nowMs), 'it is not the leader').toBe(false);
});

test('a thread heartbeat acknowledged by a removed member is ignored', () => {
  const a = new Solo('abcd');
  a.lead();
  for (const id of 'bcd') a.ack(id);
  a.raft.proposeMembership({ kind: 'remove', id: 'd' }, 0, a.nowMs);
  a.act();
  a.pass(LEASE_MS);
  a.raft.threadHeartbeatAcked('d', a.nowMs, a.nowMs);
  expect(a.raft.leaseValid(a.nowMs)).toBe(false);
  a.raft.threadHeartbeatAcked('c', a.nowMs, a.nowMs);
  expect(a.raft.leaseValid(a.nowMs)).toBe(true);
});

test('§3.10 after TimeoutNow is sent, no thread heartbeat of this term counts', () => {
  const a = new Solo();
  a.lead();
  a.ack('b');
  a.pass(10);
  a.raft.transferTo('b', a.nowMs);
  a.act();
  expect(a.take('timeout-now').length).toBe(1);
  const before = a.raft.progress();
  a.nowMs += 5;
  a.raft.threadHeartbeatAcked('c', a.nowMs, a.nowMs);
  expect(a.raft.progress()).toEqual(before);
  expect(a.raft.leaseValid(a.nowMs)).toBe(false);
});

test('acknowledging a thread heartbeat delays elections and votes, counted from that time', () => {
  const a = new Solo('abc', { term: 3 });
  for (let i = 0; i < 50; i++) {
    a.pass(20);
    a.raft.threadHeartbeatReceived(3, a.nowMs - 10, a.nowMs);
  }
  expect(a.raft.role).toBe('follower');
  const atMs = a.nowMs - 10;
  a.nowMs = atMs + TIMEOUT_MS - 1;
  a.receive('vote', 'c', { ...ASK, term: 4, leadershipTransfer: false });
  expect(a.raft.term).toBe(3);
  a.nowMs = atMs + TIMEOUT_MS;
  a.receive('vote', 'c', { ...ASK, term: 4, leadershipTransfer: false });
  expect(a.raft.term).toBe(4);
});

test('a thread heartbeat from another term, the future or long ago does not delay an election', () => {
  const a = new Solo('abc', { term: 3 });
  for (let i = 0; i < 21; i++) {
    a.pass(10);
    a.raft.threadHeartbeatReceived(2, a.nowMs, a.nowMs);
    a.raft.threadHeartbeatReceived(4, a.nowMs, a.nowMs);
    a.raft.threadHeartbeatReceived(3, a.nowMs + 1, a.nowMs);
    a.raft.threadHeartbeatReceived(3, a.nowMs - TIMEOUT_MS, a.nowMs);
  }
  expect(a.raft.role).toBe('pre-candidate');
});

test('a pre-candidate becomes a follower when its heartbeat thread acknowledges a leader', () => {
  const a = new Solo('abc', { term: 3 });
  a.pass(2 * TIMEOUT_MS + 10);
  expect(a.raft.role).toBe('pre-candidate');
  a.raft.threadHeartbeatReceived(3, a.nowMs, a.nowMs);
  expect(a.raft.role).toBe('follower');
  a.receive('pre-vote-reply', 'b', { term: 4, granted: true });
  expect([a.raft.role, a.raft.term]).toEqual(['follower', 3]);
});

test('votes and pre-votes are ignored during a promise of the heartbeat thread, checked with the requested term', () => {
  const { a, cell } = promised(1);
  a.receive('pre-vote', 'b', { ...ASK, term: 4 });
  a.receive('vote', 'b', { ...ASK, term: 5, leadershipTransfer: false });
  a.receive('vote', 'b', { ...ASK, term: 3, leadershipTransfer: false });
  expect([a.raft.term, a.take('vote-reply'), a.take('pre-vote-reply')]).toEqual([3, [], []]);
  expect(cell.terms).toEqual([4, 5, 3]);
  a.nowMs += 1;
  a.receive('vote', 'b', { ...ASK, term: 5, leadershipTransfer: false });
  a.sync();
  expect(a.take('vote-reply')).toMatchObject([{ term: 5, granted: true }]);
});

test('the heartbeat thread is not consulted while the promise of the core is valid', () => {
  const { a, cell } = promised(0);
  a.receive('heartbeat', 'b', { commit: 0, commitTerm: 0, sentMs: 0 });
  a.receive('vote', 'c', { ...ASK, term: 9, leadershipTransfer: false });
  a.receive('pre-vote', 'c', { ...ASK, term: 9 });
  a.receive('pre-vote', 'c', { ...ASK, term: 3 });
  expect(cell.terms).toEqual([]);
});

test('a member neither starts a pre-vote nor votes for itself during a promise of its heartbeat thread', () => {
  const { a, cell } = promised(10 * TIMEOUT_MS);
  a.pass(5 * TIMEOUT_MS);
  expect([a.raft.role, a.take('pre-vote')]).toEqual(['follower', []]);
  expect(new Set(cell.terms)).toEqual(new Set([4]));
  a.pass(8 * TIMEOUT_MS);
  expect(a.raft.role).toBe('pre-candidate');
  cell.promisedUntilMs = a.nowMs + 1;
  a.receive('pre-vote-reply', 'b', { term: 4, granted: true });
  expect([a.raft.role, a.raft.term]).toEqual(['follower', 3]);
});

test('§3.10 a leadership transfer bypasses the promise of the heartbeat thread, like that of the core', () => {
  const { a } = promised(TIMEOUT_MS);
  a.receive('vote', 'b', { ...ASK, term: 4, leadershipTransfer: true });
  a.sync();
  expect(a.take('vote-reply')).toMatchObject([{ term: 4, granted: true }]);
  const { a: b } = promised(TIMEOUT_MS);
  b.receive('timeout-now', 'c', {});
  expect([b.raft.role, b.raft.term]).toEqual(['candidate', 4]);
});

test('a leader tracks the free disk space of a majority of the voters from their latest replies', () => {
  const a = new Solo('abc', { learners: 'd', options: { freeBytes: () => 500.5 } });
  expect(a.raft.majorityFreeBytes(), 'on its own').toBe(500);
  a.lead();
  expect(a.raft.majorityFreeBytes(), 'unreported space counts as unlimited').toBe(Infinity);
  a.receive('heartbeat-reply', 'd', { sentMs: a.nowMs, freeBytes: 50 });
  a.receive('heartbeat-reply', 'b', { sentMs: a.nowMs, freeBytes: 100 });
  expect(a.raft.majorityFreeBytes()).toBe(500);
  a.receive('heartbeat-reply', 'c', { sentMs: a.nowMs, freeBytes: 300 });
  expect(a.raft.majorityFreeBytes()).toBe(300);
  a.ack('b');
  expect(a.raft.majorityFreeBytes()).toBe(500);
  const free = a.raft.progress().map(({ id, freeBytes }) => [id, freeBytes]);
  expect(free).toEqual([
    ['b', FREE_BYTES],
    ['c', 300],
    ['d', 50],
  ]);
  const full = new Solo('abc', { options: { freeBytes: () => -7 } });
  full.receive('heartbeat', 'b', { term: 1, commit: 0, commitTerm: 0, sentMs: 0 });
  expect(full.take('heartbeat-reply')).toMatchObject([{ freeBytes: 0 }]);
});

test('the core sends few heartbeats while thread heartbeats are acknowledged and followers are up to date', () => {
  const a = new Solo();
  a.lead();
  for (const id of 'bc') a.ack(id);
  a.pass(10);
  for (const id of 'bc') a.ack(id);
  const heartbeats = (durationMs: number, responders: string): number => {
    a.take('heartbeat');
    for (let passedMs = 0; passedMs < durationMs; passedMs += 10) {
      a.pass(10);
      for (const id of responders) a.raft.threadHeartbeatAcked(id, a.nowMs - 1, a.nowMs);
    }
    return a.take('heartbeat').length;
  };
  // Two followers, plus one heartbeat that was already due.
  expect(heartbeats(10 * TIMEOUT_MS, 'bc')).toBeLessThanOrEqual(2 * 11);
  expect(heartbeats(TIMEOUT_MS, 'b'), 'the core probes a silent follower').toBeGreaterThanOrEqual(
    2 * 3,
  );
  heartbeats(TIMEOUT_MS, 'bc');
  a.raft.propose(2, new Uint8Array(1), a.nowMs);
  expect(heartbeats(TIMEOUT_MS, 'bc'), 'an entry is in flight').toBeGreaterThanOrEqual(2 * 3);
});
