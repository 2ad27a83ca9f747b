/**
 * Tests the heartbeat thread on simulated shards. A member keeps its role while its command thread is busy, and no two
 * members hold a lease at once.
 */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { pass } from './clients/ask.ts';
import type { SimMember } from './parts/member.ts';
import { LIMITS } from '#node/shard/testing/settings.ts';
import { SimShard } from './parts/shard.ts';

const KINDS = ['data', 'data', 'data'] as const;
const MAX_STALL_MS = 1000;
/** With more clock drift, a stall would be mistaken for a clock jump. */
const BUSY = { kinds: KINDS, maxStallMs: MAX_STALL_MS, drift: 0.001 };

function followers(shard: SimShard, leader: SimMember): SimMember[] {
  return shard.members.filter((node) => node !== leader);
}

test('a primary that is busy for up to maxStallMs stays primary, and answers afterwards', () => {
  const shard = new SimShard({ seed: 1, ...BUSY });
  const primary = shard.ready();
  const term = primary.member?.raft.term;
  const client = shard.connect(primary);
  for (let round = 1; round <= 5; round++) {
    client.command('INCR', 'k');
    shard.stall(primary, MAX_STALL_MS);
    pass(shard, MAX_STALL_MS - 1);
    expect(client.replies.length).toBe(round - 1);
    pass(shard, 100);
    expect(client.replies.at(-1)).toBe(round);
  }
  expect(primary.member?.raft.term).toBe(term);
  expect(shard.primary?.id).toBe(primary.id);
});

test('a disk write that completes while the primary is busy does not cause a failover', () => {
  const limits = { ...LIMITS, diskStallMs: MAX_STALL_MS / 2 };
  const shard = new SimShard({ seed: 9, ...BUSY, limits });
  const primary = shard.ready();
  const term = primary.member?.raft.term;
  const client = shard.connect(primary);
  primary.disk.syncMs = [20, 30];
  for (let round = 1; round <= 10; round++) {
    client.command('INCR', 'k');
    // By now the other members have synced the write, but the primary has not.
    pass(shard, 15);
    expect(client.replies.at(-1)).toBe(round);
    shard.stall(primary, MAX_STALL_MS);
    pass(shard, MAX_STALL_MS + 100);
  }
  expect(primary.member?.raft.term).toBe(term);
  // A stuck disk still causes a failover.
  primary.disk.stuck = true;
  client.command('INCR', 'k');
  pass(shard, 2 * MAX_STALL_MS);
  expect(shard.primary?.id).not.toBe(primary.id);
});

test('an iteration that exceeds maxStallMs because of CPU starvation does not cause a failover', () => {
  const shard = new SimShard({ seed: 8, ...BUSY });
  const primary = shard.ready();
  const term = primary.member?.raft.term;
  const client = shard.connect(primary);
  for (let round = 1; round <= 5; round++) {
    client.command('INCR', 'k');
    // The followers also apply the write in long iterations.
    for (const node of [primary, ...followers(shard, primary)]) {
      shard.stall(node, 3 * MAX_STALL_MS);
      shard.heartbeatThreads?.starve(node.id, 2.5 * MAX_STALL_MS);
    }
    pass(shard, 3 * MAX_STALL_MS + 100);
    expect(client.replies.at(-1)).toBe(round);
  }
  expect(primary.member?.raft.term).toBe(term);
});

test('a command that waited for a busy primary is answered in the first iteration after the stall', () => {
  const shard = new SimShard({ seed: 5, ...BUSY });
  const primary = shard.ready();
  const client = shard.connect(primary);
  client.command('GET', 'k');
  shard.stall(primary, MAX_STALL_MS);
  pass(shard, MAX_STALL_MS + 0.02);
  expect(client.replies).toEqual([null]);
});

test('R6: a busy follower honors the promise of its heartbeat thread when it handles a queued vote request', () => {
  const shard = new SimShard({ seed: 6, ...BUSY });
  const primary = shard.ready();
  const [busy, candidate] = followers(shard, primary);
  // Let every member report its current leader.
  pass(shard, 50);
  separate(shard, primary, candidate);
  speedUpElections(shard);
  for (let round = 0; round < 5; round++) {
    // Stall the primary too, so that no Raft core heartbeat is queued with the request.
    shard.stall(primary, MAX_STALL_MS - 50);
    shard.stall(busy, MAX_STALL_MS - 100);
    for (let ms = 0; ms < MAX_STALL_MS; ms++) {
      pass(shard, 1);
      expect(leaseholders(shard)).toEqual([primary.id]);
    }
  }
  expect(candidate.member?.raft.role).not.toBe('follower');
});

test('without a heartbeat thread, a primary that is busy for maxStallMs is replaced', () => {
  const shard = new SimShard({ seed: 1, kinds: KINDS });
  const primary = shard.ready();
  shard.stall(primary, MAX_STALL_MS);
  pass(shard, MAX_STALL_MS + 100);
  expect(shard.primary?.id).not.toBe(primary.id);
});

test('a primary that is busy for longer than maxStallMs is replaced, and returns no stale value', () => {
  const shard = new SimShard({ seed: 2, ...BUSY });
  const primary = shard.ready();
  const client = shard.connect(primary);
  client.command('SET', 'k', 'old');
  pass(shard, 50);
  client.command('GET', 'k');
  shard.stall(primary, 3 * MAX_STALL_MS);
  pass(shard, 2.5 * MAX_STALL_MS);
  const next = followers(shard, primary).find(({ member }) => member?.state === 'primary');
  if (next === undefined) throw new Error('there is a next primary');
  const writer = shard.connect(next);
  writer.command('SET', 'k', 'new');
  pass(shard, MAX_STALL_MS);
  expect(writer.replies).toEqual(['OK']);
  expect(client.replies).toEqual(['OK']);
  expect(client.closedByMember).toBe(true);
});

test("busy followers keep renewing the primary's lease", () => {
  const shard = new SimShard({ seed: 3, ...BUSY });
  const primary = shard.ready();
  const client = shard.connect(primary);
  client.command('SET', 'k', 'v');
  pass(shard, 50);
  for (const node of followers(shard, primary)) shard.stall(node, MAX_STALL_MS);
  pass(shard, MAX_STALL_MS - 50);
  client.command('GET', 'k');
  pass(shard, 20);
  expect(client.replies).toEqual(['OK', 'v']);
});

test('the heartbeat thread does not keep a primary whose peer links are cut', () => {
  const shard = new SimShard({ seed: 4, ...BUSY });
  const primary = shard.ready();
  shard.network.isolate(
    primary.id,
    shard.members.map(({ id }) => id),
  );
  pass(shard, 3 * MAX_STALL_MS);
  expect(primary.member?.state).toBe('replica');
  expect(followers(shard, primary).some(({ member }) => member?.state === 'primary')).toBe(true);
});

/** Speeds up links and disks, so that an election completes before the next tick. */
function speedUpElections(shard: SimShard): void {
  shard.network.delayMs = [0.01, 0.02];
  for (const { disk } of shard.members) disk.syncMs = [0.01, 0.02];
}

function separate(shard: SimShard, a: SimMember, b: SimMember): void {
  for (const network of [shard.network, shard.heartbeatThreads?.network]) {
    network?.cut(a.id, b.id);
    network?.cut(b.id, a.id);
  }
}

/** Returns the members, busy or not, whose lease check would pass now. */
function leaseholders(shard: SimShard): string[] {
  return shard.members
    .filter(({ member }) => member?.raft.role === 'leader' && member.leaseHolds())
    .map(({ id }) => id);
}

const SEEDS = 25;

test(`R6: no two members hold a lease at once under stalls, partitions, crashes and switchovers (${SEEDS} seeds)`, () => {
  let changes = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const shard = new SimShard({ seed, kinds: KINDS, maxStallMs: 500 });
    const { world, network, heartbeatThreads } = shard;
    const chance = new Prng(seed);
    shard.ready();
    if (seed % 2 === 0) speedUpElections(shard);
    for (let ms = 0; ms < 12_000; ms++) {
      pass(shard, 1);
      const holders = leaseholders(shard);
      expect(holders.length, `seed ${seed} at ${world.nowMs}: ${holders.join()}`).toBeLessThan(2);
      if (ms % 150 === 0 && ms < 10_000) disturb(shard, chance);
    }
    network.heal();
    heartbeatThreads?.network.heal();
    for (const node of shard.members) if (node.member === null) shard.start(node);
    const done = world.runUntilDone(() => shard.primary !== undefined, 5000);
    expect(done, `seed ${seed}: a primary comes back`).toBe(true);
    changes += shard.primary?.member?.raft.term ?? 0;
  }
  // Without enough elections, the test would prove nothing.
  expect(changes).toBeGreaterThan(5 * SEEDS);
});

/** Injects or heals one random fault. */
function disturb(shard: SimShard, chance: Prng): void {
  const node = shard.members[chance.below(shard.members.length)];
  const all = shard.members.map(({ id }) => id);
  switch (chance.below(9)) {
    case 0:
    case 1:
      shard.stall(node, chance.below(1200));
      return;
    case 2:
      for (const each of shard.members) if (each !== node) shard.stall(each, chance.below(600));
      return;
    case 3: {
      const ms = chance.below(800);
      shard.stall(node, ms);
      shard.heartbeatThreads?.freeze(node.id, ms);
      return;
    }
    case 4:
      (chance.below(2) === 0 ? shard.network : shard.heartbeatThreads?.network)?.isolate(
        node.id,
        all,
      );
      return;
    case 5:
      shard.network.heal();
      shard.heartbeatThreads?.network.heal();
      return;
    case 6: {
      const other = shard.members[chance.below(shard.members.length)];
      if (other !== node) separate(shard, node, other);
      return;
    }
    case 7:
      if (node.member === null) shard.start(node);
      else if (shard.members.every(({ member }) => member !== null)) shard.crash(node);
      return;
    default: {
      const leader = shard.primary?.member;
      const target = shard.members.find(({ member }) => member?.state === 'replica');
      if (target !== undefined)
        leader?.raft.transferTo(target.id, shard.primary?.clock.monotonicMs() ?? 0);
    }
  }
}
