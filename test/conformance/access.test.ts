/**
 * Compares with a real redis-server which commands count as keyspace hits or misses in INFO, and which reset OBJECT
 * IDLETIME. Each command runs once on an existing key and once on a missing key.
 */
import { expect, test } from 'vitest';
import { Engine } from '#engine/commands/testing/engine.ts';
import { RedisConnection, startRedis } from './redis-server.ts';

/**
 * The commands to test, grouped by the command that creates the key K. Integer values are above 9999, because Redis
 * shares the objects of smaller ones.
 */
const COMMANDS: Readonly<Record<string, string>> = {
  'SET K 12000': `GET K,GETEX K,GETEX K EX 100,GETEX K PERSIST,GETDEL K,GETSET K 11111,SET K 11111,SET K 11111 NX,
    SET K 11111 XX,SET K 11111 GET,SET K 11111 KEEPTTL,SETNX K 11111,SETEX K 100 11111,PSETEX K 100000 11111,MGET K,
    MSET K 11111,MSETNX K 11111,APPEND K x,STRLEN K,INCRBY K 11111,DECRBY K 1,INCRBYFLOAT K 1,GETRANGE K 0 1,
    SETRANGE K 0 1,LCS K K,EXISTS K,TYPE K,TTL K,PTTL K,EXPIRETIME K,PEXPIRETIME K,EXPIRE K 100,EXPIRE K 100 XX,
    PERSIST K,TOUCH K,OBJECT ENCODING K,OBJECT IDLETIME K,OBJECT REFCOUNT K,DEL K,UNLINK K,COPY K L,RENAME K L,
    RENAMENX K L,MEMORY USAGE K,SCAN 0 COUNT 1000,KEYS *,RANDOMKEY,DBSIZE`,
  'HSET K f 1': `HGET K f,HGET K g,HSET K f 2,HSET K g 2,HSETNX K f 2,HSETNX K g 2,HMSET K f 1,HMGET K f,HGETALL K,
    HKEYS K,HVALS K,HLEN K,HEXISTS K f,HSTRLEN K f,HDEL K g,HDEL K f,HINCRBY K f 1,HINCRBYFLOAT K f 1,HRANDFIELD K,
    HSCAN K 0,GET K,SET K 11111`,
  'RPUSH K a b c': `LLEN K,LRANGE K 0 1,LINDEX K 0,LPOS K a,LPUSH K x,RPUSHX K x,LPOP K,RPOP K 2,LSET K 0 a,
    LINSERT K BEFORE a x,LINSERT K BEFORE no x,LREM K 0 a,LREM K 0 no,LTRIM K 0 1,LMOVE K L LEFT LEFT,RPOPLPUSH K L,
    LMPOP 1 K LEFT,SORT K ALPHA,SORT_RO K ALPHA,SORT K ALPHA STORE L`,
  'SADD K a b': `SCARD K,SMEMBERS K,SISMEMBER K a,SMISMEMBER K a,SADD K a,SADD K c,SREM K a,SREM K no,SPOP K,
    SRANDMEMBER K,SSCAN K 0,SINTER K K,SUNION K K,SDIFF K K,SINTERSTORE L K K,SUNIONSTORE L K,SDIFFSTORE L K,
    SINTERCARD 1 K,SMOVE K L a,SMOVE K L no`,
  'ZADD K 1 a 2 b': `ZCARD K,ZSCORE K a,ZMSCORE K a,ZADD K 1 a,ZADD K 5 c,ZADD K XX 1 a,ZINCRBY K 1 a,ZREM K a,ZREM K no,
    ZRANGE K 0 -1,ZRANGEBYSCORE K 0 1,ZRANGEBYLEX K - +,ZREVRANGE K 0 1,ZRANK K a,ZREVRANK K a,ZCOUNT K 0 9,
    ZLEXCOUNT K - +,ZPOPMIN K,ZPOPMAX K,ZMPOP 1 K MIN,ZRANDMEMBER K,ZSCAN K 0,ZRANGESTORE L K 0 -1,ZUNION 1 K,ZINTER 1 K,
    ZDIFF 1 K,ZUNIONSTORE L 1 K,ZINTERSTORE L 1 K,ZDIFFSTORE L 1 K,ZINTERCARD 1 K,ZREMRANGEBYRANK K 0 0,
    ZREMRANGEBYSCORE K 9 10,ZREMRANGEBYLEX K - +`,
};

const LINES = Object.entries(COMMANDS).flatMap(([setup, commands]) =>
  commands.split(/,\s*/).map((command) => ({ setup, command })),
);

/** Splits a command into arguments, and replaces K and L with keys that are unique to `owner`. */
function wordsOf(text: string, owner: string): string[] {
  return text.split(' ').map((word) => (/^[KL]$/.test(word) ? `{key}:${owner}:${word}` : word));
}

interface Side {
  readonly call: (...words: string[]) => Promise<string>;
  readonly counts: () => Promise<readonly number[]>;
}

/** Runs a command and describes its hits, its misses, and whether it reset the idle time of its keys. */
async function effectOf({ call, counts }: Side, command: string, owner: string): Promise<string> {
  const [hits, misses] = await counts();
  await call(...wordsOf(command, owner));
  const [hitsAfter, missesAfter] = await counts();
  const ages: string[] = [];
  for (const key of wordsOf('K L', owner)) {
    const idle = await call('OBJECT', 'IDLETIME', key);
    ages.push(idle.startsWith(':') ? (Number(idle.slice(1)) < 2 ? 'accessed' : 'old') : 'none');
  }
  return `hits ${hitsAfter - hits}, misses ${missesAfter - misses}, keys ${ages.join(' and ')}`;
}

test('every command counts hits, misses and accesses as redis-server does', async () => {
  const server = await startRedis();
  try {
    const redis = await RedisConnection.open(server.port);
    const engine = new Engine();
    const theirs: Side = {
      call: (...words) => redis.call(...words),
      counts: async () => {
        const info = await redis.call('INFO', 'stats');
        return [/keyspace_hits:(\d+)/, /keyspace_misses:(\d+)/].map((name) =>
          Number(name.exec(info)?.[1]),
        );
      },
    };
    const ours: Side = {
      call: (...words) => Promise.resolve(engine.call(...words)),
      counts: () => {
        const { hits, misses } = engine.keyspace.statistics;
        return Promise.resolve([hits, misses]);
      },
    };
    for (const [at, { setup }] of LINES.entries()) {
      for (const side of [ours, theirs]) await side.call(...wordsOf(setup, String(at)));
    }
    const [last] = wordsOf('K', String(LINES.length - 1));
    while (Number((await redis.call('OBJECT', 'IDLETIME', last)).slice(1)) < 3) {
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    engine.keyspace.nowMs += 3000;
    for (const kind of ['', 'missing ']) {
      for (const [at, { command }] of LINES.entries()) {
        const owner = `${kind}${at}`;
        const line = `${kind}${command}`;
        const effect = await effectOf(ours, command, owner);
        expect(`${line}: ${effect}`).toBe(`${line}: ${await effectOf(theirs, command, owner)}`);
      }
    }
    redis.close();
  } finally {
    await server.stop();
  }
}, 60_000);
