/** Sends the same FUNCTION and FCALL commands to real servers and to a Holdfast session, and compares each reply. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { scaledTimeout, seeds } from '#base/testing/seeds.ts';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';
import { normalize } from './compare.ts';
import { isKnownDifference } from './differences.ts';
import { Draw, type Line } from './draw.ts';
import { drawFunctionLine } from './families/functions.ts';
import { ORACLES, type OracleName } from './oracles.ts';
import { RedisConnection, type RedisServer, startRedis } from './redis-server.ts';
import { bulkContent, type ReplyValue } from './reply-parser.ts';

const servers = new Map<OracleName, RedisServer>();

beforeAll(async () => {
  for (const oracle of ORACLES) servers.set(oracle, await startRedis(oracle));
});

afterAll(async () => {
  for (const server of servers.values()) await server.stop();
});

async function connect(oracle: OracleName): Promise<RedisConnection> {
  const connection = await RedisConnection.open(servers.get(oracle)?.port ?? 0);
  await connection.call('FLUSHALL');
  await connection.call('FUNCTION', 'FLUSH');
  return connection;
}

function send(client: TestClient, line: Line): string {
  return client.send(...line.map((word) => fromLatin1(word)));
}

/** Sorts a reply recursively, because Redis lists libraries and their functions in no particular order. */
function inOrder(value: ReplyValue): ReplyValue {
  return Array.isArray(value) ? value.map((part) => JSON.stringify(inOrder(part))).sort() : value;
}

function shown(line: Line, reply: string): ReplyValue {
  const value = normalize(line, reply);
  return line[0] === 'FUNCTION' ? inOrder(value) : value;
}

for (const oracle of ORACLES) {
  test(`random function commands get the same replies as on ${oracle}`, {
    timeout: scaledTimeout(60_000),
  }, async () => {
    for (const seed of seeds(12)) {
      const redis = await connect(oracle);
      const client = new TestHost().connect();
      const protocol = seed % 2 === 0 ? '3' : '2';
      await redis.call('HELLO', protocol);
      client.send('HELLO', protocol);
      const draw = new Draw(new Prng(seed), Date.now());
      const lines = Array.from({ length: 400 }, () => drawFunctionLine(draw));
      const theirs = await redis.pipeline(lines);
      for (const [i, line] of lines.entries()) {
        const ours = send(client, line);
        // The session runs in cluster mode, so it refuses `no-cluster` functions.
        if (ours.includes("'no-cluster' flag is set")) continue;
        if (isKnownDifference(oracle, line, ours, theirs[i])) continue;
        const at = { seed, before: lines.slice(Math.max(0, i - 2), i), line };
        expect({ ...at, reply: shown(line, ours) }).toEqual({
          ...at,
          reply: shown(line, theirs[i]),
        });
      }
      redis.close();
    }
  });

  test(`libraries survive FUNCTION DUMP and RESTORE to ${oracle} and back`, async () => {
    const redis = await connect(oracle);
    const [first, second] = [new TestHost().connect(), new TestHost().connect()];
    for (let i = 0; i < 20; i++) {
      const text = `redis.register_function('f${i}', function() end) --${'.'.repeat(i * i * 50)}`;
      first.send('FUNCTION', 'LOAD', `#!lua name=lib${i}\n${text}`);
    }
    const payload = bulkContent(first.send('FUNCTION', 'DUMP')) ?? '';
    expect(await redis.call('FUNCTION', 'RESTORE', payload, 'FLUSH')).toBe('+OK\r\n');
    const back = bulkContent(await redis.call('FUNCTION', 'DUMP')) ?? '';
    expect(second.send('FUNCTION', 'RESTORE', fromLatin1(back))).toBe('+OK\r\n');
    const list = ['FUNCTION', 'LIST', 'WITHCODE'];
    const expected = shown(list, await redis.call(...list));
    expect(shown(list, first.send(...list))).toEqual(expected);
    expect(shown(list, second.send(...list))).toEqual(expected);
    redis.close();
  });
}
