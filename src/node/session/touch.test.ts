import { expect, test } from 'vitest';
import { type TestClient, TestHost } from './testing/host.ts';

/** Seconds since the last access. */
const idle = (client: TestClient, key: string): string => client.send('object', 'idletime', key);

test('with CLIENT NO-TOUCH, only TOUCH updates the last access time of a key', () => {
  const host = new TestHost();
  const [quiet, other] = [host.connect(), host.connect()];
  expect(quiet.send('client', 'no-touch', 'on')).toBe('+OK\r\n');
  other.send('set', '{k}s', 'value');
  other.send('hset', '{k}h', 'field', 'value');
  host.nowMs += 10_000;
  for (const [key, ...words] of [
    ['{k}s', 'get', '{k}s'],
    ['{k}s', 'append', '{k}s', 'more'],
    ['{k}h', 'hgetall', '{k}h'],
    ['{k}h', 'hset', '{k}h', 'other', 'value'],
    ['{k}h', 'expire', '{k}h', '100'],
  ]) {
    quiet.send(...words);
    expect(`${words.join(' ')} ${idle(other, key)}`).toBe(`${words.join(' ')} :10\r\n`);
  }
  quiet.send('multi');
  quiet.send('get', '{k}s');
  quiet.send('touch', '{k}h');
  quiet.send('exec');
  expect([idle(other, '{k}s'), idle(other, '{k}h')]).toEqual([':10\r\n', ':0\r\n']);
  other.send('get', '{k}s');
  expect(idle(other, '{k}s')).toBe(':0\r\n');
});

test('CLIENT NO-TOUCH OFF and RESET make a connection touch keys again', () => {
  const host = new TestHost();
  const client = host.connect();
  client.send('set', 'k', 'v');
  for (const end of [['client', 'no-touch', 'off'], ['reset']]) {
    client.send('client', 'no-touch', 'on');
    host.nowMs += 10_000;
    client.send('get', 'k');
    expect(idle(client, 'k')).toBe(':10\r\n');
    client.send(...end);
    client.send('get', 'k');
    expect(idle(client, 'k')).toBe(':0\r\n');
  }
});
