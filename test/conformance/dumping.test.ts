/**
 * Checks that DUMP payloads can be restored in both directions between Holdfast and real servers, and that payloads of
 * older RDB versions are read the same way.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { BLOOM_TYPE_NAME, JSON_TYPE_NAME, VALUE_TYPES } from '#storage/keyspace/record.ts';
import { drawSamples } from '#storage/rdb/testing/forms.ts';
import { normalize } from './compare.ts';
import { isKnownDifference } from './differences.ts';
import { Draw, KEYS, type Line } from './draw.ts';
import { drawLine, FAMILIES } from './generate.ts';
import { ORACLES, type OracleName } from './oracles.ts';
import { RedisConnection, type RedisServer, request, startRedis } from './redis-server.ts';
import { bulkContent } from './reply-parser.ts';

const servers = new Map<OracleName, RedisServer>();
/** The newest RDB version that each reference server accepts. */
const VERSIONS: Readonly<Record<OracleName, number>> = { 'redis-server': 10, 'valkey-server': 11 };

beforeAll(async () => {
  for (const oracle of ORACLES) servers.set(oracle, await startRedis(oracle));
});

afterAll(async () => {
  for (const server of servers.values()) await server.stop();
});

async function connect(oracle: OracleName): Promise<RedisConnection> {
  const connection = await RedisConnection.open(servers.get(oracle)?.port ?? 0);
  await connection.call('FLUSHALL');
  return connection;
}

/** Returns commands that read a key's type, encoding and full content. */
function linesOn(key: string): Line[] {
  return Object.values(FAMILIES)
    .flatMap(({ dump }) => dump(key))
    .filter((line) => line.includes(key) && line[0] !== 'PEXPIRETIME');
}

/** Checks that the key has the same content on both servers. */
async function expectSame(
  oracle: OracleName,
  redis: RedisConnection,
  engine: Engine,
  key: string,
  lines = linesOn(key),
): Promise<void> {
  const theirs = await redis.pipeline(lines);
  for (const [i, line] of lines.entries()) {
    const ours = engine.feed(fromLatin1(request(line)));
    if (isKnownDifference(oracle, line, ours, theirs[i])) continue;
    expect([line, normalize(line, ours)]).toEqual([line, normalize(line, theirs[i])]);
  }
}

for (const oracle of ORACLES) {
  test(`values of every type survive DUMP and RESTORE to ${oracle} and back`, {
    timeout: 60_000,
  }, async () => {
    const redis = await connect(oracle);
    const other = new Engine();
    const seen = new Set<string>();
    const families = Object.values(FAMILIES);
    for (let seed = 0; seed < families.length; seed++) {
      const engine = new Engine();
      engine.keyspace.nowMs = Date.now();
      const draw = new Draw(new Prng(seed), engine.keyspace.nowMs);
      for (let i = 0; i < 300; i++) {
        engine.feed(fromLatin1(request(drawLine(draw, families[seed]))));
      }
      for (const key of KEYS) {
        const payload = bulkContent(engine.call('DUMP', key));
        if (payload === null) continue;
        seen.add(engine.call('TYPE', key));
        expect(await redis.call('RESTORE', key, '0', payload, 'REPLACE'), `seed ${seed}`).toBe(
          '+OK\r\n',
        );
        // Restore on Holdfast too, because the payload does not record that a string was modified in place, which
        // affects its encoding.
        expect(engine.call('RESTORE', key, '0', fromLatin1(payload), 'REPLACE')).toBe('+OK\r\n');
        await expectSame(oracle, redis, engine, key);
        const back = bulkContent(await redis.call('DUMP', key)) ?? '';
        expect(other.call('RESTORE', key, '0', fromLatin1(back), 'REPLACE')).toBe('+OK\r\n');
        await expectSame(oracle, redis, other, key);
      }
    }
    // The real servers have no JSON or Bloom module.
    const types = Object.keys(VALUE_TYPES).filter(
      (type) => type !== JSON_TYPE_NAME && type !== BLOOM_TYPE_NAME,
    );
    expect(seen).toEqual(new Set(types.map((type) => `+${type}\r\n`)));
    redis.close();
  });

  test(`payloads of every RDB version restore to the same value as on ${oracle}`, {
    timeout: 60_000,
  }, async () => {
    const redis = await connect(oracle);
    const engine = new Engine();
    for (let seed = 1; seed <= 8; seed++) {
      for (const { type, version, payload } of drawSamples(new Prng(seed))) {
        if (version > VERSIONS[oracle]) continue;
        const key = `type ${type} of seed ${seed}`;
        const theirs = await redis.call('RESTORE', key, '0', latin1(payload));
        expect([key, theirs]).toEqual([key, '+OK\r\n']);
        expect([key, engine.call('RESTORE', key, '0', payload)]).toEqual([key, theirs]);
        // Skip the encoding, because Redis keeps a compact encoding from the payload even if its elements are too long
        // for it.
        const lines = linesOn(key).filter(([name]) => name !== 'OBJECT');
        await expectSame(oracle, redis, engine, key, lines);
      }
    }
    redis.close();
  });
}
