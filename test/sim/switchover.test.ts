/** Tests switchovers on a simulated shard: how long clients wait, and which replies they receive. */
import { expect, test } from 'vitest';
import { ReplyError } from './clients/client.ts';
import { SimShard } from './parts/shard.ts';

/** Covers four sequential disk writes and four message delays. Members tick every 5 ms. */
const LONGEST_MS = 16;

test('a switchover waits only for disks and links, not for ticks, and loses no reply', async () => {
  const pausesMs: number[] = [];
  for (let seed = 1; seed <= 40; seed++) {
    const shard = new SimShard({ seed });
    const { world } = shard;
    const primary = shard.ready();
    world.runUntil(world.nowMs + 200);
    const { raft } = primary.member ?? {};
    if (raft === undefined) throw new Error('it runs');
    const client = shard.connect(primary);
    client.command('SET', 'k', 'before');
    const startMs = world.nowMs;
    const { configIndex, term } = raft;
    const done = primary.member?.switchover({ configIndex, term, target: '', timeoutMs: 1000 });
    world.runUntil(startMs + 0.02);
    client.command('SET', 'k', 'during');
    const answered = world.runUntilDone(() => client.replies.length === 2, 1000);
    expect(answered, `seed ${seed}`).toBe(true);
    expect(client.replies[0]).toBe('OK');
    expect(client.replies[1]).toBeInstanceOf(ReplyError);
    const next = shard.members.find(
      (node) => node !== primary && node.member?.raft.role === 'leader',
    );
    if (next === undefined) throw new Error(`seed ${seed}: no leader`);
    const there = shard.connect(next);
    there.command('SET', 'k', 'after');
    world.runUntilDone(() => there.replies.length === 1, 1000);
    expect(there.replies).toEqual(['OK']);
    pausesMs.push(world.nowMs - startMs);
    world.runUntil(world.nowMs + 100);
    expect(await done).toMatchObject({ kind: 'done', leader: next.id });
  }
  expect(Math.max(...pausesMs)).toBeLessThan(LONGEST_MS);
});

test('a switchover does not wait for a successor if all other members are down', async () => {
  const shard = new SimShard({ seed: 2 });
  const { world } = shard;
  const primary = shard.ready();
  world.runUntil(world.nowMs + 200);
  const { raft } = primary.member ?? {};
  if (raft === undefined) throw new Error('it runs');
  const { configIndex, term } = raft;
  const done = primary.member?.switchover({ configIndex, term, target: '', timeoutMs: 10_000 });
  for (const node of shard.members) if (node !== primary) shard.crash(node);
  world.runUntil(world.nowMs + 20);
  expect(await done).toEqual({ kind: 'timeout' });
});

test('W7: a primary with a full disk switches over to a member with free space, and writes continue', () => {
  const shard = new SimShard({ seed: 1, kinds: ['data', 'data', 'data', 'log', 'log'] });
  const { world } = shard;
  const primary = shard.ready();
  world.runUntil(world.nowMs + 200);
  const [full, withSpace] = shard.members.filter(
    (node) => node !== primary && node.kind === 'data',
  );
  primary.disk.freeBytes = 1000;
  full.disk.freeBytes = 1000;
  const client = shard.connect(primary);
  client.command('SET', 'k', 'refused');
  expect(world.runUntilDone(() => withSpace.member?.state === 'primary', 4000)).toBe(true);
  const there = shard.connect(withSpace);
  there.command('SET', 'k', 'there');
  expect(world.runUntilDone(() => there.replies.length === 1, 1000)).toBe(true);
  expect(there.replies).toEqual(['OK']);
  world.runUntil(world.nowMs + 15_000);
  expect(withSpace.member?.state).toBe('primary');
});

test('W7: if no data member has free space, the primary keeps its role and refuses writes', () => {
  const shard = new SimShard({ seed: 2 });
  const { world } = shard;
  const primary = shard.ready();
  world.runUntil(world.nowMs + 200);
  for (const { kind, disk } of shard.members) if (kind === 'data') disk.freeBytes = 1000;
  world.runUntil(world.nowMs + 15_000);
  const client = shard.connect(primary);
  client.command('SET', 'k', 'v');
  expect(world.runUntilDone(() => client.replies.length === 1, 1000)).toBe(true);
  expect(client.replies[0]).toMatchObject({ line: expect.stringContaining('OOM') });
  expect(primary.member?.state).toBe('primary');
});
