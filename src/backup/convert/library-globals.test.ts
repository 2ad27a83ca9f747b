import { expect, test } from 'vitest';
import { findLaterGlobal } from './library-globals.ts';

const find = (code: string): string | null => findLaterGlobal(`#!lua name=server\n${code}`);

test.each([
  ["server.register_function('f', function() end)", 'server'],
  ["server['register_function']('f', function() end)", 'server'],
  ["local api = server\napi.register_function('f', function() end)", 'server'],
  ['local server = server or redis', 'server'],
  ["redis.register_function('f', function() return server.call('ping') end)", 'server'],
  ["redis.register_function('f', function() return 'at ' .. os.clock() end)", 'os'],
  ["-- local server\nlocal t = {server = '\\'', '--'} server.log(1, 'x')", 'server'],
  ['local a, b = 1, server', 'server'],
])('%j reads the global %s', (code, name) => {
  expect(find(code)).toBe(name);
});

test.each([
  "redis.register_function('f', function() end)",
  "local server = redis\nserver.register_function('f', function() end)",
  'local host, server = 1, {} return server.name',
  'local function f(keys, server) return server.name end',
  'local function server() end server()',
  'for _, os in ipairs(list) do use(os.name) end',
  'local t = {server = 1, os = 2} return t.server, t:os(), servers',
  '-- server.register_function\n--[==[ ]] server.call ]==]',
  'return \'server.call\', "\\" os.clock", [[\nserver.call]]',
  "return 'server.call",
])('%j reads no global of a later version', (code) => {
  expect(find(code)).toBeNull();
});
