import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { RELEASED_OWNER } from '#storage/data/stream/delivery.ts';
import { REDIS_CATALOG } from '#protocol/acl/redis-commands.ts';
import { OPEN_USER, type TestClient, TestHost } from '#node/session/testing/host.ts';
import { CommandIndex } from './command-index.ts';
import { admittedCommands } from './table.ts';

function hostOf(level: '7.2' | '7.3'): TestHost {
  return new TestHost([OPEN_USER], new CommandIndex(admittedCommands(false, level)));
}

function connect(level: '7.2' | '7.3'): TestClient {
  return hostOf(level).connect();
}

test('engine version 7.2 rejects later commands and options', () => {
  const client = connect('7.2');
  client.send('SET', 'k', 'v');
  expect(client.send('SET', 'k', 'w', 'IFEQ', 'v')).toBe('-ERR syntax error\r\n');
  expect(client.send('DELIFEQ', 'k', 'v')).toMatch(
    /^-ERR unknown command 'DELIFEQ'.* set spec.engineVersion to "7.3"/,
  );
  expect(client.send('COMMAND', 'INFO', 'delifeq')).toBe('*1\r\n$-1\r\n');
  expect(client.send('COMMAND', 'DOCS', 'set')).not.toMatch('IFEQ');
  client.send('HSET', 'h', 'f', 'v');
  expect(client.send('HSCAN', 'h', '0', 'NOVALUES')).toBe('-ERR syntax error\r\n');
  expect(client.send('CLIENT', 'KILL', 'MAXAGE', '1')).toBe('-ERR syntax error\r\n');
  expect(client.send('CLIENT', 'CAPA', 'redirect')).toMatch("-ERR unknown subcommand 'CAPA'");
  expect(client.send('XREAD', 'STREAMS', 's', '+')).toMatch('-ERR Invalid stream ID');
  expect(client.send('XTRIM', 's', 'MAXLEN', 0, 'ACKED')).toBe('-ERR syntax error\r\n');
  expect(client.send('ACL', 'CAT', 'string')).not.toMatch('msetex');
});

test('SET IFEQ and DELIFEQ change a key only if it has the expected value', () => {
  const client = connect('7.3');
  expect(client.send('COMMAND', 'DOCS', 'set')).toMatch('IFEQ');
  expect(client.send('SET', 'k', 'w', 'IFEQ', 'v')).toBe('$-1\r\n');
  expect(client.send('EXISTS', 'k')).toBe(':0\r\n');
  client.send('SET', 'k', 'v');
  expect(client.send('SET', 'k', 'w', 'IFEQ', 'vv')).toBe('$-1\r\n');
  expect(client.send('SET', 'k', 'w', 'IFEQ', 'v', 'EX', '100')).toBe('+OK\r\n');
  expect(client.send('SET', 'k', 'x', 'GET', 'IFEQ', 'v')).toBe('$1\r\nw\r\n');
  expect(client.send('SET', 'k', 'x', 'IFEQ', 'w', 'GET', 'KEEPTTL')).toBe('$1\r\nw\r\n');
  expect(client.send('GET', 'k')).toBe('$1\r\nx\r\n');
  expect(client.send('TTL', 'k')).toMatch(/^:(100|99)\r\n$/);
  for (const words of [
    ['IFEQ'],
    ['NX', 'IFEQ', 'x'],
    ['IFEQ', 'x', 'XX'],
    ['IFEQ', 'x', 'IFEQ', 'x'],
  ]) {
    expect(client.send('SET', 'k', 'y', ...words)).toBe('-ERR syntax error\r\n');
  }
  expect(client.send('DELIFEQ', 'k', 'w')).toBe(':0\r\n');
  expect(client.send('DELIFEQ', 'k', 'x')).toBe(':1\r\n');
  expect(client.send('DELIFEQ', 'k', 'x')).toBe(':0\r\n');
  client.send('RPUSH', 'l', 'x');
  for (const line of [
    ['SET', 'l', 'y', 'IFEQ', 'x'],
    ['DELIFEQ', 'l', 'x'],
  ]) {
    expect(client.send(...line)).toMatch('-WRONGTYPE');
  }
});

test('an access string can name every command of engine version 7.3', () => {
  const { commands } = new CommandIndex(admittedCommands(false, '7.3'));
  const names = commands.flatMap((one) => [one, ...one.subcommands]).map((one) => one.fullName);
  expect(names.filter((name) => REDIS_CATALOG.find(name) === undefined)).toEqual([]);
  expect(connect('7.3').send('ACL', 'CAT', 'string')).toMatch('msetex');
});

test('CLIENT KILL MAXAGE closes only the connections that are at least that old', () => {
  const host = hostOf('7.3');
  const [caller, old] = [host.connect(), host.connect()];
  host.nowMs += 1;
  const young = host.connect();
  host.nowMs += 9999;
  expect(caller.send('CLIENT', 'KILL', 'MAXAGE', '10')).toBe(':1\r\n');
  expect([caller, old, young].map(({ connection }) => connection.state === 'open')).toEqual([
    true,
    false,
    true,
  ]);
  expect(caller.send('CLIENT', 'HELP')).toMatch(/GETNAME.*MAXAGE/s);
});

test('XREAD + blocks on an empty stream and then returns the last entry', () => {
  const host = hostOf('7.3');
  const [reader, writer] = [host.connect(), host.connect()];
  expect(reader.send('XREAD', 'BLOCK', '0', 'STREAMS', 's', '+')).toBe('');
  writer.send('MULTI');
  writer.send('XADD', 's', '1', 'f', 'first');
  writer.send('XADD', 's', '2', 'f', 'last');
  writer.send('EXEC');
  expect(reader.connection.take()).toBe(writer.send('XREAD', 'STREAMS', 's', '1'));
});

test('XDELEX refuses more lookups than its limit and changes nothing', () => {
  const client = connect('7.3');
  client.send('XADD', 's', '1', 'f', 'v');
  for (let i = 0; i < 401; i++) client.send('XGROUP', 'CREATE', 's', `g${i}`, '$');
  const ids = Array.from({ length: 10_000 }, () => '1');
  expect(client.send('XDELEX', 's', 'DELREF', 'IDS', ids.length, ...ids)).toMatch(
    'exceeds 4000000; split the command',
  );
  expect(client.send('XLEN', 's')).toBe(':1\r\n');
});

test('the average TTL ignores the expiry of hash fields', () => {
  const host = hostOf('7.3');
  const client = host.connect();
  client.send('SET', 'k', 'v', 'EX', '100');
  client.send('HSETEX', 'h', 'EX', '900000', 'FIELDS', '1', 'f', 'v');
  expect(host.keyspace.averageTtlMs).toBe(100_000);
});

function sendAll(client: TestClient, lines: string): string[] {
  return lines.split(/;|\n */).map((line) => client.send(...line.split(' ')));
}

const THREE_PENDING = `XADD s 1 f v;XADD s 2 f v;XADD s 3 f v;XGROUP CREATE s g 0
  XREADGROUP GROUP g c STREAMS s >`;

test('XNACK leaves an entry without a consumer, also after DUMP and RESTORE', () => {
  const client = connect('7.3');
  sendAll(client, `${THREE_PENDING};XNACK s g FATAL IDS 1 2`);
  const dump = client.send('DUMP', 's');
  client.send('RESTORE', 's', 0, fromLatin1(dump.slice(dump.indexOf('\n') + 1, -2)), 'REPLACE');
  expect(client.send('XPENDING', 's', 'g', 'IDLE', 1e15, '-', '+', 9)).toBe(
    '*1\r\n*4\r\n$3\r\n2-0\r\n$0\r\n\r\n:-1\r\n:9223372036854775807\r\n',
  );
  const shown = sendAll(client, 'XINFO STREAM s FULL;XINFO CONSUMERS s g;XPENDING s g');
  expect(shown.join()).not.toContain(RELEASED_OWNER);
  expect(shown[1]).toMatch(/^\*1\r/);
});

test.each([
  'XREADGROUP GROUP g NAME STREAMS s >',
  'XCLAIM s g NAME 0 1',
  'XAUTOCLAIM s g NAME 0 0',
  'XGROUP DELCONSUMER s g NAME',
])('%s refuses the owner of released entries', (line) => {
  const client = connect('7.3');
  sendAll(client, `${THREE_PENDING};XNACK s g FAIL IDS 1 2;XADD s 4 f v`);
  const [before, reply, after] = sendAll(
    client,
    `DUMP s;${line.replace('NAME', RELEASED_OWNER)};DUMP s`,
  );
  expect(reply).toMatch(/^-ERR .* is reserved/);
  expect(after).toBe(before);
});

test('XADD with DELREF adds nothing if its trimming would exceed the limit on a write', () => {
  const host = hostOf('7.3');
  const client = host.connect();
  const group = 'g'.repeat(1000);
  for (let id = 1; id <= 200; id++) client.send('XADD', 's', id, 'f', 'v');
  sendAll(client, `XGROUP CREATE s ${group} 0;XREADGROUP GROUP ${group} c STREAMS s >`);
  host.limits = { ...host.limits, writeBytes: 100_000 };
  host.keyspace.limitBytes = 1;
  expect(client.send('XADD', 's', 'DELREF', 'MAXLEN', 0, 201, 'f', 'v')).toMatch(/^-/);
  expect(client.send('XLEN', 's')).toBe(':200\r\n');
});
