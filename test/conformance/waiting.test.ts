/**
 * Compares blocking commands on several connections with real servers. The output of every connection is compared after
 * each step, which also checks which blocked clients were served and in what order.
 */
import { afterAll, beforeAll, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { ORACLES, type OracleName } from './oracles.ts';
import { type RedisServer, startRedis } from './redis-server.ts';
import { SideBySide } from './side-by-side.ts';

const CONNECTIONS = 4;
const servers = new Map<OracleName, RedisServer>();

beforeAll(async () => {
  for (const oracle of ORACLES) servers.set(oracle, await startRedis(oracle));
});

afterAll(async () => {
  for (const server of servers.values()) await server.stop();
});

async function open(oracle: OracleName, protocol: 2 | 3): Promise<SideBySide> {
  const server = servers.get(oracle);
  if (server === undefined) throw new Error(`${oracle} has not started`);
  const pair = await SideBySide.open(server.port, CONNECTIONS);
  if (protocol === 2) return pair;
  for (let at = 0; at < CONNECTIONS; at++) {
    await pair.runAll(`${at} CLIENT REPLY SKIP | ${at} HELLO 3`);
  }
  return pair;
}

const SCENARIOS: Readonly<Record<string, string>> = {
  'the client that blocked first is served first': `0 BLPOP {t}a 0 | 1 BRPOP {t}a 0 | 2 BLPOP {t}a 0 | 3 RPUSH {t}a 1 2
    3 RPUSH {t}a 3 4 | 3 LRANGE {t}a 0 -1`,
  'keys are served in creation order': `0 BLPOP {t}a 0 | 1 BLPOP {t}b 0 | 3 MULTI | 3 RPUSH {t}b 1
    3 RPUSH {t}a 2 | 3 EXEC`,
  'a BLMOVE wakes the next blocked client': `0 BLMOVE {t}a {t}b LEFT RIGHT 0 | 1 BLMOVE {t}b {t}c LEFT LEFT 0 | 2 BLPOP {t}c 0
    3 RPUSH {t}a x | 3 EXISTS {t}a {t}b {t}c`,
  'two blocking moves form a cycle': `0 BRPOPLPUSH {t}a {t}b 0 | 1 BRPOPLPUSH {t}b {t}a 0 | 3 RPUSH {t}a x | 3 LRANGE {t}a 0 -1`,
  'BLMOVE within one list':
    '0 BLMOVE {t}a {t}a LEFT RIGHT 0 | 3 RPUSH {t}a x y | 3 LRANGE {t}a 0 -1',
  'a destination of another type': `3 SET {t}b v | 0 BLMOVE {t}a {t}b LEFT RIGHT 0 | 1 BLPOP {t}a 0 | 3 RPUSH {t}a x
    3 EXISTS {t}a`,
  'a key deleted in the same EXEC wakes no client': `0 BLPOP {t}a 0 | 3 MULTI | 3 RPUSH {t}a x | 3 DEL {t}a | 3 EXEC
    3 MULTI | 3 RPUSH {t}a x | 3 DEL {t}a | 3 SET {t}a v | 3 EXEC | 3 DEL {t}a | 3 RPUSH {t}a y`,
  'lists created by RENAME, SORT, COPY and LMOVE': `0 BLPOP {t}a 0 | 3 RPUSH {t}b 3 1 2 | 3 RENAME {t}b {t}a | 3 LRANGE {t}a 0 -1 | 3 DEL {t}a
    0 BLPOP {t}a 0 | 3 RPUSH {t}b 3 1 2 | 3 SORT {t}b STORE {t}a | 3 LRANGE {t}a 0 -1 | 3 DEL {t}a | 0 BLPOP {t}a 0
    3 COPY {t}b {t}a | 3 DEL {t}a | 0 BLPOP {t}a 0 | 3 LMOVE {t}b {t}a LEFT LEFT | 0 BLPOP {t}a 0 | 3 RPOPLPUSH {t}b {t}a`,
  'many elements': `0 BLMPOP 0 2 {t}a {t}b LEFT COUNT 2 | 1 BLMPOP 0 1 {t}b RIGHT | 3 RPUSH {t}b 1 2 3 4
    0 BLMPOP 0 2 {t}a {t}b RIGHT COUNT 10 | 0 BLMPOP 0 2 {t}a {t}b RIGHT COUNT 10 | 3 LPUSH {t}a 1 2 3`,
  'sorted sets': `0 BZPOPMIN {t}a {t}b 0 | 1 BZPOPMAX {t}b 0 | 2 BZMPOP 0 2 {t}b {t}a MAX COUNT 2 | 3 ZADD {t}b 1.5 x 2 y 3 z 4 zz
    0 BZMPOP 0 1 {t}b MIN | 0 BZPOPMAX {t}b 0 | 3 ZINCRBY {t}b 5 m | 0 BZPOPMIN {t}c 0 | 3 ZADD {t}d 1 m
    3 ZUNIONSTORE {t}c 1 {t}d | 0 BZPOPMIN {t}c 0 | 3 ZRANGESTORE {t}c {t}d 0 -1`,
  'a key of another type': `0 BLPOP {t}a 0 | 1 BZPOPMIN {t}a 0 | 3 SET {t}a v | 3 DEL {t}a | 3 ZADD {t}a 1 m | 3 RPUSH {t}a x
    1 SADD {t}a m | 1 BLPOP {t}b {t}a 0 | 1 BLPOP {t}a {t}b 0 | 1 BLMOVE {t}a {t}b LEFT LEFT 0 | 1 BZPOPMIN {t}a 0`,
  'commands in EXEC do not block': `0 MULTI | 0 BLPOP {t}a 0 | 0 BLMOVE {t}a {t}b LEFT LEFT 0 | 0 BRPOPLPUSH {t}a {t}b 0
    0 BLMPOP 0 1 {t}a LEFT | 0 BZPOPMIN {t}a 0 | 0 BZMPOP 0 1 {t}a MIN | 0 RPUSH {t}a 1 | 0 BLPOP {t}a 0 | 0 EXEC`,
  timeouts: `0 BLPOP {t}a -1 | 0 BLPOP {t}a x | 0 BLPOP {t}a -inf | 0 BLPOP {t}a 9e15
    1 BLPOP {t}a 0x10 | 0 BLMOVE {t}a {t}b LEFT UP x | 3 BLMOVE {t}a {t}b LEFT LEFT x`,
  'the order of argument validation': `0 BLMPOP x 0 {t}a LEFT | 0 BLMPOP x 1 {t}a UP | 0 BLMPOP x 1 {t}a LEFT
    0 BLMPOP x 1 {t}a LEFT COUNT 0 | 0 BLMPOP -1 1 {t}a LEFT COUNT 1 COUNT | 0 BZMPOP x 0 {t}a MIN | 0 BZMPOP x 1 {t}a UP
    0 BZMPOP -1 1 {t}a MIN | 0 BLPOP {t}a | 0 BLMPOP 0 5 {t}a LEFT | 0 SET {t}a v | 0 BLPOP {t}a x | 0 BLPOP {t}a -1`,
  'CLIENT UNBLOCK': `0 BLPOP {t}a 0 | 1 BLMOVE {t}a {t}b LEFT LEFT 0 | 2 BZMPOP 0 1 {t}a MIN | 3 CLIENT UNBLOCK #0
    3 CLIENT UNBLOCK #0 | 3 CLIENT UNBLOCK #1 ERROR | 3 CLIENT UNBLOCK #2 timeout | 3 CLIENT UNBLOCK #3 | 3 CLIENT UNBLOCK x
    3 CLIENT UNBLOCK #0 x | 3 CLIENT UNBLOCK 123456789 | 0 BLPOP {t}a 0 | 3 MULTI | 3 RPUSH {t}a x | 3 CLIENT UNBLOCK #0
    3 LRANGE {t}a 0 -1 | 3 EXEC | 3 LRANGE {t}a 0 -1 | 0 PING`,
  'CLIENT UNBLOCK in EXEC': `0 BLPOP {t}a 0 | 1 BLPOP {t}a 0 | 3 MULTI | 3 LLEN {t}a | 3 CLIENT UNBLOCK #0 ERROR
    3 CLIENT UNBLOCK #1 | 3 CLIENT UNBLOCK #1 | 3 LLEN {t}a | 3 EXEC | 0 PING | 1 PING`,
  'commands pipelined after a blocking command': `0 BLPOP {t}a 0 | 0 PING | 0 BLPOP {t}a 0 | 0 PING | 3 RPUSH {t}a x | 3 RPUSH {t}a y
    0 RPUSH {t}a z | 0 BLPOP {t}a 0`,
  'CLIENT REPLY':
    '0 CLIENT REPLY OFF | 0 BLPOP {t}a 0 | 3 RPUSH {t}a x | 0 CLIENT REPLY ON | 0 BLPOP {t}a 0 | 3 RPUSH {t}a y',
};

/** Redis 7.0 treats very large timeouts as negative. */
const SINCE_72 = {
  'very large timeouts':
    '0 BLPOP {t}a inf | 0 BLPOP {t}a 1e18 | 0 BLPOP {t}a 1e400 | 0 BLPOP {t}a -1e400',
};

for (const oracle of ORACLES) {
  const scenarios = oracle === 'redis-server' ? SCENARIOS : { ...SCENARIOS, ...SINCE_72 };
  for (const protocol of [2, 3] as const) {
    test.each(Object.entries(scenarios))(
      `%s: each connection gets the same replies as on ${oracle} in RESP${protocol}`,
      async (_, lines) => {
        const pair = await open(oracle, protocol);
        await pair.runAll(lines);
      },
    );
  }
}

const KEYS = ['{t}a', '{t}b', '{t}c'];

function drawLine(random: Prng): string {
  const of = (list: readonly string[]): string => list[random.below(list.length)];
  const key = (): string => of(KEYS);
  const side = (): string => of(['LEFT', 'RIGHT']);
  const value = String(random.below(100));
  const keys = Array.from({ length: 1 + random.below(3) }, key);
  return of([
    `BLPOP ${keys.join(' ')} 0`,
    `BRPOP ${keys.join(' ')} 0`,
    `BLMOVE ${key()} ${key()} ${side()} ${side()} 0`,
    `BRPOPLPUSH ${key()} ${key()} 0`,
    `BLMPOP 0 ${keys.length} ${keys.join(' ')} ${side()} COUNT ${1 + random.below(3)}`,
    `BZPOPMIN ${keys.join(' ')} 0`,
    `BZPOPMAX ${keys.join(' ')} 0`,
    `BZMPOP 0 ${keys.length} ${keys.join(' ')} MIN COUNT ${1 + random.below(3)}`,
    `RPUSH ${key()} ${value}`,
    `RPUSH ${key()} ${value} x y`,
    `LPUSH ${key()} ${value} z`,
    `ZADD ${key()} ${value} m${value}`,
    `ZADD ${key()} ${value} m${value} 1 a 2 b`,
    `RENAME ${key()} ${key()}`,
    `COPY ${key()} ${key()} REPLACE`,
    `SORT ${key()} ALPHA STORE ${key()}`,
    `LMOVE ${key()} ${key()} ${side()} ${side()}`,
    `SET ${key()} ${value}`,
    `DEL ${key()}`,
    `DEL ${key()} ${key()}`,
    'FLUSHALL',
    'MULTI',
    'EXEC',
    'EXEC',
    `CLIENT UNBLOCK #${random.below(CONNECTIONS)}`,
    `CLIENT UNBLOCK #${random.below(CONNECTIONS)} ERROR`,
  ]);
}

/** Generates a non-blocking command, so that one connection can always push data for the others. */
function drawFeeding(random: Prng): string {
  const line = drawLine(random);
  return line.startsWith('B') ? drawFeeding(random) : line;
}

const SEEDS = Array.from({ length: 20 }, (_, i) => i + 1);

// Redis 7.0 serves a client from the key that woke it. Later versions use the client's first non-empty key.
test.runIf(ORACLES.includes('valkey-server')).each(SEEDS)(
  'random steps give the same replies as on Valkey: seed %i',
  async (seed) => {
    const random = new Prng(seed);
    const pair = await open('valkey-server', seed % 2 === 0 ? 2 : 3);
    // Avoid nested MULTI, because Valkey 8 then aborts the outer transaction.
    const inMulti = new Set<number>();
    for (let step = 0; step < 150; step++) {
      const at = random.below(CONNECTIONS);
      const drawn = at === 0 ? drawFeeding(random) : drawLine(random);
      const line = drawn === 'MULTI' && inMulti.has(at) ? 'EXEC' : drawn;
      if (line === 'MULTI') inMulti.add(at);
      if (line === 'EXEC') inMulti.delete(at);
      // Skip blocked connections, because Valkey runs the queued commands of several connections in an unspecified
      // order.
      if (!pair.isWaiting(at)) await pair.run(`${at} ${line}`);
    }
  },
);
