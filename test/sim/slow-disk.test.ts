/** Tests that one slow disk on any member does not delay writes, and that the backlog for that disk is bounded. */
import { expect, test } from 'vitest';
import { COMMIT_GAP_MS } from '#node/raft/leader/deferral.ts';
import { ask, pass } from './clients/ask.ts';
import { SimShard } from './parts/shard.ts';

const SLOW_MS = 300;

test.each([0, 1, 2])('writes do not wait for a single slow disk on member %i', (at) => {
  const shard = new SimShard({ seed: 1 });
  const client = shard.connect(shard.ready());
  shard.members[at].disk.syncMs = [SLOW_MS, SLOW_MS + 1];
  for (let count = 1; count <= 500; count++) {
    const sentMs = shard.world.nowMs;
    expect(ask(shard, client, 'INCR', 'k')).toBe(count);
    expect(shard.world.nowMs - sentMs).toBeLessThan(SLOW_MS / 10);
  }
});

test('writes acknowledged before the primary synced them survive a power failure of all members', () => {
  const shard = new SimShard({ seed: 2, kinds: ['data', 'log', 'log'] });
  const primary = shard.ready();
  const client = shard.connect(primary);
  primary.disk.stuck = true;
  for (let count = 1; count <= 20; count++) expect(ask(shard, client, 'INCR', 'k')).toBe(count);
  for (const node of shard.members) shard.crash(node, true);
  primary.disk.stuck = false;
  for (const node of shard.members) shard.start(node);
  expect(ask(shard, shard.connect(shard.ready()), 'GET', 'k')).toBe('20');
});

test('W9: the in-flight limit bounds how far a primary runs ahead of its own disk', () => {
  const limits = { maxInFlightBytes: 4096, maxBatchBytes: 1024 };
  const shard = new SimShard({ seed: 3, limits });
  const primary = shard.ready();
  const client = shard.connect(primary);
  primary.disk.stuck = true;
  for (let i = 0; i < 20; i++) {
    client.command('SET', `k${i}`, 'x'.repeat(1024));
    pass(shard, 10);
  }
  expect(client.replies).toHaveLength(4);
  expect(client.paused).toBe(true);
  primary.disk.stuck = false;
  pass(shard, 200);
  expect(client.replies).toEqual(Array.from({ length: 20 }, () => 'OK'));
});

/** Returns a shard whose commits are fast enough for deferral (R15). Its log member has the slowest disk. */
function fastShard() {
  const shard = new SimShard({ seed: 4, kinds: ['data', 'data', 'log'] });
  const primary = shard.ready();
  const [replica, log] = shard.members.filter((node) => node !== primary);
  shard.network.delayMs = [0.05, 0.1];
  primary.disk.syncMs = replica.disk.syncMs = [0.1, 0.2];
  log.disk.syncMs = [0.5, 0.6];
  const client = shard.connect(primary);
  const write = () => {
    const sentMs = shard.world.nowMs;
    ask(shard, client, 'INCR', 'k');
    return shard.world.nowMs - sentMs;
  };
  for (let count = 0; count < 10; count++) write();
  expect(log.member?.raft.lastIndex).toBeLessThan((primary.member?.raft.lastIndex ?? 0) - 3);
  return { shard, primary, replica, log, write };
}

test.each(['primary', 'replica'] as const)(
  'R15: if the disk of the %s stalls now and then, deferral delays one write briefly',
  (role) => {
    const { write, [role]: node } = fastShard();
    const latenciesMs = Array.from({ length: 400 }, (_, count) => {
      node.disk.syncMs = count % 50 === 0 ? [20, 21] : [0.1, 0.2];
      return write();
    });
    expect(Math.max(...latenciesMs)).toBeLessThan(COMMIT_GAP_MS + 3);
    expect(latenciesMs.filter((ms) => ms > 2)).toHaveLength(1);
  },
);

test('R15: the replica takes over in one election while the log member lacks acknowledged writes', () => {
  const { shard, primary, replica } = fastShard();
  const term = primary.member?.raft.term ?? 0;
  shard.crash(primary, true);
  pass(shard, 2000);
  expect(replica.member?.raft.term).toBe(term + 1);
  expect(ask(shard, shard.connect(replica), 'GET', 'k')).toBe('10');
});
