/** Tests sessions in standalone mode, in which commands can combine any keys and nothing is redirected. */
import { expect, test } from 'vitest';
import { slotOfText, TestHost } from './testing/host.ts';

function standaloneHost(): TestHost {
  const host = new TestHost();
  host.clusterMode = false;
  // Any slot lookup for these keys would cause a redirect.
  for (const key of ['a', 'b', 'c']) {
    host.refusals.set(slotOfText(key), { kind: 'moved', endpoint: 'elsewhere:6379' });
  }
  return host;
}

test('one command can use keys of several slots', () => {
  const client = standaloneHost().connect();
  expect(client.send('mset', 'a', 1, 'b', 2)).toBe('+OK\r\n');
  expect(client.send('mget', 'a', 'b', 'c')).toBe('*3\r\n$1\r\n1\r\n$1\r\n2\r\n$-1\r\n');
  expect(client.send('rename', 'a', 'c')).toBe('+OK\r\n');
  expect(client.send('get', 'c')).toBe('$1\r\n1\r\n');
  expect(client.send('del', 'a', 'b', 'c')).toBe(':2\r\n');
});

test('one transaction can use and watch keys of several slots', () => {
  const host = standaloneHost();
  const client = host.connect();
  client.send('watch', 'a', 'b');
  client.send('multi');
  client.send('set', 'a', 1);
  expect(client.send('set', 'b', 2)).toBe('+QUEUED\r\n');
  expect(client.send('exec')).toBe('*2\r\n+OK\r\n+OK\r\n');
  client.send('watch', 'a', 'b');
  host.connect().send('set', 'b', 3);
  client.send('multi');
  client.send('set', 'a', 4);
  expect(client.send('exec')).toBe('*-1\r\n');
  expect(client.send('get', 'a')).toBe('$1\r\n1\r\n');
});

test('a command blocked on keys of several slots is woken by any of them', () => {
  const host = standaloneHost();
  const client = host.connect();
  expect(client.send('blpop', 'a', 'b', 0)).toBe('');
  host.connect().send('rpush', 'b', 'x');
  expect(client.connection.take()).toBe('*2\r\n$1\r\nb\r\n$1\r\nx\r\n');
});

test('a script can use any keys, declared or not, and the no-cluster flag', () => {
  const client = standaloneHost().connect();
  const script = `redis.call('SET', KEYS[1], 1) redis.call('SET', KEYS[2], 2)
    redis.call('SET', 'c', 3) return redis.call('MGET', 'a', 'b', 'c')`;
  const all = '*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n';
  expect(client.send('eval', script, 2, 'a', 'b')).toBe(all);
  expect(client.send('eval', `#!lua flags=no-cluster\n${script}`, 2, 'a', 'b')).toBe(all);
});

test('CLUSTER, HELLO and INFO report that cluster mode is disabled', () => {
  const client = standaloneHost().connect();
  const noCluster = '-ERR This instance has cluster support disabled\r\n';
  for (const line of [
    'cluster info',
    'cluster slots',
    'cluster keyslot a',
    'cluster help',
    'asking',
  ]) {
    expect(client.send(...line.split(' '))).toBe(noCluster);
  }
  expect(client.send('cluster', 'nosuch')).toMatch(/^-ERR unknown subcommand/);
  expect(client.send('hello')).toContain('mode\r\n$10\r\nstandalone\r\n');
  expect(client.send('info')).toMatch(/redis_mode:standalone\r\n(.*\r\n)*cluster_enabled:0\r\n/);
});

test('READONLY and READWRITE are accepted, because clients can read from a replica', () => {
  const client = standaloneHost().connect();
  expect(client.send('readonly')).toBe('+OK\r\n');
  expect(client.session.readOnly).toBe(true);
  expect(client.send('readwrite')).toBe('+OK\r\n');
  expect(client.session.readOnly).toBe(false);
});

test('SORT can look up other keys, including the key that it stores into', () => {
  const client = standaloneHost().connect();
  client.send('rpush', 'l', 'a', 'b', 'c');
  client.send('mset', 'w:a', 2, 'w:b', 1, 'name:a', 'x', 'name:b', 'y');
  const found = client.send('sort', 'l', 'by', 'w:*', 'get', '#', 'get', 'name:*');
  expect(found).toBe('*6\r\n$1\r\nc\r\n$-1\r\n$1\r\nb\r\n$1\r\ny\r\n$1\r\na\r\n$1\r\nx\r\n');
  expect(client.send('sort', 'l', 'by', 'w:*', 'get', 'name:*', 'store', 'name:a')).toBe(':3\r\n');
  expect(client.send('lrange', 'name:a', 0, -1)).toBe('*3\r\n$0\r\n\r\n$1\r\ny\r\n$1\r\nx\r\n');
});

test('SCAN returns all keys of each database and terminates', () => {
  const client = standaloneHost().connect();
  for (const database of [0, 1, 15]) {
    client.send('select', database);
    for (let i = 0; i < 100; i++) client.send('set', `${database}:${i}`, i);
    const found = new Set<string>();
    let cursor = '0';
    for (let steps = 0; steps === 0 || cursor !== '0'; steps++) {
      expect(steps).toBeLessThan(100);
      const [, next = '', keys = ''] =
        /^\*2\r\n\$\d+\r\n(\d+)\r\n(.*)$/s.exec(client.send('scan', cursor)) ?? [];
      for (const [key] of keys.matchAll(/\d+:\d+/g)) found.add(key);
      cursor = next;
    }
    expect(found.size).toBe(100);
  }
});
