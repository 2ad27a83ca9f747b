/** Generates random FUNCTION and FCALL commands, including Lua library sources, for the conformance tests. */
import { latin1, fromLatin1 } from '#base/bytes.ts';
import { sealed } from '#storage/rdb/testing/forms.ts';
import type { Draw, Line } from '../draw.ts';

const FLAGS = ['no-writes', 'allow-oom', 'allow-stale', 'no-cluster', 'ALLOW-CROSS-SLOT-KEYS'];

/** Function bodies, valid and invalid, with and without key access. */
const BODIES = [
  'return 1',
  'return {keys, args}',
  'return #keys + #args',
  "return redis.call('SET', keys[1], args[1])",
  "return redis.call('GET', keys[1])",
  "return redis.call('INCR', keys[1])",
  "return redis.pcall('LPUSH', keys[1], unpack(args))",
  "return redis.call('LRANGE', keys[1], 0, -1)",
  "redis.setresp(3) return redis.call('HGETALL', keys[1])",
  "redis.call('HSET', keys[1], 'f', args[1]) return redis.status_reply('fine')",
  "return redis.error_reply('MY error')",
  "error('no')",
  'x = 1',
];

function functionName(d: Draw): string {
  return `f${d.random.below(8)}`;
}

function libraryName(d: Draw): string {
  return d.random.chance(0.9) ? `lib${d.random.below(4)}` : d.of(['LIB1', 'lib-1', '', 'é']);
}

function firstLine(d: Draw): string {
  const name = libraryName(d);
  const chance = d.random.below(30);
  if (chance > 8) return `#!lua name=${name}`;
  const odd = ['#!LUA  NAME=x', `#!"lua" "name=${name}" `, '#!lua', `#!js name=${name}`, '#!'];
  return d.of([
    ...odd,
    `#! lua name=${name}`,
    `#!lua name=${name} name=x`,
    '#!lua x=y',
    'return 1',
  ]);
}

/** Returns Lua code that registers a function, occasionally with invalid arguments. */
function registration(d: Draw): string {
  const name = functionName(d);
  if (d.random.chance(0.5))
    return `redis.register_function('${name}', function(keys, args) ${d.of(BODIES)} end)`;
  const flags = d.some(FLAGS, 0.2).map((flag) => `'${flag}'`);
  const parts = [`function_name='${name}'`, `callback=function(keys, args) ${d.of(BODIES)} end`];
  if (d.random.chance(0.5)) parts.push(`flags={${flags.join(',')}}`);
  if (d.random.chance(0.3)) parts.push(`description='${'about '.repeat(d.random.below(9))}'`);
  if (d.random.chance(0.03)) parts.push(d.of(['more=1', "flags={'all'}", 'description={}']));
  if (d.random.chance(0.03)) parts.shift();
  return `redis.register_function{${parts.join(', ')}}`;
}

function library(d: Draw): string {
  const lines = [firstLine(d), ...d.times(3, () => [registration(d)])];
  if (d.random.chance(0.03))
    lines.push(d.of(['if', "redis.call('PING')", 'x = 1', 'local x = nil + 1']));
  return lines.join('\n');
}

/** Returns a payload in the FUNCTION DUMP format of Redis 7.0, occasionally truncated. */
function payload(d: Draw): string {
  const sources = d.random.chance(0.1) ? [] : d.times(2, () => [library(d)]);
  const parts = sources.map((source) => {
    const bytes = source.replaceAll('é', 'e');
    return `\xf5${String.fromCharCode(0x40 | (bytes.length >> 8), bytes.length & 0xff)}${bytes}`;
  });
  const bytes = sealed(fromLatin1(`${parts.join('')}\x0a\0`));
  // Dropping the last byte instead would leave a valid checksum in one case of 256.
  if (d.random.chance(0.05)) bytes[bytes.length - 1] ^= 1;
  return latin1(bytes);
}

const SUBCOMMANDS: Readonly<Record<string, (d: Draw) => string[]>> = {
  LOAD: (d) => [...d.some(['REPLACE'], 0.5), library(d)],
  DELETE: (d) => [libraryName(d)],
  FLUSH: (d) => d.some(['SYNC', 'ASYNC', 'NOW'], 0.2),
  LIST: (d) => [
    ...(d.random.chance(0.4) ? ['LIBRARYNAME', d.of(['lib*', 'LIB?', 'lib1', '*', ''])] : []),
    ...d.some(['WITHCODE', 'LIBRARYNAME', 'CODE'], 0.2),
  ],
  STATS: () => [],
  KILL: () => [],
  RESTORE: (d) => [payload(d), ...d.some(['FLUSH', 'APPEND', 'REPLACE', 'KEEP'], 0.2)],
  HELP: () => [],
};
const RARE = ['FLUSH', 'HELP', 'KILL'];

function subcommand(d: Draw): string[] {
  const names = Object.keys(SUBCOMMANDS);
  let name = d.of(names);
  while (RARE.includes(name) && !d.random.chance(0.2)) name = d.of(names);
  return [d.random.chance(0.9) ? name : name.toLowerCase(), ...SUBCOMMANDS[name](d)];
}

function call(d: Draw): string[] {
  const name = functionName(d);
  const values = d.random.chance(0.7) ? d.times(3, () => [d.value()]) : [];
  return [d.random.chance(0.9) ? name : name.toUpperCase(), ...d.numberedKeys(2), ...values];
}

/** Generates a FUNCTION, FCALL or FCALL_RO command. */
export function drawFunctionLine(d: Draw): Line {
  if (d.random.chance(0.4)) return ['FUNCTION', ...subcommand(d)];
  return [d.random.chance(0.7) ? 'FCALL' : 'FCALL_RO', ...call(d)];
}
