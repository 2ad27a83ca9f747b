import { expect, test } from 'vitest';
import { TestHost } from './testing/host.ts';

const TEXT = 'a'.repeat(200_000);
const REFUSED = /^-ERR pattern takes too long to match/;

test.each([`*${'a'.repeat(100_000)}b`, `*${'?'.repeat(100_000)}b`, `*[${'b'.repeat(100_000)}]`])(
  'pattern %# would take billions of steps, and is refused',
  (pattern) => {
    const host = new TestHost();
    const [client, subscriber] = [host.connect(), host.connect()];
    client.send('SADD', TEXT, TEXT);
    expect(client.send('KEYS', pattern)).toMatch(REFUSED);
    expect(client.send('SCAN', 0, 'MATCH', pattern, 'COUNT', 100_000)).toMatch(REFUSED);
    expect(client.send('SSCAN', TEXT, 0, 'MATCH', pattern)).toMatch(REFUSED);
    expect(client.send('EVAL', "return redis.pcall('KEYS', ARGV[1])", 0, pattern)).toMatch(REFUSED);
    subscriber.send('PSUBSCRIBE', pattern);
    expect(client.send('PUBLISH', TEXT, 'x')).toBe(':0\r\n');
    expect(subscriber.connection.state).toBe('destroyed');
  },
);

test('a client whose own message is too costly for its pattern gets the reply, and is then closed', () => {
  const client = new TestHost().connect();
  client.send('HELLO', 3);
  client.send('PSUBSCRIBE', `*${'a'.repeat(100_000)}b`);
  expect(client.send('PUBLISH', TEXT, 'x')).toBe(':0\r\n');
  expect(client.connection.state).toBe('closed');
});

test('a long pattern that needs little backtracking still matches', () => {
  const client = new TestHost().connect();
  client.send('SET', `${TEXT}b`, 'v');
  for (const pattern of [`${TEXT}*`, `*${TEXT}b`, `*${'a'.repeat(100)}b`]) {
    expect(client.send('KEYS', pattern).slice(0, 4)).toBe('*1\r\n');
  }
});
