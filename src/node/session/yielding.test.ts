import { expect, test } from 'vitest';
import { request, TestHost, CLOSED_DEFAULT } from './testing/host.ts';

test('a pipeline of slow commands yields to other clients, and then continues', () => {
  const host = new TestHost();
  const client = host.connect();
  client.send('JSON.SET', 'k', '$', '1');
  host.clock.monotonicMs = () => (host.nowMs += 30);
  client.raw(Buffer.concat(Array.from({ length: 3 }, () => request('JSON.GET', 'k'))));
  expect(client.connection.take()).toBe('$1\r\n1\r\n'.repeat(2));
  host.turn();
  expect(client.connection.take()).toBe('$1\r\n1\r\n');
});

test('a slow command without a successor leaves the connection readable', () => {
  const host = new TestHost();
  const client = host.connect();
  expect(client.send('DEBUG', 'SLEEP', '0.06')).toBe('+OK\r\n');
  expect(client.session.stopped).toBe(false);
});

test('the slow commands of all clients share one budget, which a tick renews', () => {
  const host = new TestHost();
  host.clock.monotonicMs = () => (host.nowMs += 30);
  // This host would tick at the end of each client's input.
  host.endTurn = () => {};
  const holds = Array.from({ length: 4 }, () => {
    host.connect().send('JSON.GET', 'k');
    return host.runner.holdsCommands;
  });
  expect(holds).toEqual([false, false, false, true]);
  host.runner.ticked();
  expect(host.runner.holdsCommands).toBe(false);
});

test('a pipeline without a login runs 16 commands in each iteration, and gets every reply', () => {
  const host = new TestHost([CLOSED_DEFAULT]);
  const client = host.connect();
  client.raw(Buffer.from('GET key\r\n'.repeat(40)));
  for (const count of [16, 16, 8]) {
    expect(client.connection.take().match(/-NOAUTH/g)).toHaveLength(count);
    host.turn();
  }
});
