import { expect, test } from 'vitest';
import type { BlockedCommand } from '#engine/commands/blocked-command.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import { type TestClient, TestHost } from './testing/host.ts';

/** `TAKE key` blocks until the key exists, deletes it and returns its value, or returns null on a timeout. */
const take: BlockedCommand = {
  awaits: { write: 0, locals: 0, replicas: 0 },
  tryAnswer({ args, keyspace, reply }) {
    if (keyspace.find(args.bytes, args.start(1), args.end(1)) === 'none') return false;
    reply.bulkRange(keyspace.value);
    keyspace.delete(args.bytes, args.start(1), args.end(1));
    return true;
  },
  onTimeout: ({ reply }) => reply.null(),
};

const TAKE: CommandSpec = {
  name: 'take',
  arity: 2,
  group: 'generic',
  since: '1.0.0',
  summary: 'Takes a key away as soon as it is there.',
  complexity: 'O(1)',
  flags: ['write'],
  categories: ['keyspace'],
  keys: [{ flags: ['RW'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  run: (context: CommandContext) => {
    if (!take.tryAnswer(context)) context.session.block(take, 100);
  },
};

const commands = new CommandIndex([...COMMANDS, TAKE]);

function setUp(): { host: TestHost; blockedClient: TestClient; writer: TestClient } {
  const host = new TestHost(undefined, commands);
  host.durable = true;
  host.member.delaysLease = true;
  return { host, blockedClient: host.connect(), writer: host.connect() };
}

test('W1: the reply of a woken command waits for the commit of its own write', () => {
  const { host, blockedClient, writer } = setUp();
  expect(blockedClient.send('take', 'k')).toBe('');
  expect(blockedClient.session.lastWrite).toBe(0);
  writer.send('set', 'k', 'v');
  host.commit();
  expect(writer.connection.take()).toBe('+OK\r\n');
  host.wake(0);
  const batch = host.keyspace.openBatch;
  expect([blockedClient.session.lastWrite, blockedClient.session.pendingBatch]).toEqual([
    batch,
    batch,
  ]);
  blockedClient.session.release(batch - 1);
  expect(blockedClient.connection.take()).toBe('');
  host.commit();
  expect(blockedClient.connection.take()).toBe('$1\r\nv\r\n');
  expect(writer.send('get', 'k')).toBe('');
  host.commit();
  expect(writer.connection.take()).toBe('$-1\r\n');
});

test('W2: the reply of a woken command waits for the uncommitted writes that it read', () => {
  const { host, blockedClient, writer } = setUp();
  blockedClient.send('take', 'k');
  writer.send('set', 'k', 'v');
  writer.send('del', 'k');
  const batch = host.keyspace.openBatch;
  host.wake(0);
  expect(blockedClient.session.hasPending).toBe(false);
  host.nowMs += 100;
  host.wake(0);
  expect(blockedClient.session.pendingBatch).toBe(batch);
  expect(blockedClient.session.lastWrite).toBe(0);
  host.commit();
  expect(blockedClient.connection.take()).toBe('$-1\r\n');
});

test('W4: each retry of a blocked command is its own unit, whether or not it replies', () => {
  const { host, blockedClient, writer } = setUp();
  blockedClient.send('take', 'k');
  writer.send('get', 'other');
  host.units.length = 0;
  host.wake(0);
  host.wake(0);
  expect(host.units).toEqual([0, 0]);
  writer.send('set', 'k', 'v');
  host.wake(0);
  const batch = host.keyspace.openBatch;
  expect(host.units).toEqual([0, 0, batch, batch]);
  expect(host.serving.blocked.count).toBe(0);
});

test('commands sent after a blocked command run after it is woken', () => {
  const { host, blockedClient, writer } = setUp();
  blockedClient.send('take', 'k');
  blockedClient.send('exists', 'k');
  writer.send('set', 'k', 'v');
  host.wake(0);
  host.turn();
  host.commit();
  expect(blockedClient.connection.take()).toBe('$1\r\nv\r\n:0\r\n');
});

test('W1: the reply to a write is sent when its batch is committed', () => {
  const host = new TestHost();
  host.durable = true;
  host.member.delaysLease = true;
  const client = host.connect();
  expect(client.send('set', 'k', 'v')).toBe('');
  client.session.release(0);
  expect(client.connection.take()).toBe('');
  expect(client.session.pendingBatch).toBe(host.keyspace.openBatch);
  host.commit();
  expect(client.connection.take()).toBe('+OK\r\n');
  expect(client.session.hasPending).toBe(false);
});

test('W1: an error detected before the keyspace is read is sent immediately', () => {
  const host = new TestHost();
  host.durable = true;
  host.member.delaysLease = true;
  const client = host.connect();
  expect(client.send('nosuch')).toMatch(/^-ERR unknown/);
  expect(client.send('get')).toMatch(/^-ERR wrong number/);
  expect(client.send('ping')).toBe('+PONG\r\n');
  expect(host.units).toEqual([]);
});

test('W2: a read of what another connection wrote waits for that write', () => {
  const host = new TestHost();
  host.durable = true;
  host.member.delaysLease = true;
  const writer = host.connect();
  const reader = host.connect();
  writer.send('set', 'k', 'v');
  expect(reader.send('get', 'k')).toBe('');
  expect(reader.session.pendingBatch).toBe(host.keyspace.openBatch);
  expect(reader.send('get', 'other')).toBe('');
  host.commit();
  expect(reader.connection.take()).toBe('$1\r\nv\r\n$-1\r\n');
});

test('W2: a read of a key without uncommitted writes waits only for the lease', () => {
  const host = new TestHost();
  host.durable = true;
  host.member.delaysLease = true;
  host.connect().send('set', 'k', 'v');
  const reader = host.connect();
  expect(reader.send('get', 'other')).toBe('');
  expect(reader.session.pendingBatch).toBe(0);
  reader.session.release(0);
  expect(reader.connection.take()).toBe('$-1\r\n');
});

test('W2: replies without effect wait too: absent after DEL, a failed NX, WRONGTYPE', () => {
  const host = new TestHost();
  const writer = host.connect();
  writer.send('set', 'gone', 'v');
  host.durable = true;
  host.member.delaysLease = true;
  writer.send('del', 'gone');
  writer.send('set', 'there', 'v');
  const batch = host.keyspace.openBatch;
  for (const words of [
    ['get', 'gone'],
    ['exists', 'gone'],
    ['set', 'there', 'x', 'nx'],
    ['hget', 'there', 'f'],
  ]) {
    const reader = host.connect();
    expect(reader.send(...words)).toBe('');
    expect([words, reader.session.pendingBatch]).toEqual([words, batch]);
  }
});

test('W2: a command that reads the whole keyspace waits for the newest batch', () => {
  const host = new TestHost();
  host.durable = true;
  host.member.delaysLease = true;
  const writer = host.connect();
  writer.send('set', 'k', 'v');
  const reader = host.connect();
  expect(reader.send('dbsize')).toBe('');
  expect(reader.session.pendingBatch).toBe(host.keyspace.openBatch);
});

test('with async durability, a reply waits only for the lease, even with uncommitted writes', () => {
  const host = new TestHost();
  host.durable = true;
  host.member.delaysLease = true;
  Object.assign(host.serving, { waitsForCommit: false });
  const client = host.connect();
  for (const words of [['set', 'k', 'v'], ['get', 'k'], ['dbsize']]) {
    expect(client.send(...words)).toBe('');
    expect(client.session.pendingBatch).toBe(0);
  }
  client.session.release(0);
  expect(client.connection.take()).toBe('+OK\r\n$1\r\nv\r\n:1\r\n');
});

test('calls, refusals and errors are counted by command and code', () => {
  const host = new TestHost();
  const client = host.connect();
  const { commands } = host.node;
  client.send('set', 'k', 'v');
  client.send('hget', 'k', 'f');
  client.send('get');
  client.send('nosuch');
  const id = (name: string): number => commands.byName(name)?.id ?? -1;
  expect(host.statistics.calls[id('set')]).toBe(1);
  expect(host.statistics.failed[id('hget')]).toBe(1);
  expect(host.statistics.rejected[id('get')]).toBe(1);
  expect([...host.statistics.errors]).toEqual([
    ['WRONGTYPE', 1],
    ['ERR', 2],
  ]);
});
