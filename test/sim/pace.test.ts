/** Tests that an idle member ticks less often, but still wakes in time for its timers. */
import { expect, test } from 'vitest';
import { TICK_MS } from '#node/shard/time-slices.ts';
import { ask } from './clients/ask.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

/** Covers a round trip in the simulated network and one event-loop iteration. */
const ROUND_TRIP_MS = 10;

function ticksOf({ member }: SimMember, during: () => void): number {
  if (member === null) throw new Error('it runs');
  let count = 0;
  const tick = member.tick.bind(member);
  member.tick = () => {
    count++;
    tick();
  };
  during();
  return count;
}

test('resting members tick about once a second, and wake for expiry, deadlines and clients', () => {
  const shard = new SimShard({ seed: 1, electionTimeoutMs: 400, maxStallMs: 5000 });
  const pass = (ms: number): void => shard.world.runUntil(shard.world.nowMs + ms);
  const primary = shard.ready();
  const client = shard.connect(primary);
  pass(3000);
  const counts = shard.members.map((node) => ticksOf(node, () => pass(10_000)));
  expect(Math.max(...counts)).toBeLessThan(12);
  expect(Math.min(...counts)).toBeGreaterThan(6);
  client.command('SET', 'k', 'v', 'PX', '5345');
  client.command('BLPOP', 'list', '4.5');
  pass(4500 - TICK_MS);
  expect(client.replies).toEqual(['OK']);
  pass(2 * TICK_MS + ROUND_TRIP_MS);
  expect(client.replies).toEqual(['OK', null]);
  pass(845 - 2 * TICK_MS - ROUND_TRIP_MS);
  expect(primary.member?.keyspace.size).toBe(1);
  pass(2 * TICK_MS + ROUND_TRIP_MS);
  expect(primary.member?.keyspace.size).toBe(0);
  pass(2000);
  client.command('SET', 'k', 'v');
  pass(2 * TICK_MS + ROUND_TRIP_MS);
  expect(client.replies.at(-1)).toBe('OK');
});

test('idle members do not rest if that would use up much of max-stall-ms', () => {
  const shard = new SimShard({ seed: 1, electionTimeoutMs: 400, maxStallMs: 2000 });
  const pass = (ms: number): void => shard.world.runUntil(shard.world.nowMs + ms);
  shard.ready();
  pass(3000);
  const counts = shard.members.map((node) => ticksOf(node, () => pass(10_000)));
  expect(Math.max(...counts)).toBeLessThan(130);
  expect(Math.min(...counts)).toBeGreaterThan(90);
});

test('a log member keeps the busy tick rate while it fetches a snapshot, even without writes', () => {
  const limits = { snapshotLogBytes: 16 << 20 };
  const timing = { electionTimeoutMs: 400, maxStallMs: 5000 };
  const shard = new SimShard({ seed: 331, kinds: ['data', 'data', 'log'], limits, ...timing });
  const client = shard.connect(shard.ready());
  const files = shard.members[2].disk.snapshots;
  // 64 chunks take over half a second at the busy tick rate, and over three seconds at the idle rate.
  for (let i = 0; i < 257; i++) ask(shard, client, 'SET', `k${i}`, 'x'.repeat(64 << 10));
  shard.world.runUntil(shard.world.nowMs + 2500);
  expect(files.files.at(-1)?.sizeBytes).toBeGreaterThan(15 << 20);
});
