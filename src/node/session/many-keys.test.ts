/** Tests commands with more keys than are prefetched at a time, and the commands that follow them. */
import { expect, test } from 'vitest';
import { MAX_PREFETCH_KEYS } from '#storage/keyspace/prefetch.ts';
import { TestHost } from './testing/host.ts';

const COUNTS = [1, 2, MAX_PREFETCH_KEYS, MAX_PREFETCH_KEYS + 1, 3 * MAX_PREFETCH_KEYS + 5];

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

test.each(COUNTS)('each of %i keys is processed once, in order', (count) => {
  const client = new TestHost().connect();
  const keys = Array.from({ length: count }, (_, i) => `{k}${i}`);
  expect(client.send('MSET', ...keys.flatMap((key) => [key, `of ${key}`]))).toBe('+OK\r\n');
  const values = keys.map((key) => bulk(`of ${key}`));
  expect(keys.map((key) => client.send('GET', key))).toEqual(values);
  expect(client.send('MGET', ...keys, '{k}none')).toBe(
    `*${count + 1}\r\n${values.join('')}$-1\r\n`,
  );
  expect(client.send('EXISTS', ...keys, '{k}none')).toBe(`:${count}\r\n`);
  expect(client.send('TOUCH', '{k}none', ...keys)).toBe(`:${count}\r\n`);
  expect(client.send('DEL', ...keys)).toBe(`:${count}\r\n`);
  expect(client.send('DBSIZE')).toBe(':0\r\n');
});

test('the second occurrence of a key sees the changes made by the first', () => {
  const client = new TestHost().connect();
  client.send('MSET', '{k}a', 'short', '{k}b', '1', '{k}a', 'x'.repeat(500));
  expect(client.send('STRLEN', '{k}a')).toBe(':500\r\n');
  expect(client.send('EXISTS', '{k}a', '{k}a')).toBe(':2\r\n');
  expect(client.send('DEL', '{k}a', '{k}b', '{k}a')).toBe(':2\r\n');
});

test('a prefetched key is not confused with a key of the next command at the same offset', () => {
  const host = new TestHost();
  host.clusterMode = false;
  const client = host.connect();
  // In this database, all commands build their stored key names in one buffer.
  client.send('SELECT', 1);
  client.send('MULTI');
  client.send('MSET', 'a', 1, 'b', 2);
  // `b` and `e` are at the same offset.
  client.send('MGET', 'aaa', 'b');
  client.send('RENAME', 'a', 'e');
  client.send('EXEC');
  expect(client.send('GET', 'e')).toBe(bulk('1'));
  expect(client.send('GET', 'b')).toBe(bulk('2'));
});
