import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import type { EngineVersion } from '#base/engine-version.ts';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { parseEventClasses } from '#storage/keyspace/key-events.ts';
import { TestHost } from '#node/session/testing/host.ts';

const DOCUMENT = '{"n":1,"s":"a\\n","b":true,"a":[1,2.0,[3]],"o":{"n":2.5,"z":null}}';

/** Puts a reply on one line, without the lengths of bulk strings. */
function brief(reply: string): string {
  return reply
    .replaceAll(/\$\d+\r\n/g, '')
    .replaceAll('\r\n', ' ')
    .trim();
}

function start(document = DOCUMENT): { engine: Engine; send: (line: string) => string } {
  const engine = new Engine();
  expect(engine.call('JSON.SET', 'k', '$', document)).toBe('+OK\r\n');
  engine.call('SET', '{k}string', '1');
  engine.keyspace.effects.clear();
  return { engine, send: (line) => brief(engine.call(...line.split(' '))) };
}

// Each line starts with a fresh document. Commands omit the prefix `JSON.`.
const EXCHANGES = `
GET k .n => 1 ; GET k $..n => [1,2.5] ; GET k $.x => [] ; GET none => $-1
GET k n b n => {"n":1,"b":true} ; GET k n $.x => {"n":[1],"$.x":[]}
GET k INDENT _ NEWLINE / NOESCAPE .o SPACE + => {/_"n":+2.5,/_"z":+null/}
MGET k {k}none {k}string $.n => *3 [1] $-1 $-1 ; MGET k .x => *1 $-1
SET k $.n 5 NX => $-1 ; SET k $.x 5 XX => $-1 ; SET k $.x.y 5 => $-1 ; SET k $ 1 NX => $-1
SET none $ 1 XX => $-1 ; SET k $..n 7 => +OK ; SET k o.a [] => +OK ; GET k o => {"n":7,"z":null,"a":[]}
SET k $.n 1 => +OK ; SET k . {"2":-0.0,"1":2E30} => +OK ; GET k => {"2":-0.0,"1":2E30}
MSET {k}2 $ {} k .n 2 {k}2 .n [] {k}2 .n 3 => +OK ; MGET k {k}2 .n => *2 2 3
MERGE k $.o {"n":null,"x":{"y":null}} => +OK ; GET k o => {"z":null,"x":{}} ; MERGE k $.o null => +OK ; GET k $.o => []
MERGE new $ {"a":{"v":1},"b":{},"c":null} => +OK ; MERGE new $.*.v 2 => +OK ; GET new => {"a":{"v":2},"b":{"v":2}}
DEL k $..n => :2 ; DEL k .x => :0 ; DEL k $..* => :4 ; GET k => {} ; FORGET k => :1 ; DEL k => :0
CLEAR k $.* => :3 ; CLEAR k $.* => :0 ; GET k => {"n":0,"s":"a\\n","b":true,"a":[],"o":{}}
NUMINCRBY k $.o.* 1 => [3.5,null] ; NUMMULTBY k ..n 2 => 7 ; NUMINCRBY k $.a[0,0] 1 => [2]
NUMINCRBY k n 9223372036854775806 => 9223372036854775807 ; NUMINCRBY k n 1 => 9.223372036854776e+18
STRAPPEND k $['s','n'] "\\u00e9" => *2 :4 $-1 ; STRLEN k s => :4 ; SET k . "" => +OK ; STRAPPEND k "x" => :1
TOGGLE k b => false ; TOGGLE k $.b => *1 :1
ARRAPPEND k a 4 5 => :5 ; ARRINSERT k $.a -1 0 => *1 :6 ; GET k a => [1,2.0,[3],4,0,5]
ARRPOP k a => [3] ; ARRPOP k a -9 => 1 ; ARRPOP k $.a 9 => *1 2.0 ; ARRPOP k a => $-1
ARRTRIM k a 1 99 => :2 ; ARRTRIM k a 1 0 => :0 ; ARRLEN k a => :0 ; ARRLEN none => $-1
ARRINDEX k a 2 => :1 ; ARRINDEX k a [3] -1 => :2 ; ARRINDEX k a 2 0 1 => :-1 ; ARRINDEX k $.a 9 => *1 :-1
TYPE k $.* => *5 integer string boolean array object ; TYPE k a[1] => number ; TYPE k x => $-1
OBJLEN k => :5 ; OBJKEYS k o => *2 n z ; OBJKEYS k $.n => *1 $-1 ; OBJKEYS k x => $-1
RESP k o => *5 +{ n 2.5 z $-1 ; RESP k $.a[2] => *1 *2 +[ :3 ; RESP k b => +true
DEBUG FIELDS k => :11 ; DEBUG DEPTH k => :3 ; DEBUG MEMORY k $.b => *1 :4`;

test.each(EXCHANGES.trim().split('\n'))('%s', (line) => {
  const { send } = start();
  const commands = line.split(' ; ').map((exchange) => exchange.split(' => ')[0]);
  expect(commands.map((command) => `${command} => ${send(`JSON.${command}`)}`).join(' ; ')).toBe(
    line,
  );
});

const DEEPEST = `${'['.repeat(128)}${']'.repeat(128)}`;

test.each([
  [
    'SYNTAXERR',
    ['SET k $ {', 'SET k $[ 1', 'SET none .a 1', 'ARRAPPEND k a 1 x', 'NUMINCRBY k n nan'],
  ],
  ['NONEXISTENT', ['GET k x', 'SET k x.y 1', 'TOGGLE none $', 'ARRLEN k x', 'MSET k $ 1 k $.n 2']],
  ['WRONGTYPE', ['SET {k}string $ 1', 'ARRPOP k n', 'STRAPPEND k s 1', 'MSET k n 2 {k}string $ 1']],
  ['OUTOFBOUNDARIES', ['SET k $.a[3] 1', 'ARRINSERT k $..* 2 0']],
  ['OVERFLOW', ['NUMMULTBY k $..n 1e308']],
  ['LIMIT', [`SET k n ${DEEPEST}`, `ARRAPPEND k a ${DEEPEST}`, `MERGE k x ${DEEPEST}`]],
  ['ERR', ['SET k $ 1 NX XX', 'DEL k a b', 'MSET k $ 1 k', 'ARRPOP k a x']],
])('a command that fails with %s changes nothing', (prefix, lines) => {
  const { engine, send } = start();
  for (const line of lines)
    expect([line, send(`JSON.${line}`).split(' ')[0]]).toEqual([line, `-${prefix}`]);
  expect([engine.keyspace.effects.length, send('JSON.GET k')]).toEqual([0, DOCUMENT]);
});

function wideDocument(count: number): string {
  const list = Array.from({ length: count }, (_, i) => i);
  const map = Object.fromEntries(list.map((i) => [`m${i}`, i]));
  return JSON.stringify({ list, map, text: 'x'.repeat(count) });
}

test('a small change to a document of 1 MB logs little', () => {
  const { engine, send } = start(wideDocument(50_000));
  const { effects } = engine.keyspace;
  for (const line of [
    'SET k map.m25000 "new"',
    'SET k map.added 1',
    'DEL k map.m100',
    'NUMINCRBY k list[9999] 1',
    'ARRINSERT k list 30000 1',
    'ARRPOP k list 0',
    'STRAPPEND k text "y"',
  ]) {
    effects.clear();
    expect(send(`JSON.${line}`)).not.toMatch(/^-/);
    expect(effects.length).toBeLessThan(200);
  }
});

test('a container can grow and shrink one child at a time', () => {
  const { send } = start('{"list":[],"map":{},"text":""}');
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 1500; i++) {
      send(`JSON.ARRAPPEND k list ${i}`);
      send(`JSON.SET k map.m${i} ${i}`);
      send('JSON.STRAPPEND k text "x"');
    }
    expect(send('JSON.GET k')).toBe(wideDocument(1500));
    for (let i = 0; i < 1500; i++) send(`JSON.DEL k map.m${send('JSON.ARRPOP k list 0')}`);
    send('JSON.SET k text ""');
    expect(send('JSON.GET k')).toBe('{"list":[],"map":{},"text":""}');
  }
});

test('the limits of the member bound documents, replies and log entries', () => {
  const { engine, send } = start(wideDocument(1000));
  engine.limits = { ...engine.limits, bulkBytes: 100_000, writeBytes: 30_000 };
  expect(send(`JSON.SET k $.list[*] "${'x'.repeat(200)}"`)).toMatch(/^-LIMIT the size of the doc/);
  expect(send(`JSON.STRAPPEND k text "${'x'.repeat(90_000)}"`)).toMatch(
    /^-LIMIT the size of the doc/,
  );
  expect(send(`JSON.GET k INDENT ${'x'.repeat(200)}`)).toMatch(/^-LIMIT the size of the JSON text/);
  expect(send(`JSON.SET k $.list[*] "${'x'.repeat(50)}"`)).toMatch(/^-/);
  expect(engine.keyspace.effects.length).toBe(0);
});

test('the matches of a write and the containers around them are limited', () => {
  const { send } = start(`[${Array<string>(2100).fill(DEEPEST.slice(1, -1)).join(',')}]`);
  send(`JSON.SET flat $ [${'1,'.repeat(100_000)}1]`);
  expect(send('JSON.DEL flat $..*')).toMatch(/^-LIMIT the number of matches/);
  expect(send(`JSON.DEL k $[*]${'[0]'.repeat(126)}`)).toMatch(/^-LIMIT the number of containers/);
});

test('the deepest filters on the deepest document fit on the stack', () => {
  const descent = `$${'[0:1]'.repeat(126)}`;
  const path = `${`${descent}[?`.repeat(3)}${descent}==${descent}]]]`;
  expect(start(DEEPEST).send(`JSON.GET k ${path}`)).toBe('[[]]');
});

function payloadOf(reply: string): Uint8Array {
  return fromLatin1(reply.slice(reply.indexOf('\n') + 1, -2));
}

test.each([1, 2000])('generic commands work on a document of width %i', (width) => {
  const document = wideDocument(width);
  const { engine, send } = start(document);
  expect([send('TYPE k'), send('SCAN 0 TYPE rejson-rl COUNT 99999')]).toEqual([
    '+ReJSON-RL',
    '*2 0 *1 k',
  ]);
  send('PEXPIRE k 100');
  send(`JSON.SET k $ ${document}`);
  expect(send('PTTL k')).toBe(':100');
  send('COPY k {k}copy');
  engine.call('RESTORE', '{k}restored', '0', payloadOf(engine.call('DUMP', 'k')));
  send('JSON.CLEAR k');
  expect(send('JSON.MGET k {k}copy {k}restored .')).toBe(`*3 {} ${document} ${document}`);
  engine.keyspace.nowMs += 101;
  expect([send('JSON.GET k'), send('JSON.SET {k}copy $ 1'), send('PTTL {k}copy')]).toEqual([
    '$-1',
    '+OK',
    ':-1',
  ]);
});

test.each(['Eng', 'End'])('with the classes %s, only changes raise events', (classes) => {
  const { engine, send } = start(wideDocument(2000));
  const raised: string[] = [];
  engine.keyspace.events.flags = parseEventClasses(classes) ?? 0;
  engine.keyspace.events.listener = (event) => raised.push(event);
  for (const line of ['SET k $ [1]', 'DEL k $.x', 'ARRPOP k', 'ARRPOP k', 'DEL k', 'SET k $ 1'])
    send(`JSON.${line}`);
  expect(raised).toEqual(['json.set', 'json.arrpop', 'json.del', 'new', 'json.set']);
});

test.each([
  ['auto', 'redis-py', '*1 *1 integer | *2 :2 ,3.5 | :3'],
  ['auto', 'GlideJS', '*1 integer | [2,3.5] | :5'],
  ['valkey', 'redis-py', '*1 integer | [2,3.5] | :5'],
])('the dialect %s selects the RESP3 replies for %s', (dialect, library, expected) => {
  const host = new TestHost();
  const client = host.connect();
  host.node.settings.set('module-reply-dialect', dialect);
  const send = (line: string): string => brief(client.send(...line.split(' ')));
  for (const line of ['HELLO 3', `CLIENT SETINFO LIB-NAME ${library}`, `JSON.SET k $ ${DOCUMENT}`])
    send(line);
  expect(
    ['JSON.TYPE k $.n', 'JSON.NUMINCRBY k $..n 1', 'JSON.CLEAR k $.*'].map(send).join(' | '),
  ).toBe(expected);
});

test.each([
  ['STRLEN none $.s', 'NONEXISTENT', '$-1'],
  ['ARRLEN none $.a', 'NONEXISTENT', '$-1'],
  ['OBJLEN none $.o', 'NONEXISTENT', '$-1'],
  ['OBJKEYS none $.o', 'NONEXISTENT', '$-1'],
  ['STRLEN none .s', '$-1', '$-1'],
  ['RESP none $', '$-1', '$-1'],
  ['OBJLEN k .x', '$-1', 'NONEXISTENT'],
  ['ARRINDEX k .a 2', ':-1', ':1'],
  ['ARRINDEX k .a 2.00', ':1', ':1'],
  ['ARRINDEX k .a [3.0]', ':-1', ':2'],
])(
  'JSON.%s returns %s in the Redis dialect of engine version 8.0, and otherwise %s',
  (line, ofRedis8, other) => {
    const host = new TestHost();
    const client = host.connect();
    const send = (version: EngineVersion, dialect: string): string => {
      host.engine = engineOf('redis', version);
      host.node.settings.set('module-reply-dialect', dialect);
      return client.send(...`JSON.${line}`.split(' '));
    };
    client.send('JSON.SET', 'k', '$', DOCUMENT);
    expect(send('8.0', 'redis')).toContain(ofRedis8);
    expect(send('8.0', 'valkey')).toContain(other);
    expect(send('7.3', 'redis')).toContain(other);
  },
);

test('JSON.ARRINDEX needs its key from engine version 8.0 on, in both dialects', () => {
  const host = new TestHost();
  const client = host.connect();
  expect(client.send('JSON.ARRINDEX', 'none', '.', '1')).toBe('$-1\r\n');
  host.engine = engineOf('redis', '8.0');
  for (const dialect of ['redis', 'valkey']) {
    host.node.settings.set('module-reply-dialect', dialect);
    expect(client.send('JSON.ARRINDEX', 'none', '.', '1')).toMatch(/^-NONEXISTENT/);
  }
});

test('a script can write the deepest document and receive it as nested arrays', () => {
  const client = new TestHost().connect();
  client.send('CLIENT', 'SETINFO', 'LIB-NAME', 'GlideJS');
  const script = `redis.call('JSON.SET', KEYS[1], '$', ARGV[1]) return redis.call('JSON.RESP', KEYS[1])`;
  const document = `${'{"a":'.repeat(128)}1${'}'.repeat(128)}`;
  expect(client.send('EVAL', script, '1', 'k', document)).toBe(client.send('JSON.RESP', 'k'));
});

test(`only the valkey dialect applies a filter to a scalar itself (seed ${SEED})`, () => {
  const random = new Prng(SEED);
  const host = new TestHost();
  const client = host.connect();
  const send = (line: string): string => brief(client.send(...line.split(' ')));
  for (let round = 0; round < 20; round++) {
    const numbers = Array.from({ length: random.below(8) }, () => random.below(10));
    const bound = random.below(10);
    const path = `$${['[*]', '.*', '[0:9]', '..*'][random.below(4)]}[?(@>${bound})]`;
    const above = JSON.stringify(numbers.filter((number) => number > bound));
    send(`JSON.SET k $ ${JSON.stringify(numbers)}`);
    host.node.settings.set('module-reply-dialect', 'redis');
    expect(send(`JSON.GET k ${path}`)).toBe('[]');
    host.node.settings.set('module-reply-dialect', 'valkey');
    expect(send(`JSON.GET k ${path}`)).toBe(above);
    expect(send(`JSON.GET k $..[?(@>${bound})]`)).toBe(above);
    send(`JSON.DEL k ${path}`);
    expect(send('JSON.GET k')).toBe(JSON.stringify(numbers.filter((number) => number <= bound)));
  }
});

test.each(['length()', 'sum( )', 'index(1)', 'max($.a)', 'n + 1', 'n / $.n', 'n * 2'])(
  '%s in a path is an error unless it is quoted',
  (name) => {
    const { engine } = start(JSON.stringify({ [name]: 1, 'price(usd)': 2 }));
    for (const prefix of ['', '.', '$.', '$..', '$.a[*].']) {
      for (const command of ['JSON.GET', 'JSON.DEL', 'JSON.TYPE'])
        expect(engine.call(command, 'k', prefix + name)).toMatch(/^-SYNTAXERR/);
    }
    expect(brief(engine.call('JSON.GET', 'k', `$['${name}']`))).toBe('[1]');
    expect(brief(engine.call('JSON.GET', 'k', '$.price(usd)'))).toBe('[2]');
  },
);
