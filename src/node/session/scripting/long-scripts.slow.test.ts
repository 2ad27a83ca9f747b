/** Tests scripts that run for a long time or use much memory, and what other clients can do meanwhile. */
import { expect, test } from 'vitest';
import { PAUSABLE_SCRIPTS, UNPAUSABLE_SCRIPTS } from '#node/session/testing/endless-scripts.ts';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';

const WRITE = "redis.call('SET', 'k', 'new')";
const TOO_LONG = /^-ERR Script ended and rolled back: it ran for 2500 ms/;
const TOO_LARGE = /^-OOM Script ended and rolled back/;

/** A host whose clock advances with each reading, and two clients. */
function start(stepMs = 10) {
  const host = new TestHost();
  host.clusterMode = false;
  host.clock.monotonicMs = () => (host.nowMs += stepMs);
  const [client, other] = [host.connect(), host.connect()];
  client.send('SET', 'k', 'old');
  return { host, client, other };
}

/** Runs a script through all its pauses and returns the reply. */
function evaluate(host: TestHost, client: TestClient, script: string): string {
  const reply = client.send('EVAL', script, 0);
  while (host.runner.scripts.paused) host.runner.resumeScript();
  client.session.resume();
  return reply + client.connection.take();
}

test.each(Object.entries(PAUSABLE_SCRIPTS))('%s gives BUSY and can be killed', (_, script) => {
  const { host, client, other } = start(1);
  expect(client.send('EVAL', `${WRITE} ${script}`, 0)).toBe('');
  for (let slice = 0; slice < 3; slice++) host.runner.resumeScript();
  host.nowMs += 5000;
  expect(other.send('GET', 'k')).toMatch(/^-BUSY/);
  expect(other.send('SCRIPT', 'KILL')).toBe('+OK\r\n');
  host.runner.resumeScript();
  expect(client.connection.take()).toMatch(/^-ERR Script killed by user/);
  expect(other.send('EVAL', "return redis.call('GET', 'k')", 0)).toBe('$3\r\nold\r\n');
});

test.each(Object.entries(UNPAUSABLE_SCRIPTS))('%s is ended and rolled back', (_, script) => {
  const { host, client, other } = start();
  expect(evaluate(host, client, `${WRITE} ${script}`)).toMatch(TOO_LONG);
  expect(other.send('EVAL', "return redis.call('GET', 'k')", 0)).toBe('$3\r\nold\r\n');
});

test('a script that exceeds the time limit rolls back its whole transaction', () => {
  const { client, other } = start();
  other.send('SUBSCRIBE', 'news');
  client.send('MULTI');
  client.send('PUBLISH', 'news', 'earlier');
  client.send('SET', 'before', 1);
  client.send('EVAL', `${WRITE} redis.call('PUBLISH', 'news', 'lost') while true do end`, 0);
  client.send('EVAL', WRITE, 0);
  client.send('SET', 'after', 2);
  expect(client.send('EXEC')).toMatch(/^-EXECABORT .* ERR Script ended and rolled back/);
  expect(client.send('MGET', 'before', 'k', 'after')).toBe('*3\r\n$-1\r\n$3\r\nold\r\n$-1\r\n');
  expect(other.connection.take()).toBe('');
});

test('the read-only scripts of one EXEC share the time limit', () => {
  const { client } = start();
  client.send('MULTI');
  client.send('EVAL_RO', 'while true do end', 0);
  client.send('EVAL_RO', 'return 1', 0);
  const ended = expect.stringMatching(TOO_LONG);
  expect(client.send('EXEC').split('\r\n')).toEqual(['*2', ended, ended, '']);
});

test('compiling a script and loading a library are limited in time', () => {
  const { client } = start();
  const slowToCompile = `x = ${'a or '.repeat(30_000)}a `.repeat(3);
  expect(client.send('SCRIPT', 'LOAD', slowToCompile)).toMatch(/^-ERR .*too much time/);
  for (const body of ['while true do end', "local x = ('a'):rep(3000):find('.-.-.-.-b')"]) {
    expect(client.send('FUNCTION', 'LOAD', `#!lua name=l\n${body}`)).toMatch(/LOAD timeout/);
  }
  expect(client.send('EVAL', 'return 1', 0)).toBe(':1\r\n');
});

test('libraries that together take too long to load are refused', () => {
  const { client } = start();
  const replies = ['a', 'b', 'c', 'd', 'e'].map((name) =>
    client.send(
      'FUNCTION',
      'LOAD',
      `#!lua name=${name}\nfor i = 1, 4e5 do end redis.register_function('${name}', function() end)`,
    ),
  );
  expect(replies[0]).toBe('$1\r\na\r\n');
  expect(replies[4]).toMatch(/^-ERR All libraries together/);
});

test.each([
  ['creates keys', "redis.call('SET', 'k' .. i, i)"],
  ['overwrites one key', "redis.call('SET', 'k', i)"],
  ['deletes what it wrote', "redis.call('SET', 'x', i) redis.call('DEL', 'x')"],
  ['writes much with short commands', "redis.call('SETRANGE', 'x', 1e6, i) redis.call('DEL', 'x')"],
  ['makes one value longer', "redis.call('SETRANGE', 'x', i * 2e5, i)"],
  ['publishes', "redis.call('PUBLISH', 'news', i)"],
  ['catches every error', "pcall(redis.pcall, 'SET', 'k', i)"],
])('a script that %s without end is rolled back, even with allow-oom', (_, body) => {
  const { host, client, other } = start();
  host.limits = { ...host.limits, writeBytes: 1 << 18, overshootBytes: 1 << 20 };
  host.node.settings.set('maxmemory', '8mb');
  other.send('SUBSCRIBE', 'news');
  const script = `#!lua flags=allow-oom\nfor i = 1, math.huge do ${body} end`;
  expect(evaluate(host, client, script)).toMatch(TOO_LARGE);
  expect(client.send('KEYS', '*') + client.send('GET', 'k')).toBe('*1\r\n$1\r\nk\r\n$3\r\nold\r\n');
  expect(other.connection.take()).toBe('');
});

test('a script that collects replies until the interpreter is full is rolled back', () => {
  const { host, client } = start(0);
  host.node.settings.set('maxmemory', '8mb');
  client.send('SET', 'large', 'x'.repeat(1e5));
  const collect = "local t = {} for i = 1, math.huge do t[i] = redis.call('GET', 'large') .. i end";
  expect(evaluate(host, client, `${WRITE} ${collect}`)).toMatch(/^-ERR not enough memory/);
  expect(client.send('GET', 'k')).toBe('$3\r\nold\r\n');
});

test.each([
  ["pcall(string.rep, 'x', 1e8) error('caught')", 'old'],
  ["local t = {('x'):rep(1e6)} for i = 1, 9 do t = {t, t} end cjson.encode(t)", 'old'],
  ["error('not enough memory')", 'new'],
])('the memory limit decides the rollback, not the text of the error: %s', (body, value) => {
  const { host, client } = start(0);
  host.node.settings.set('maxmemory', '8mb');
  expect(evaluate(host, client, `redis.call('SET', 'k', 'new') ${body}`)).toMatch(/^-ERR /);
  expect(client.send('GET', 'k')).toBe(`$3\r\n${value}\r\n`);
});

test('a script that catches the memory error and returns keeps no write', () => {
  const { host, client } = start(0);
  host.node.settings.set('maxmemory', '8mb');
  const body = "pcall(string.rep, 'x', 1e8) return 1";
  expect(evaluate(host, client, body)).toBe(':1\r\n');
  expect(evaluate(host, client, `${WRITE} ${body}`)).toMatch(/^-OOM Script ended and rolled back/);
  expect(client.send('GET', 'k')).toBe('$3\r\nold\r\n');
});

test('a script that cannot be undone logs nothing of its unit, and the keyspace is reloaded', () => {
  const { host, client } = start();
  client.send('HSET', 'h', 'f', 'x'.repeat(5000));
  host.keyspace.maxUndoBytes = 2000;
  host.durable = true;
  client.send('MULTI');
  client.send('SET', 'before', 1);
  client.send('EVAL', "redis.call('HSET', 'h', 'f', 1) while true do end", 0);
  client.send('EXEC');
  expect([host.keyspace.effects.length, host.member.role.reloading]).toEqual([0, true]);
  host.commit();
  expect(client.connection.take()).toMatch(/^-EXECABORT .*Script ended and rolled back[^\r]*\r\n$/);
});

test('no key expires while a script is paused', () => {
  const { host, client } = start();
  client.send('SET', 'k', 'old', 'PX', 1000);
  client.send('EVAL', "for i = 1, 1e5 do end return redis.call('GET', 'k')", 0);
  host.keyspace.nowMs += 5000;
  while (host.runner.scripts.paused) host.runner.resumeScript();
  expect(client.connection.take()).toBe('$3\r\nold\r\n');
});

test('a paused script is ended if its slot has moved to another shard', () => {
  const { host, client } = start();
  host.clusterMode = true;
  client.send('EVAL_RO', "for i = 1, 1e5 do end return redis.call('GET', KEYS[1])", 1, 'k');
  host.serving.owns = () => false;
  host.runner.resumeScript();
  expect(client.connection.take()).toMatch(/^-TRYAGAIN Script ended/);
});

test('the texts of cached scripts are limited in bytes', () => {
  const { host, client } = start(0);
  host.node.settings.set('maxmemory', '1mb');
  for (let i = 0; i < 12; i++) client.send('SCRIPT', 'LOAD', `return ${i} --${'x'.repeat(1e6)}`);
  expect(host.serving.scripts.count).toBe(8);
});

test('no command of another client disturbs a paused script', () => {
  const { host } = start();
  const entries = host.node.commands.commands.flatMap((entry) => [entry, ...entry.subcommands]);
  const sequences = entries.flatMap(({ fullName, spec }) => {
    const name = fullName.split('|');
    const command = [...name, ...Array(Math.max(0, Math.abs(spec.arity) - name.length)).fill('1')];
    return [[command], [['MULTI'], command, ['EXEC']]];
  });
  sequences.push([
    ['SCRIPT', 'FLUSH'],
    ['SCRIPT', 'LOAD', 'return 1'],
    ['SCRIPT', 'FLUSH'],
  ]);
  for (const sequence of sequences) {
    if (sequence[0].join(' ') === 'script kill') continue;
    // CLIENT UNBLOCK and CLIENT KILL get the id of the blocked client.
    const [blocked, client, other] = [host.connect(), host.connect(), host.connect()];
    blocked.send('BLPOP', 'jobs', 0);
    client.send('EVAL', `${WRITE} for i = 1, 1e5 do end return redis.call('GET', 'k')`, 0);
    expect(host.runner.scripts.paused).toBe(true);
    for (const words of sequence) {
      other.send(...words.map((word) => (word === '1' ? blocked.session.id : word)));
    }
    while (host.runner.scripts.paused) host.runner.resumeScript();
    expect([sequence, client.connection.take()]).toEqual([sequence, '$3\r\nnew\r\n']);
    for (const { session } of [blocked, client, other]) session.closed();
  }
});
