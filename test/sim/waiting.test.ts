/** Tests blocking commands such as BLPOP on a simulated shard, with role changes, pauses and many blocked clients. */
import { expect, test } from 'vitest';
import { ReplyError, type SimConnection } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const UNBLOCKED = new ReplyError(
  'UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)',
);

interface Setting {
  readonly shard: SimShard;
  readonly primary: SimMember;
  readonly waiting: SimConnection;
  readonly writer: SimConnection;
  readonly pass: (ms: number) => void;
}

/** A shard with a client that waits for `k`. */
function setUp(seed: number): Setting {
  const shard = new SimShard({ seed });
  const pass = (ms: number): void => shard.world.runUntil(shard.world.nowMs + ms);
  const primary = shard.ready();
  pass(50);
  const waiting = shard.connect(primary);
  waiting.command('BLPOP', 'k', '0');
  pass(5);
  return { shard, primary, waiting, writer: shard.connect(primary), pass };
}

test('W6: a step-down unblocks waiting clients, and disconnects those served by an uncommitted write', () => {
  const { shard, primary, waiting, writer, pass } = setUp(1);
  const patient = shard.connect(primary);
  patient.command('BLPOP', 'other', '0');
  pass(5);
  shard.network.isolate(
    primary.id,
    shard.members.map(({ id }) => id),
  );
  writer.command('RPUSH', 'k', 'a');
  pass(3000);
  expect([waiting.replies, waiting.closedByMember]).toEqual([[], true]);
  expect([writer.replies, writer.closedByMember]).toEqual([[], true]);
  expect([patient.replies, patient.closedByMember]).toEqual([[UNBLOCKED], false]);
});

test('a write and the pop that it triggers for a blocked client are in one entry', () => {
  const { shard, primary, waiting, writer, pass } = setUp(2);
  const before = primary.member?.raft.lastIndex ?? 0;
  writer.command('RPUSH', 'k', 'a');
  pass(50);
  expect([writer.replies, waiting.replies]).toEqual([[1], [['k', 'a']]]);
  expect(primary.member?.raft.lastIndex).toBe(before + 1);
  expect(shard.members.map(({ member }) => member?.keyspace.size ?? 0)).toEqual([0, 0, 0]);
});

test('CLIENT PAUSE also delays serving blocked clients', () => {
  const { waiting, writer, pass } = setUp(3);
  for (const line of ['MULTI', 'RPUSH k a', 'CLIENT PAUSE 300 WRITE', 'EXEC']) {
    writer.command(...line.split(' '));
  }
  pass(250);
  expect(writer.replies[3]).toEqual([1, 'OK']);
  expect(waiting.replies).toEqual([]);
  pass(100);
  expect(waiting.replies).toEqual([['k', 'a']]);
});

test('many blocked clients are served in order, across several event-loop iterations', () => {
  const { shard, primary, waiting, writer, pass } = setUp(4);
  const others = Array.from({ length: 2500 }, () => shard.connect(primary));
  for (const other of others) other.command('BLPOP', 'k', '0');
  pass(50);
  writer.command('RPUSH', 'k', ...others.map((_, i) => String(i)), 'last');
  pass(100);
  const order = [waiting, ...others].map(({ replies }) => (replies[0] as string[])[1]);
  expect(order).toEqual([...others.map((_, i) => String(i)), 'last']);
});

test('INFO and CLIENT LIST show blocked clients', () => {
  const { waiting, writer, pass } = setUp(5);
  writer.command('INFO', 'clients');
  writer.command('CLIENT', 'LIST');
  waiting.destroy();
  writer.command('INFO', 'clients');
  pass(10);
  const [before, list, after] = writer.replies.map(String);
  expect(before).toContain('blocked_clients:1\r\n');
  expect(list).toMatch(/ flags=b .* cmd=blpop /);
  expect(after).toContain('blocked_clients:0\r\n');
});
