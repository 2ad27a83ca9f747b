import { expect, test } from 'vitest';
import { ERRORS } from '#protocol/resp/errors.ts';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';

function setUp(): { host: TestHost; client: TestClient } {
  const host = new TestHost();
  return { host, client: host.connect() };
}

test('WAIT and WAITAOF reply immediately with the counts if enough members have the writes', () => {
  const { host, client } = setUp();
  host.replicas = 2;
  client.send('set', 'k', 'v');
  expect(client.send('wait', 2, 0)).toBe(':2\r\n');
  expect(client.send('wait', 0, 100)).toBe(':2\r\n');
  expect(client.send('wait', -5, 100)).toBe(':2\r\n');
  expect(client.send('waitaof', 1, 2, 0)).toBe('*2\r\n:1\r\n:2\r\n');
  expect(host.serving.blocked.count).toBe(0);
});

test('commands sent during WAIT run only after enough replicas have the writes', () => {
  const { host, client } = setUp();
  expect(client.send('wait', 1, 0)).toBe('');
  expect(client.send('set', 'k', 'v')).toBe('');
  expect(client.send('get', 'k')).toBe('');
  expect(host.keyspace.size).toBe(0);
  host.wake(0);
  expect(client.connection.take()).toBe('');
  host.wake(1);
  expect(client.connection.take()).toBe(':1\r\n');
  host.turn();
  expect(client.connection.take()).toBe('+OK\r\n$1\r\nv\r\n');
});

test('on timeout, WAIT and WAITAOF return the current counts', () => {
  const { host, client } = setUp();
  const other = host.connect();
  expect(client.send('wait', 2, 100)).toBe('');
  expect(other.send('waitaof', 1, 3, 101)).toBe('');
  host.nowMs += 99;
  host.wake(1);
  expect(client.connection.take()).toBe('');
  host.nowMs += 1;
  host.wake(1);
  expect(client.connection.take()).toBe(':1\r\n');
  expect(other.connection.take()).toBe('');
  host.nowMs += 1;
  host.wake(1);
  expect(other.connection.take()).toBe('*2\r\n:1\r\n:1\r\n');
});

test('WAIT and WAITAOF never block inside EXEC', () => {
  const { host, client } = setUp();
  client.send('multi');
  expect(client.send('wait', 3, 0)).toBe('+QUEUED\r\n');
  expect(client.send('waitaof', 1, 3, 0)).toBe('+QUEUED\r\n');
  expect(client.send('exec')).toBe('*2\r\n:0\r\n*2\r\n:1\r\n:0\r\n');
  expect(host.serving.blocked.count).toBe(0);
});

test('a blocked connection is paused only if it sends a lot of data, and is removed when it closes', () => {
  const { host, client } = setUp();
  client.send('wait', 1, 0);
  client.send('echo', 'x'.repeat(1000));
  expect(client.connection.paused).toBe(false);
  const large = host.limits.queryBufferBytes / 2;
  host.serving.budget = { ...host.serving.budget, clientBytes: 2 * large };
  host.serving.clientMemory.refresh();
  client.send('echo', 'x'.repeat(large));
  expect(client.connection.paused).toBe(true);
  host.serving.budget = { ...host.serving.budget, clientBytes: Infinity };
  host.serving.clientMemory.refresh();
  host.wake(1);
  host.turn();
  expect(client.connection.paused).toBe(false);
  expect(client.connection.take().length).toBeGreaterThan(large + 1000);
  client.send('wait', 2, 0);
  client.session.closed();
  expect(host.serving.blocked.count).toBe(0);
});

test('CLIENT LIST shows a waiting connection as blocked, and CLIENT KILL closes it', () => {
  const { host, client } = setUp();
  const other = host.connect();
  client.send('wait', 1, 0);
  expect(other.send('client', 'list', 'id', client.session.id)).toContain(' flags=b ');
  expect(other.send('client', 'kill', 'id', client.session.id)).toBe(':1\r\n');
  expect(client.connection.state).toBe('destroyed');
  expect(host.serving.blocked.count).toBe(0);
});

test('CLIENT REPLY SKIP before WAIT drops only the reply of WAIT', () => {
  const { host, client } = setUp();
  client.send('client', 'reply', 'skip');
  client.send('wait', 1, 0);
  client.send('ping');
  host.wake(1);
  host.turn();
  expect(client.connection.take()).toBe('+PONG\r\n');
});

test('the reply of WAIT is pending until the preceding write is committed', () => {
  const { host, client } = setUp();
  host.durable = true;
  host.replicas = 1;
  client.send('client', 'reply', 'off');
  client.send('set', 'k', 'v');
  client.send('client', 'reply', 'on');
  expect(client.send('wait', 1, 0)).toBe('');
  expect(client.session.pendingBatch).toBe(client.session.lastWrite);
  host.commit();
  expect(client.connection.take()).toBe(':1\r\n');
});

test('a replica rejects WAIT and WAITAOF', () => {
  const { host, client } = setUp();
  Object.defineProperty(host.node, 'role', { value: 'replica' });
  expect(client.send('wait', 'x', 0)).toBe(`-${ERRORS.waitOnReplica}\r\n`);
  expect(client.send('waitaof', 0, 0, 'x')).toBe(
    '-ERR timeout is not an integer or out of range\r\n',
  );
  expect(client.send('waitaof', 0, 0, 0)).toBe(`-${ERRORS.waitAofOnReplica}\r\n`);
});
