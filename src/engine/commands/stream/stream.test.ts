import { expect, test } from 'vitest';
import { Engine } from '#engine/commands/testing/engine.ts';

/** Returns the lines of a reply, without the RESP headers. */
function contents(reply: string): string[] {
  return reply.split('\r\n').filter((line) => line !== '' && !/^[$*%]\d+$/.test(line));
}

function engineWith(...ids: string[]): Engine {
  const engine = new Engine();
  for (const id of ids) expect(engine.call('XADD', 's', id, 'f', 'v')).toMatch(`\r\n${id}\r\n`);
  return engine;
}

test('`*` uses the shard time, and IDs never decrease', () => {
  const engine = new Engine();
  engine.keyspace.nowMs = 5000;
  const add = (id: string): string => contents(engine.call('XADD', 's', id, 'f', 'v')).join();
  expect([add('*'), add('*')]).toEqual(['5000-0', '5000-1']);
  engine.keyspace.nowMs = 5001;
  expect(add('*')).toBe('5001-0');
  expect(add('6000-7')).toBe('6000-7');
  expect(add('*')).toBe('6000-8');
  expect(add('6000-18446744073709551615')).toBe('6000-18446744073709551615');
  expect(add('*')).toBe('6001-0');
});

test('`ms-*` uses the next ID with these milliseconds, if there is one', () => {
  const engine = new Engine();
  const add = (id: string): string => contents(engine.call('XADD', 's', id, 'f', 'v')).join();
  expect([add('0-*'), add('0-*'), add('3-*'), add('3-*')]).toEqual(['0-1', '0-2', '3-0', '3-1']);
  expect(add('2-*')).toMatch('equal or smaller');
  expect(add('3-18446744073709551615')).toBe('3-18446744073709551615');
  expect(add('3-*')).toMatch('equal or smaller');
  expect(add('4-*')).toBe('4-0');
  expect(add('18446744073709551615-18446744073709551615')).toMatch(/^1844/);
  expect(add('*')).toMatch('exhausted');
});

test('XDEL and XACK change nothing if any ID is invalid', () => {
  const engine = engineWith('1-1', '2-1');
  engine.call('XGROUP', 'CREATE', 's', 'g', '0');
  engine.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>');
  expect(engine.call('XDEL', 's', '1-1', 'x')).toMatch('-ERR Invalid stream ID');
  expect(engine.call('XACK', 's', 'g', '1-1', 'x')).toMatch('-ERR Invalid stream ID');
  expect(engine.call('XLEN', 's')).toBe(':2\r\n');
  expect(engine.call('XACK', 's', 'g', '1-1', '1-1', '2-1')).toBe(':2\r\n');
});

test('deleting the last entry keeps the stream and its last ID', () => {
  const engine = engineWith('5-1');
  expect(engine.call('XDEL', 's', '5-1')).toBe(':1\r\n');
  expect(engine.call('EXISTS', 's')).toBe(':1\r\n');
  expect(engine.call('XADD', 's', '5-1', 'f', 'v')).toMatch('equal or smaller');
  expect(engine.call('XADD', 's', '5-*', 'f', 'v')).toBe('$3\r\n5-2\r\n');
});

test('polling a group with no new entries logs nothing', () => {
  const engine = engineWith('1-1');
  engine.call('XGROUP', 'CREATE', 's', 'g', '0');
  const poll = ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>'];
  expect(engine.call(...poll)).toMatch('1-1');
  engine.keyspace.effects.clear();
  expect(engine.call(...poll)).toBe('*-1\r\n');
  expect(engine.keyspace.effects.length).toBe(0);
  expect(engine.call('XAUTOCLAIM', 's', 'g', 'c', '1000', '0')).toMatch('0-0');
  expect(engine.keyspace.effects.length).toBe(0);
});

test('delivered entries stay pending for their consumer until they are acknowledged', () => {
  const engine = engineWith('1-1', '2-1', '3-1');
  engine.call('XGROUP', 'CREATE', 's', 'g', '0');
  const read = (consumer: string, after: string, ...options: string[]): string[] =>
    contents(engine.call('XREADGROUP', 'GROUP', 'g', consumer, ...options, 'STREAMS', 's', after));
  expect(read('a', '>', 'COUNT', '2')).toEqual(['s', '1-1', 'f', 'v', '2-1', 'f', 'v']);
  expect(read('b', '>')).toEqual(['s', '3-1', 'f', 'v']);
  expect(read('b', '>')).toEqual(['*-1']);
  expect(engine.call('XACK', 's', 'g', '1-1')).toBe(':1\r\n');
  expect(read('a', '0')).toEqual(['s', '2-1', 'f', 'v']);
  expect(read('b', '0')).toEqual(['s', '3-1', 'f', 'v']);
  expect(read('b', '3-1')).toEqual(['s']);
});

test('XAUTOCLAIM claims idle entries and returns a cursor and the deleted IDs', () => {
  const engine = engineWith('1-1', '2-1', '3-1', '4-1');
  engine.call('XGROUP', 'CREATE', 's', 'g', '0');
  engine.call('XREADGROUP', 'GROUP', 'g', 'a', 'STREAMS', 's', '>');
  engine.keyspace.nowMs += 1000;
  engine.call('XCLAIM', 's', 'g', 'b', '0', '3-1');
  engine.call('XDEL', 's', '2-1');
  const claim = (start: string): string =>
    engine.call('XAUTOCLAIM', 's', 'g', 'c', '1000', start, 'COUNT', '2', 'JUSTID');
  expect(claim('0')).toBe('*3\r\n$3\r\n3-1\r\n*1\r\n$3\r\n1-1\r\n*1\r\n$3\r\n2-1\r\n');
  expect(claim('3-1')).toBe('*3\r\n$3\r\n0-0\r\n*1\r\n$3\r\n4-1\r\n*0\r\n');
  expect(contents(engine.call('XPENDING', 's', 'g'))).toEqual([
    ':3',
    '1-1',
    '4-1',
    'b',
    '1',
    'c',
    '2',
  ]);
});

test('XINFO and XREAD return maps in RESP3', () => {
  const engine = engineWith('1-1');
  engine.reply.protocol = 3;
  engine.call('XGROUP', 'CREATE', 's', 'g', '0');
  expect(engine.call('XREAD', 'STREAMS', 's', '0')).toBe(
    '%1\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n',
  );
  expect(engine.call('XINFO', 'STREAM', 's')).toMatch(/^%10\r\n/);
  expect(engine.call('XINFO', 'STREAM', 's', 'FULL')).toMatch(/^%9\r\n/);
  expect(engine.call('XINFO', 'GROUPS', 's')).toMatch(/^\*1\r\n%6\r\n/);
  expect(engine.call('XREAD', 'STREAMS', 's', '1-1')).toBe('_\r\n');
});

test('W9: with a long group name, commands change fewer pending entries per call, and XACK rejects too many IDs', () => {
  const engine = engineWith(...Array.from({ length: 40 }, (_, i) => `${i + 1}-0`));
  const group = 'g'.repeat(12_000_000);
  engine.call('XGROUP', 'CREATE', 's', group, '0');
  const count = (reply: string): number => reply.split('\r\nf\r\n').length - 1;
  engine.limits = { ...engine.limits, writeBytes: 23.5 * group.length };
  const call = (...words: string[]): string => {
    engine.keyspace.effects.clear();
    return engine.call(...words);
  };
  const read = (after: string): number =>
    count(call('XREADGROUP', 'GROUP', group, 'c', 'STREAMS', 's', after));
  expect(read('>')).toBe(40);
  expect([read('0'), read('23-0')]).toEqual([23, 17]);
  // Creating the consumer also logs the names once.
  const claimed = call('XAUTOCLAIM', 's', group, 'd', '0', '0');
  expect([count(claimed), claimed.includes('23-0')]).toEqual([22, true]);
  const ids = Array.from({ length: 40 }, (_, i) => `${i + 1}-0`);
  expect(call('XACK', 's', group, ...ids)).toMatch(/^-ERR group name length multiplied/);
  expect(call('XACK', 's', group, ...ids.slice(20))).toBe(':20\r\n');
});

test('`~` without LIMIT removes at most 100 full nodes', () => {
  const engine = new Engine();
  engine.keyspace.limits.streamNodeMaxEntries = 1;
  for (let i = 1; i <= 102; i++) engine.call('XADD', 's', `${i}`, 'f', 'v');
  expect(engine.call('XTRIM', 's', 'MAXLEN', '~', '1')).toBe(':100\r\n');
  expect(engine.call('XTRIM', 's', 'MAXLEN', '~', '1')).toBe(':1\r\n');
});

test('a delivery count stops at its maximum instead of wrapping', () => {
  const engine = new Engine();
  engine.call('XADD', 's', '1-1', 'f', 'v');
  engine.call('XGROUP', 'CREATE', 's', 'g', '0');
  engine.call('XCLAIM', 's', 'g', 'c', '0', '1-1', 'FORCE', 'RETRYCOUNT', '5000000000');
  engine.call('XCLAIM', 's', 'g', 'c', '0', '1-1');
  expect(engine.call('XPENDING', 's', 'g', '-', '+', '1')).toContain(':9223372036854775807\r\n');
});
