/** However much of the stack a script uses, each of its commands either runs whole or does not start. */
import { describe, expect, test } from 'vitest';
import { RESERVED_BYTES } from '#engine/lua/stack.ts';
import { TestHost } from '#node/session/testing/host.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

const BROKE = `-${ERRORS.scriptBroke}\r\n`;
const DONE = ':1\r\n';

const nest = (open: string, inner: string, close: string, depth: number) =>
  open.repeat(depth) + inner + close.repeat(depth);

const DOCUMENT = nest('{"a":', '"a"', '}', 126);
const QUERY = nest('(hello|(world ', 'hello', '))', 63);
const CONDITION = nest('(', `@ =~ "${nest('(', 'a', ')', 31)}"`, ')', 20);

function aggregate(expression: string): string[] {
  const stages = Array.from({ length: 60 }, () => ['FILTER', '1']).flat();
  return ['FT.AGGREGATE', 'i', '*', 'LOAD', '1', '@n', 'APPLY', expression, 'AS', 'x', ...stages];
}

const LONG_SUM = aggregate(`${'@n+'.repeat(511)}1`);

/** The commands that recurse, with arguments at their limits. */
const DEEP_COMMANDS = Object.entries({
  'a merge': ['JSON.MERGE', 'j', '$', DOCUMENT.replace('"a"}', '{"b":1}}')],
  'a document as RESP': ['JSON.RESP', 'j'],
  'nested filters': ['JSON.GET', 'l', `$..[?(@..[?(@..[?(${CONDITION})])])]`],
  'a comparison of documents': ['JSON.GET', 'j', '$[?(@ == $.a)]'],
  'a query': ['FT.SEARCH', 'i', QUERY],
  'nested functions': aggregate(nest('abs(', '@n', ')', 127)),
  'a long sum': LONG_SUM,
});

const RECURSE = `string.find(('a'):rep(n), ('a?'):rep(n) .. '%')`;

/** Lua code that calls `run` on top of about `n` frames of C code. */
const CONTEXTS = Object.entries({
  'an error handler': `xpcall(function() ${RECURSE} end, run)`,
  'pcall in an error handler': `xpcall(function() ${RECURSE} end, function() pcall(run) end)`,
  'a coroutine in an error handler': `xpcall(function() ${RECURSE} end, coroutine.wrap(run))`,
});

function start() {
  const host = new TestHost();
  host.clusterMode = false;
  const client = host.connect();
  const send = (...words: (string | number)[]) => {
    const early = client.send(...words);
    while (client.session.blocked || host.runner.scripts.paused) host.turn();
    client.session.resume();
    return early + client.connection.take();
  };
  send(...'FT.CREATE i SCHEMA t TEXT n NUMERIC'.split(' '));
  send('HSET', 'h', 't', 'hello world', 'n', 1);
  send('JSON.SET', 'j', '$', DOCUMENT);
  send('JSON.SET', 'l', '$', nest('[', '"a"', ']', 126));
  return { host, send };
}

function scriptIn(context: string): string {
  return `
    local n, done = tonumber(ARGV[1]), 0
    local function run() redis.call(unpack(ARGV, 2)) done = 1 end
    redis.call('INCR', 'runs')
    ${context}
    return done`;
}

/** Calls `action` with about this much free stack. */
function withFreeStack<Result>(bytes: number, action: () => Result): Result {
  const fits = (slots: number) => {
    try {
      Reflect.apply(() => undefined, undefined, Array.from({ length: slots }));
      return true;
    } catch {
      return false;
    }
  };
  let slots = 0;
  for (let step = 2 ** 17; step > 64; step /= 2) if (fits(slots + step)) slots += step;
  return Reflect.apply(action, undefined, Array.from({ length: slots - bytes / 8 }));
}

test.each(DEEP_COMMANDS)('three quarters of the reserved stack suffice for %s', (_, words) => {
  const { send } = start();
  const script = 'redis.call(unpack(ARGV)) return 1';
  expect(withFreeStack(0.75 * RESERVED_BYTES, () => send('EVAL', script, 0, ...words))).toBe(DONE);
});

describe.each(CONTEXTS)('in %s', (_, context) => {
  test.each([
    ['a plain write', ['ZADD', 'z', '1', 'a', '2', 'b']],
    ['a long sum', LONG_SUM],
  ])('%s runs, or its script is rolled back', (_name, words) => {
    const { send } = start();
    const replies = Array.from({ length: 40 }, (_unused, i) =>
      send('EVAL', scriptIn(context), 0, 1 + 400 * i, ...words),
    );
    expect(new Set(replies)).toEqual(new Set([DONE, BROKE]));
    const runs = replies.filter((reply) => reply === DONE).length;
    expect(send('INCRBY', 'runs', 0)).toBe(`:${runs}\r\n`);
  });

  test('a command needs the reserved stack', () => {
    const { send } = start();
    const run = () => send('EVAL', scriptIn(context), 0, 1, 'PING');
    expect([run(), withFreeStack(RESERVED_BYTES / 2, run)]).toEqual([DONE, BROKE]);
  });
});

test.each([
  ['the script', 'run()'],
  ['xpcall', 'xpcall(run, tostring)'],
  ['a comparator', 'table.sort({1, 2}, run)'],
  ['a replacement function', `string.gsub('a', 'a', run)`],
  ['a comparator in xpcall', 'xpcall(function() table.sort({1, 2}, run) end, tostring)'],
  ['a comparator after a handler', 'xpcall(error, tostring) table.sort({1, 2}, run)'],
  ['pcall in a comparator', 'table.sort({1, 2}, function() pcall(run) end)'],
  ['a generator', 'for _ in coroutine.wrap(run) do end'],
  ['a script that logs', `redis.log(redis.LOG_DEBUG, 'x') run()`],
])('a command in %s avoids the cost of the check', (_, context) => {
  const { send } = start();
  const run = () => send('EVAL', scriptIn(context), 0, 1, 'PING');
  expect(withFreeStack(RESERVED_BYTES / 2, run)).toBe(DONE);
});

test('a command in the deepest nesting of callbacks is checked, and has enough stack', () => {
  const context = `
    local function down(left)
      if left == 0 then run() else string.gsub('a', 'a', function() down(left - 1) end) end
    end
    down(n)`;
  const { send } = start();
  const run = () => send('EVAL', scriptIn(context), 0, 195, 'PING');
  expect([run(), withFreeStack(RESERVED_BYTES, run)]).toEqual([DONE, BROKE]);
});

test.each([
  ['table.sort', 'table.sort({1, 2}, next)'],
  ['string.gsub', `string.gsub('a', 'a', next)`],
  ['load', 'load(next)'],
  ['a coroutine', 'for _ in coroutine.wrap(next) do end'],
])('calls nested in pcall and %s leave the reserved stack at every depth', (_, nesting) => {
  const context = `
    local function down(left)
      local isCalled = false
      local function next()
        if not isCalled then isCalled = true down(left - 1) end
      end
      if left == 0 then run() elseif left > n then pcall(next) else ${nesting} end
    end
    down(98 + n)`;
  const { send } = start();
  for (let depth = 0; depth < 45; depth++) {
    const reply = send('EVAL', scriptIn(context), 0, depth, ...LONG_SUM);
    expect(reply, `depth ${depth}`).toBe(DONE);
  }
});

test('the check still works after V8 has optimized it', () => {
  const { send } = start();
  const script = scriptIn('xpcall(error, function() for i = 1, n do run() end end)');
  for (let i = 0; i < 20; i++) expect(send('EVAL', script, 0, 1000, 'PING')).toBe(DONE);
  expect(withFreeStack(RESERVED_BYTES / 2, () => send('EVAL', script, 0, 1, 'PING'))).toBe(BROKE);
});

test('redis.log needs the reserved stack too', () => {
  const { host, send } = start();
  const script = scriptIn(`xpcall(error, function() redis.log(redis.LOG_WARNING, 'x') end)`);
  expect(withFreeStack(RESERVED_BYTES / 2, () => send('EVAL', script, 0, 1))).toBe(BROKE);
  expect(host.logged).toEqual([]);
});

test('a script cannot create a finalizer, which could run at any depth without the check', () => {
  expect(start().send('EVAL', 'return newproxy(true)', 0)).toContain('nonexistent global');
});

test('a full stack rolls back only its script in a transaction', () => {
  const { send } = start();
  send('MULTI');
  send('INCR', 'runs');
  send('EVAL', scriptIn(RECURSE), 0, 200_000);
  send('INCR', 'runs');
  expect(send('EXEC')).toBe(`*3\r\n:1\r\n${BROKE}:2\r\n`);
});

test('a full stack resets the variables of function libraries', () => {
  const { send } = start();
  const library = `#!lua name=counter
    local calls, n = 0, 200000
    redis.register_function('count', function() calls = calls + 1 return calls end)
    redis.register_function('recurse', function() ${RECURSE} end)`;
  send('FUNCTION', 'LOAD', library);
  const replies = ['count', 'count', 'recurse', 'count'].map((name) => send('FCALL', name, 0));
  expect(replies).toEqual([':1\r\n', ':2\r\n', BROKE, ':1\r\n']);
});
