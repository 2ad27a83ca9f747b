import { expect, test } from 'vitest';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';

/** Creates a host with manual commits, a tracking client and a writer. */
function start(): { host: TestHost; reader: TestClient; writer: TestClient } {
  const host = new TestHost();
  host.durable = true;
  const [reader, writer] = [host.connect(), host.connect()];
  reader.send('HELLO', 3);
  expect(reader.send('CLIENT', 'TRACKING', 'ON')).toBe('+OK\r\n');
  return { host, reader, writer };
}

const invalidation = (key: string): string =>
  `>2\r\n$10\r\ninvalidate\r\n*1\r\n$${key.length}\r\n${key}\r\n`;
const EVERYTHING = '>2\r\n$10\r\ninvalidate\r\n_\r\n';

test('W10: an invalidation is sent when the change is committed', () => {
  const { host, reader, writer } = start();
  expect(reader.send('GET', 'k')).toBe('_\r\n');
  writer.send('SET', 'k', 'v');
  expect(reader.connection.take()).toBe('');
  host.commit();
  expect(reader.connection.take()).toBe(invalidation('k'));
});

test('an old value never arrives after its invalidation', () => {
  const { host, reader, writer } = start();
  writer.send('SET', 'k', 'old');
  // The reply to the read waits for both writes.
  reader.send('SET', 'other', 'x');
  reader.send('GET', 'k');
  writer.send('SET', 'k', 'new');
  host.commit();
  expect(reader.connection.take()).toBe(`+OK\r\n$3\r\nold\r\n${invalidation('k')}`);
});

test('expiry and FLUSHALL also send invalidations', () => {
  const { host, reader, writer } = start();
  host.durable = false;
  const { keyspace } = host;
  writer.send('SET', 'k', 'v', 'PX', '10');
  reader.send('GET', 'k');
  reader.connection.take();
  keyspace.nowMs += 100;
  keyspace.expireSlice(10);
  host.commit();
  expect(reader.connection.take()).toBe(invalidation('k'));
  reader.send('GET', 'k');
  writer.send('SET', 'elsewhere', 'v');
  writer.send('FLUSHALL');
  expect(reader.connection.take()).toBe(EVERYTHING);
});

test('exporting slots invalidates caches without waiting for another write', () => {
  const { host, reader, writer } = start();
  writer.send('SET', 'k', 'v');
  reader.send('GET', 'k');
  host.commit();
  reader.connection.take();
  host.keyspace.dropSlots(0, 16_383);
  host.pushes.release(host.keyspace.openBatch - 1);
  expect(reader.connection.take()).toBe(EVERYTHING);
});

test('above tracking-table-max-keys, a key is evicted with an invalidation that follows its value', () => {
  const { host, reader } = start();
  host.durable = false;
  host.serving.clientTracking.keys.limit = 2;
  expect(reader.send('MGET', '{t}a', '{t}b')).toBe('*2\r\n_\r\n_\r\n');
  expect(reader.send('GET', '{t}c')).toBe(`_\r\n${invalidation('{t}a')}`);
  expect(reader.send('MGET', '{t}d', '{t}e', '{t}f')).toMatch(/^\*3\r\n_\r\n_\r\n_\r\n(>2.*){3}$/s);
  expect(host.serving.clientTracking.keys.size).toBe(2);
  host.serving.clientTracking.keys.limit = 1;
  host.serving.clientTracking.keepWithinLimit();
  host.commit();
  expect(reader.connection.take()).toMatch(/^>2.*\{t\}[a-f]\r\n$/s);
  expect(host.serving.clientTracking.keys.size).toBe(1);
});

test('W6: a full invalidation is sent without waiting for a commit, and later reads are tracked', () => {
  const { host, reader, writer } = start();
  reader.send('GET', 'k');
  host.commit();
  reader.connection.take();
  writer.send('SET', 'k', 'v');
  host.pushes.discard();
  host.serving.clientTracking.invalidateAll(0);
  expect(reader.connection.take()).toBe(EVERYTHING);
  host.commit();
  expect(reader.send('GET', 'k')).toBe('$1\r\nv\r\n');
  writer.send('SET', 'k', 'w');
  host.commit();
  expect(reader.connection.take()).toBe(invalidation('k'));
});

test('W6: keys changed before a step-down are not reported to BCAST clients', () => {
  const { host, reader, writer } = start();
  reader.send('CLIENT', 'TRACKING', 'OFF');
  reader.send('CLIENT', 'TRACKING', 'ON', 'BCAST');
  writer.send('SET', 'told', 'v');
  host.keyspace.setString(new Uint8Array(1), 0, 1, new Uint8Array(1), 0, 1, 0);
  host.pushes.discard();
  host.serving.clientTracking.invalidateAll(0);
  expect(reader.connection.take()).toBe(EVERYTHING);
  host.commit();
  expect(reader.connection.take()).toBe('');
});

test('a tracking client is closed if its REDIRECT target cannot receive a full invalidation', () => {
  const { host, reader, writer } = start();
  const redirectTarget = host.connect();
  redirectTarget.send('HELLO', 3);
  reader.send('CLIENT', 'TRACKING', 'ON', 'REDIRECT', redirectTarget.session.id);
  redirectTarget.session.closed();
  writer.send('SET', 'k', 'v');
  host.serving.clientTracking.invalidateAll(0);
  expect(reader.session.ended).toBe(true);
  expect(writer.session.ended).toBe(false);
  expect(host.serving.clientTracking.size).toBe(0);
});
