/** Tests the limit on the elements of a collection with raised counters, without the memory for such a collection. */
import { expect, test, vi } from 'vitest';
import { MAX_ELEMENTS } from '#engine/commands/element-limit.ts';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';

const REFUSAL = '-ERR collection has reached the limit of 2000000000 elements';

/** Collections with two elements count as full. */
function start(): { host: TestHost; client: TestClient } {
  const host = new TestHost();
  host.clusterMode = false;
  const client = host.connect();
  client.send('RPUSH', 'list', 'a', 'b');
  client.send('SADD', 'set', 'a', 'b');
  client.send('HSET', 'hash', 'a', 1, 'b', 2);
  client.send('ZADD', 'zset', 1, 'a', 2, 'b');
  client.send('XADD', 'stream', '1-1', 'f', 'v');
  client.send('XGROUP', 'CREATE', 'stream', 'group', 0);
  client.send('RPUSH', 'short', 'c');
  client.send('SADD', 'small', 'c');
  const { keyspace } = host;
  const count = keyspace.elementCount.bind(keyspace);
  vi.spyOn(keyspace, 'arenaBytes', 'get').mockReturnValue(MAX_ELEMENTS);
  vi.spyOn(keyspace, 'elementCount').mockImplementation(
    (...key) => count(...key) + MAX_ELEMENTS - 2,
  );
  return { host, client };
}

test.each([
  'RPUSH list c',
  'LINSERT list BEFORE a c',
  'LMOVE short list LEFT LEFT',
  'BLMOVE short list LEFT LEFT 0',
  'SADD set c',
  'SMOVE small set c',
  'HSET hash c 3',
  'HINCRBY hash c 3',
  'ZADD zset 3 c',
  'ZINCRBY zset 3 c',
  'GEOADD zset 1 1 c',
  'XADD stream * f v',
  'XGROUP CREATE stream other 0',
  'XREADGROUP GROUP group reader STREAMS stream >',
])('%s is refused if the collection is full', (line) => {
  const { host, client } = start();
  const digest = host.keyspace.digest();
  expect(client.send(...line.split(' '))).toContain(REFUSAL);
  expect(host.keyspace.digest()).toBe(digest);
});

test.each([
  'LMOVE list short LEFT LEFT',
  'SMOVE set small a',
  'HDEL hash a',
  'XTRIM stream MAXLEN 0',
  'SUNIONSTORE set small',
  'SET list text',
])('%s works on a full collection', (line) => {
  expect(start().client.send(...line.split(' '))).not.toMatch(/^-/);
});

test('the limit applies to each command of a transaction or script', () => {
  const { client } = start();
  client.send('MULTI');
  client.send('RPUSH', 'short', 'd');
  client.send('RPUSH', 'short', 'e');
  expect(client.send('EXEC')).toContain(`:2\r\n${REFUSAL}`);
  expect(client.send('EVAL', "return redis.call('RPUSH', KEYS[1], 'e')", 1, 'short')).toContain(
    REFUSAL,
  );
  client.send('LPOP', 'short');
  expect(client.send('RPUSH', 'short', 'e')).toBe(':2\r\n');
});
