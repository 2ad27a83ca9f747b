/** Compares the scripting features of engine version 7.3 with the servers that have them, and 7.2 with Redis 7.2. */
import { createHash } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import type { EngineVersion } from '#base/engine-version.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { OPEN_USER, TestHost } from '#node/session/testing/host.ts';
import { hasServer, type ServerName } from './oracles.ts';
import { RedisConnection, startStandalone } from './redis-server.ts';

const sha1 = (text: string): string => createHash('sha1').update(text).digest('hex');
const script = (text: string): string[] => ['EVAL', text, '0'];
const library = (text: string): string[] => [
  'FUNCTION',
  'LOAD',
  'REPLACE',
  `#!lua name=lib\n${text}`,
];
const LOADED = '#!lua flags=no-writes\nreturn 1';

/** Redis 8.8 and Valkey 9.1 both have these. */
const COMMON = [
  script('local first = os.clock() return {type(first), os.clock() >= first}'),
  script('local names = {} for name in pairs(os) do names[#names + 1] = name end return names'),
  script("return os.execute('true')"),
  script('os.clock = nil'),
  library('local time = os.clock()'),
  library("redis.register_function('f', function() return type(os.clock()) end)"),
  ['FCALL', 'f', '0'],
  script("return redis.pcall('XREAD', 'BLOCK', 0, 'STREAMS', 'none', '$')"),
];

const OF_VALKEY = [
  script(
    "server.call('SET', 'k', 'v') return {server == redis, server.pcall('GET', 'k'), server.sha1hex('')}",
  ),
  script(
    'return {server.SERVER_NAME, redis.SERVER_NAME, server.REDIS_VERSION, server.LOG_WARNING}',
  ),
  script('return {type(server.VALKEY_VERSION), type(server.VALKEY_VERSION_NUM)}'),
  script('server.call = nil'),
  script('server = nil'),
  library("server.call('PING')"),
  library(`local name = server.SERVER_NAME
    server.register_function('g', function() return {name, server == redis, server.call('PING')} end)`),
  ['FCALL', 'g', '0'],
  ['SCRIPT', 'LOAD', LOADED],
  ['SCRIPT', 'SHOW', sha1(LOADED)],
  ['SCRIPT', 'SHOW', sha1(LOADED).toUpperCase()],
  script('return 2'),
  ['SCRIPT', 'SHOW', sha1('return 2')],
  ['SCRIPT', 'SHOW', 'short'],
  ['SCRIPT', 'SHOW'],
  ['SCRIPT', 'FLUSH'],
  ['SCRIPT', 'SHOW', sha1(LOADED)],
  ['COMMAND', 'INFO', 'script|show'],
];

function hostOf(name: 'redis' | 'valkey', level: EngineVersion): TestHost {
  const host = new TestHost([OPEN_USER], new CommandIndex(admittedCommands(false, level)));
  host.engine = engineOf(name, level);
  host.clusterMode = false;
  return host;
}

/** Removes the SHA-1 from a script's error, where Valkey 9.1 omits it. */
function withoutSha1(reply: string): string {
  return reply.replace(/ script: [0-9a-f]{40},/, ' script:');
}

const CASES: readonly (readonly [ServerName, EngineVersion, string[][]])[] = [
  ['valkey-9.1', '7.3', [...COMMON, ...OF_VALKEY]],
  ['redis-8.8', '7.3', COMMON],
  ['redis-7.2', '7.2', [...COMMON, ...OF_VALKEY]],
];

test.each(CASES.filter(([name]) => hasServer(name)))(
  'scripts reply as on %s in engine version %s',
  async (name, level, lines) => {
    const server = await startStandalone(name);
    onTestFinished(() => server.stop());
    const real = await RedisConnection.open(server.port);
    const theirs = await real.pipeline(lines);
    real.close();
    const client = hostOf('valkey', level).connect();
    // Holdfast adds a hint to the error for a subcommand that needs a later engine version.
    const ours = lines.map((line) => client.send(...line).replace(/ To use it, set .*/, ''));
    expect(ours.map(withoutSha1)).toEqual(theirs.map(withoutSha1));
  },
);

test('scripts see the name and version of the engine, and os.clock counts seconds', () => {
  const identity = script(
    'return {server.SERVER_NAME, server.REDIS_VERSION, server.VALKEY_VERSION, server.VALKEY_VERSION_NUM}',
  );
  const words = (host: TestHost) =>
    host
      .connect()
      .send(...identity)
      .split('\r\n')
      .filter((line) => /^[^*$]/.test(line));
  expect(words(hostOf('redis', '7.3'))).toEqual(['redis', '7.3.0']);
  const host = hostOf('valkey', '7.3');
  expect(words(host)).toEqual(['valkey', '7.2.4', '7.3.0', ':459520']);
  host.nowMs = 2500;
  expect(host.connect().send(...script('return tostring(os.clock())'))).toBe('$3\r\n2.5\r\n');
});
