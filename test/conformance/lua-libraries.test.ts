/**
 * Compares function libraries on Holdfast's Lua engine with a real server: the arguments and errors of
 * redis.register_function, and the Lua environment that libraries and functions see.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { LuaEngine, type LuaHost } from '#engine/lua/engine.ts';
import { luaProgram } from '#engine/lua/testing/program.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { RedisConnection, type RedisServer, startRedis } from './redis-server.ts';

const CALLBACK = 'function() return 1 end';

/** Argument lists for `redis.register_function`. */
const REGISTRATIONS = [
  `('f', ${CALLBACK})`,
  `('f', ${CALLBACK}) redis.register_function('f', ${CALLBACK})`,
  "('f')",
  '()',
  '(1, 2, 3)',
  `({}, ${CALLBACK})`,
  "('f', 5)",
  `('a b', ${CALLBACK})`,
  `('', ${CALLBACK})`,
  '{}',
  "{function_name = 'f'}",
  `{callback = ${CALLBACK}}`,
  `{function_name = {}, callback = ${CALLBACK}}`,
  "{function_name = 'f', callback = 5}",
  `{function_name = 'f', callback = ${CALLBACK}, description = {}}`,
  `{function_name = 'f', callback = ${CALLBACK}, description = 'x', flags = {'no-writes', 'ALLOW-OOM'}}`,
  `{function_name = 'f', callback = ${CALLBACK}, flags = 'x'}`,
  `{function_name = 'f', callback = ${CALLBACK}, flags = {'bad'}}`,
  `{function_name = 'f', callback = ${CALLBACK}, flags = {{}}}`,
  `{function_name = 'f', callback = ${CALLBACK}, other = 1}`,
  '{[{}] = 1}',
  `{FUNCTION_NAME = 'f', Callback = ${CALLBACK}}`,
  "('f', redis.register_function)",
];

/** Library sources that test the environment at load time. */
const LIBRARIES = [
  "redis.call('PING')",
  'redis.setresp(3)',
  'redis.x = 1',
  'setmetatable(redis, {})',
  'return +',
  'return 5',
  "error('x')",
  "error({err = 'x y'})",
  'local x = string',
  'x = 1',
  '_G.x = 1',
  `redis.log(redis.LOG_DEBUG, 'x') redis.register_function('f', ${CALLBACK})`,
  `local r = redis redis.register_function('f', function() return r.register_function('g', ${CALLBACK}) end)`,
  "local r = redis redis.register_function('f', function() return r.call('PING') end)",
  "local n = 0 redis.register_function('f', function() n = n + 1 return n end)",
];

/** Function bodies that test the environment at call time. */
const BODIES = [
  'return {keys, args, #keys}',
  "return redis.call('PING')",
  "error('inside')",
  'x = 1',
  'return x',
  'return KEYS',
  'return _G.string == string',
  'return redis.register_function',
  'return redis.breakpoint',
  'return redis.nosuch',
  'return loadstring(\'return string.len("abc")\')()',
  'redis.setresp(3) return true',
  'string.x = 1',
  'return math.random() < 1',
  'return getmetatable(_G)',
  "return rawset(_G, 'a', 1)",
  'return setmetatable(_G, {})',
  'local t = {} for k in pairs(redis) do t[#t + 1] = k end table.sort(t) return t',
  'local t = {} for k in pairs(_G) do t[#t + 1] = k end table.sort(t) return t',
];

const TEXTS = [
  ...REGISTRATIONS.map((given) => `redis.register_function${given}`),
  ...LIBRARIES,
  ...BODIES.map((body) => `redis.register_function('f', function(keys, args) ${body} end)`),
];

const HOST: LuaHost = {
  reply: { view: viewOf(fromLatin1('+PONG\r\n')), length: 7 },
  call: () => false,
  mayRun: () => 'yes',
  check: () => 'go-on',
  log: () => undefined,
  sha1: () => '',
};

let server: RedisServer;

beforeAll(async () => {
  server = await startRedis('redis-server');
});

afterAll(async () => {
  await server.stop();
});

test('libraries are accepted or refused, and their functions run, as on a real server', async () => {
  const redis = await RedisConnection.open(server.port);
  const lua = new LuaEngine(luaProgram(), HOST, { limitBytes: 2 ** 24, version: '7.0.15' });
  const reply = (): string => latin1(lua.bytes, lua.replyStart, lua.replyEnd);
  const ours = (text: string): string => {
    if (!lua.load(fromLatin1(`\n${text}`))) return reply();
    const [first] = lua.registered;
    // FUNCTION LOAD produces this error, not the engine.
    if (first === undefined) return '-ERR No functions registered\r\n';
    lua.run(first.handle, Arguments.of('k', 'a'), 0, 1, 2);
    return reply();
  };
  for (const text of TEXTS) {
    const library = `#!lua name=lib\n${text}`;
    const loaded = await redis.call('FUNCTION', 'LOAD', 'REPLACE', library);
    const theirs = loaded.startsWith('$') ? await redis.call('FCALL', 'f', '1', 'k', 'a') : loaded;
    expect([text, ours(text)]).toEqual([text, theirs]);
  }
  redis.close();
});
