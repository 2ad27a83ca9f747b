/**
 * Compares multiple databases (SELECT, MOVE, SWAPDB and related commands) in standalone mode with a non-cluster
 * redis-server.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { Draw, type Line } from './draw.ts';
import { drawLine, FAMILIES } from './generate.ts';
import { RedisConnection, type RedisServer, startReplicated } from './redis-server.ts';
import { compareReplies } from './replies.ts';
import { SideBySide } from './side-by-side.ts';
import { openStandalonePair } from './standalone-pair.ts';

let server: RedisServer;

beforeAll(async () => {
  server = await startReplicated('redis-server', null);
});

afterAll(async () => {
  await server?.stop();
});

const wordsOf = (text: string): string[] => text.trim().split(' ');
const linesOf = (text: string): string[][] => text.trim().split(/[|\n]/).map(wordsOf);

const EDGES =
  linesOf(`SELECT 16 | SELECT -1 | SELECT abc | SELECT 99999999999 | SELECT 1 2 | SELECT 15 | DBSIZE | SELECT 0
  SET k v PX 100000000 | MOVE k 0 | MOVE k 16 | MOVE k -1 | MOVE k x | MOVE k 99999999999 | MOVE none 0 | MOVE none 3
  MOVE k 3 | MOVE k 3 | SET k w | MOVE k 3 | GET k | SWAPDB 0 0 | SWAPDB 0 16 | SWAPDB -1 0 | SWAPDB x 0 | SWAPDB 0 x
  SWAPDB x x | SWAPDB 99999999999 0 | SWAPDB 0 99999999999 | SWAPDB 16 x | SWAPDB 0 | COPY k b DB 3 | COPY k b DB 3
  COPY k b DB 3 REPLACE | COPY k k | COPY k k DB 0 | COPY k k DB 16 | COPY k k DB x | COPY k b DB | COPY none none DB 0
  COPY none x DB 99 | COPY k b DB 3 DB 4 | INFO keyspace | SWAPDB 0 3 | INFO keyspace | MGET k b | SELECT 3 | MGET k b
  SWAPDB 3 4 | KEYS * | SCAN 0 | RANDOMKEY | DBSIZE | SELECT 4 | KEYS * | FLUSHDB x | FLUSHDB | DBSIZE | INFO keyspace
  SELECT 0 | DBSIZE | FLUSHDB | INFO keyspace | SELECT 3 | DBSIZE | FLUSHALL | DBSIZE | SET k 0 | SELECT 0 | GET k
  MULTI | SELECT 5 | SET k 5 | SELECT 6 | SET k 6 | SWAPDB 5 6 | GET k | SELECT 99 | EXEC | GET k | SELECT 5 | GET k
  SELECT 7 | RESET | INFO keyspace | GET k | SELECT 2 | AUTH x y | SET here 1 | GET here | INFO keyspace
  XADD s 1-1 a b | XREAD STREAMS s 0 | XREADGROUP GROUP g c STREAMS s > | XINFO CONSUMERS s g | XGROUP DESTROY none g
  XPENDING s g | XGROUP CREATECONSUMER s g c | LMPOP 2 x l LEFT | RPUSH l 1 2 3 | LMPOP 2 x l LEFT | BLPOP x l 0 | BLMPOP 0 2 x l LEFT
  ZADD z 1 a 2 b 3 c 4 d | ZMPOP 2 x z MIN | BZPOPMIN x z 0 | BZMPOP 0 2 x z MAX | OBJECT ENCODING z | TYPE z
  SET w:1 2 | SET w:2 1 | RPUSH m 1 2 | SORT m BY w:* GET w:* GET # | SORT m BY w:* STORE to | LRANGE to 0 -1`);

const EVAL = [
  [
    "redis.call('SELECT', 9) redis.call('SET', KEYS[1], 'nine') return redis.call('DBSIZE')",
    '1',
    'k',
  ],
  ["return {redis.call('GET', KEYS[1]), redis.call('DBSIZE')}", '1', 'k'],
  ["return redis.call('SELECT', 99)", '0'],
].map((words) => ['EVAL', ...words]);

/** Removes `avg_ttl` from an INFO reply, because each server estimates it differently. */
const withoutTimes = (reply: string): string => reply.replaceAll(/avg_ttl=\d+|\$\d+\r\n# Key/g, '');

test('edge cases of the database commands get the same replies as on Redis', async () => {
  const { redis, run } = await openStandalonePair(server, 2);
  for (const line of [...EDGES, ...EVAL, ['SELECT', '9'], ...EVAL, ['RESET']]) {
    const ours = withoutTimes(run(line));
    expect([line, ours]).toEqual([line, withoutTimes(await redis.call(...line))]);
  }
  redis.close();
});

/** Generates a database command. It uses only four databases, so that the commands interact. */
function drawSwitch(draw: Draw): string[] {
  const number = (): string => draw.of(['0', '1', '2', '3']);
  const random = draw.random.below(20);
  if (random < 9) return ['SELECT', number()];
  if (random < 12) return ['SWAPDB', number(), number()];
  if (random < 15) return ['MOVE', draw.key(), number()];
  if (random < 18) {
    return ['COPY', draw.key(), draw.key(), 'DB', number(), ...draw.some(['REPLACE'])];
  }
  return [draw.of(['DBSIZE', 'FLUSHDB'])];
}

for (const [at, family] of Object.keys(FAMILIES).entries()) {
  test(`${family} on several databases`, async () => {
    const { host, redis, run } = await openStandalonePair(server, at % 2 === 0 ? 3 : 2);
    const context = { oracle: 'redis-server', seed: 9000 + at } as const;
    const random = new Prng(context.seed);
    for (let sent = 0; sent < 1000; sent += 100) {
      host.nowMs = Date.now();
      const draw = new Draw(random, host.nowMs);
      const lines: Line[] = Array.from({ length: 100 }, () =>
        random.chance(0.15) ? drawSwitch(draw) : drawLine(draw, FAMILIES[family]),
      );
      // Redis returns elements in any order if their BY keys are missing.
      const comparable = lines.filter((line) => !line.includes('w_*'));
      await compareReplies(context, redis, comparable, run);
    }
    redis.close();
  });
}

const SCENARIOS: Readonly<Record<string, string>> = {
  'a client blocks on a key in its selected database': `0 SELECT 1 | 0 BLPOP a b 0 | 1 BLPOP a 0 | 3 SELECT 1 | 3 RPUSH a 1
    3 SELECT 0 | 3 RPUSH a 2 | 0 BLMOVE a b LEFT LEFT 0 | 3 RPUSH a 3 | 3 MOVE a 1 | 3 SELECT 1 | 3 KEYS *`,
  'SWAPDB serves the clients that are blocked in the swapped databases': `0 BLPOP a 0 | 1 SELECT 2 | 1 BLPOP a 0 | 2 BLPOP a b 0 | 3 SELECT 5
    3 RPUSH a 1 2 3 | 3 SWAPDB 5 0 | 3 LRANGE a 0 -1 | 3 SELECT 0 | 3 LRANGE a 0 -1 | 3 SWAPDB 2 0 | 3 DBSIZE
    0 BLPOP a 0 | 3 RPUSH a 4 | 1 BLPOP b 0 | 3 SWAPDB 0 2 | 3 RPUSH b 5 | 3 SELECT 2 | 3 RPUSH b 6`,
  'blocked stream readers are handled as in Redis when a stream moves': `3 XADD s 1-1 a b | 3 XGROUP CREATE s g 0 | 0 XREADGROUP GROUP g c BLOCK 0 STREAMS s >
    0 XREADGROUP GROUP g c BLOCK 0 STREAMS s > | 1 XREAD BLOCK 0 STREAMS s $ | 3 XADD s 2-1 a b | 3 MOVE s 4`,
  'WATCH applies to a key in the selected database': `0 WATCH k | 3 SELECT 1 | 3 SET k 1 | 0 MULTI | 0 GET k | 0 EXEC | 0 SELECT 1 | 0 WATCH k
    0 SELECT 0 | 3 SET k 2 | 0 MULTI | 0 PING | 0 EXEC | 0 WATCH k | 3 MOVE k 0 | 0 MULTI | 0 PING | 0 EXEC`,
  'SWAPDB changes watched keys that are in either database': `0 WATCH k | 1 WATCH x | 3 SELECT 1 | 3 SET k 1 | 3 SWAPDB 0 1 | 0 MULTI | 0 GET k | 0 EXEC
    1 MULTI | 1 GET k | 1 EXEC | 1 WATCH x | 3 SWAPDB 1 0 | 3 SELECT 0 | 3 SET x 1 | 1 MULTI | 1 PING | 1 EXEC
    1 WATCH k | 2 SELECT 1 | 2 WATCH none | 3 SWAPDB 3 4 | 1 MULTI | 1 PING | 1 EXEC | 3 SWAPDB 1 0 | 3 SET none 1
    2 MULTI | 2 PING | 2 EXEC`,
  'FLUSHDB and FLUSHALL change watched keys that exist': `3 SELECT 1 | 3 SET k 1 | 0 WATCH k | 3 FLUSHDB | 0 MULTI | 0 PING | 0 EXEC | 3 SET k 1
    0 SELECT 1 | 0 WATCH k | 1 WATCH k | 3 SWAPDB 7 8 | 3 FLUSHDB | 0 MULTI | 0 PING | 0 EXEC | 3 SET k 1 | 0 WATCH k | 3 FLUSHALL
    0 MULTI | 0 PING | 0 EXEC | 1 MULTI | 1 PING | 1 EXEC`,
  'events name the database': `0 CONFIG SET notify-keyspace-events KEAnm | 1 PSUBSCRIBE __key* | 0 SELECT 3 | 0 SET k v | 0 GET none
    0 MOVE k 4 | 0 SELECT 4 | 0 COPY k l DB 5 | 0 SWAPDB 5 6 | 0 SELECT 6 | 0 RENAME l m | 0 SELECT 5 | 0 RPUSH q 1 | 0 LPOP q
    0 SWAPDB 0 6 | 0 SELECT 0 | 0 DEL m | 0 CONFIG SET notify-keyspace-events ''`,
  'client tracking ignores the database of a key': `0 CLIENT REPLY SKIP | 0 HELLO 3 | 0 CLIENT TRACKING ON | 0 SELECT 1 | 0 GET k | 3 SET k 1 | 3 SELECT 1 | 0 GET k
    3 SET k 2 | 0 CLIENT TRACKING OFF | 0 CLIENT TRACKING ON BCAST PREFIX k | 3 SET k 3 | 3 SET l 4`,
};

test.each(Object.entries(SCENARIOS))('%s', async (_, lines) => {
  const pair = await SideBySide.open(server.port, 4);
  pair.host.clusterMode = false;
  await pair.runAll(lines);
});

test('CLIENT INFO and MONITOR show the selected database', async () => {
  const { host, redis, run } = await openStandalonePair(server, 2);
  const monitor = host.connect();
  const theirs = await RedisConnection.open(server.port);
  const shown: string[] = [];
  theirs.onPush = (line) => shown.push(line);
  monitor.send('MONITOR');
  await theirs.call('MONITOR');
  const lines = linesOf(
    'SELECT 3 | GET k | MULTI | SELECT 4 | GET k | EXEC | GET k | RESET | GET k',
  );
  const databases = (text: string): string[] => text.match(/ \[\d+ | db=\d+ /g) ?? [];
  for (const line of [...lines, ['SELECT', '5'], ['CLIENT', 'INFO']]) {
    expect(databases(run(line))).toEqual(databases(await redis.call(...line)));
  }
  await expect.poll(() => shown.at(-1)).toContain('"CLIENT" "INFO"');
  const ours = monitor.connection.take();
  expect(databases(ours)).toEqual(databases(shown.join('')));
  expect(databases(ours)).toContain(' [4 ');
  redis.close();
  theirs.close();
});
