import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';
import { Push } from './push-queue.ts';

const OK = '+OK\r\n';

function setUp(): {
  host: TestHost;
  client: TestClient;
  push: (text: string, awaited: number) => void;
} {
  const host = new TestHost();
  host.durable = true;
  const client = host.connect();
  const push = (text: string, awaited: number): void =>
    client.session.push(new Push(utf8(text), awaited));
  return { host, client, push };
}

test('W10: a push that waits for a commit is sent at that commit and delays no reply', () => {
  const { host, client, push } = setUp();
  push('>a', host.keyspace.openBatch);
  host.pushes.release(LEAVES_AT_ONCE);
  expect(client.send('ping')).toBe('+PONG\r\n');
  host.commit();
  expect(client.connection.take()).toBe('>a');
});

test('at a commit, replies are sent first, then pushes in the order in which they were created', () => {
  const { host, client, push } = setUp();
  push('>a', host.keyspace.openBatch);
  push('>b', LEAVES_AT_ONCE);
  push('>c', host.keyspace.openBatch);
  push('>later', host.keyspace.openBatch + 1);
  expect(client.send('set', 'k', 'v')).toBe('');
  host.commit();
  expect(client.connection.take()).toBe(`${OK}>a>b>c`);
  host.commit();
  expect(client.connection.take()).toBe('>later');
});

test('pushes from before a protocol change precede its reply, and later pushes follow it', () => {
  const { host, client, push } = setUp();
  push('*before', host.keyspace.openBatch);
  expect(client.send('hello', '3')).toBe('');
  push('>after', LEAVES_AT_ONCE);
  host.pushes.release(LEAVES_AT_ONCE);
  expect(client.connection.take()).toBe('');
  host.commit();
  expect(client.connection.take()).toMatch(/^\*before%7\r\n[^]*>after$/);
});

test('a step-down discards all unsent pushes', () => {
  const { host, client, push } = setUp();
  push('>lost', host.keyspace.openBatch);
  host.pushes.discard();
  push('>new', LEAVES_AT_ONCE);
  host.commit();
  expect(client.connection.take()).toBe('>new');
});

test('a slow reader is disconnected immediately at the hard limit, and after a delay at the soft limit', () => {
  const { host, client, push } = setUp();
  const other = host.connect();
  host.limits = { ...host.limits, pushes: { hardBytes: 1000, softBytes: 100, softMs: 5000 } };
  client.connection.bufferedBytes = 101;
  push('>a', LEAVES_AT_ONCE);
  host.pushes.release(LEAVES_AT_ONCE);
  host.nowMs += 4999;
  host.pushes.tick(host.nowMs);
  expect(client.connection.state).toBe('open');
  // Dropping below the limit restarts the timer.
  client.connection.bufferedBytes = 0;
  host.pushes.tick(host.nowMs);
  client.connection.bufferedBytes = 101;
  push('>b', LEAVES_AT_ONCE);
  host.pushes.release(LEAVES_AT_ONCE);
  host.nowMs += 4999;
  host.pushes.tick(host.nowMs);
  expect(client.connection.state).toBe('open');
  host.nowMs += 1;
  host.pushes.tick(host.nowMs);
  expect(client.connection.state).toBe('destroyed');
  for (let i = 0; i < 60; i++) other.session.push(new Push(utf8('>0123456789'), 1));
  host.pushes.release(LEAVES_AT_ONCE);
  expect(other.connection.state).toBe('destroyed');
  expect(host.pushes.cutOff).toBe(2);
  expect(host.sessions.size).toBe(0);
});
