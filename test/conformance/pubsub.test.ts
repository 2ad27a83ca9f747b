/**
 * Runs the same Pub/Sub scenarios on a real server and on Holdfast sessions. Every connection must receive the same
 * bytes, in RESP2 and RESP3.
 *
 * Holdfast implements Redis 7.2, which is between the two reference servers. Like Valkey 8, it sends the reply before
 * the message if a client publishes to itself. Like Redis 7.0, it confirms an unsubscribe that removed nothing. So
 * steps that start with `R:` run only against Redis, and those with `V:` only against Valkey.
 */
import { afterAll, beforeAll, describe, test } from 'vitest';
import { ORACLES } from './oracles.ts';
import { type RedisServer, startRedis } from './redis-server.ts';
import { SideBySide } from './side-by-side.ts';

describe.each(ORACLES)('%s', (name) => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await startRedis(name);
  });
  afterAll(async () => {
    await server?.stop();
  });

  async function same(connections: number, flow: string): Promise<void> {
    const others = name === 'redis-server' ? /V:[^|\n]*|R:/g : /R:[^|\n]*|V:/g;
    const pair = await SideBySide.open(server.port, connections);
    await pair.runAll(flow.replaceAll(others, ''));
  }

  for (const protocol of [2, 3]) {
    const hello = protocol === 3 ? '0 CLIENT REPLY SKIP | 0 HELLO 3' : '';

    test(`RESP${protocol}: subscriptions, their confirmations and counts, and messages`, async () => {
      await same(
        3,
        `${hello} | 0 SUBSCRIBE a b a | 1 PUBLISH a x | 1 PUBLISH none x | 0 PSUBSCRIBE a* | 1 PUBLISH a y
        0 PSUBSCRIBE ?b* | 1 PUBLISH cb z | 0 SSUBSCRIBE s | 1 SPUBLISH s m | 1 PUBLISH s m | 1 SPUBLISH a m
        0 UNSUBSCRIBE b | 0 UNSUBSCRIBE b nosuch | 0 UNSUBSCRIBE | R:0 UNSUBSCRIBE | 1 PUBLISH a 1
        0 PUNSUBSCRIBE ?b* | 0 PUNSUBSCRIBE | R:0 PUNSUBSCRIBE | 1 PUBLISH a 2 | 0 SUNSUBSCRIBE nosuch | 0 SUNSUBSCRIBE
        R:0 SUNSUBSCRIBE | 0 GET a | 0 SUBSCRIBE '' | 1 PUBLISH '' '' | 0 UNSUBSCRIBE ''
        0 SUBSCRIBE | 0 PSUBSCRIBE | 0 SSUBSCRIBE | 1 PUBLISH a | 1 SPUBLISH a | 1 PUBLISH a b c
        0 SSUBSCRIBE x y | 0 SUNSUBSCRIBE x y | 0 SSUBSCRIBE {x}1 {x}2 | 0 SUNSUBSCRIBE {x}1 {x}3`,
      );
    });

    test(`RESP${protocol}: the commands that a subscribed connection may run`, async () => {
      await same(
        2,
        `${hello} | 0 PING | 0 SUBSCRIBE a | 0 PING | 0 PING x | 0 PING x y | 0 GET a | 0 GET | ${protocol === 3 ? 'V:' : ''}0 PUBLISH a x
        0 CLIENT ID x | 0 MULTI | 0 EXEC | 0 PSUBSCRIBE p | 0 HELLO x | 0 NOSUCH | 0 CLUSTER KEYSLOT a | 0 UNSUBSCRIBE
        0 SET a 1 | 0 PUNSUBSCRIBE | 0 SET a 1 | 0 SSUBSCRIBE s | 0 SET a 2 | 0 SUNSUBSCRIBE s | 0 GET a
        0 SUBSCRIBE a | 0 PSUBSCRIBE a | 0 SSUBSCRIBE a | 0 RESET | 1 PUBLISH a x | 1 SPUBLISH a x | 0 PING | 0 GET a`,
      );
    });

    test(`RESP${protocol}: a publisher receives its own messages, and CLIENT REPLY suppresses no confirmation`, async () => {
      await same(
        2,
        `${hello} | ${protocol === 3 ? '0 SUBSCRIBE a | V:0 PUBLISH a x | 0 MULTI | 0 PUBLISH a 1 | V:0 EXEC | R:0 DISCARD' : ''}
        0 CLIENT REPLY OFF | 0 SUBSCRIBE b | 1 PUBLISH b x | 0 UNSUBSCRIBE b | 0 PING`,
      );
    });
  }

  test('transactions subscribe and publish', async () => {
    await same(
      3,
      `0 MULTI | 0 SUBSCRIBE a | 0 PING | 0 EXEC | 1 MULTI | 1 PUBLISH a 1 | 1 SET k v | 1 PUBLISH a 2 | 1 EXEC
      0 UNSUBSCRIBE | 0 MULTI | R:0 UNSUBSCRIBE | 0 PSUBSCRIBE * | 0 EXEC | 1 PUBLISH a 3 | 0 PUNSUBSCRIBE *`,
    );
  });

  test('PUBSUB reports channels and subscriber counts', async () => {
    await same(
      3,
      `2 PUBSUB | 2 PUBSUB NOSUCH | 2 PUBSUB CHANNELS | 2 PUBSUB NUMSUB | 2 PUBSUB NUMPAT | 2 PUBSUB CHANNELS a b
      0 SUBSCRIBE chan | 2 PUBSUB CHANNELS | 2 PUBSUB CHANNELS c* | 2 PUBSUB CHANNELS x | 1 SUBSCRIBE chan other
      2 PUBSUB NUMSUB chan other none | 0 PSUBSCRIBE p* | 1 PSUBSCRIBE p* q* | 2 PUBSUB NUMPAT | 2 PUBSUB NUMPAT x
      2 PUBSUB SHARDCHANNELS | 0 SSUBSCRIBE s | 2 PUBSUB SHARDCHANNELS | 2 PUBSUB SHARDCHANNELS x*
      2 PUBSUB SHARDNUMSUB s chan | 2 PUBSUB SHARDNUMSUB | 2 PUBSUB SHARDCHANNELS a b | 2 HELLO 3 x | 0 RESET
      2 PUBSUB NUMSUB chan | 2 PUBSUB NUMPAT | 1 QUIT | 2 PUBSUB CHANNELS`,
    );
  });
});
