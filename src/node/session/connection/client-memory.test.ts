/** The account of client memory, with real sessions. */
import { expect, test } from 'vitest';
import { request, type TestClient, TestHost } from '#node/session/testing/host.ts';

const KIB = 1024;

/** Buffers may take 800 KiB, and 1,200 KiB before connections are closed at once. */
function smallHost(): TestHost {
  const host = new TestHost();
  host.serving.budget = {
    ...host.serving.budget,
    clientBytes: 1000 * KIB,
    replyBytes: 400 * KIB,
  };
  host.serving.clientMemory.refresh();
  return host;
}

/** A client whose socket holds this much unsent output. */
function slowReader(host: TestHost, bytes: number): TestClient {
  const client = host.connect();
  client.connection.bufferedBytes = bytes;
  client.session.memory.update();
  return client;
}

test('above the limit commands wait, and run when a client has read its replies', () => {
  const host = smallHost();
  const [reader, other] = [slowReader(host, 900 * KIB), host.connect()];
  expect(other.send('PING')).toBe('');
  reader.connection.bufferedBytes = 0;
  reader.session.drained();
  host.serving.clientMemory.resumeWaiting();
  expect(other.connection.take()).toBe('+PONG\r\n');
  expect(host.serving.clientMemory.evictedCount).toBe(0);
});

test('after the grace period the largest client is closed, and counts until its socket is closed', () => {
  const host = smallHost();
  const { clientMemory } = host.serving;
  const [small, large] = [slowReader(host, 400 * KIB), slowReader(host, 500 * KIB)];
  clientMemory.enforce(0);
  clientMemory.enforce(499);
  expect(large.connection.state).toBe('open');
  clientMemory.enforce(500);
  clientMemory.enforce(501);
  expect([small.connection.state, large.connection.state]).toEqual(['open', 'destroyed']);
  expect([clientMemory.evictedCount, clientMemory.isOver]).toEqual([1, true]);
  large.session.closed();
  expect(clientMemory.isOver).toBe(false);
  small.session.closed();
  expect(clientMemory.usedBytes).toBe(0);
});

test('far above the limit clients are closed at once, those with NO-EVICT last', () => {
  const host = smallHost();
  const spared = host.connect();
  spared.send('CLIENT', 'NO-EVICT', 'ON');
  spared.connection.bufferedBytes = 700 * KIB;
  spared.session.memory.update();
  const other = slowReader(host, 600 * KIB);
  expect([spared.connection.state, other.connection.state]).toEqual(['open', 'destroyed']);
});

const LARGE = 'x'.repeat(100 * KIB);

test.each<[string, (client: TestClient) => unknown]>([
  ['an unfinished request', (client) => client.raw(request('SET', 'k', LARGE).subarray(0, -1))],
  ['a queued command', (client) => client.send('MULTI') + client.send('SET', 'k', LARGE)],
  ['a watched key', (client) => client.send('WATCH', LARGE)],
  ['a blocked command', (client) => client.send('BLPOP', LARGE, 0)],
  [
    'a tracked prefix',
    (client) => client.send('CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', LARGE),
  ],
])('%s counts until its connection closes', (_, act) => {
  const host = smallHost();
  const client = host.connect();
  act(client);
  expect(host.serving.clientMemory.usedBytes).toBeGreaterThan(LARGE.length);
  client.session.closed();
  expect(host.serving.clientMemory.usedBytes).toBe(0);
});

test('connections may borrow unused maxmemory, which keys then cannot use', () => {
  const host = smallHost();
  const { clientMemory } = host.serving;
  const fill = (): void => {
    while (clientMemory.hasCapacityFor(6 * KIB)) host.connect();
    clientMemory.refresh();
  };
  fill();
  expect([host.sessions.size, clientMemory.borrowedBytes]).toEqual([233, 0]);
  host.node.settings.set('maxmemory', String(host.keyspace.heldBytes + 800 * KIB));
  fill();
  expect([host.sessions.size, clientMemory.borrowedBytes]).toEqual([333, 598 * KIB]);
});

test('growing buffers cause a measurement of the free memory before the next tick', () => {
  const host = smallHost();
  const { clientMemory } = host.serving;
  host.serving.budget = { ...host.serving.budget, clientBytes: 80 * KIB * KIB };
  clientMemory.refresh();
  let measuredCount = 0;
  clientMemory.measureFreeBytes = () => {
    measuredCount++;
    return 0;
  };
  const readers = Array.from({ length: 3 }, () => slowReader(host, KIB * KIB));
  expect(measuredCount).toBe(0);
  while (readers.length < 12) readers.push(slowReader(host, KIB * KIB));
  expect(measuredCount).toBe(3);
  expect(clientMemory.isOver).toBe(true);
});
