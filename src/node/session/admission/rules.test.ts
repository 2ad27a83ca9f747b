/** Tests that a client and its scripts pass the same checks. test/sim/following covers replicated commands. */
import { expect, test } from 'vitest';
import { TestHost, withNewFormat } from '#node/session/testing/host.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import { prefixOf } from '#storage/keyspace/databases.ts';

const CALL = 'return redis.pcall(unpack(ARGV))';
const RESERVED = Uint8Array.of(...prefixOf(3), 0x6b);
const KEY_BYTES = 20;

test.each([
  ['a reserved key', ['SET', RESERVED, 'v'], ERRORS.reservedKeyPrefix],
  ['a newer format', ['XADD', 'k', '*', 'f', 'v'], ERRORS.olderMembers],
  ['a long key', ['SET', 'k'.repeat(KEY_BYTES + 1), 'v'], MEMORY_ERRORS.keyName(KEY_BYTES)],
])('%s is refused alike for clients and scripts, before any OOM error', (_, words, error) => {
  for (const clusterMode of [true, false]) {
    const host = new TestHost(undefined, withNewFormat('xadd'));
    const client = host.connect();
    host.clusterMode = clusterMode;
    host.formatLevel = 8;
    host.runOutOf('memory');
    host.limits = { ...host.limits, keyBytes: KEY_BYTES };
    expect(client.send(...words)).toBe(`-${error}\r\n`);
    expect(client.send('EVAL', CALL, 0, ...words)).toBe(`-${error}\r\n`);
  }
});

test('allow-oom lets a script exceed maxmemory, but not use the reserve of the disks', () => {
  const host = new TestHost();
  const client = host.connect();
  const script = `#!lua flags=allow-oom\n${CALL}`;
  host.runOutOf('memory');
  expect(client.send('EVAL', script, 0, 'SET', 'k', 'v')).toBe('+OK\r\n');
  host.runOutOf('disk');
  expect(client.send('EVAL', script, 0, 'SET', 'k', 'w')).toBe(`-${ERRORS.diskFull}\r\n`);
  expect(client.send('EVAL', script, 0, 'DEL', 'k')).toBe(':1\r\n');
});

test.each(['', '#!lua flags=allow-oom\n'])(
  'a script that meets a full disk after a write is rolled back: %j',
  (shebang) => {
    const host = new TestHost();
    const client = host.connect();
    const move = `${shebang}return redis.pcall('LPUSH', KEYS[2], redis.call('RPOP', KEYS[1]))`;
    client.send('RPUSH', '{q}from', 'job');
    host.runOutOf('disk');
    expect(client.send('EVAL', move, 2, '{q}from', '{q}to')).toBe(`-${ERRORS.diskFull}\r\n`);
    expect(client.send('LINDEX', '{q}from', 0)).toBe('$3\r\njob\r\n');
  },
);

test('as in Redis, a monitor cannot write or publish through a script either', () => {
  const monitor = new TestHost().connect();
  const refusal = `-${ERRORS.monitorReadsNothing}\r\n`;
  monitor.send('MONITOR');
  expect(monitor.send('EVAL', CALL, 0, 'SET', 'k', 'v')).toBe(refusal);
  expect(monitor.send('PUBLISH', 'channel', 'm')).toBe(refusal);
  expect(monitor.send('EVAL', '#!lua flags=no-writes\nreturn 1', 0)).toContain(':1\r\n');
});

test.each([
  [ERRORS.lossBound, '$-1\r\n'],
  [ERRORS.following, '$1\r\nv\r\n'],
])('a script is rolled back only after a denial that clients retry: %s', (line, value) => {
  const host = new TestHost();
  const client = host.connect();
  host.serving.gate.admitWrite = () =>
    host.keyspace.effects.length > 0 ? { kind: 'denied', line } : null;
  const script = "redis.call('SET', 'k', 'v') redis.call('SET', 'k', 'w')";
  expect(client.send('EVAL', script, 0)).toContain(`-${line}`);
  expect(client.send('GET', 'k')).toBe(value);
});
