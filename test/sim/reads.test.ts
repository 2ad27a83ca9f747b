/**
 * Tests `reads: log` on a simulated shard. The option protects against a machine suspension that neither clock shows,
 * after which the primary would rely on an expired lease.
 */
import { expect, test } from 'vitest';
import { pass } from './clients/ask.ts';
import type { Reply } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const SEEDS = 5;
const PAUSE_MS = 1500;

/**
 * Suspends and isolates the primary while a new primary accepts a new value. Returns the old primary's reply to a read,
 * or undefined if there is none.
 */
function readAfterPause(
  seed: number,
  reads: 'lease' | 'log',
  wallStops: boolean,
): Reply | undefined {
  const shard = new SimShard({ seed, reads, kinds: ['data', 'data', 'data'] });
  const primary = shard.ready();
  const client = shard.connect(primary);
  client.command('SET', 'k', 'old');
  pass(shard, 50 + seed);
  expect(client.replies).toEqual(['OK']);
  shard.suspend(primary, PAUSE_MS, wallStops);
  shard.network.isolate(
    primary.id,
    shard.members.map(({ id }) => id),
  );
  pass(shard, PAUSE_MS - 100);
  const next = shard.members.find((node) => node !== primary && serves(node));
  if (next === undefined) throw new Error('there is a next primary');
  const writer = shard.connect(next);
  writer.command('SET', 'k', 'new');
  pass(shard, 99.999);
  expect(writer.replies).toEqual(['OK']);
  shard.network.heal();
  client.command('GET', 'k');
  pass(shard, 500);
  return client.replies[1];
}

function serves({ member }: SimMember): boolean {
  return member?.state === 'primary';
}

test.each([
  ['one clock shows the pause', 'lease', false, 0],
  ['no clock shows it: the limit of leases', 'lease', true, SEEDS],
  ['no clock shows it, and reads wait for the log', 'log', true, 0],
] as const)('stale reads after a suspension: %s', (_, reads, wallStops, expected) => {
  let old = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    if (readAfterPause(seed, reads, wallStops) === 'old') old++;
  }
  expect(old).toBe(expected);
});

test('reads: log: a read waits for an entry on a majority of disks, and needs no write', () => {
  const shard = new SimShard({ seed: 1, reads: 'log' });
  const primary = shard.ready();
  const others = shard.members.filter((node) => node !== primary);
  const client = shard.connect(primary);
  client.command('GET', 'k');
  pass(shard, 20);
  expect(client.replies).toEqual([null]);
  for (const { disk } of others) disk.stuck = true;
  client.command('GET', 'k');
  client.command('PING');
  pass(shard, 100);
  expect(client.replies).toEqual([null]);
  for (const { disk } of others) disk.stuck = false;
  pass(shard, 50);
  expect(client.replies).toEqual([null, null, 'PONG']);
});

test('reads: log: replicas serve reads as usual, and all members have the same data', () => {
  const shard = new SimShard({ seed: 2, reads: 'log', kinds: ['data', 'data', 'data'] });
  const primary = shard.ready();
  const client = shard.connect(primary);
  client.command('SET', 'k', 'v');
  client.command('GET', 'k');
  pass(shard, 50);
  const replica = shard.members.find((node) => node !== primary);
  if (replica === undefined) throw new Error('there is a replica');
  const reader = shard.connect(replica);
  reader.command('READONLY');
  reader.command('GET', 'k');
  pass(shard, 20);
  expect([client.replies, reader.replies]).toEqual([
    ['OK', 'v'],
    ['OK', 'v'],
  ]);
  expect(shard.divergence()).toEqual([]);
});
