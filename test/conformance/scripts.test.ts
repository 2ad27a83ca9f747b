/**
 * Compares EVAL, SCRIPT and the commands that scripts call between real servers in cluster mode and a Holdfast session,
 * in RESP2 and RESP3.
 */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestHost } from '#node/session/testing/host.ts';
import { ORACLES, type OracleName } from './oracles.ts';
import { RedisConnection, type RedisServer, startRedis } from './redis-server.ts';

const servers = new Map<OracleName, RedisServer>();

beforeAll(async () => {
  for (const oracle of ORACLES) servers.set(oracle, await startRedis(oracle));
});

afterAll(async () => {
  for (const server of servers.values()) await server.stop();
});

const WAITING = 'blocking commands';

/** Rewrites Redis 7.0's error for a cross-slot command in a script to the 7.2 wording. */
function as72(reply: string): string {
  return reply.replace(
    /a non local key in a cluster node(?= script: 87d1)/,
    'keys that do not hash to the same slot',
  );
}

const sha1 = (text: string): string => createHash('sha1').update(text).digest('hex');

/** Returns an EVAL command with the keys `{t}k` and `{t}l` and the arguments `a` and `7`. */
function script(text: string): readonly string[] {
  return ['EVAL', text, '2', '{t}k', '{t}l', 'a', '7'];
}

const LINES: Readonly<Record<string, readonly (readonly string[])[]>> = {
  'the number of keys': [
    ['EVAL', 'return #KEYS', '-1'],
    ['EVAL', 'return #KEYS', 'x'],
    ['EVAL', 'return #KEYS', '3', 'a', 'b'],
    ['EVAL', 'return {#KEYS, #ARGV}', '1', 'a', 'b'],
    ['EVAL', 'return 1'],
    ['EVALSHA', sha1('nothing'), '0'],
    ['EVALSHA', 'short', '0'],
    ['EVALSHA', 'return 1', '1'],
  ],
  'command replies': [
    script("return redis.call('SET', KEYS[1], ARGV[2])"),
    script("return redis.call('INCR', KEYS[1])"),
    script("return redis.call('GET', KEYS[1])"),
    script("return redis.call('GET', KEYS[2])"),
    script("return type(redis.call('GET', KEYS[2]))"),
    script("return redis.call('RPUSH', KEYS[2], 1, 2.5, 'x', 1e20, 0.1)"),
    script("return redis.call('LRANGE', KEYS[2], 0, -1)"),
    script("return redis.call('TYPE', KEYS[2])"),
    script("return redis.call('SADD', '{t}letters', 'b', 'aa', 'x', 'c', 'a', 'ab')"),
    script("return redis.call('SORT', '{t}letters', 'BY', 'nosort')"),
    script("return redis.call('SORT_RO', '{t}letters', 'BY', 'nosort', 'DESC', 'LIMIT', 1, 3)"),
    script("return redis.call('TYPE', KEYS[2]).ok"),
    script("redis.setresp(3) return redis.call('HGETALL', '{t}h')"),
    script("redis.call('HSET', '{t}h', 'f', 'v', 'g', 'w') return redis.call('HGETALL', '{t}h')"),
    script("redis.setresp(3) return redis.call('HGETALL', '{t}h')"),
    script("redis.setresp(3) return redis.call('HGETALL', '{t}h').map.f"),
    script("redis.call('ZADD', '{t}z', 1.5, 'a') return redis.call('ZSCORE', '{t}z', 'a')"),
    script("redis.setresp(3) return redis.call('ZSCORE', '{t}z', 'a')"),
    script("redis.setresp(3) return redis.call('ZRANGE', '{t}z', 0, -1, 'WITHSCORES')"),
    script(
      "redis.call('SADD', '{t}s', 'a') redis.setresp(3) return redis.call('SMEMBERS', '{t}s')",
    ),
    script("return redis.call('EXISTS', '{t}k', '{t}l', '{t}none')"),
    script("return redis.call('MGET', '{t}k', '{t}none')"),
    script("return redis.call('PING')"),
    script("return redis.call('ECHO', ARGV[1])"),
  ],
  errors: [
    script("return redis.call('GET', KEYS[2])"),
    script("return redis.pcall('GET', KEYS[2])"),
    script("return redis.pcall('GET', KEYS[2]).err"),
    script("local fine, why = pcall(redis.call, 'GET', KEYS[2]) return {tostring(fine), why.err}"),
    script("redis.call('SET', KEYS[1], 'kept') redis.call('GET', KEYS[2])"),
    ['GET', '{t}k'],
    script("return redis.call('NOSUCH', 1)"),
    script("return redis.call('GET')"),
    script("return redis.call('GET', 1, 2)"),
    script('return redis.call()'),
    script("return redis.call('GET', {})"),
    script("return redis.call('OBJECT', 'NOSUCH', KEYS[1])"),
    script("return redis.call('OBJECT', 'ENCODING', KEYS[1])"),
    script("return redis.error_reply('MINE it is')"),
  ],
  'commands that scripts may not call': [
    ...['MULTI', 'EXEC', 'DISCARD', 'UNWATCH', 'MONITOR', 'QUIT', 'RESET', 'SAVE', 'READONLY'].map(
      (name) => script(`return redis.call('${name}')`),
    ),
    script("return redis.call('WATCH', KEYS[1])"),
    script("return redis.call('SUBSCRIBE', 'c')"),
    script("return redis.call('EVAL', 'return 1', 0)"),
    script("return redis.call('SCRIPT', 'EXISTS', 'x')"),
    script("return redis.call('CONFIG', 'GET', 'x')"),
    script("return redis.call('CLIENT', 'ID')"),
    script("return redis.call('AUTH', 'x')"),
    script("return redis.call('HELLO', '3')"),
  ],
  [WAITING]: [
    ['RPUSH', '{t}list', 'a', 'b'],
    script("return redis.call('BLPOP', '{t}none', 0)"),
    script("return redis.call('BLMOVE', '{t}none', '{t}list', 'LEFT', 'LEFT', 0)"),
    script("return redis.call('BZPOPMIN', '{t}none', 0)"),
    script("return redis.call('BLPOP', '{t}list', 0)"),
  ],
  'scripts that only read': [
    ['EVAL_RO', "return redis.call('SET', KEYS[1], 1)", '1', '{t}k'],
    ['EVAL_RO', "return redis.pcall('DEL', KEYS[1]).err", '1', '{t}k'],
    ['EVAL_RO', "return redis.call('GET', KEYS[1])", '1', '{t}k'],
    ['EVALSHA_RO', sha1("return redis.call('GET', KEYS[1])"), '1', '{t}k'],
    script("#!lua flags=no-writes\nreturn redis.call('SET', KEYS[1], 1)"),
    script("#!lua flags=no-writes,allow-oom\nreturn redis.call('GET', KEYS[1])"),
    ['EVAL_RO', "#!lua\nreturn redis.call('GET', KEYS[1])", '1', '{t}k'],
    script('#!lua flags=no-cluster\nreturn 1'),
  ],
  'the shebang line': [
    script('#!lua\nreturn 1'),
    script('#!lua flags=\nreturn 1'),
    script('#!lua flags=nosuch\nreturn 1'),
    script('#!lua name=x\nreturn 1'),
    script('#!js\nreturn 1'),
    script('#!lua return 1'),
    script('#!lua\n\nerror("in line 3")'),
    script('#!lua\nreturn redis.call("NOSUCH")'),
  ],
  'undeclared keys': [
    ['EVAL', "return redis.call('GET', '{t}k')", '0'],
    ['EVAL', "return redis.call('MGET', '{t}k', '{u}k')", '0'],
    ['EVAL', "#!lua\nredis.call('GET', '{t}k') return redis.call('GET', '{u}k')", '0'],
    [
      'EVAL',
      "#!lua flags=allow-cross-slot-keys\nredis.call('GET', '{t}k') return redis.call('TYPE', '{u}k')",
      '0',
    ],
    ['EVAL', 'return 1', '2', '{t}k', '{u}k'],
  ],
  SCRIPT: [
    ['SCRIPT', 'LOAD', 'return 5'],
    ['SCRIPT', 'EXISTS', sha1('return 5'), sha1('return 5').toUpperCase(), 'x'],
    ['EVALSHA', sha1('return 5'), '0'],
    ['EVALSHA', sha1('return 5').toUpperCase(), '0'],
    ['SCRIPT', 'LOAD', 'return ('],
    ['SCRIPT', 'FLUSH', 'NOW'],
    ['SCRIPT', 'FLUSH', 'SYNC'],
    ['SCRIPT', 'EXISTS', sha1('return 5')],
    ['SCRIPT', 'KILL'],
    ['SCRIPT', 'NOSUCH'],
    ['SCRIPT', 'LOAD'],
  ],
  'within EXEC': [
    ['MULTI'],
    script("return redis.call('INCR', '{t}n')"),
    script("return redis.call('INCR', KEYS[2])"),
    ['GET', '{t}n'],
    ['EXEC'],
  ],
};

const RUNS = ORACLES.flatMap((oracle) => [2, 3].map((protocol) => [oracle, protocol] as const));

test.each(RUNS)(
  'scripts and their commands reply as on %s with RESP%i',
  async (oracle, protocol) => {
    const redis = await RedisConnection.open(servers.get(oracle)?.port ?? 0);
    const ours = new TestHost().connect();
    await redis.call('FLUSHALL');
    await redis.call('SCRIPT', 'FLUSH');
    await redis.call('HELLO', String(protocol));
    ours.send('HELLO', protocol);
    const different: unknown[] = [];
    for (const [subject, lines] of Object.entries(LINES)) {
      // Compare blocking commands only with Valkey, because Redis 7.0 refuses them in scripts. Compare the rest only
      // with
      // Redis, because Valkey words its errors differently.
      if ((oracle === 'valkey-server') !== (subject === WAITING)) continue;
      const theirs = await redis.pipeline(lines);
      for (const [i, line] of lines.entries()) {
        const reply = ours.send(...line);
        if (reply === as72(theirs[i])) continue;
        different.push({ subject, line: line.slice(0, 3), ours: reply, theirs: theirs[i] });
      }
    }
    redis.close();
    expect(different).toEqual([]);
  },
);

test('an error inside a script is counted once in errorstats', async () => {
  const redis = await RedisConnection.open(servers.get('redis-server')?.port ?? 0);
  const ours = new TestHost().connect();
  await redis.call('CONFIG', 'RESETSTAT');
  const lines = [
    "return redis.call('LPUSH', KEYS[1], 1)",
    "return redis.call('GET', KEYS[1])",
    "return redis.pcall('GET', KEYS[1])",
    "redis.pcall('GET', KEYS[1]) return 1",
    "redis.pcall('GET', KEYS[1]) return redis.error_reply('MINE text')",
    "redis.call('GET', KEYS[1], 1)",
    "return redis.call('SUBSCRIBE', 'x')",
    "error('mine')",
  ].map((text) => ['EVAL', text, '1', 'k']);
  lines.push(['EVAL_RO', "return redis.pcall('DEL', KEYS[1])", '1', 'k'], ['INFO', 'errorstats']);
  const theirs = await redis.pipeline(lines);
  redis.close();
  const counts = (reply = ''): readonly string[] => reply.split('\r\n').toSorted();
  expect(counts(lines.map((line) => ours.send(...line)).at(-1))).toEqual(counts(theirs.at(-1)));
});
