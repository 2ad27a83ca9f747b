/**
 * Compares CLIENT TRACKING with real servers: which clients receive invalidations, for which keys, when, and in what
 * format.
 */
import { afterAll, beforeAll, describe, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { ORACLES } from './oracles.ts';
import { type RedisServer, startRedis } from './redis-server.ts';
import { SideBySide } from './side-by-side.ts';

describe.each(ORACLES)('compared with %s', (name) => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await startRedis(name);
  });
  afterAll(async () => {
    await server?.stop();
  });

  async function same(connections: number, lines: string): Promise<void> {
    const pair = await SideBySide.open(server.port, connections);
    await pair.runAll(lines);
  }

  test('options and their errors', async () => {
    await same(
      2,
      `0 CLIENT CACHING YES | 0 CLIENT CACHING what | 0 CLIENT GETREDIR | 0 CLIENT TRACKINGINFO | 0 CLIENT TRACKING what
      0 CLIENT TRACKING ON PREFIX a | 0 CLIENT TRACKING ON REDIRECT 999999 | 0 CLIENT TRACKING ON REDIRECT x
      0 CLIENT TRACKING ON REDIRECT #1 REDIRECT #1 | 0 CLIENT TRACKING ON REDIRECT 0 | 0 CLIENT TRACKING ON REDIRECT
      0 CLIENT TRACKING ON OPTIN OPTOUT | 0 CLIENT TRACKING ON BCAST OPTIN | 0 CLIENT TRACKING ON BCAST PREFIX ab PREFIX a
      0 CLIENT TRACKING ON OPTIN | 0 CLIENT CACHING NO | 0 CLIENT CACHING what | 0 CLIENT CACHING YES
      0 CLIENT TRACKINGINFO | 0 PING | 0 CLIENT TRACKINGINFO | 0 CLIENT TRACKING ON OPTOUT | 0 CLIENT TRACKING ON BCAST
      0 CLIENT TRACKING ON NOLOOP REDIRECT #1 | 0 CLIENT TRACKINGINFO | 0 CLIENT GETREDIR | 0 CLIENT TRACKING OFF what
      0 CLIENT TRACKING OFF | 0 CLIENT TRACKINGINFO | 0 CLIENT TRACKING ON OPTOUT | 0 CLIENT CACHING NO
      0 CLIENT TRACKINGINFO | 0 CLIENT TRACKING OFF | 0 CLIENT TRACKING ON BCAST PREFIX c PREFIX a
      0 CLIENT TRACKING ON BCAST PREFIX b | 0 CLIENT TRACKING ON BCAST PREFIX ab | 0 CLIENT TRACKINGINFO
      0 CLIENT TRACKING ON BCAST | 0 CLIENT TRACKING ON BCAST PREFIX z | 0 CLIENT REPLY SKIP | 0 HELLO 2 | 0 PING | 0 RESET | 0 CLIENT TRACKINGINFO`,
    );
  });

  test('a key is invalidated once for each reader, after the reply, including for its own writes unless NOLOOP is set', async () => {
    await same(
      3,
      `0 CLIENT REPLY SKIP | 0 HELLO 3 | 0 PING | 1 CLIENT REPLY SKIP | 1 HELLO 3 | 1 PING | 0 CLIENT TRACKING ON | 1 CLIENT TRACKING ON NOLOOP
      0 SET {t}a 1 | 0 GET {t}a | 1 GET {t}a | 2 SET {t}a 2 | 2 SET {t}a 3 | 0 GET {t}a | 1 GET {t}a | 0 SET {t}a 4
      0 GET {t}a | 1 GET {t}a | 1 SET {t}a 5 | 0 MGET {t}a {t}b {t}none | 2 MSET {t}a 1 {t}b 2 | 2 DEL {t}a
      0 HGETALL {t}h | 2 HSET {t}h f v g w | 0 HGET {t}h f | 2 DEL {t}h | 0 EXISTS {t}l | 2 RPUSH {t}l a b c
      0 LRANGE {t}l 0 -1 | 2 LPOP {t}l 3 | 0 TTL {t}x | 2 SET {t}x 1 EX 100 | 0 GET {t}x | 2 PERSIST {t}x
      0 GET {t}x | 2 RENAME {t}x {t}y | 0 GET {t}y | 2 COPY {t}y {t}x | 0 GET {t}a | 0 GETEX {t}y | 2 SET {t}y 2
      0 GET {t}y | 2 EXPIRE {t}y -1 | 0 MULTI | 0 GET {t}a | 0 GET {t}b | 0 SET {t}a 7 | 0 EXEC | 2 MSET {t}a 1 {t}b 1
      0 GET {t}a | 0 CLIENT TRACKING OFF | 2 SET {t}a 9 | 0 GET {t}a | 2 SET {t}a 8`,
    );
  });

  test('OPTIN and OPTOUT: CLIENT CACHING applies to the next command or transaction', async () => {
    await same(
      2,
      `0 CLIENT REPLY SKIP | 0 HELLO 3 | 0 PING | 0 CLIENT TRACKING ON OPTIN | 0 GET a | 1 SET a 1 | 0 CLIENT CACHING YES | 0 GET a
      1 SET a 2 | 0 GET a | 1 SET a 3 | 0 CLIENT CACHING YES | 0 MULTI | 0 GET a | 0 GET a | 0 EXEC | 1 SET a 4 | 0 GET a
      1 SET a 5 | 0 CLIENT CACHING YES | 0 CLIENT GETNAME | 0 GET a | 1 SET a 6 | 0 CLIENT TRACKING OFF
      0 CLIENT TRACKING ON OPTOUT | 0 GET a | 1 SET a 7 | 0 CLIENT CACHING NO | 0 GET a | 1 SET a 8 | 0 GET a | 1 SET a 9`,
    );
  });

  test('BCAST: keys are invalidated by prefix, whether or not the client read them', async () => {
    await same(
      3,
      `0 CLIENT REPLY SKIP | 0 HELLO 3 | 0 PING | 1 CLIENT REPLY SKIP | 1 HELLO 3 | 1 PING | 0 CLIENT TRACKING ON BCAST PREFIX a PREFIX {t}b
      1 CLIENT TRACKING ON BCAST NOLOOP | 2 SET a1 1 | 2 SET b1 1 | 2 MSET {t}b2 1 {t}b1 1 {t}c 1 | 1 SET a2 1 | 0 SET a3 1
      2 MULTI | 2 SET {t}b3 1 | 2 INCR {t}b3 | 2 DEL {t}b1 | 2 EXEC | 2 DEL nosuch | 0 CLIENT TRACKING OFF | 2 SET a1 2
      2 FLUSHALL`,
    );
  });

  test('REDIRECT: invalidations go to another connection, and the tracking client is notified if that one is closed', async () => {
    const pair = await SideBySide.open(server.port, 3);
    await pair.runAll(`0 CLIENT REPLY SKIP | 0 HELLO 3 | 0 PING | 1 CLIENT REPLY SKIP | 1 HELLO 3 | 1 PING
      0 CLIENT TRACKING ON REDIRECT #1 | 0 GET a | 2 SET a 1 | 0 GET a | 2 FLUSHALL | 0 GET a`);
    await pair.hangUp(1);
    await pair.runAll(`2 SET a 2 | 0 CLIENT TRACKINGINFO | 0 GET a | 2 SET a 3 | 0 CLIENT TRACKING ON | 0 GET a
      2 SET a 4 | 0 CLIENT TRACKINGINFO`);
  });

  test('REDIRECT to a RESP2 subscriber delivers invalidations as Pub/Sub messages', async () => {
    await same(
      3,
      `0 CLIENT TRACKING ON REDIRECT #1 | 0 GET a | 2 SET a 1 | 1 SUBSCRIBE __redis__:invalidate | 0 GET a | 2 SET a 2
      0 MGET a b | 2 MSET a 1 | 2 SET b 1 | 0 GET a | 0 SET a 2 | 0 GET a | 2 FLUSHALL | 0 CLIENT TRACKING OFF
      0 CLIENT TRACKING ON BCAST REDIRECT #1 | 2 SET a 3 | 0 SET b 3 | 1 UNSUBSCRIBE | 2 SET a 4`,
    );
  });

  test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
    'random commands and options on three connections cause the same invalidations: seed %i',
    async (seed) => {
      const random = new Prng(seed);
      const pair = await SideBySide.open(server.port, 3);
      const keys = ['{t}a', '{t}b', '{t}ab', '{t}c'];
      const key = (): string => keys[random.below(keys.length)];
      const modes = ['', ' NOLOOP', ' OPTIN', ' OPTOUT', ' BCAST', ' BCAST PREFIX {t}a NOLOOP'];
      for (const at of [0, 1, 2]) {
        await pair.runAll(`${at} CLIENT REPLY SKIP | ${at} HELLO 3 | ${at} PING`);
        await pair.run(`${at} CLIENT TRACKING ON${modes[random.below(modes.length)]}`);
      }
      for (let i = 0; i < 150; i++) {
        const draws = [
          () => `GET ${key()}`,
          () => `MGET ${key()} ${key()}`,
          () => `SET ${key()} ${i}`,
          () => `MSET ${key()} 1 ${key()} 2`,
          () => `DEL ${key()} ${key()}`,
          () => `APPEND ${key()} x`,
          () => `EXPIRE ${key()} ${random.below(2) * 100}`,
          () => `CLIENT CACHING ${random.chance(0.5) ? 'YES' : 'NO'}`,
          () => (random.chance(0.1) ? 'FLUSHALL' : `STRLEN ${key()}`),
        ];
        await pair.run(`${random.below(3)} ${draws[random.below(draws.length)]()}`);
      }
    },
  );
});
