import { expect, test } from 'vitest';
import { request, TestHost } from './testing/host.ts';

test('a pipeline of slow commands yields to other clients, and then continues', () => {
  const host = new TestHost();
  const client = host.connect();
  client.send('JSON.SET', 'k', '$', '1');
  host.clock.monotonicMs = () => (host.nowMs += 30);
  client.raw(Buffer.concat(Array.from({ length: 3 }, () => request('JSON.GET', 'k'))));
  expect(client.connection.take()).toBe('$1\r\n1\r\n'.repeat(2));
  expect(host.later).toContain(client.session);
  client.session.resume();
  expect(client.connection.take()).toBe('$1\r\n1\r\n');
});
