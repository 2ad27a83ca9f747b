/** Tests that scripts pass the same checks as commands and run as one execution unit. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { parseEventClasses } from '#storage/keyspace/key-events.ts';
import { APP_USER, OPEN_USER, TestHost, slotOfText } from '#node/session/testing/host.ts';

const sha1 = (text: string): string => createHash('sha1').update(text).digest('hex');

test('a script can call commands, and its return value is the reply', () => {
  const client = new TestHost().connect();
  const text =
    "redis.call('SET', KEYS[1], ARGV[1]) return {redis.call('GET', KEYS[1]), 2, {ok='x'}}";
  expect(client.send('EVAL', text, 1, 'k', 'v')).toBe('*3\r\n$1\r\nv\r\n:2\r\n+x\r\n');
  expect(client.send('EVALSHA', sha1(text), 1, 'k', 'w')).toBe('*3\r\n$1\r\nw\r\n:2\r\n+x\r\n');
  expect(client.send('EVALSHA', sha1(text).toUpperCase(), 1, 'k', 'w')).toContain('$1\r\nw');
  expect(client.send('EVALSHA', sha1('other'), 0)).toMatch(/^-NOSCRIPT/);
  expect(client.send('GET', 'k')).toBe('$1\r\nw\r\n');
});

test('SCRIPT LOAD caches scripts, and SCRIPT FLUSH and eviction remove them', () => {
  const client = new TestHost().connect();
  expect(client.send('SCRIPT', 'LOAD', 'return 7')).toBe(`$40\r\n${sha1('return 7')}\r\n`);
  expect(client.send('SCRIPT', 'EXISTS', sha1('return 7'), 'x')).toBe('*2\r\n:1\r\n:0\r\n');
  expect(client.send('EVALSHA', sha1('return 7'), 0)).toBe(':7\r\n');
  expect(client.send('SCRIPT', 'FLUSH')).toBe('+OK\r\n');
  expect(client.send('EVALSHA', sha1('return 7'), 0)).toMatch(/^-NOSCRIPT/);
  // The oldest scripts cached by EVAL are evicted.
  for (let i = 0; i < 600; i++) expect(client.send('EVAL', `return ${i}`, 0)).toBe(`:${i}\r\n`);
  expect(client.send('EVALSHA', sha1('return 9'), 0)).toMatch(/^-NOSCRIPT/);
  expect(client.send('EVAL', 'return 9', 0)).toBe(':9\r\n');
  expect(client.send('EVALSHA', sha1('return 9'), 0)).toBe(':9\r\n');
  expect(client.send('SCRIPT', 'LOAD', 'return (')).toMatch(/^-ERR Error compiling script/);
  expect(client.send('SCRIPT', 'KILL')).toMatch(/^-NOTBUSY/);
});

test('the caller needs permission for everything that its script does', () => {
  const host = new TestHost([OPEN_USER, APP_USER]);
  const client = host.connect();
  client.send('AUTH', 'app', 'secret');
  const get = "return redis.call('GET', ARGV[1])";
  expect(client.send('EVAL', get, 0, 'app:1')).toBe('$-1\r\n');
  expect(client.send('EVAL', get, 0, 'other')).toMatch(
    /^-ERR ACL failure in script: No permissions to access a key/,
  );
  expect(client.send('EVAL', "return redis.call('FLUSHALL')", 0)).toMatch(
    /^-ERR ACL failure .*'flushall'/,
  );
  expect(client.send('EVAL', "return redis.acl_check_cmd('GET', 'app:1')", 0)).toBe(':1\r\n');
  expect(client.send('EVAL', "return redis.acl_check_cmd('GET', 'b')", 0)).toBe('$-1\r\n');
  expect(host.serving.aclLog.newest(1)[0].context).toBe('lua');
});

test('undeclared keys must be in the same slot and on this shard', () => {
  const host = new TestHost();
  const client = host.connect();
  const get = "return redis.call('GET', ARGV[1])";
  expect(client.send('EVAL', get, 1, '{a}1', '{a}2')).toBe('$-1\r\n');
  expect(client.send('EVAL', get, 1, '{a}1', '{b}2')).toMatch(/^-ERR .*same slot/);
  expect(client.send('EVAL', get, 2, '{a}1', '{b}1', 'x')).toMatch(/^-CROSSSLOT/);
  host.refusals.set(slotOfText('far'), { kind: 'moved', endpoint: 'there:1' });
  expect(client.send('EVAL', get, 0, 'far')).toMatch(/^-ERR .*non local key/);
  const both =
    "redis.call('SET', '{a}1', 1) redis.call('SET', '{b}1', 2) return redis.call('GET', '{a}1')";
  expect(client.send('EVAL', both, 0)).toMatch(/^-ERR .*same slot/);
  expect(client.send('EVAL', `#!lua flags=allow-cross-slot-keys\n${both}`, 0)).toBe('$1\r\n1\r\n');
});

test('scripts cannot call noscript commands, and read-only scripts cannot write', () => {
  const client = new TestHost().connect();
  expect(client.send('EVAL', "return redis.call('MULTI')", 0)).toMatch(
    /^-ERR .*not allowed from script/,
  );
  const set = "return redis.call('SET', KEYS[1], 1)";
  expect(client.send('EVAL_RO', set, 1, 'k')).toMatch(/^-ERR Write commands are not allowed/);
  expect(client.send('EVAL', `#!lua flags=no-writes\n${set}`, 1, 'k')).toMatch(
    /^-ERR Write commands/,
  );
  expect(client.send('EVAL', `#!lua flags=no-cluster\n${set}`, 1, 'k')).toMatch(
    /^-ERR .*no-cluster/,
  );
  expect(client.send('EVAL_RO', `#!lua\n${set}`, 1, 'k')).toMatch(/^-ERR Can not execute a script/);
  expect(client.send('EXISTS', 'k')).toBe(':0\r\n');
});

test('a script is one unit, and an error keeps its earlier writes', () => {
  const host = new TestHost();
  host.durable = true;
  const client = host.connect();
  const text =
    "redis.call('SET', KEYS[1], 1) redis.call('INCR', KEYS[1]) return redis.call('LPOP', KEYS[1])";
  expect(client.send('EVAL', text, 1, 'k')).toBe('');
  expect(host.units).toEqual([1]);
  host.commit();
  expect(client.connection.take()).toMatch(/^-WRONGTYPE/);
  host.durable = false;
  expect(client.send('GET', 'k')).toBe('$1\r\n2\r\n');
});

test('commands do not block in a script, and clients blocked on its keys are served after it', () => {
  const host = new TestHost();
  const client = host.connect();
  const worker = host.connect();
  expect(client.send('EVAL', "return redis.call('BLPOP', KEYS[1], 0)", 1, 'list')).toBe('$-1\r\n');
  worker.send('BLPOP', 'list', 0);
  const text = "redis.call('RPUSH', KEYS[1], 'a', 'b') redis.call('LPOP', KEYS[1]) return 1";
  expect(client.send('EVAL', text, 1, 'list')).toBe(':1\r\n');
  expect(worker.connection.take()).toBe('*2\r\n$4\r\nlist\r\n$1\r\nb\r\n');
});

test('the memory limit of scripts follows maxmemory', () => {
  const host = new TestHost();
  const client = host.connect();
  const large = "return #string.rep('x', 20e6)";
  host.node.settings.set('maxmemory', '100mb');
  expect(client.send('EVAL', large, 0)).toMatch(/^-ERR .*not enough memory/);
  host.node.settings.set('maxmemory', '1gb');
  expect(client.send('EVAL', large, 0)).toBe(':20000000\r\n');
});

test('a script that breaks the interpreter gets an error, and the next one runs', () => {
  const client = new TestHost().connect();
  expect(client.send('SCRIPT', 'LOAD', 'return 7')).toContain(sha1('return 7'));
  const deep = "return string.match(string.rep('x', 100000), string.rep('x?', 100000))";
  expect(client.send('EVAL', deep, 0)).toMatch(/^-ERR /);
  expect(client.send('EVALSHA', sha1('return 7'), 0)).toBe(':7\r\n');
});

/** Creates a host whose clock advances by 10 ms with each reading, so that scripts are paused. */
function slowHost(): TestHost {
  const host = new TestHost();
  let { nowMs } = host;
  host.clock.monotonicMs = () => (nowMs += 10);
  return host;
}

test('a long script is paused: others wait, then are refused, and it can be killed', () => {
  const host = new TestHost();
  const client = host.connect();
  const other = host.connect();
  let nowMs = host.nowMs;
  // Each clock reading advances by 10 ms.
  host.clock.monotonicMs = () => (nowMs += 10);
  expect(client.send('EVAL', 'while true do end', 0)).toBe('');
  expect(host.runner.scripts.paused).toBe(true);
  expect(other.send('PING')).toBe('+PONG\r\n');
  nowMs += 5000;
  expect(other.send('GET', 'k')).toMatch(/^-BUSY/);
  host.runner.resumeScript();
  expect(host.runner.scripts.paused).toBe(true);
  expect(other.send('SCRIPT', 'KILL')).toBe('+OK\r\n');
  host.runner.resumeScript();
  expect(client.connection.take()).toMatch(/^-ERR .*killed/);
  expect(other.send('GET', 'k')).toBe('$-1\r\n');
});

test('SCRIPT LOAD compiles a new script while another script is paused', () => {
  const host = slowHost();
  const [client, other] = [host.connect(), host.connect()];
  other.send('SCRIPT', 'LOAD', 'return 6');
  expect(client.send('EVAL', 'for i = 1, 1e6 do end return 5', 0)).toBe('');
  expect(other.send('SCRIPT', 'LOAD', 'return 7')).toContain(sha1('return 7'));
  expect(other.send('SCRIPT', 'LOAD', 'return (')).toMatch(/^-ERR Error compiling script/);
  while (host.runner.scripts.paused) host.runner.resumeScript();
  expect(client.connection.take()).toBe(':5\r\n');
  expect(other.send('EVALSHA', sha1('return 6'), 0)).toBe(':6\r\n');
  expect(other.send('EVALSHA', sha1('return 7'), 0)).toBe(':7\r\n');
});

test('a killed script is rolled back, and no other client observes its effects', () => {
  const host = slowHost();
  host.keyspace.events.flags = parseEventClasses('KEA') ?? 0;
  const [client, other, watcher, worker, subscriber, monitor] = Array.from({ length: 6 }, () =>
    host.connect(),
  );
  client.send('SET', '{k}', 'old');
  client.send('RPUSH', '{k}list', 'a', 'b');
  watcher.send('WATCH', '{k}', '{k}new');
  worker.send('BLPOP', '{k}jobs', 0);
  subscriber.send('PSUBSCRIBE', '*');
  monitor.send('MONITOR');
  const text = `
    redis.call('SET', '{k}new', 1) redis.call('DEL', '{k}') redis.call('LPOP', '{k}list')
    redis.call('RPUSH', '{k}jobs', 'job') redis.call('PUBLISH', 'news', 'x')
    pcall(function() while true do end end)
    redis.call('SET', '{k}', 'after')`;
  expect(client.send('EVAL', text, 0)).toBe('');
  const effects = host.keyspace.effects.length;
  expect(effects).toBeGreaterThan(0);
  expect(other.send('SCRIPT', 'KILL')).toBe('+OK\r\n');
  host.runner.resumeScript();
  expect(client.connection.take()).toMatch(/^-ERR Script killed by user with SCRIPT KILL/);
  expect(other.send('MGET', '{k}', '{k}new')).toBe('*2\r\n$3\r\nold\r\n$-1\r\n');
  expect(other.send('LRANGE', '{k}list', 0, -1)).toBe('*2\r\n$1\r\na\r\n$1\r\nb\r\n');
  expect(monitor.connection.take()).not.toMatch(/lua|EVAL/i);
  expect([worker, subscriber].map(({ connection }) => connection.take())).toEqual(['', '']);
  watcher.send('MULTI');
  watcher.send('SET', '{k}', 'new');
  expect(watcher.send('EXEC')).toBe('*1\r\n+OK\r\n');
  other.send('RPUSH', '{k}jobs', 'next');
  expect(worker.connection.take()).toContain('next');
});

test('the keys that a killed script wrote remain hazards until its empty batch is committed', () => {
  const host = slowHost();
  host.durable = true;
  const [client, other, reader] = [host.connect(), host.connect(), host.connect()];
  client.send('EVAL', "redis.call('SET', KEYS[1], 1) while true do end", 1, 'k');
  other.send('SCRIPT', 'KILL');
  host.runner.resumeScript();
  expect(host.keyspace.effects.length).toBe(0);
  expect(host.units).toEqual([host.keyspace.openBatch]);
  expect([client.connection.take(), reader.send('GET', 'k')]).toEqual(['', '']);
  host.commit();
  expect(client.connection.take()).toMatch(/^-ERR .*killed/);
  expect(reader.connection.take()).toBe('$-1\r\n');
});

test('a step-down abandons a paused script and closes its connection', () => {
  const host = slowHost();
  const writer = host.connect();
  writer.send('EVAL', "redis.call('SET', KEYS[1], 1) while true do end", 1, 'k');
  host.runner.abandonScript();
  expect(writer.connection.state).toBe('destroyed');
  expect(host.runner.scripts.paused).toBe(false);
});

test('error codes from scripts are counted without control characters or separators', () => {
  const host = new TestHost();
  host.connect().send('EVAL', "return {err = '\\27[2J\\155:#\"=,X text'}", 0);
  expect([...host.statistics.errors]).toEqual([['__2J______X', 1]]);
});

test('a script cannot call a command that is larger than a client may send', () => {
  const script = "local s = ('x'):rep(6e5) return redis.call('RPUSH', KEYS[1], s, s)";
  expect(new TestHost().connect().send('EVAL', script, 1, 'k')).toMatch(
    /^-ERR The command exceeds/,
  );
});

test('SET-DISABLE-DENY-SCRIPTS lets scripts call DEBUG but no other noscript command', () => {
  const client = new TestHost().connect();
  const call = "return redis.call('DEBUG', 'PROTOCOL', 'integer')";
  expect(client.send('EVAL', call, 0)).toMatch(
    /^-ERR This Redis command is not allowed from script/,
  );
  client.send('DEBUG', 'SET-DISABLE-DENY-SCRIPTS', 1);
  expect(client.send('EVAL', call, 0)).toMatch(/^:\d+\r\n$/);
  expect(client.send('EVAL', "return redis.call('MULTI')", 0)).toMatch(/not allowed from script/);
});
