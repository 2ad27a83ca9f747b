import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import { continueAs, profileOf } from './connection/profile.ts';
import {
  APP_USER,
  CLOSED_DEFAULT,
  request,
  slotOfText,
  TestHost,
  withNewFormat,
} from './testing/host.ts';

// Input

test('commands are parsed wherever the input is split', () => {
  const bytes = new Uint8Array([
    ...request('set', 'k', 'v'),
    ...request('get', 'k'),
    ...utf8('PING\r\n'),
  ]);
  for (let cut = 1; cut < bytes.length; cut++) {
    const client = new TestHost().connect();
    client.raw(bytes.subarray(0, cut));
    client.raw(bytes.subarray(cut));
    expect(client.connection.take()).toBe('+OK\r\n$1\r\nv\r\n+PONG\r\n');
  }
});

test('the partial request of a client that disconnects is freed', () => {
  const client = new TestHost().connect();
  client.raw(utf8('*2\r\n$3\r\nGET\r\n$1000\r\nk'));
  expect(client.session.heldInputBytes).toBeGreaterThan(0);
  client.session.closed();
  expect(client.session.heldInputBytes).toBe(0);
});

test('prefetched keys are discarded when the read buffer is refilled', () => {
  const client = new TestHost().connect();
  client.send('set', 'key:b', 'right');
  // These commands are refused before their keys are looked up, so the prefetched keys stay unused.
  const refused = request('get', 'key:a', 'x');
  const buffer = new Uint8Array([...refused, ...refused]);
  client.raw(buffer);
  client.connection.take();
  const single = request('get', 'key:b');
  buffer.set(single);
  client.session.feed(buffer, 0, single.length);
  expect(client.connection.take()).toBe('$5\r\nright\r\n');
});

test('a protocol error is sent after the earlier replies and closes the connection', () => {
  const client = new TestHost().connect();
  client.raw(utf8('PING\r\n*1\r\nnonsense\r\nPING\r\n'));
  expect(client.connection.take()).toBe("+PONG\r\n-ERR Protocol error: expected '$', got 'n'\r\n");
  expect(client.connection.state).toBe('closed');
  expect(client.session.ended).toBe(true);
});

test('before authentication requests are kept small', () => {
  const client = new TestHost([CLOSED_DEFAULT]).connect();
  client.raw(utf8('*1\r\n$100000\r\n'));
  expect(client.connection.take()).toBe('-ERR Protocol error: unauthenticated bulk length\r\n');
  expect(client.connection.state).toBe('closed');
});

// The order of replies

test('W3: no reply overtakes a pending reply of the same connection', () => {
  const host = new TestHost();
  host.durable = true;
  const client = host.connect();
  client.send('ping');
  expect(client.send('set', 'k', 'v')).toBe('');
  expect(client.send('ping')).toBe('');
  expect(client.send('nosuch')).toBe('');
  host.commit();
  expect(client.connection.take()).toMatch(/^\+OK\r\n\+PONG\r\n-ERR unknown/);
});

test('QUIT and protocol errors close the connection only after its pending replies are sent', () => {
  const host = new TestHost();
  host.durable = true;
  for (const last of ['QUIT\r\n', '*1\r\nx\r\n']) {
    const client = host.connect();
    client.send('set', 'k', 'v');
    client.raw(utf8(last));
    expect(client.connection.state).toBe('open');
    host.commit();
    expect(client.connection.take()).toMatch(/^\+OK\r\n/);
    expect(client.connection.state).toBe('closed');
  }
});

test('W6: an aborted session sends nothing more', () => {
  const host = new TestHost();
  host.durable = true;
  const client = host.connect();
  client.send('set', 'k', 'v');
  expect(client.session.dependsOnRole).toBe(true);
  client.session.abort();
  host.commit();
  expect(client.connection.take()).toBe('');
  expect(client.connection.state).toBe('destroyed');
  expect(host.sessions.size).toBe(0);
});

test('W6: MULTI and WATCH mark a session as dependent on the primary role, and a read does not', () => {
  const host = new TestHost();
  const client = host.connect();
  client.send('get', 'k');
  expect(client.session.dependsOnRole).toBe(false);
  client.send('watch', 'k');
  expect(client.session.dependsOnRole).toBe(true);
  client.send('unwatch');
  expect(client.session.dependsOnRole).toBe(false);
  client.send('multi');
  expect(client.session.dependsOnRole).toBe(true);
  client.send('discard');
  expect(client.session.dependsOnRole).toBe(false);
});

// W9

test('W9: an overloaded host stops input, and buffered commands run later', () => {
  const host = new TestHost();
  const client = host.connect();
  host.overloaded = true;
  expect(client.send('set', 'k', 'v')).toBe('');
  expect(client.send('get', 'k')).toBe('');
  expect(client.connection.paused).toBe(true);
  expect(client.session.heldInputBytes).toBeGreaterThan(0);
  host.overloaded = false;
  client.session.resume();
  expect(client.connection.take()).toBe('+OK\r\n$1\r\nv\r\n');
  expect(client.connection.paused).toBe(false);
});

test('W9: a client that does not read its replies runs no commands, and its input is bounded', () => {
  const host = new TestHost();
  const unsentBytes = host.limits.pendingReplyBytes + 1;
  host.serving.budget = { ...host.serving.budget, clientBytes: 2 * (unsentBytes + 1_000_000) };
  host.serving.clientMemory.refresh();
  const client = host.connect();
  client.connection.bufferedBytes = unsentBytes;
  let sent = 0;
  for (; !client.connection.paused && sent < 10; sent++)
    expect(client.send('set', 'k', 'x'.repeat(110_000))).toBe('');
  expect(sent).toBeGreaterThan(2);
  expect(sent).toBeLessThan(10);
  client.connection.bufferedBytes = 0;
  client.session.drained();
  expect(client.connection.take()).toBe('+OK\r\n'.repeat(sent));
  expect(client.connection.paused).toBe(false);
});

test('a blocked client is read further, so that its disconnect is seen, unless client memory is low', () => {
  const host = new TestHost();
  host.limits = { ...host.limits, queryBufferBytes: 8_000_000 };
  const client = host.connect();
  client.send('blpop', 'list', '0');
  client.send('echo', 'x'.repeat(2_000_000));
  expect(client.connection.paused).toBe(false);
  host.serving.budget = { ...host.serving.budget, clientBytes: 200_000 };
  host.serving.clientMemory.refresh();
  client.send('echo', 'x'.repeat(2_000_000));
  expect(client.connection.paused).toBe(true);
});

test('a command that blocks after the client has finished sending closes the connection', () => {
  const host = new TestHost();
  const client = host.connect();
  client.connection.bufferedBytes = host.limits.pendingReplyBytes + 1;
  client.send('blpop', 'list', '0');
  client.session.endInput();
  expect(client.session.closing).toBe(false);
  client.connection.bufferedBytes = 0;
  client.session.drained();
  host.commit();
  expect(client.session.ended).toBe(true);
  expect(host.serving.blocked.count).toBe(0);
});

test('W9: too many pending reply bytes stop input until they are sent', () => {
  const host = new TestHost();
  host.durable = true;
  const client = host.connect();
  client.send('set', 'k', 'x'.repeat(100_000));
  host.commit();
  client.connection.take();
  client.send('set', 'other', 'v');
  for (let i = 0; i < 20; i++) client.send('get', 'k');
  expect(client.session.stopped).toBe(true);
  expect(client.session.pendingBytes).toBeLessThan(host.limits.pendingReplyBytes + 200_000);
  host.commit();
  host.turn();
  host.commit();
  expect(client.connection.take().match(/\$100000/g)).toHaveLength(20);
  expect(client.session.stopped).toBe(false);
});

// Parking

test('a parked command runs once when the host allows it, before later commands', () => {
  const host = new TestHost();
  const client = host.connect();
  host.refusals.set(slotOfText('n'), { kind: 'park' });
  client.raw(new Uint8Array([...request('incr', 'n'), ...request('ping')]));
  expect(client.send('incr', 'n')).toBe('');
  expect(client.connection.paused).toBe(true);
  client.session.resume();
  expect(client.connection.take()).toBe('');
  host.refusals.clear();
  client.session.resume();
  expect(client.connection.take()).toBe(':1\r\n+PONG\r\n:2\r\n');
  expect(client.connection.paused).toBe(false);
});

test('a parked command that is released while the output is full runs when the output drains', () => {
  const host = new TestHost();
  const client = host.connect();
  host.refusals.set(slotOfText('n'), { kind: 'park' });
  client.send('incr', 'n');
  client.connection.bufferedBytes = host.limits.pendingReplyBytes + 1;
  client.session.drained();
  host.refusals.clear();
  client.session.resume();
  expect(client.connection.take()).toBe('');
  client.connection.bufferedBytes = 0;
  client.session.drained();
  expect(client.connection.take()).toBe(':1\r\n');
});

test('a parked command may be refused when it is retried', () => {
  const host = new TestHost();
  const client = host.connect();
  host.refusals.set(slotOfText('n'), { kind: 'park' });
  client.send('incr', 'n');
  host.refusals.set(slotOfText('n'), { kind: 'moved', endpoint: 'x:1' });
  client.session.resume();
  expect(client.connection.take()).toBe(`-MOVED ${slotOfText('n')} x:1\r\n`);
});

test('in MULTI only EXEC is parked', () => {
  const host = new TestHost();
  const client = host.connect();
  host.refusals.set(slotOfText('n'), { kind: 'park' });
  client.send('multi');
  expect(client.send('incr', 'n')).toBe('+QUEUED\r\n');
  expect(client.send('exec')).toBe('');
  host.refusals.clear();
  client.session.resume();
  expect(client.connection.take()).toBe('*1\r\n:1\r\n');
});

test('a command in MULTI waits for a member that rebuilds its keyspace and its format level', () => {
  const host = new TestHost(undefined, withNewFormat('xadd'));
  const { formatLevel } = host;
  const client = host.connect();
  host.refusals.set(slotOfText('s'), { kind: 'park' });
  host.formatLevel = 0;
  client.send('multi');
  expect(client.send('xadd', 's', '1-1', 'f', 'v')).toBe('');
  host.refusals.clear();
  host.formatLevel = formatLevel;
  client.session.resume();
  expect(client.connection.take()).toBe('+QUEUED\r\n');
  expect(client.send('exec')).toBe('*1\r\n$3\r\n1-1\r\n');
});

// Users

test('connections of a removed or disabled user are closed, and others get the new permissions', () => {
  const host = new TestHost([CLOSED_DEFAULT, APP_USER, { ...APP_USER, name: 'gone' }]);
  const app = host.connect();
  const gone = host.connect();
  app.send('auth', 'app', 'secret');
  gone.send('auth', 'gone', 'secret');
  host.setUsers([CLOSED_DEFAULT, { ...APP_USER, accessString: '~b:* +get' }]);
  expect(gone.connection.state).toBe('destroyed');
  expect(app.connection.state).toBe('open');
  expect(app.send('get', 'b:1')).toBe('$-1\r\n');
  expect(app.send('get', 'app:1')).toMatch(/^-NOPERM/);
  host.setUsers([CLOSED_DEFAULT, { ...APP_USER, on: false }]);
  expect(app.connection.state).toBe('destroyed');
});

test('a removed password closes the connections that logged in with it, also through a replica', () => {
  const [old, next] = ['secret', 'next'].map((password) => sha256(utf8(password)));
  const host = new TestHost([CLOSED_DEFAULT, { ...APP_USER, passwordSha256: [old, next] }]);
  const [stale, switched, proxied] = [host.connect(), host.connect(), host.connect()];
  stale.send('auth', 'app', 'secret');
  switched.send('auth', 'app', 'secret');
  switched.send('auth', 'app', 'next');
  expect(continueAs(proxied.session, profileOf(stale.session, host.nowMs))).toBe(true);
  host.setUsers([CLOSED_DEFAULT, { ...APP_USER, passwordSha256: [next] }]);
  const states = [stale, switched, proxied].map(({ connection }) => connection.state);
  expect(states).toEqual(['destroyed', 'open', 'destroyed']);
});

test('when a user starts to need a password, only the connections that sent it stay open', () => {
  const host = new TestHost([CLOSED_DEFAULT, { ...APP_USER, noPassword: true }]);
  const [guessed, prepared] = [host.connect(), host.connect()];
  guessed.send('auth', 'app', 'anything');
  prepared.send('auth', 'app', 'secret');
  host.setUsers([CLOSED_DEFAULT, APP_USER]);
  expect([guessed.connection.state, prepared.connection.state]).toEqual(['destroyed', 'open']);
});

test('a user that is deleted and created again within one change loses its connections', () => {
  const host = new TestHost([CLOSED_DEFAULT, APP_USER]);
  const app = host.connect();
  app.send('auth', 'app', 'secret');
  host.setUsers([CLOSED_DEFAULT, { ...APP_USER, uid: 'first' }]);
  host.setUsers([CLOSED_DEFAULT, { ...APP_USER, uid: 'first', accessString: '+get' }]);
  expect(app.connection.state).toBe('open');
  host.setUsers([CLOSED_DEFAULT, { ...APP_USER, uid: 'second' }]);
  expect(app.connection.state).toBe('destroyed');
});

test('an unauthenticated connection loses access when the default user requires authentication', () => {
  const host = new TestHost();
  const client = host.connect();
  expect(client.send('get', 'k')).toBe('$-1\r\n');
  host.setUsers([CLOSED_DEFAULT]);
  expect(client.send('get', 'k')).toBe('-NOAUTH Authentication required.\r\n');
});

// CLIENT REPLY

test('CLIENT REPLY SKIP drops one reply, OFF all until ON', () => {
  const client = new TestHost().connect();
  expect(client.send('client', 'reply', 'skip')).toBe('');
  expect(client.send('set', 'k', 'v')).toBe('');
  expect(client.send('get', 'k')).toBe('$1\r\nv\r\n');
  expect(client.send('client', 'reply', 'off')).toBe('');
  expect(client.send('nosuch')).toBe('');
  expect(client.send('incr', 'n')).toBe('');
  expect(client.send('client', 'reply', 'on')).toBe('+OK\r\n');
  expect(client.send('get', 'n')).toBe('$1\r\n1\r\n');
});
