/** Tests the behavior of multiple databases that `test/conformance/databases.test.ts` cannot compare with Redis. */
import { expect, test } from 'vitest';
import { latin1 } from '#base/bytes.ts';
import { prefixOf } from '#storage/keyspace/databases.ts';
import { TestHost } from './testing/host.ts';

function standaloneHost(): TestHost {
  const host = new TestHost();
  host.clusterMode = false;
  return host;
}

test('no command accepts a key with the reserved database prefix', () => {
  const name = Uint8Array.of(...prefixOf(3), 0x6b);
  const refused = /^-ERR no key may begin with these bytes/;
  for (const clusterMode of [false, true]) {
    const host = new TestHost();
    host.clusterMode = clusterMode;
    const client = host.connect();
    expect(client.send('GET', name)).toMatch(refused);
    expect(client.send('DEL', name, name)).toMatch(refused);
    expect(client.send('EVAL', 'return 1', '1', name)).toMatch(refused);
    expect(client.send('EVAL', "return redis.call('SET', ARGV[1], 1)", '0', name)).toMatch(refused);
    client.send('MULTI');
    expect(client.send('SET', name, 'v')).toMatch(refused);
    expect(client.send('EXEC')).toMatch(/^-EXECABORT/);
    // A part of the prefix is an ordinary key name.
    expect(client.send('SET', name.subarray(0, 7), 'v')).toBe('+OK\r\n');
    expect(host.keyspace.sizeOf(3)).toBe(0);
  }
});

test('in cluster mode there is one database', () => {
  const client = new TestHost().connect();
  expect(client.send('select', 0)).toBe('+OK\r\n');
  expect(client.send('select', 1)).toBe('-ERR SELECT is not allowed in cluster mode\r\n');
  expect(client.send('swapdb', 0, 1)).toBe('-ERR SWAPDB is not allowed in cluster mode\r\n');
  expect(client.send('move', 'k', 1)).toBe('-ERR MOVE is not allowed in cluster mode\r\n');
  expect(client.send('copy', 'k', '{k}l', 'db', 1)).toBe('-ERR DB index is out of range\r\n');
});

test('W2: reads in every database wait for the commit of a SWAPDB', () => {
  const host = standaloneHost();
  const [one, other] = [host.connect(), host.connect()];
  one.send('set', 'k', 'v');
  other.send('select', 5);
  host.durable = true;
  expect(one.send('swapdb', 0, 5)).toBe('');
  expect(other.send('get', 'k')).toBe('');
  expect(other.send('dbsize')).toBe('');
  expect(one.send('exists', 'none')).toBe('');
  host.commit();
  expect(one.connection.take()).toBe('+OK\r\n:0\r\n');
  expect(other.connection.take()).toBe('$1\r\nv\r\n:1\r\n');
  host.durable = false;
  expect(other.send('get', 'k')).toBe('$1\r\nv\r\n');
});

test('SELECT in a script does not change the database of the connection, even if the script fails', () => {
  const client = standaloneHost().connect();
  client.send('select', 2);
  client.send('eval', "redis.call('select', 3) error('x')", 0);
  client.send('eval', "redis.call('select', 3) return redis.call('set', 'k', 'in 3')", 0);
  expect(client.send('dbsize')).toBe(':0\r\n');
  expect(client.session.database).toBe(2);
  client.send('select', 3);
  expect(client.send('get', 'k')).toBe('$4\r\nin 3\r\n');
});

test('values of any size are stored intact in other databases', () => {
  const client = standaloneHost().connect();
  client.send('select', 1);
  for (const length of [0, 1, 100_000, 5_000_000, 7]) {
    client.send('mset', 'a', 'x'.repeat(length), 'b', latin1(prefixOf(1)));
    expect(client.send('strlen', 'a')).toBe(`:${length}\r\n`);
    expect(client.send('strlen', 'b')).not.toBe(':0\r\n');
  }
});
