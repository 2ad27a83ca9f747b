/**
 * Sends the same generated commands to real servers and to an in-process Holdfast engine, and compares each reply. Only
 * the differences in `compare.ts`, `differences.ts` and `geo-ties.ts` are allowed.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { scaled, seedOr } from '#base/testing/seeds.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Draw, KEYS, type Line } from './draw.ts';
import { drawLine, FAMILIES } from './generate.ts';
import { ORACLES, type OracleName } from './oracles.ts';
import { RedisConnection, type RedisServer, request, startRedis } from './redis-server.ts';
import { compareReplies } from './replies.ts';
import { bulkContent, parseReply } from './reply-parser.ts';

const servers = new Map<OracleName, RedisServer>();

beforeAll(async () => {
  for (const oracle of ORACLES) servers.set(oracle, await startRedis(oracle));
});

afterAll(async () => {
  for (const server of servers.values()) await server.stop();
});

/** Connects to a reference server and deletes all its keys. */
async function connect(oracle: OracleName): Promise<RedisConnection> {
  const server = servers.get(oracle);
  if (server === undefined) throw new Error(`${oracle} has not started`);
  const connection = await RedisConnection.open(server.port);
  await connection.call('FLUSHALL');
  return connection;
}

interface Sequence {
  readonly oracle: OracleName;
  readonly seed: number;
  readonly protocol: 2 | 3;
  /** The family that most of the commands come from. */
  readonly family: string;
  readonly lineCount: number;
}

/** The Holdfast engine, its replica and the reference server on which a sequence runs. */
interface Sides {
  readonly engine: Engine;
  readonly replica: Keyspace;
  readonly redis: RedisConnection;
}

/** Runs the lines on both sides and compares reply by reply. */
async function compareLines(
  { engine, replica, redis }: Sides,
  sequence: Sequence,
  lines: readonly Line[],
): Promise<void> {
  await compareReplies(sequence, redis, lines, (line) => {
    const reply = engine.feed(fromLatin1(request(line)));
    const effects = engine.keyspace.effects.copy();
    engine.keyspace.effects.clear();
    replica.apply(effects, 0, effects.length);
    return reply;
  });
}

async function compareSequence(sequence: Sequence): Promise<void> {
  const { oracle, seed, protocol, family, lineCount } = sequence;
  const redis = await connect(oracle);
  const engine = new Engine();
  const replica = new Keyspace({ hashSeed: [seed, 99] });
  replica.role = 'replica';
  replica.recording = false;
  if (protocol === 3) await redis.call('HELLO', '3');
  engine.reply.protocol = protocol;
  const random = new Prng(seed);
  const sides = { engine, replica, redis };
  for (let sent = 0; sent < lineCount; sent += 100) {
    engine.keyspace.nowMs = Date.now();
    const draw = new Draw(random, engine.keyspace.nowMs);
    const lines = Array.from({ length: 100 }, () => drawLine(draw, FAMILIES[family]));
    await compareLines(sides, sequence, lines);
    expect(replica.digest()).toBe(engine.keyspace.digest());
  }
  const dumps = KEYS.flatMap((key) => Object.values(FAMILIES).flatMap(({ dump }) => dump(key)));
  await compareLines(sides, sequence, dumps);
  redis.close();
}

/** The number of rounds. Each round uses other seeds, so more rounds cover more commands. */
const ROUNDS = scaled(3);
const FIRST_SEED = seedOr(0);

for (const oracle of ORACLES) {
  for (const [at, family] of Object.keys(FAMILIES).entries()) {
    test(`${family} commands get the same replies as on ${oracle} in RESP2 and RESP3, and replicate exactly`, {
      timeout: ROUNDS * 20_000,
    }, async () => {
      for (let round = 1; round <= ROUNDS; round++) {
        for (const protocol of [2, 3] as const) {
          const seed = FIRST_SEED + at * 1000 + round * 10 + protocol;
          await compareSequence({ oracle, seed, protocol, family, lineCount: 2000 });
        }
      }
    });
  }
}

test.each(ORACLES)('an empty filter does not count as an omitted one, as on %s', async (oracle) => {
  const redis = await connect(oracle);
  const engine = new Engine();
  const data = [
    'HSET h f v',
    'SADD s m',
    'ZADD z 1 m',
    'XADD x 1 f v',
    'XGROUP CREATE x g 0',
    'XREADGROUP GROUP g c STREAMS x >',
  ];
  const filters = [
    'SCAN 0 COUNT 1000 TYPE',
    'SCAN 0 COUNT 1000 MATCH',
    'KEYS',
    'HSCAN h 0 MATCH',
    'SSCAN s 0 MATCH',
    'ZSCAN z 0 MATCH',
    'XPENDING x g - + 10',
  ];
  const lines = [
    ...data.map((text) => text.split(' ')),
    ...filters.map((text) => [...text.split(' '), '']),
  ];
  await compareReplies({ oracle, seed: 0 }, redis, lines, (line) =>
    engine.feed(fromLatin1(request(line))),
  );
  redis.close();
});

/** Runs a full scan and returns its sorted elements. `step` returns the reply for a cursor. */
async function scanAll(step: (cursor: string) => Promise<string> | string): Promise<string[]> {
  const found: string[] = [];
  let cursor = '0';
  do {
    const [next, items] = parseReply(await step(cursor));
    if (typeof next !== 'string' || !Array.isArray(items)) throw new Error('not a scan reply');
    [, cursor] = next.split('\r\n');
    found.push(...items.map(String));
  } while (cursor !== '0');
  return found.sort();
}

test('full scans with SCAN, HSCAN, SSCAN and ZSCAN return the same keys, fields, members and scores', async () => {
  const redis = await connect('redis-server');
  const engine = new Engine();
  const lines: string[][] = [];
  for (let i = 0; i < 1500; i++) {
    lines.push(i % 3 === 0 ? ['HSET', `key:${i}`, 'f', 'v'] : ['SET', `key:${i}`, 'v']);
    lines.push(['HSET', 'large', `field:${i}`, String(i)], ['SADD', 'many', `member:${i}`]);
    lines.push(['ZADD', 'scored', String(i / 8), `member:${i}`]);
  }
  for (const line of lines) engine.call(...line);
  await redis.pipeline(lines);
  const optionLists = [
    [],
    ['COUNT', '7'],
    ['COUNT', '100000'],
    ['MATCH', '*[1-4]?'],
    ['MATCH', 'key:1*', 'COUNT', '33', 'TYPE', 'hash'],
    ['TYPE', 'STRING'],
    ['TYPE', 'nosuch'],
  ];
  for (const options of optionLists) {
    const ours = await scanAll((cursor) => engine.call('SCAN', cursor, ...options));
    const theirs = await scanAll((cursor) => redis.call('SCAN', cursor, ...options));
    expect(ours).toEqual(theirs);
    if (options.includes('TYPE')) continue;
    const ourFields = await scanAll((cursor) => engine.call('HSCAN', 'large', cursor, ...options));
    const theirFields = await scanAll((cursor) => redis.call('HSCAN', 'large', cursor, ...options));
    expect(ourFields).toEqual(theirFields);
    const ourMembers = await scanAll((cursor) => engine.call('SSCAN', 'many', cursor, ...options));
    const theirMembers = await scanAll((cursor) => redis.call('SSCAN', 'many', cursor, ...options));
    expect(ourMembers).toEqual(theirMembers);
    const ourScores = await scanAll((cursor) => engine.call('ZSCAN', 'scored', cursor, ...options));
    const theirScores = await scanAll((cursor) =>
      redis.call('ZSCAN', 'scored', cursor, ...options),
    );
    expect(ourScores).toEqual(theirScores);
  }
  redis.close();
});

/** Returns a random number of widely varying magnitude, never NaN. */
function drawNumber(random: Prng): number {
  const digits = random.uint32() * (random.chance(0.5) ? 1 : 2 ** 20 + 1);
  const value = digits / 10 ** random.below(random.chance(0.8) ? 12 : 300);
  return random.chance(0.5) ? value : -value * 10 ** random.below(30);
}

test.runIf(ORACLES.includes('valkey-server'))(
  'scores are formatted as in Redis 7.2 and later',
  async () => {
    const redis = await connect('valkey-server');
    const engine = new Engine();
    const random = new Prng(72);
    for (const protocol of [2, 3] as const) {
      await redis.call('HELLO', String(protocol));
      engine.reply.protocol = protocol;
      const lines: string[][] = [];
      for (let i = 0; i < 3000; i++) {
        lines.push(['ZADD', 'z', String(drawNumber(random)), 'm'], ['ZSCORE', 'z', 'm']);
      }
      const theirs = await redis.pipeline(lines);
      let parted = 0;
      for (const [i, line] of lines.entries()) {
        const ours = engine.call(...line);
        if (ours === theirs[i]) continue;
        parted++;
        const [our, their] = [ours, theirs[i]].map((reply) => Number(reply.split(/\r\n|,/)[1]));
        expect([line, our]).toEqual([line, their]);
      }
      // Valkey's algorithm misses the shortest representation for a few numbers in a thousand.
      expect(parted).toBeLessThan(lines.length / 200);
    }
    redis.close();
  },
);

test('numeric SORT replies and stores the same results as Redis', async () => {
  const redis = await connect('redis-server');
  const engine = new Engine();
  const numbers = ['3', '-1', '2.5', '1e3', '10', '9', ' 4', '0x10', '-0', '0', '', '-inf'];
  const lines = [
    ['RPUSH', '{s}l', ...numbers],
    ['SADD', '{s}s', ...numbers],
    ['ZADD', '{s}z', ...numbers.flatMap((number, at) => [String(at), number])],
  ];
  for (const key of ['{s}l', '{s}s', '{s}z']) {
    for (const options of ['', 'DESC', 'LIMIT 2 4', 'LIMIT 5 -1 DESC', 'ALPHA', 'LIMIT 50 2']) {
      const words = options === '' ? [] : options.split(' ');
      lines.push(['SORT', key, ...words], ['SORT', key, ...words, 'STORE', '{s}d']);
      lines.push(['LRANGE', '{s}d', '0', '-1'], ['TYPE', '{s}d']);
    }
  }
  const theirs = await redis.pipeline(lines);
  expect(lines.map((line) => [line, engine.call(...line)])).toEqual(
    lines.map((line, i) => [line, theirs[i]]),
  );
  redis.close();
});

test('expiry times in the past delete or hide keys as in Redis', async () => {
  const redis = await connect('redis-server');
  const engine = new Engine();
  engine.keyspace.nowMs = Date.now();
  const lines: string[][] = [];
  for (const times of [
    ['EXAT', '1'],
    ['PXAT', '1'],
    ['EX', '-1'],
    ['PX', '0'],
  ]) {
    lines.push(['SET', 'k', 'v', ...times], ['GET', 'k'], ['EXISTS', 'k'], ['STRLEN', 'k']);
    lines.push(['SET', 'k', 'v'], ['GETEX', 'k', ...times], ['TTL', 'k'], ['DBSIZE']);
  }
  for (const [name, time] of [
    ['EXPIRE', '-1'],
    ['PEXPIRE', '0'],
    ['EXPIREAT', '5'],
    ['PEXPIREAT', '-5'],
  ]) {
    lines.push(['SET', 'k', 'v'], [name, 'k', time, 'GT'], [name, 'k', time], ['TTL', 'k']);
    lines.push(['HSET', 'h', 'f', 'v'], [name, 'h', time, 'LT'], ['HLEN', 'h'], ['DBSIZE']);
  }
  lines.push(['SET', 'k', 'v', 'PXAT', '1'], ['DBSIZE'], ['EXISTS', 'k'], ['DBSIZE']);
  lines.push(['SET', 'k', '5', 'PXAT', '1'], ['INCR', 'k'], ['TTL', 'k'], ['GETSET', 'k', '1']);
  lines.push(['SET', 'k', 'v', 'PXAT', '1'], ['HSET', 'k', 'f', 'v'], ['TYPE', 'k'], ['DEL', 'k']);
  lines.push(
    ['SET', 'k', 'v', 'PXAT', '1'],
    ['DEL', 'k'],
    ['SET', 'k', 'v', 'PXAT', '1'],
    ['RENAME', 'k', 'k'],
  );
  const ours = lines.map((line) => [line, engine.call(...line)]);
  const theirs = await redis.pipeline(lines);
  expect(ours).toEqual(lines.map((line, i) => [line, theirs[i]]));
  redis.close();
});

test('SPOP and SRANDMEMBER reply with the same type and number of members as Redis', async () => {
  for (const protocol of [2, 3] as const) {
    for (const oracle of ORACLES) {
      const redis = await connect(oracle);
      const engine = new Engine();
      if (protocol === 3) await redis.call('HELLO', '3');
      engine.reply.protocol = protocol;
      for (const size of [1, 3, 130, 700]) {
        const members = Array.from({ length: size }, (_, i) => `m${i}`);
        for (const count of ['', '0', '1', '2', '3', '50', '129', '650', '1000', '-7']) {
          for (const name of ['SRANDMEMBER', 'SPOP']) {
            const line = [name, 's', ...(count === '' ? [] : [count])];
            const lines = [['DEL', 's'], ['SADD', 's', ...members], line, ['SCARD', 's']];
            const ours = lines.map((words) => form(engine.call(...words)));
            const theirs = (await redis.pipeline(lines)).map(form);
            expect({ oracle, protocol, size, line, reply: ours }).toEqual({
              oracle,
              protocol,
              size,
              line,
              reply: theirs,
            });
          }
        }
      }
      redis.close();
    }
  }
});

/** Returns a reply's type and element count. */
function form(reply: string): string {
  const value = parseReply(reply);
  if (Array.isArray(value)) return `${reply.slice(0, 1)}${value.length}`;
  return bulkContent(value) === null ? value : '$';
}

test.each(ORACLES)(
  'a PFADD that fails after it has added elements leaves the same data as on %s',
  async (oracle) => {
    const redis = await connect(oracle);
    const engine = new Engine();
    // This sparse HyperLogLog ends after half of its registers, so PFADD fails at an element of the other half.
    const truncated = `HYLL\x01${'\0'.repeat(11)}\x5f\xff`;
    const elements = Array.from({ length: 16 }, (_, i) => `element:${i}`);
    const lines = elements.flatMap((first) => [
      ['SET', KEYS[0], truncated],
      ['PFADD', KEYS[0], first, ...elements],
      ['GET', KEYS[0]],
    ]);
    await compareReplies({ oracle, seed: 0 }, redis, lines, (line) =>
      engine.feed(fromLatin1(request(line))),
    );
    redis.close();
  },
);
