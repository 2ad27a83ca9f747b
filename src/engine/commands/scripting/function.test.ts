/** Tests that the FUNCTION subcommands return the same replies as redis-server. */
import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { sealed } from '#storage/rdb/testing/forms.ts';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';

function library(name: string, ...functions: readonly string[]): string {
  const registered = functions.map((f) => `redis.register_function('${f}', function() end)`);
  return `#!lua name=${name}\n${registered.join('\n')}`;
}

function names(client: TestClient): string {
  const found = client
    .send('FUNCTION', 'LIST')
    .matchAll(/(?:library_name|name)\r\n\$\d+\r\n(\w+)/g);
  return [...found].map(([, name]) => name).join(' ');
}

test('FUNCTION LOAD parses the shebang line as Redis does', () => {
  const client = new TestHost().connect();
  const rest = "\nredis.register_function('f', function() end)";
  for (const [line, reply] of [
    ['abc', '-ERR Missing library metadata'],
    ['#!lua', '-ERR Library name was not given'],
    ['#!lua name=a name=b', '-ERR Invalid metadata value, name argument was given multiple times'],
    ['#!lua foo=a name=b', '-ERR Invalid metadata value given: foo=a'],
    ['#! lua name=a', '-ERR Invalid metadata value given: lua'],
    ['#!lua name="a', '-ERR Invalid library metadata'],
    ['#!lua name=a\0', '-ERR Invalid library metadata'],
    ['#!', '-ERR Library name was not given'],
    ['#!python name=b', "-ERR Engine 'python' not found"],
    [
      '#!python name=a-b',
      '-ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long',
    ],
    ['#!LUA  NAME=up\r', '$2\r\nup'],
    ['#!"lua" "name=\\x61b" ', '$2\r\nab'],
  ]) {
    expect([line, client.send('FUNCTION', 'LOAD', line + rest)]).toEqual([line, `${reply}\r\n`]);
    client.send('FUNCTION', 'FLUSH');
  }
  expect(client.send('FUNCTION', 'LOAD', '#!lua name=a')).toBe('-ERR Invalid library metadata\r\n');
});

test('FUNCTION LOAD compiles the library and rejects duplicate function names', () => {
  const client = new TestHost().connect();
  const load = (...words: string[]): string => client.send('FUNCTION', 'LOAD', ...words);
  expect(load(library('a', 'f', 'g'))).toBe('$1\r\na\r\n');
  expect(load(library('a', 'h'))).toBe("-ERR Library 'a' already exists\r\n");
  expect(load(library('b', 'h', 'F'))).toBe('-ERR Function F already exists\r\n');
  expect(load('REPLACE', library('b', 'G'))).toBe('-ERR Function G already exists\r\n');
  expect(load(library('b'))).toBe('-ERR No functions registered\r\n');
  expect(load('#!lua name=c\nif')).toBe(
    "-ERR Error compiling function: user_function:2: unexpected symbol near '<eof>'\r\n",
  );
  expect(load('#!lua name=c\n\nredis.call("GET", "k")')).toBe(
    "-ERR Error registering functions: ERR user_function:3: Script attempted to access nonexistent global variable 'call'\r\n",
  );
  expect(load('KEEP', library('b'))).toBe('-ERR Unknown option given: KEEP\r\n');
  expect(names(client)).toBe('a f g');
  expect(load('REPLACE', 'replace', library('a', 'h'))).toBe('$1\r\na\r\n');
  expect(load(library('b', 'f'))).toBe('$1\r\nb\r\n');
  expect(names(client)).toBe('a h b f');
});

test('FUNCTION LOAD enforces the limit on the total size of all libraries', () => {
  const client = new TestHost().connect();
  const large = (name: string): string =>
    `${library(name, name)}\n--${'x'.repeat(9 * 1024 * 1024)}`;
  expect(client.send('FUNCTION', 'LOAD', large('a'))).toBe('$1\r\na\r\n');
  expect(client.send('FUNCTION', 'LOAD', large('b'))).toBe(
    '-ERR function libraries exceed the total limit of 16777216 bytes; delete or shrink a library\r\n',
  );
  expect(client.send('FUNCTION', 'LOAD', 'REPLACE', large('a'))).toBe('$1\r\na\r\n');
  expect(names(client)).toBe('a a');
});

test('FUNCTION LIST, DELETE, FLUSH and STATS reply as Redis does', () => {
  const client = new TestHost().connect();
  const call = (...words: string[]): string => client.send('FUNCTION', ...words);
  const described = `#!lua name=lib
redis.register_function{function_name='f', callback=function() end, description='what', flags={'allow-oom', 'no-writes'}}`;
  call('LOAD', described);
  call('LOAD', library('Other', 'g'));
  const first =
    '*6\r\n$12\r\nlibrary_name\r\n$3\r\nlib\r\n$6\r\nengine\r\n$3\r\nLUA\r\n$9\r\nfunctions\r\n*1\r\n*6\r\n$4\r\nname\r\n$1\r\nf\r\n$11\r\ndescription\r\n$4\r\nwhat\r\n$5\r\nflags\r\n*2\r\n+no-writes\r\n+allow-oom\r\n';
  expect(call('LIST', 'LIBRARYNAME', 'L*')).toBe(`*1\r\n${first}`);
  expect(call('LIST', 'withcode', 'libraryname', 'lib')).toBe(
    `*1\r\n${first.replace('*6', '*8')}$12\r\nlibrary_code\r\n$${described.length}\r\n${described}\r\n`,
  );
  expect(call('LIST', 'LIBRARYNAME', 'x')).toBe('*0\r\n');
  expect(call('LIST', 'LIBRARYNAME')).toBe('-ERR library name argument was not given\r\n');
  expect(call('LIST', 'WITHCODE', 'WITHCODE')).toBe('-ERR Unknown argument WITHCODE\r\n');
  expect(call('STATS')).toBe(
    '*4\r\n$14\r\nrunning_script\r\n$-1\r\n$7\r\nengines\r\n*2\r\n$3\r\nLUA\r\n*4\r\n$15\r\nlibraries_count\r\n:2\r\n$15\r\nfunctions_count\r\n:2\r\n',
  );
  expect(call('DELETE', 'other')).toBe('-ERR Library not found\r\n');
  expect(call('DELETE', 'Other')).toBe('+OK\r\n');
  expect(names(client)).toBe('lib f');
  expect(call('FLUSH', 'now')).toBe('-ERR FUNCTION FLUSH only supports SYNC|ASYNC option\r\n');
  expect(call('flush', 'SYNC', 'ASYNC')).toBe(
    "-ERR unknown subcommand or wrong number of arguments for 'flush'. Try FUNCTION HELP.\r\n",
  );
  expect(call('FLUSH', 'async')).toBe('+OK\r\n');
  expect(call('LIST')).toBe('*0\r\n');
});

/** Appends the footer of a Redis 7.0 payload. */
function ended(body: string): Uint8Array {
  return sealed(fromLatin1(`${body}\x0a\0`));
}

/** Builds a payload in the Redis format. */
function payload(...sources: readonly string[]): Uint8Array {
  const parts = sources.map((source) => {
    const length = String.fromCharCode(0x40 | (source.length >> 8), source.length & 0xff);
    return `\xf5${length}${source}`;
  });
  return ended(parts.join(''));
}

test('FUNCTION RESTORE loads all libraries of a DUMP payload or none', () => {
  const client = new TestHost().connect();
  const restore = (...words: (string | Uint8Array)[]): string =>
    client.send('FUNCTION', 'RESTORE', ...words);
  expect(restore(payload(library('a', 'f'), library('b', 'g')))).toBe('+OK\r\n');
  for (const [sources, policy, reply] of [
    [[library('c', 'h'), library('a', 'i')], 'append', '-ERR Library a already exists'],
    [[library('c', 'h'), library('d', 'f')], 'replace', '-ERR Function f already exists'],
    [[library('c', 'h'), library('c', 'i')], 'flush', "-ERR Library 'c' already exists"],
    [[library('c', 'h'), 'hello'], 'flush', '-ERR Missing library metadata'],
    [[library('c', 'h'), library('d')], 'flush', '-ERR No functions registered'],
    [
      [],
      'keep',
      '-ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.',
    ],
  ] as const) {
    expect([sources, restore(payload(...sources), policy)]).toEqual([sources, `${reply}\r\n`]);
    expect(names(client)).toBe('a f b g');
  }
  expect(restore('123456789')).toBe('-ERR DUMP payload version or checksum are wrong\r\n');
  expect(restore(ended('\0\x01a'))).toBe('-ERR given type is not a function\r\n');
  expect(restore(ended('\xf5\x1ex'))).toBe('-ERR Failed loading library payload\r\n');
  expect(restore('a', 'b', 'c')).toBe(
    "-ERR unknown subcommand or wrong number of arguments for 'RESTORE'. Try FUNCTION HELP.\r\n",
  );
  expect(restore(payload(library('a', 'h')), 'REPLACE')).toBe('+OK\r\n');
  expect(names(client)).toBe('a h b g');
  const dumped = client.send('FUNCTION', 'DUMP');
  const bytes = fromLatin1(dumped.slice(dumped.indexOf('\n') + 1, -2));
  expect(restore(payload(library('c', 'f')), 'FLUSH')).toBe('+OK\r\n');
  expect(names(client)).toBe('c f');
  expect(restore(bytes)).toBe('+OK\r\n');
  expect(names(client)).toBe('c f a h b g');
});
