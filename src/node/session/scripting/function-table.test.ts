/** Tests FUNCTION and FCALL, including recompilation when the libraries in the keyspace change. */
import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { TestHost } from '#node/session/testing/host.ts';

/** A library whose function counts how often it was called. */
function counter(name: string, called: string): string {
  return `#!lua name=${name}\nlocal n = 0\nredis.register_function('${called}', function() n = n + 1 return n end)`;
}

function library(body: string, flags = ''): string {
  return `#!lua name=lib\nredis.register_function{function_name='f', flags={${flags}}, callback=function(keys, args) ${body} end}`;
}

test('FCALL passes keys and arguments, matches names case-insensitively and validates its input', () => {
  const client = new TestHost().connect();
  const set = "redis.call('SET', keys[1], args[1]) return {keys, args}";
  expect(client.send('FUNCTION', 'LOAD', library(set))).toBe('$3\r\nlib\r\n');
  expect(client.send('FCALL', 'F', 1, 'k', 'v')).toBe('*2\r\n*1\r\n$1\r\nk\r\n*1\r\n$1\r\nv\r\n');
  expect(client.send('GET', 'k')).toBe('$1\r\nv\r\n');
  expect(client.send('FCALL', 'f', 'x')).toBe('-ERR Bad number of keys provided\r\n');
  expect(client.send('FCALL', 'f', 1)).toBe(
    "-ERR Number of keys can't be greater than number of args\r\n",
  );
  expect(client.send('FCALL', 'f', -1)).toBe("-ERR Number of keys can't be negative\r\n");
  expect(client.send('FCALL', 'g', 'x')).toBe('-ERR Function not found\r\n');
  expect(client.send('FCALL_RO', 'f', 1, 'k', 'v')).toBe(
    '-ERR Can not execute a script with write flag using *_ro command.\r\n',
  );
  client.send('FUNCTION', 'LOAD', 'REPLACE', library(set, "'no-writes'"));
  const refused = /^-ERR Write commands are not allowed from read-only scripts/;
  expect(client.send('FCALL_RO', 'f', 1, 'k', 'v')).toMatch(refused);
  expect(client.send('FCALL', 'f', 1, 'k', 'v')).toMatch(refused);
  client.send('FUNCTION', 'LOAD', 'REPLACE', library('return 1', "'no-cluster'"));
  expect(client.send('FCALL', 'f', 0)).toMatch(/^-ERR .*'no-cluster' flag is set/);
});

test('functions keep their state when other libraries change, also on a replica', () => {
  const host = new TestHost();
  const client = host.connect();
  const replica = new TestHost();
  replica.keyspace.recording = false;
  const reader = replica.connect();
  const load = (...words: string[]): void => {
    host.durable = true;
    client.send('FUNCTION', ...words);
    const { effects } = host.keyspace;
    replica.keyspace.apply(effects.bytes, 0, effects.length);
    host.durable = false;
    host.commit();
    client.connection.take();
  };
  const calls = (...names: string[]): string[] =>
    names.map((name) => reader.send('FCALL', name, 0).trim());
  load('LOAD', counter('a', 'f'));
  load('LOAD', counter('b', 'g'));
  expect(calls('f', 'f', 'g')).toEqual([':1', ':2', ':1']);
  load('LOAD', 'REPLACE', counter('a', 'h'));
  expect(calls('f', 'g', 'h')).toEqual(['-ERR Function not found', ':2', ':1']);
  load('DELETE', 'b');
  expect(calls('g', 'h')).toEqual(['-ERR Function not found', ':2']);
  load('FLUSH');
  load('LOAD', counter('a', 'h'));
  expect(calls('h')).toEqual([':1']);
});

test('W6: undoing the keyspace restores the libraries and resets function state', () => {
  const host = new TestHost();
  const client = host.connect();
  client.send('FUNCTION', 'LOAD', counter('a', 'f'));
  client.send('FCALL', 'f', 0);
  host.durable = true;
  client.send('FUNCTION', 'LOAD', 'REPLACE', counter('a', 'g'));
  client.send('FUNCTION', 'LOAD', counter('b', 'h'));
  const { keyspace } = host;
  expect(keyspace.undo(keyspace.openBatch - 1)).toBe(true);
  host.durable = false;
  const other = host.connect();
  const calls = ['f', 'f', 'g', 'h'].map((name) => other.send('FCALL', name, 0).trim());
  expect(calls).toEqual([':1', ':2', '-ERR Function not found', '-ERR Function not found']);
});

test('W2: a reply waits for every write that the state of its library may depend on', () => {
  const host = new TestHost();
  const client = host.connect();
  const remember = `#!lua name=lib
    local seen = 'nothing'
    redis.register_function('read', function(keys) seen = redis.call('GET', keys[1]) end)
    redis.register_function('tell', function() return seen end)`;
  client.send('FUNCTION', 'LOAD', remember);
  client.send('FUNCTION', 'LOAD', counter('other', 'count'));
  host.durable = true;
  const [writer, reader, asking] = [host.connect(), host.connect(), host.connect()];
  expect(writer.send('SET', 'k', 'v')).toBe('');
  expect(reader.send('FCALL', 'read', 1, 'k')).toBe('');
  expect(asking.send('FCALL', 'tell', 0)).toBe('');
  const batch = host.keyspace.openBatch;
  expect(host.units.slice(-3)).toEqual([batch, batch, batch]);
  host.connect().send('FCALL', 'count', 0);
  expect(host.units.at(-1)).toBe(0);
  host.commit();
  expect(asking.connection.take()).toBe('$1\r\nv\r\n');
});

test('a rejected library changes nothing, and repeated replacement leaks no memory', () => {
  const host = new TestHost();
  const client = host.connect();
  const load = (...words: string[]): string => client.send('FUNCTION', 'LOAD', ...words);
  load(counter('a', 'f'));
  const { bytes } = host.serving.functions;
  for (let i = 0; i < 400; i++) {
    expect(load('REPLACE', counter('a', 'f'))).toBe('$1\r\na\r\n');
    expect(load(counter('b', 'f'))).toBe('-ERR Function f already exists\r\n');
  }
  expect([...host.keyspace.libraries.all.keys()]).toEqual(['a']);
  expect([host.serving.functions.count, client.send('FCALL', 'f', 0)]).toEqual([1, ':1\r\n']);
  expect(host.serving.functions.bytes).toBeLessThan(bytes + 2 * 1024 * 1024);
});

test('an endless library load times out, and only FUNCTION KILL ends an endless function', () => {
  const host = new TestHost();
  const client = host.connect();
  const other = host.connect();
  let nowMs = host.nowMs;
  // Each clock reading advances by 10 ms.
  host.clock.monotonicMs = () => (nowMs += 10);
  expect(client.send('FUNCTION', 'LOAD', '#!lua name=a\nwhile true do end')).toBe(
    '-ERR Error registering functions: ERR FUNCTION LOAD timeout\r\n',
  );
  client.send('FUNCTION', 'LOAD', library('while true do end'));
  expect(client.send('FCALL', 'f', 0, 'x')).toBe('');
  expect(other.send('FUNCTION', 'STATS')).toMatch(
    /^\*4\r\n\$14\r\nrunning_script\r\n\*6\r\n\$4\r\nname\r\n\$1\r\nf\r\n\$7\r\ncommand\r\n\*4\r\n\$5\r\nFCALL\r\n.*functions_count\r\n:1\r\n$/s,
  );
  expect(other.send('SCRIPT', 'KILL')).toMatch(/^-BUSY .*FUNCTION KILL/);
  nowMs += 5000;
  expect(other.send('GET', 'k')).toMatch(/^-BUSY .*FUNCTION KILL/);
  expect(other.send('FUNCTION', 'KILL')).toBe('+OK\r\n');
  host.runner.resumeScript();
  expect(client.connection.take()).toMatch(/^-ERR .*killed/);
  expect(other.send('FUNCTION', 'KILL')).toMatch(/^-NOTBUSY/);
  host.connect().send('EVAL', 'while true do end', 0);
  expect(other.send('FUNCTION', 'KILL')).toMatch(/^-BUSY .*SCRIPT KILL/);
  expect(other.send('FUNCTION', 'STATS')).toMatch(/^-BUSY .*SCRIPT KILL/);
  host.runner.abandonScript();
});

test('a function that is killed after a write keeps no state from that write', () => {
  const host = new TestHost();
  const [client, other] = [host.connect(), host.connect()];
  let { nowMs } = host;
  host.clock.monotonicMs = () => (nowMs += 10);
  const remember = `#!lua name=lib
    local seen = 0
    redis.register_function('write', function(keys)
      seen = redis.call('INCR', keys[1])
      while true do end
    end)
    redis.register_function('tell', function() return seen end)`;
  client.send('FUNCTION', 'LOAD', remember);
  client.send('FCALL', 'write', 1, 'k');
  expect(other.send('FUNCTION', 'KILL')).toBe('+OK\r\n');
  host.runner.resumeScript();
  expect(client.connection.take()).toMatch(/^-ERR .*killed/);
  expect([other.send('FCALL', 'tell', 0), other.send('GET', 'k')]).toEqual([':0\r\n', '$-1\r\n']);
});

test('without an interpreter, libraries are kept and calls report the missing interpreter', () => {
  const host = new TestHost();
  host.keyspace.libraries.put({ name: 'lib', source: utf8('#!lua name=lib\n') });
  Object.assign(host.serving, { lua: { ...host.serving.lua, program: null } });
  const client = host.connect();
  expect(client.send('FUNCTION', 'LIST')).toContain('lib');
  expect(client.send('FCALL', 'f', 0)).toMatch(/^-ERR This node has no interpreter/);
  expect(client.send('FUNCTION', 'LOAD', library('return 1'))).toMatch(
    /^-ERR This node has no int/,
  );
  expect(client.send('FUNCTION', 'DUMP')).toContain('#!lua name=lib');
});
