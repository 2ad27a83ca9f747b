/**
 * Tests the test-only commands DEBUG RELOAD and DEBUG LOADAOF, which rebuild a serving primary's keyspace from its log.
 */
import { expect, test } from 'vitest';
import { ask } from './clients/ask.ts';
import { SimShard } from './parts/shard.ts';

test('a reload restores all earlier writes, of every type', () => {
  const shard = new SimShard({ seed: 71 });
  const primary = shard.ready();
  const client = shard.connect(primary);
  ask(shard, client, 'SET', 's', 'v', 'PXAT', '4000000000000');
  ask(shard, client, 'HSET', 'h', 'f', 'v', 'g', 'w');
  ask(shard, client, 'RPUSH', 'l', 'a', 'b', 'c');
  ask(shard, client, 'SADD', 'u', '1', '2', 'x');
  ask(shard, client, 'ZADD', 'z', '1.5', 'a', '-inf', 'b');
  ask(shard, client, 'LPOP', 'l');
  const digest = ask(shard, client, 'DEBUG', 'DIGEST');
  for (const name of ['RELOAD', 'LOADAOF']) {
    const { term } = primary.member?.raft ?? { term: 0 };
    expect(ask(shard, client, 'DEBUG', name)).toBe('OK');
    expect(primary.member?.raft.term).toBe(term);
    expect(ask(shard, client, 'DEBUG', 'DIGEST')).toBe(digest);
    expect(ask(shard, client, 'LRANGE', 'l', '0', '-1')).toEqual(['b', 'c']);
  }
  expect(ask(shard, client, 'INCR', 'n')).toBe(1);
  expect(ask(shard, client, 'DEBUG', 'RELOAD')).toBe('OK');
  expect(ask(shard, client, 'GET', 'n')).toBe('1');
});

test('a reload waits for uncommitted writes, and later commands wait for the reload', () => {
  const shard = new SimShard({ seed: 72 });
  const primary = shard.ready();
  const [writer, admin, reader] = [1, 2, 3].map(() => shard.connect(primary));
  writer.command('SET', 'k', 'v');
  admin.command('DEBUG', 'RELOAD');
  reader.command('GET', 'k');
  writer.command('SET', 'k', 'w');
  const all = (): boolean =>
    writer.replies.length === 2 && admin.replies.length === 1 && reader.replies.length === 1;
  expect(shard.world.runUntilDone(all, 2000)).toBe(true);
  expect([writer.replies, admin.replies]).toEqual([['OK', 'OK'], ['OK']]);
  // The read and the second write were both waiting, so either may have run first.
  expect(['v', 'w']).toContain(reader.replies[0]);
  expect(ask(shard, reader, 'GET', 'k')).toBe('w');
});

test('W6: a primary that steps down before it can reload sends no reply', () => {
  const shard = new SimShard({ seed: 73 });
  const primary = shard.ready();
  const client = shard.connect(primary);
  expect(ask(shard, client, 'SET', 'before', '1')).toBe('OK');
  shard.network.isolate(
    primary.id,
    shard.members.map(({ id }) => id),
  );
  client.replies.length = 0;
  client.command('SET', 'k', 'v');
  client.command('DEBUG', 'RELOAD');
  shard.world.runUntil(shard.world.nowMs + 3000);
  expect(client.replies).toEqual([]);
  expect(client.closedByMember).toBe(true);
});
