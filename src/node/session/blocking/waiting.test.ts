/**
 * Tests commands that block on keys: which write serves which client, in what order, in which execution unit and with
 * which permissions.
 */
import { expect, test } from 'vitest';
import { slotOfKey } from '#base/slot.ts';
import { APP_USER, CLOSED_DEFAULT, type TestClient, TestHost } from '#node/session/testing/host.ts';

/** Creates a host with `count` connections. */
function setUp(count: number): { host: TestHost; clients: TestClient[] } {
  const host = new TestHost();
  return { host, clients: Array.from({ length: count }, () => host.connect()) };
}

/** The reply of BLPOP and similar commands. */
function popped(key: string, element: string): string {
  return `*2\r\n$${key.length}\r\n${key}\r\n$${element.length}\r\n${element}\r\n`;
}

const taken = (clients: readonly TestClient[]): string[] =>
  clients.map(({ connection }) => connection.take());

test('blocked clients receive elements in the order in which they blocked', () => {
  const { clients } = setUp(4);
  const [first, second, third, writer] = clients;
  for (const client of [first, second, third]) expect(client.send('blpop', 'k', 0)).toBe('');
  expect(writer.send('rpush', 'k', 'a', 'b')).toBe(':2\r\n');
  expect(taken([first, second, third])).toEqual([popped('k', 'a'), popped('k', 'b'), '']);
  expect(writer.send('exists', 'k')).toBe(':0\r\n');
  writer.send('rpush', 'k', 'c', 'd');
  expect(taken([third])).toEqual([popped('k', 'c')]);
  expect(writer.send('lrange', 'k', 0, -1)).toBe('*1\r\n$1\r\nd\r\n');
});

test('waking other clients does not disturb the replies of the writing connection', () => {
  const { clients } = setUp(2);
  const [reader, writer] = clients;
  reader.send('blpop', 'k', 0);
  writer.raw(
    Buffer.from('GET x\r\nPING\r\nRPUSH k a\r\nPING\r\nGET x\r\nRPUSH k b\r\nLLEN k\r\n', 'latin1'),
  );
  expect(writer.connection.take()).toBe('$-1\r\n+PONG\r\n:1\r\n+PONG\r\n$-1\r\n:1\r\n:1\r\n');
  expect(reader.connection.take()).toBe(popped('k', 'a'));
});

test('W4, W10: a woken command runs in the unit that woke it, and its reply waits for that batch', () => {
  const { host, clients } = setUp(2);
  const [reader, writer] = clients;
  host.durable = true;
  reader.send('blpop', 'k', 0);
  host.units.length = 0;
  const batch = host.keyspace.openBatch;
  writer.send('multi');
  writer.send('rpush', 'k', 'a');
  writer.send('set', '{k}2', 'v');
  writer.send('exec');
  expect(host.units).toEqual([batch]);
  expect([reader.session.lastWrite, reader.session.pendingBatch]).toEqual([batch, batch]);
  reader.session.release(batch - 1);
  expect(reader.connection.take()).toBe('');
  host.commit();
  expect(reader.connection.take()).toBe(popped('k', 'a'));
});

test('a client blocked on several keys pops from the first non-empty key in its argument order', () => {
  const { clients } = setUp(3);
  const [reader, other, writer] = clients;
  reader.send('blpop', '{k}1', '{k}2', '{k}2', 0);
  other.send('blpop', '{k}2', 0);
  writer.send('multi');
  writer.send('rpush', '{k}2', 'b');
  writer.send('rpush', '{k}1', 'a');
  writer.send('exec');
  expect(taken([reader, other])).toEqual([popped('{k}1', 'a'), popped('{k}2', 'b')]);
});

test('a key of another type wakes no client until it becomes a list', () => {
  const { clients } = setUp(2);
  const [reader, writer] = clients;
  reader.send('blpop', 'k', 0);
  writer.send('set', 'k', 'v');
  expect(reader.connection.take()).toBe('');
  expect(writer.send('blpop', 'k', 0)).toMatch(/^-WRONGTYPE/);
  writer.send('rpush', '{k}2', 'a');
  writer.send('rename', '{k}2', 'k');
  expect(reader.connection.take()).toBe(popped('k', 'a'));
});

test('commands do not block inside EXEC', () => {
  const { clients } = setUp(1);
  const [client] = clients;
  client.send('multi');
  client.send('blpop', 'k', 0);
  expect(client.send('exec')).toBe('*1\r\n*-1\r\n');
  client.send('multi');
  client.send('rpush', 'k', 'a');
  client.send('blpop', 'k', 0);
  expect(client.send('exec')).toBe(`*2\r\n:1\r\n${popped('k', 'a')}`);
});

test('W2: a timeout reply waits for the commit of the write that emptied the key', () => {
  const { host, clients } = setUp(2);
  const [reader, writer] = clients;
  writer.send('rpush', 'k', 'a');
  host.durable = true;
  writer.send('lpop', 'k');
  const batch = host.keyspace.openBatch;
  reader.send('blpop', 'k', 0.01);
  host.nowMs += 10;
  host.wake(0);
  expect(reader.session.pendingBatch).toBe(batch);
  host.commit();
  expect(reader.connection.take()).toBe('*-1\r\n');
});

test('a connection that ends while blocked is removed from the wait queues', () => {
  const { host, clients } = setUp(3);
  const [gone, killed, writer] = clients;
  gone.send('blpop', 'k', 0);
  killed.send('blpop', 'k', '{k}2', 0);
  gone.session.closed();
  killed.session.kill();
  expect(host.serving.blocked.count).toBe(0);
  expect(writer.send('rpush', 'k', 'a')).toBe(':1\r\n');
  expect(writer.send('llen', 'k')).toBe(':1\r\n');
});

test('a blocked client that lost access to the key gets NOPERM after the waking write commits', () => {
  const host = new TestHost([CLOSED_DEFAULT, APP_USER, { ...APP_USER, name: 'writer' }]);
  const [reader, writer] = [host.connect(), host.connect()];
  reader.send('auth', 'app', 'secret');
  writer.send('auth', 'writer', 'secret');
  reader.send('blpop', 'app:k', 0);
  host.setUsers([
    CLOSED_DEFAULT,
    { ...APP_USER, accessString: '~other +@all' },
    { ...APP_USER, name: 'writer' },
  ]);
  host.durable = true;
  writer.send('rpush', 'app:k', 'a');
  expect(reader.connection.take()).toBe('');
  host.commit();
  expect(reader.connection.take()).toBe('-NOPERM No permissions to access a key\r\n');
  writer.connection.take();
  expect(writer.send('llen', 'app:k')).toBe(':1\r\n');
  const id = host.node.commands.byName('blpop')?.id ?? -1;
  expect([host.statistics.calls[id], host.statistics.rejected[id]]).toEqual([0, 1]);
});

test('blocked commands are retried when the host serves them again', () => {
  const { host, clients } = setUp(2);
  const [reader, writer] = clients;
  reader.send('blpop', 'k', 0);
  for (const line of ['multi', 'rpush k a', 'client pause 100 write', 'exec'])
    writer.send(...line.split(' '));
  expect(host.keyspace.size).toBe(1);
  expect(reader.connection.take()).toBe('');
  host.nowMs += 101;
  host.turn();
  expect(reader.connection.take()).toBe(popped('k', 'a'));
});

test('CLIENT UNBLOCK inside EXEC unblocks other clients after the EXEC has replied', () => {
  const { clients } = setUp(3);
  const [first, second, writer] = clients;
  first.send('blpop', 'k', 0);
  second.send('blmove', 'k', 'k', 'left', 'left', 0);
  const [one, two] = [first.session.id, second.session.id];
  writer.send('multi');
  writer.send('client', 'unblock', one);
  writer.send('client', 'unblock', one, 'error');
  writer.send('client', 'unblock', two, 'error');
  writer.send('rpush', 'k', 'a');
  expect(writer.send('exec')).toBe('*4\r\n:1\r\n:0\r\n:1\r\n:1\r\n');
  expect(taken([first, second])).toEqual([
    '*-1\r\n',
    '-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n',
  ]);
  expect(writer.send('llen', 'k')).toBe(':1\r\n');
});

test('XREADGROUP stays blocked for its redirect after its stream has migrated to another shard', () => {
  const { host, clients } = setUp(2);
  const [reader, writer] = clients;
  writer.send('xgroup', 'create', 's', 'g', '$', 'mkstream');
  expect(reader.send('xreadgroup', 'group', 'g', 'c', 'block', 0, 'streams', 's', '>')).toBe('');
  const slot = slotOfKey(Buffer.from('s'), 0, 1);
  host.refusals.set(slot, { kind: 'park' });
  host.keyspace.dropSlots(slot, slot);
  host.turn();
  expect(writer.send('set', 'other', 'v')).toBe('+OK\r\n');
  expect(reader.connection.take()).toBe('');
});

test('only the keys of a blocked XREADGROUP count as waiting for a deletion', () => {
  const { host, clients } = setUp(4);
  const [reader, other, popper, writer] = clients;
  const { waker } = host.runner;
  writer.send('xgroup', 'create', 's', 'g', '$', 'mkstream');
  popper.send('blpop', 'l', 0);
  for (const client of [reader, other])
    client.send('xreadgroup', 'group', 'g', 'c', 'block', 0, 'streams', 's', '>');
  expect([waker.awaitedKeys, waker.awaitedDeletions]).toEqual([2, 1]);
  writer.send('del', 's');
  expect([waker.awaitedKeys, waker.awaitedDeletions]).toEqual([1, 0]);
});
