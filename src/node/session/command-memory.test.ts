/** Tests that commands whose result can be far larger than their request are refused before they change anything. */
import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { type TestClient, TestHost } from './testing/host.ts';

const KIB = 1024;
const ELEMENT = 'e'.repeat(KIB);
const LONG_KEY = 'k'.repeat(20 * KIB);

/** Collections of 300 KiB on a member whose limits are lower than that. */
function start(): { host: TestHost; client: TestClient } {
  const host = new TestHost();
  host.clusterMode = false;
  const client = host.connect();
  for (let i = 0; i < 300; i++) {
    client.send('SADD', 'set', `${i}${ELEMENT}`);
    client.send('ZADD', 'zset', i, `${i}${ELEMENT}`);
    client.send('RPUSH', 'list', ELEMENT);
    client.send('XADD', 'stream', '*', 'f', ELEMENT);
    if (i < 20) client.send('SADD', 'small', i);
  }
  client.send('XGROUP', 'CREATE', 'stream', 'group', 0);
  client.send('SET', 'string', ELEMENT.repeat(100));
  const limits = { bulkBytes: 128 * KIB, replyBytes: 200 * KIB, writeBytes: 160 * KIB };
  host.limits = { ...host.limits, ...limits, overshootBytes: 128 * KIB };
  host.serving.replies.clear();
  host.serving.replies.maxBytes = limits.replyBytes;
  host.node.settings.set('maxmemory', String(host.keyspace.memoryBytes));
  return { host, client };
}

test.each([
  ['SETBIT string 4294967295 1', '-ERR string exceeds'],
  ['SETRANGE new 200000 x', '-ERR string exceeds'],
  ['BITFIELD new SET u8 2000000 1', '-ERR string exceeds'],
  ['APPEND string <element*50>', '-ERR string exceeds'],
  ['COPY list new', '-OOM'],
  ['SUNIONSTORE small set', '-ERR result exceeds'],
  ['ZUNIONSTORE small 1 zset', '-ERR result exceeds'],
  ['ZRANGESTORE new zset 0 170', '-ERR write exceeds'],
  ['SPOP set 299', '-ERR reply exceeds'],
  ['SPOP set 300', '-ERR reply exceeds'],
  ['ZPOPMAX zset 299', '-ERR reply exceeds'],
  ['ZMPOP 1 zset MIN COUNT 299', '-ERR reply exceeds'],
  ['LMPOP 1 list LEFT COUNT 299', '-ERR reply exceeds'],
  ['MGET string string string', '-ERR reply exceeds'],
  ['ZRANDMEMBER zset -100000', '-ERR reply exceeds'],
  ['XRANGE stream - +', '-ERR reply exceeds'],
  ['DUMP list', '-ERR result exceeds'],
])('%s is refused with %s', (line, error) => {
  const { host, client } = start();
  const digest = host.keyspace.digest();
  const words = line.replace('<long>', LONG_KEY).replace('<element*50>', ELEMENT.repeat(50));
  expect(client.send(...words.split(' ')).slice(0, error.length)).toBe(error);
  expect(host.keyspace.digest()).toBe(digest);
  expect(client.send('PING')).toBe('+PONG\r\n');
});

test.each([
  ['SUNIONSTORE <long> small', 45 * KIB],
  ['ZRANGESTORE <long> zset 0 20', 65 * KIB],
  ['SORT small STORE <long>', 45 * KIB],
  ['SPOP set 170', 175 * KIB],
  ['ZPOPMAX zset 170', 3 * KIB],
  ['ZMPOP 1 zset MIN COUNT 170', 3 * KIB],
  ['ZREMRANGEBYRANK zset 1 -1', 3 * KIB],
  ['ZREMRANGEBYSCORE zset -inf 280', 3 * KIB],
])('%s logs at most %i bytes', (line, maxBytes) => {
  const { host, client } = start();
  const words = line.replace('<long>', LONG_KEY).split(' ');
  host.node.settings.set('maxmemory', '0');
  let loggedBytes = 0;
  const endUnit = host.serving.endUnit.bind(host);
  host.serving.endUnit = (batch) => {
    loggedBytes = host.keyspace.effects.length;
    endUnit(batch);
  };
  expect(client.send(...words)).toMatch(/^[:*]/);
  expect(loggedBytes).toBeGreaterThan(0);
  expect(loggedBytes).toBeLessThan(maxBytes);
});

test('a result and its log record may borrow the maxmemory that keys are not using', () => {
  const { host, client } = start();
  host.node.settings.set('maxmemory', '0');
  host.keyspace.limitBytes = host.keyspace.heldBytes + 500 * KIB;
  expect(client.send('SUNIONSTORE', 'new', 'set')).toMatch(/^-ERR write exceeds/);
  host.keyspace.limitBytes += 500 * KIB;
  expect(client.send('SUNIONSTORE', 'new', 'set')).toBe(':300\r\n');
});

test('RESTORE stops when the effects of its elements exceed the limit', () => {
  const { host, client } = start();
  host.node.settings.set('maxmemory', '0');
  host.keyspace.limitBytes = host.keyspace.heldBytes;
  const dumped = client.send('DUMP', 'small');
  host.limits = { ...host.limits, writeBytes: 30 * KIB };
  const payload = fromLatin1(dumped.slice(dumped.indexOf('\n') + 1, -2));
  expect(client.send('RESTORE', LONG_KEY, 0, payload)).toMatch(/^-ERR write exceeds/);
  expect(client.send('RESTORE', 'short', 0, payload)).toBe('+OK\r\n');
});

test('the commands of a transaction cannot together exceed maxmemory by more than the overshoot', () => {
  const { host, client } = start();
  client.send('MULTI');
  for (let i = 0; i < 10; i++) client.send('SETRANGE', `new${i}`, 100 * KIB, 'x');
  expect(client.send('EXEC')).toMatch(/^-EXECABORT .* OOM/);
  expect(client.send('EXISTS', 'new0')).toBe(':0\r\n');
  expect(host.keyspace.memoryBytes).toBeLessThan(host.node.settings.maxmemoryBytes + 128 * KIB);
});

/** A list and a set whose names were accepted before the limit was lowered. */
function startWithLongKeys(): { host: TestHost; send: (line: string) => string } {
  const host = new TestHost();
  host.clusterMode = false;
  const client = host.connect();
  const send = (line: string): string =>
    client.send(...line.replaceAll('<long>', LONG_KEY).split(' '));
  for (const line of ['RPUSH <long>l a b', 'SADD <long>s a b', 'RPUSH l a', 'SADD s a']) send(line);
  host.limits = { ...host.limits, keyBytes: LONG_KEY.length };
  return { host, send };
}

test.each([
  'RPUSH <long>l c',
  'LINSERT <long>l BEFORE a c',
  'SET <long>n v',
  'MSET a 1 <long>n 2',
  'HSET <long>n f v',
  'ZADD <long>n 1 m',
  'GEOADD <long>n 1 1 m',
  'XADD <long>n * f v',
  'XGROUP CREATE <long>n g 0 MKSTREAM',
  'RENAME l <long>n',
  'RENAMENX l <long>n',
  'COPY l <long>n',
  'SMOVE s <long>n a',
  'BLMOVE l <long>n LEFT LEFT 0',
  'SUNIONSTORE <long>n s',
  'SORT l ALPHA STORE <long>n',
  "EVAL return(redis.call('RPUSH',KEYS[1],1)) 1 <long>n",
])('%s is refused because the key name is too long', (line) => {
  const { host, send } = startWithLongKeys();
  const digest = host.keyspace.digest();
  expect(send(line)).toMatch(/^-ERR key name exceeds the limit of 20480 bytes/);
  expect(host.keyspace.digest()).toBe(digest);
});

test.each([
  ['RPUSH <long> a', ':1'],
  ['MSET a <long><long> b 1', '+OK'],
  ['LLEN <long>l', ':2'],
  ['LPOP <long>l', '$1\r\na'],
  ['SREM <long>s a', ':1'],
  ['EXPIRE <long>l 100', ':1'],
  ['LMOVE <long>l l LEFT LEFT', '$1\r\na'],
  ['SUNIONSTORE new <long>s', ':2'],
  ['RENAME <long>l new', '+OK'],
  ['DEL <long>l <long>s', ':2'],
])('%s is allowed despite the limit on key names', (line, reply) => {
  expect(startWithLongKeys().send(line)).toBe(`${reply}\r\n`);
});

test.each(['LRANGE list 0 -1', 'SUNION set', 'COPY list new'])(
  'a script that catches the limit error of %s deletes nothing afterward',
  (line) => {
    const { host, client } = start();
    host.endTurn();
    const script = "local reply = redis.pcall(unpack(ARGV)) redis.call('DEL', 'list') return reply";
    expect(client.send('EVAL', script, 0, ...line.split(' '))).toMatch(
      /^-OOM Script ended and rolled back/,
    );
    expect(client.send('LLEN', 'list')).toBe(':300\r\n');
  },
);

test.each(['LRANGE list 0 -1', 'SUNION set', 'COPY list new'])(
  'a transaction deletes nothing after its script has caught the limit error of %s',
  (line) => {
    const { host, client } = start();
    host.endTurn();
    client.send('MULTI');
    client.send('EVAL', 'redis.pcall(unpack(ARGV)) return 1', 0, ...line.split(' '));
    client.send('DEL', 'list');
    expect(client.send('EXEC')).toMatch(/^-EXECABORT .* OOM Script ended and rolled back/);
    expect(client.send('LLEN', 'list')).toBe(':300\r\n');
  },
);
