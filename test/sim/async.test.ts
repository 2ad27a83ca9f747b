/**
 * Tests `durability: async` on a simulated shard: the rules that it relaxes (W1, W2), and the rules that still hold.
 */
import { expect, test } from 'vitest';
import { pass } from './clients/ask.ts';
import { ReplyError, type SimConnection } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';
import { OPEN_ACCESS, SimShard } from './parts/shard.ts';

const BOUND_MS = 300;
/** A member notices within this many milliseconds that the loss bound has passed: a few ticks on a slow clock. */
const NOTICED_MS = 20;
const REFUSED = new ReplyError(
  'NOREPLICAS Writes are refused until a majority of members has stored the earlier writes: async-loss-bound-ms was exceeded.',
);

/** Returns a serving shard in which all disks but the primary's are stuck, so that nothing more is committed. */
function stuckShard(
  seed: number,
  asyncLossBoundMs = BOUND_MS,
): { shard: SimShard; primary: SimMember; client: SimConnection } {
  const limits = { asyncLossBoundMs };
  const shard = new SimShard({ seed, durability: 'async', limits });
  const primary = shard.ready();
  for (const node of shard.members) node.disk.stuck = node !== primary;
  return { shard, primary, client: shard.connect(primary) };
}

function isolate(shard: SimShard, node: SimMember): void {
  shard.network.isolate(
    node.id,
    shard.members.map(({ id }) => id),
  );
}

test('async: a reply to a write, and a read of it, wait for the lease and not for a commit', () => {
  const { shard, primary, client } = stuckShard(1);
  client.command('SET', 'k', 'v');
  pass(shard, 1);
  expect(client.replies).toEqual(['OK']);
  const reader = shard.connect(primary);
  for (const words of [['GET', 'k'], ['DBSIZE'], ['MULTI'], ['INCR', 'n'], ['EXEC']]) {
    reader.command(...words);
  }
  pass(shard, 1);
  expect(reader.replies).toEqual(['v', 1, 'OK', 'QUEUED', [1]]);
  expect(primary.member?.batches.committedNumber).toBe(0);
  expect(primary.member?.host.pendingBytes).toBe(0);
});

test('async: batches are spaced apart unless a client waits for one', () => {
  const shard = new SimShard({ seed: 12, durability: 'async' });
  const primary = shard.ready();
  pass(shard, 50);
  const client = shard.connect(primary);
  const lastIndex = (): number => primary.raft?.lastIndex ?? 0;
  const before = lastIndex();
  client.command('SET', 'first', '1');
  pass(shard, 1);
  expect(lastIndex()).toBe(before + 1);
  for (let i = 0; i < 10; i++) {
    client.command('INCR', 'n');
    pass(shard, 1);
  }
  expect(lastIndex()).toBe(before + 1);
  pass(shard, 20);
  expect(lastIndex()).toBe(before + 2);
  client.command('INCR', 'n');
  client.command('WAIT', '1', '0');
  pass(shard, 8);
  expect(client.replies.slice(-2)).toEqual([11, 1]);
  expect(lastIndex()).toBe(before + 3);
  client.command('INCR', 'n');
  pass(shard, 1);
  expect(lastIndex()).toBe(before + 3);
  // As at shutdown.
  primary.member?.flush();
  expect(lastIndex()).toBe(before + 4);
});

test('async: W5 holds: without a lease, neither reads nor writes are answered', () => {
  const shard = new SimShard({ seed: 2, durability: 'async' });
  const primary = shard.ready();
  pass(shard, 50);
  const client = shard.connect(primary);
  isolate(shard, primary);
  client.command('SET', 'early', '1');
  pass(shard, 1);
  expect(client.replies).toEqual(['OK']);
  pass(shard, 165); // The lease is 0.8 × 200 ms.
  client.command('SET', 'late', '1');
  client.command('GET', 'early');
  client.command('PING');
  pass(shard, 1000);
  expect(client.replies).toEqual(['OK']);
  expect(client.closedByMember).toBe(true);
});

test('async: W6 holds: lost writes are undone, and the members converge', () => {
  const shard = new SimShard({ seed: 3, durability: 'async' });
  const first = shard.ready();
  pass(shard, 50);
  const client = shard.connect(first);
  isolate(shard, first);
  client.command('SET', 'k', 'lost');
  pass(shard, 1);
  expect(client.replies).toEqual(['OK']);
  shard.world.runUntilDone(() => shard.primary !== undefined && shard.primary !== first, 5000);
  const second = shard.members.find((node) => node !== first && node.member?.state === 'primary');
  if (second === undefined) throw new Error('no other primary');
  const other = shard.connect(second);
  other.command('GET', 'k');
  other.command('SET', 'kept', '1');
  pass(shard, 100);
  expect(other.replies).toEqual([null, 'OK']);
  shard.network.heal();
  pass(shard, 2000);
  expect(shard.divergence()).toEqual([]);
  expect(first.member?.keyspace.size).toBe(1);
});

test('async: users and parameters still wait until a majority has them', async () => {
  const { shard, primary } = stuckShard(4);
  let index: number | null | undefined;
  const done = primary.member
    ?.propose({ ...OPEN_ACCESS, revision: 2 })
    .then((result) => (index = result));
  pass(shard, 100);
  await Promise.resolve();
  expect(index).toBeUndefined();
  expect(primary.member?.settings?.revision).toBe(1);
  for (const { disk } of shard.members) disk.stuck = false;
  pass(shard, 100);
  await done;
  expect(index).toBeGreaterThan(0);
  expect(primary.member?.settings?.revision).toBe(2);
});

test('async: W9 holds: entries in flight are limited', () => {
  const shard = new SimShard({
    seed: 5,
    durability: 'async',
    limits: { maxInFlightBytes: 1 << 16, maxBatchBytes: 1 << 12 },
  });
  const primary = shard.ready();
  for (const node of shard.members) node.disk.stuck = node !== primary;
  const client = shard.connect(primary);
  for (let i = 0; i < 200; i++) client.command('SET', `k${i}`, 'x'.repeat(1000));
  pass(shard, 5);
  expect(client.replies.length).toBeLessThan(150);
  expect(client.paused).toBe(true);
  for (const { disk } of shard.members) disk.stuck = false;
  pass(shard, 500);
  expect(client.replies).toEqual(Array.from({ length: 200 }, () => 'OK'));
  expect(client.paused).toBe(false);
});

test('async: clients that write faster than the disks wait without being refused, and reads continue', () => {
  const limits = { asyncLossBoundMs: BOUND_MS, maxBatchBytes: 500 };
  const shard = new SimShard({ seed: 11, durability: 'async', limits });
  const primary = shard.ready();
  for (const { disk } of shard.members) {
    disk.maxBatchBytes = 30_000;
    disk.syncMs = [50, 60];
  }
  const writers = Array.from({ length: 20 }, () => shard.connect(primary));
  const reader = shard.connect(primary);
  let waited = 0;
  for (let step = 1; step <= 300; step++) {
    for (const writer of writers) {
      if (writer.answered < writer.sent.length) waited++;
      else writer.command('SET', 'k', 'x'.repeat(200));
    }
    reader.command('GET', 'none');
    pass(shard, 5);
    expect(reader.replies).toHaveLength(step);
  }
  expect(waited).toBeGreaterThan(1000);
  for (const { replies } of writers) expect(new Set(replies)).toEqual(new Set(['OK']));
});

test('async: a reply that the lease held back beyond the bound waits for the commit as well', () => {
  const { shard, primary, client } = stuckShard(12, 20);
  pass(shard, 50);
  isolate(shard, primary);
  primary.clock.wallOffsetMs += 100;
  client.command('SET', 'k', 'v');
  pass(shard, 30);
  shard.network.heal();
  pass(shard, 60);
  const reader = shard.connect(primary);
  reader.command('GET', 'k');
  pass(shard, 1);
  expect(reader.replies).toEqual(['v']);
  expect(client.replies).toEqual([]);
  for (const { disk } of shard.members) disk.stuck = false;
  pass(shard, 100);
  expect(client.replies).toEqual(['OK']);
});

test('async: without commits, writes wait and are refused after the bound; reads continue; writes resume with commits', () => {
  const { shard, client } = stuckShard(7);
  client.command('SET', 'k', 'v');
  pass(shard, BOUND_MS / 2 - 20);
  client.command('INCR', 'n');
  pass(shard, 25);
  expect(client.replies).toEqual(['OK', 1]);
  const late = shard.connect(shard.ready());
  late.command('INCR', 'n');
  pass(shard, 5);
  expect(late.replies).toEqual([]);
  pass(shard, BOUND_MS / 2 + NOTICED_MS);
  expect(late.replies).toEqual([REFUSED]);
  for (const words of [
    ['SET', 'k', 'late'],
    ['DEL', 'k'],
    ['FLUSHALL'],
    ['GET', 'k'],
    ['DBSIZE'],
  ]) {
    client.command(...words);
  }
  pass(shard, 1);
  expect(client.replies.slice(2)).toEqual([REFUSED, REFUSED, REFUSED, 'v', 2]);
  pass(shard, 2000);
  client.command('SET', 'k', 'much later');
  pass(shard, 1);
  expect(client.replies.at(-1)).toEqual(REFUSED);
  for (const { disk } of shard.members) disk.stuck = false;
  pass(shard, 100);
  client.command('SET', 'k', 'again');
  pass(shard, 1);
  expect(client.replies.at(-1)).toBe('OK');
});

test('async: after the bound a transaction that writes is refused, but a read-only one is not', () => {
  const { shard, client } = stuckShard(8);
  client.command('SET', 'k', 'v');
  client.command('MULTI');
  client.command('INCR', 'n');
  pass(shard, BOUND_MS + NOTICED_MS);
  client.command('EXEC');
  for (const words of [['MULTI'], ['GET', 'k'], ['EXEC'], ['MULTI'], ['INCR', 'n'], ['EXEC']]) {
    client.command(...words);
  }
  pass(shard, 1);
  const aborted = new ReplyError('EXECABORT Transaction discarded because of previous errors.');
  const because = `EXECABORT Transaction discarded because of: ${REFUSED.line}`;
  expect(client.replies[3]).toEqual(new ReplyError(because));
  expect(client.replies.slice(4, 7)).toEqual(['OK', 'QUEUED', ['v']]);
  expect(client.replies.slice(7)).toEqual(['OK', REFUSED, aborted]);
});

test('async: idle time does not count toward the age of a write', () => {
  const { shard, client } = stuckShard(9);
  pass(shard, 5 * BOUND_MS);
  client.command('SET', 'k', 'v');
  client.command('SET', 'k', 'v');
  pass(shard, 1);
  expect(client.replies).toEqual(['OK', 'OK']);
});

test('async: a write that never left the open batch counts too', () => {
  const limits = { asyncLossBoundMs: BOUND_MS, diskStallMs: 50 };
  // There is no other data member for a switchover.
  const kinds = ['data', 'log', 'log'] as const;
  const shard = new SimShard({ seed: 10, kinds, durability: 'async', limits });
  const primary = shard.ready();
  const client = shard.connect(primary);
  primary.disk.stuck = true;
  // The first batch closes at once. The second waits for this member's own disk, which counts as stalled by then.
  client.command('SET', 'a', '1');
  pass(shard, 2 * limits.diskStallMs);
  client.command('SET', 'b', '1');
  pass(shard, BOUND_MS / 2 - 20);
  client.command('SET', 'c', '1');
  pass(shard, 25);
  client.command('SET', 'd', '1');
  pass(shard, 1);
  expect(client.replies).toEqual(['OK', 'OK', 'OK']);
  pass(shard, BOUND_MS / 2 + NOTICED_MS);
  expect(client.replies).toEqual(['OK', 'OK', 'OK', REFUSED]);
});

test('async: the writes lost in a power failure were all acknowledged within the bound', () => {
  for (let seed = 100; seed < 140; seed++) {
    const { shard, primary } = stuckShard(seed);
    const { world } = shard;
    for (const node of shard.members) node.disk.stuck = false;
    const acknowledgedMs = new Map<string, number>();
    const client = shard.connect(primary);
    const sent: string[] = [];
    client.onReply = (reply) => {
      const key = sent.shift() ?? '';
      if (reply === 'OK') acknowledgedMs.set(key, world.nowMs);
    };
    const stuckAtMs = world.nowMs + world.between(0, 300);
    const cutAtMs = stuckAtMs + world.between(0, 3 * BOUND_MS);
    for (let at = 0; world.nowMs < cutAtMs; at++) {
      if (world.nowMs >= stuckAtMs) {
        for (const node of shard.members) node.disk.stuck = node !== primary;
      }
      sent.push(`k${at}`);
      client.command('SET', `k${at}`, 'v');
      pass(shard, world.between(0.1, 5));
    }
    for (const node of shard.members) shard.crash(node);
    for (const node of shard.members) if (node !== primary) shard.start(node);
    const reader = shard.connect(shard.ready());
    const lostMs: number[] = [];
    for (const [key, atMs] of acknowledgedMs) {
      reader.onReply = (reply) => {
        if (reply !== 'v') lostMs.push(atMs);
      };
      reader.command('GET', key);
      pass(shard, 1);
    }
    const spanMs = Math.max(0, ...lostMs) - Math.min(world.nowMs, ...lostMs);
    // The primary's clock may be 1% slow.
    expect(spanMs, `seed ${seed}`).toBeLessThanOrEqual(BOUND_MS / 0.99 + 1);
  }
});

test('INFO reports the durability mode, the loss bound and the age of the oldest uncommitted write', () => {
  const { shard, client } = stuckShard(6);
  client.command('SET', 'k', 'v');
  pass(shard, 50);
  client.command('INFO', 'holdfast');
  pass(shard, 5);
  expect(client.replies[1]).toContain('durability:async');
  expect(client.replies[1]).toContain(`async_loss_bound_ms:${BOUND_MS}`);
  expect(client.replies[1]).toMatch(/oldest_uncommitted_ms:(49|50|51)\r/);
});
