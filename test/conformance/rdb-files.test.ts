/**
 * Round-trips RDB files: Holdfast loads a real server's file and exports it, and the server loads the export. Keys,
 * expiry times and functions must be unchanged.
 */
import { createReadStream } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type RdbContent, type RdbVersion, readRdb } from '#backup/convert/rdb/rdb.ts';
import { exportRdb } from '#backup/convert/testing/rdb-file.ts';
import { Prng } from '#base/prng.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { ORACLES, type OracleName } from './oracles.ts';
import { RedisConnection, startReplicated } from './redis-server.ts';

const LIBRARY = `#!lua name=mylib
redis.register_function('double', function(keys, args) return args[1] * 2 end)`;
const SIZES = [1, 3, 127, 128, 129, 511, 512, 513, 4000];
const LENGTHS = [0, 1, 20, 21, 63, 64, 65, 300, 16_383, 16_384, 16_385, 70_000];

/** Generates commands that create keys of every type, with sizes around the thresholds at which encodings change. */
function* commands(random: Prng): Generator<string[]> {
  const text = (length: number): string => {
    const letters = random.chance(0.5) ? 'ab' : 'abcdefghijklmnop\x00\xff\r\n0123';
    const draw = () => letters[random.below(letters.length)];
    const start = Array.from({ length: Math.min(length, 100) }, draw).join('');
    return start.repeat(Math.ceil(length / 100)).slice(0, length);
  };
  for (const length of LENGTHS) {
    const long = text(length);
    yield ['SET', `string ${length}`, long];
    yield ['SET', `key ${long}`, String(length)];
    yield ['RPUSH', 'list of all', long];
    yield ['HSET', 'hash of all', `${length}`, long];
    yield ['HSET', `hash ${length}`, long, '1'];
    yield ['SADD', `set ${length}`, long, '1'];
    yield ['ZADD', `zset ${length}`, '0.1', long];
    yield ['RPUSH', `list ${length}`, long, '-5'];
    yield ['XADD', 'stream of all', '*', 'field', long];
  }
  for (const bits of [7, 8, 12, 13, 15, 16, 23, 24, 31, 32, 52, 53, 62, 63]) {
    for (const value of [2n ** BigInt(bits) - 1n, -(2n ** BigInt(bits)), 2n ** BigInt(bits)]) {
      yield ['SET', `integer ${value}`, String(value)];
      yield ['RPUSH', 'integers', String(value)];
      yield ['SADD', `integers ${bits}`, String(value)];
      yield ['HSET', 'hash of integers', String(value), String(-value)];
      yield ['ZADD', 'scores', String(value), String(value)];
    }
  }
  yield ['ZADD', 'scores', 'inf', 'a', '-inf', 'b', '0', 'c', '-0', 'd', '1e-300', 'e', '0.1', 'f'];
  for (const size of SIZES) {
    const names = Array.from({ length: size }, (_, i) => `${random.chance(0.5) ? 'm' : ''}${i}`);
    yield ['SADD', `set of ${size}`, ...names];
    yield ['SADD', `integers of ${size}`, ...names.map((_, i) => String(i * 7))];
    yield ['RPUSH', `list of ${size}`, ...names];
    yield ['HSET', `hash of ${size}`, ...names.flatMap((name) => [name, text(random.below(20))])];
    yield ['ZADD', `zset of ${size}`, ...names.flatMap((name, i) => [String(i / 3), name])];
  }
  for (let i = 1; i <= 250; i++) {
    const same = ['a', String(i), 'b', text(random.below(30))];
    yield ['XADD', 'stream', `${i}-${i % 3}`, ...(random.chance(0.8) ? same : ['c', 'x'])];
  }
  yield ['XDEL', 'stream', '17-2', '200-2', '250-1'];
  yield ['XGROUP', 'CREATE', 'stream', 'group', '0'];
  yield ['XGROUP', 'CREATE', 'stream', 'idle', '$'];
  yield ['XREADGROUP', 'GROUP', 'group', 'one', 'COUNT', '40', 'STREAMS', 'stream', '>'];
  yield ['XREADGROUP', 'GROUP', 'group', 'two', 'COUNT', '3', 'STREAMS', 'stream', '>'];
  yield ['XACK', 'stream', 'group', '3-0', '4-1'];
  yield ['XGROUP', 'CREATE', 'empty stream', 'group', '0', 'MKSTREAM'];
  yield ['PEXPIREAT', 'stream', '4000000000123'];
  yield ['PEXPIREAT', 'string 20', '4000000000124'];
  yield ['PEXPIREAT', 'hash of 4000', '4000000000125'];
}

async function fill(connection: RedisConnection, random: Prng): Promise<void> {
  const ok = async (...words: string[]): Promise<void> => {
    expect((await connection.call(...words)).slice(0, 4)).not.toBe('-ERR');
  };
  for (const command of commands(random)) await ok(...command);
  await ok('FUNCTION', 'LOAD', LIBRARY);
  for (const database of ['3', '15']) {
    await ok('SELECT', database);
    await ok('SET', 'same name', `in ${database}`);
    await ok('RPUSH', 'list of 3', 'another');
    await ok('PEXPIREAT', 'same name', '4000000000000');
  }
  await ok('SELECT', '0');
}

/**
 * Returns the type, expiry, encoding and digest of each key in each database, plus the stream details and the
 * functions.
 */
async function describe(connection: RedisConnection): Promise<Map<string, string>> {
  const all = new Map<string, string>();
  for (const database of ['0', '3', '15']) {
    await connection.call('SELECT', database);
    const keys = await keysOf(connection);
    const replies = await connection.pipeline(
      keys.flatMap((key) => [
        ['TYPE', key],
        ['PEXPIRETIME', key],
        ['OBJECT', 'ENCODING', key],
        ['DEBUG', 'DIGEST-VALUE', key],
      ]),
    );
    keys.forEach((key, i) => {
      all.set(`${database} ${key}`, replies.slice(i * 4, i * 4 + 4).join(''));
    });
  }
  await connection.call('SELECT', '0');
  // The consumers' seen and active times are not preserved.
  const stream = await connection.call('XINFO', 'STREAM', 'stream', 'FULL', 'COUNT', '0');
  all.set('stream', stream.replaceAll(/((?:seen|active)-time\r\n):-?\d+/g, '$1'));
  all.set('functions', await connection.call('FUNCTION', 'LIST', 'WITHCODE'));
  return all;
}

async function keysOf(connection: RedisConnection): Promise<string[]> {
  const keys: string[] = [];
  let cursor = '0';
  do {
    const reply = await connection.call('SCAN', cursor, 'COUNT', '1000');
    const [, next, list] = /^\*2\r\n\$\d+\r\n(\d+)\r\n\*\d+\r\n([^]*)$/.exec(reply) ?? [
      '',
      '0',
      '',
    ];
    for (let at = 0; at < list.length;) {
      const start = list.indexOf('\r\n', at) + 2;
      const end = start + Number(list.slice(at + 1, start - 2));
      keys.push(list.slice(start, end));
      at = end + 2;
    }
    cursor = next;
  } while (cursor !== '0');
  return keys.sort();
}

async function fileNameOf(connection: RedisConnection): Promise<string> {
  const [, directory = ''] =
    /\r\n(\/.*)\r\n$/.exec(await connection.call('CONFIG', 'GET', 'dir')) ?? [];
  return join(directory, 'dump.rdb');
}

/** Loads a server's RDB file into a replica keyspace. */
async function load(file: string): Promise<{ driver: Driver; content: RdbContent }> {
  const driver = new Driver('replica');
  const { keyspace } = driver;
  const content = await readRdb(createReadStream(file), {
    databases: 16,
    nowMs: keyspace.nowMs,
    open(libraries) {
      keyspace.libraries.load(libraries);
      return keyspace.load();
    },
  });
  return { driver, content };
}

/**
 * Checks that the keys of database 0 have the same encodings as on the server. Valkey 8 chooses them as Redis 7.2 does.
 */
function expectEncodings(driver: Driver, described: ReadonlyMap<string, string>): void {
  for (const [name, reply] of described) {
    if (!name.startsWith('0 ')) continue;
    const encoding = `\r\n${driver.encodingOf(name.slice(2))}\r\n`;
    expect({ name, reply }).toEqual({ name, reply: expect.stringContaining(encoding) });
  }
}

async function roundTrip(oracle: OracleName, version: RdbVersion): Promise<void> {
  const server = await startReplicated(oracle, null);
  try {
    const connection = await RedisConnection.open(server.port);
    await fill(connection, new Prng(1));
    const before = await describe(connection);
    expect(await connection.call('SAVE')).toBe('+OK\r\n');
    const name = await fileNameOf(connection);
    const { driver, content } = await load(name);
    // Besides the keys, `before` has one entry for the stream details and one for the functions.
    expect([content.records, driver.keyspace.size]).toEqual([before.size - 2, before.size - 2]);
    if (oracle === 'valkey-server') expectEncodings(driver, before);
    expect(content.databases.map(({ number }) => number)).toEqual([0, 3, 15]);
    await writeFile(name, await exportRdb(driver.keyspace, version));
    expect(await connection.call('FLUSHALL')).toBe('+OK\r\n');
    expect(await connection.call('FUNCTION', 'FLUSH')).toBe('+OK\r\n');
    expect(await connection.call('DEBUG', 'RELOAD', 'NOSAVE')).toBe('+OK\r\n');
    expect(await describe(connection)).toEqual(before);
    connection.close();
  } finally {
    await server.stop();
  }
}

for (const oracle of ORACLES) {
  const version = oracle === 'redis-server' ? 10 : 11;
  test(
    `the data of ${oracle} survives an RDB import into Holdfast and an export back`,
    { timeout: 120_000 },
    () => roundTrip(oracle, version),
  );
}
