/** Tests that one slow disk on any member does not delay writes, and that the backlog for that disk is bounded. */
import { expect, test } from 'vitest';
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
