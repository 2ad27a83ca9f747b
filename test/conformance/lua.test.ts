/** Checks that the Lua scripts in `lua.txt` reply exactly as on a real server, in RESP2 and RESP3. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { TestClient, TestHost } from '#node/session/testing/host.ts';
import { RedisConnection, type RedisServer, startRedis } from './redis-server.ts';

const ARGUMENTS = ['2', '{k}1', '{k}2', 'a1', 'a\0\u00ff'];

const subjects = readFileSync(join(import.meta.dirname, 'lua.txt'), 'latin1')
  .split(/\n\n(?=# )/)
  .slice(1)
  .map((part) => {
    const [title, ...scripts] = part.trimEnd().split('\n');
    return { title: title.slice(2), scripts };
  });

let server: RedisServer;

beforeAll(async () => {
  server = await startRedis('redis-server');
});

afterAll(async () => {
  await server.stop();
});

/** Starts both servers empty and with the same protocol, sends each request to both, and compares the raw replies. */
async function compare(protocol: 2 | 3, requests: readonly (readonly string[])[]): Promise<void> {
  const redis = await RedisConnection.open(server.port);
  const ours = new TestClient(new TestHost(), 1);
  await redis.call('FLUSHALL');
  await redis.call('HELLO', String(protocol));
  ours.send('HELLO', String(protocol));
  const differences: object[] = [];
  for (const request of requests) {
    const theirs = await redis.call(...request);
    const own = ours.send(...request.map(fromLatin1));
    if (own !== theirs) differences.push({ request: request[1], theirs, own });
  }
  redis.close();
  expect(differences).toEqual([]);
}

test.each(subjects)('$title', async ({ scripts }) => {
  const requests = scripts.map((script) => ['EVAL', script, ...ARGUMENTS]);
  await compare(2, requests);
  await compare(3, requests);
});

test.for([
  // An error table without `err` crashes Redis 7.0.
  ['error({})', /^-ERR unknown error script: /],
  ['error({status = 500})', /^-ERR unknown error script: /],
  [
    "error(setmetatable({}, {__tostring = function() return 'a' end}))",
    /^-ERR unknown error script: /,
  ],
  // Redis has no memory limit for scripts.
  ["return ('ab'):rep(5e8)", /not enough memory/],
  ['local rows = {} while true do rows[#rows + 1] = {#rows} end', /not enough memory/],
  ["local text = 'a' repeat text = text .. text until false", /not enough memory/],
  [
    "return {pcall(function() local a = 'a' repeat a = a .. a until false end)}",
    /not enough memory/,
  ],
  // Redis 7.0 refuses BLPOP in scripts. Redis 7.2 runs it without blocking.
  ["return redis.call('BLPOP', KEYS[1], 0)", /^(?:\$-1|_)\r\n$/],
] as const)('Redis 7.0 is no reference for %s, and later scripts still run', ([script, reply]) => {
  for (const protocol of [2, 3]) {
    const ours = new TestClient(new TestHost(), 1);
    ours.send('HELLO', protocol);
    expect(ours.send('EVAL', script, 1, 'key')).toMatch(reply);
    expect(ours.send('EVAL', 'return 7', 0)).toBe(':7\r\n');
  }
});
