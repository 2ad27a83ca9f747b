import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { fromLatin1, latin1, utf8 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { LuaEngine, type LuaHost, type LuaOutcome } from './engine.ts';
import { luaProgram } from './testing/program.ts';

/** Replies to each command with its arguments. The command `say` instead uses its first argument as the raw reply. */
class Echo implements LuaHost {
  readonly reply = { view: viewOf(new Uint8Array(0)), length: 0 };
  readonly logged: string[] = [];
  answer: 'go-on' | 'kill' | 'pause' = 'go-on';
  asked = 0;

  call(memory: Uint8Array, ranges: Int32Array, at: number, count: number): boolean {
    const words = Array.from({ length: count }, (_, i) =>
      latin1(memory, ranges[at + 2 * i], ranges[at + 2 * i + 1]),
    );
    const bulks = words.map((word) => `$${word.length}\r\n${word}\r\n`).join('');
    const output = words[0] === 'say' ? words[1] : `*${count}\r\n${bulks}`;
    this.reply.view = viewOf(fromLatin1(output));
    this.reply.length = output.length;
    return false;
  }

  mayRun(): 'yes' {
    return 'yes';
  }

  check(): 'go-on' | 'kill' | 'pause' {
    this.asked++;
    return this.answer;
  }

  log(level: number, text: string): void {
    this.logged.push(`${level} ${text}`);
  }

  sha1(bytes: Uint8Array): string {
    return createHash('sha1').update(bytes).digest('hex');
  }
}

function start(limitBytes = 16 * 1024 * 1024) {
  const host = new Echo();
  const lua = new LuaEngine(luaProgram(), host, { limitBytes, version: '7.2.4' });
  const reply = (outcome: LuaOutcome): string =>
    outcome === 'paused' ? outcome : latin1(lua.bytes, lua.replyStart, lua.replyEnd);
  const run = (source: string, keys: string[] = [], others: string[] = [], protocol: 2 | 3 = 2) => {
    const handle = lua.compile(utf8(source), 'abc');
    if (handle === 0) return reply('failed');
    return reply(lua.run(handle, Arguments.of(...keys, ...others), 0, keys.length, protocol));
  };
  return { host, lua, reply, run };
}

test('numbers are parsed and formatted as in Redis, on both the fast and the slow path', () => {
  const { run } = start();
  const texts = {
    '0': '0',
    '-0': '-0',
    '007': '7',
    '-12': '-12',
    '99999999999999': '99999999999999',
    '100000000000000': '1e+14',
    '999999999999999': '1e+15',
    '1234567890123456789': '1.2345678901235e+18',
    '0x1F': '31',
    '1e3': '1000',
    '1.50': '1.5',
    ' +5 ': '5',
    '5x': 'nil',
    '-': 'nil',
    '': 'nil',
  };
  const read =
    'local all = {} for i, text in ipairs(ARGV) do all[i] = tostring(tonumber(text)) end';
  const bulks = Object.values(texts).map((text) => `$${text.length}\r\n${text}\r\n`);
  expect(run(`${read} return all`, [], Object.keys(texts))).toBe(
    `*${bulks.length}\r\n${bulks.join('')}`,
  );
  expect(run("return cjson.encode(cjson.decode('[12,-3,0.5,1e2,123456789012345678]'))")).toContain(
    '[12,-3,0.5,100,1.2345678901235e+17]',
  );
});

test('KEYS, ARGV, command arguments and all reply types are converted correctly', () => {
  const { run } = start();
  expect(run('return {KEYS, ARGV}', ['k'], ['a', ''])).toBe(
    '*2\r\n*1\r\n$1\r\nk\r\n*2\r\n$1\r\na\r\n$0\r\n\r\n',
  );
  expect(run("return redis.call('x', 1, -2.5, ARGV[1])", [], ['y'])).toBe(
    '*4\r\n$1\r\nx\r\n$1\r\n1\r\n$4\r\n-2.5\r\n$1\r\ny\r\n',
  );
  expect(run('return {1.9, true, {ok = "fine"}, false, 7}')).toBe(
    '*5\r\n:1\r\n:1\r\n+fine\r\n$-1\r\n:7\r\n',
  );
  expect(run('return {map = {a = 0.1 > 0}}', [], [], 3)).toBe('%1\r\n$1\r\na\r\n:1\r\n');
});

test('changes to KEYS and ARGV do not affect the next script', () => {
  const { run } = start();
  const changes = [
    "KEYS[1], ARGV[1], ARGV[2] = nil, 'x', nil",
    "KEYS[2], ARGV[3] = 'x', 'y'",
    "KEYS.name, ARGV['0'] = 'x', 'y'",
    "setmetatable(KEYS, {__index = string}) setmetatable(ARGV, {__newindex = error, __mode = 'kv'})",
    'table.remove(KEYS) table.sort(ARGV, function(a, b) return a > b end)',
  ];
  const seen = `local all = {#KEYS, #ARGV, getmetatable(KEYS) == getmetatable(ARGV)}
    for _, list in ipairs({KEYS, ARGV}) do
      for name, value in pairs(list) do all[#all + 1] = tostring(name) .. value end
    end
    return table.concat({all[1], all[2], tostring(all[3]), unpack(all, 4)}, ' ')`;
  for (const change of changes) {
    run(change, ['k'], ['a', 'b']);
    expect(run(seen, ['l'], ['c', 'd'])).toBe('$17\r\n1 2 true 1l 1c 2d\r\n');
    expect(run(seen, [], ['e'])).toBe('$11\r\n0 1 true 1e\r\n');
  }
});

test('an error names the script, and the calling line if a C function raised it', () => {
  const { run } = start();
  expect(run('\nerror("no")')).toBe('-ERR user_script:2: no script: abc, on @user_script:2.\r\n');
  expect(run("return redis.call('say', '-BAD luck\\r\\n')")).toBe(
    '-BAD luck script: abc, on @user_script:1.\r\n',
  );
  expect(run("return redis.pcall('say', '-BAD luck\\r\\n')")).toBe('-BAD luck\r\n');
  expect(run('return +')).toMatch(/^-ERR Error compiling script \(new function\): user_script:1: /);
});

test('scripts still run after many errors, including errors inside C functions', () => {
  const { run } = start();
  const failing = "table.sort({1, 2}, function() ('x'):gsub('x', function() error('no') end) end)";
  for (let i = 0; i < 300; i++) {
    expect(run(i % 2 === 0 ? failing : `pcall(function() ${failing} end) return 1`)).toMatch(
      i % 2 === 0 ? /^-ERR user_script:1: no script/ : /^:1/,
    );
  }
  expect(run("return (('x'):gsub('x', function() return 'y' end))")).toBe('$1\r\ny\r\n');
});

test('a long script can pause and resume, also inside pcall, but not inside other C functions', () => {
  const { host, lua, reply, run } = start();
  host.answer = 'pause';
  const finish = (first: string): [string, number] => {
    let output = first;
    let pauses = 0;
    host.asked = 0;
    for (; output === 'paused'; pauses++) output = reply(lua.resume());
    return [output, pauses];
  };
  const add = 'local x = 0 for i = 1, 1e6 do x = x + i end';
  const [sum, pauses] = finish(run(`${add} return x`));
  expect([sum, pauses]).toEqual([':500000500000\r\n', (host.asked + 1) / 2]);
  expect(pauses).toBeGreaterThan(10);

  const nested = `
    local function inner(n, ...)
      ${add}
      if n == 0 then error({err = 'deep down'}) end
      local results = {pcall(inner, n - 1, ...)}
      ${add}
      return n, results, ...
    end
    return {pcall(inner, 2, 'a', 'b')}`;
  expect(finish(run(nested))).toEqual([
    '*5\r\n:1\r\n:2\r\n*5\r\n:1\r\n:1\r\n*2\r\n$-1\r\n$9\r\ndeep down\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\na\r\n$1\r\nb\r\n',
    expect.toSatisfy((count: number) => count > 50),
  ]);

  expect(run(`table.sort({1, 2}, function() ${add} end) return 5`)).toBe(':5\r\n');
  expect(
    run("pcall(function() local held = ('x'):rep(5e6) while true do end return held end)"),
  ).toBe('paused');
  lua.abandon();
  host.answer = 'go-on';
  run('collectgarbage()');
  expect(lua.usedBytes).toBeLessThan(5e6);
  expect(run('return 1')).toBe(':1\r\n');
});

const SPIN = 'for i = 1, 1e5 do end';

test.each([
  [`xpcall(function() ${SPIN} return 1, 2 end, error)`, 'true 1 2'],
  [`xpcall(function() ${SPIN} error('x', 0) end, function(e) return e .. 'y' end)`, 'false xy'],
  [`xpcall(function() ${SPIN} error({err = 'x'}) end, type)`, 'false table'],
  [`pcall(pcall, pcall, function() ${SPIN} return 1 end)`, 'true true true 1'],
  [`coroutine.resume(coroutine.create(function(a) ${SPIN} return a, 2 end), 1)`, 'true 1 2'],
  [`coroutine.resume(coroutine.create(function() ${SPIN} error('x', 0) end))`, 'false x'],
  [`coroutine.wrap(function() ${SPIN} coroutine.yield(1, 2) end)()`, '1 2'],
  [`pcall(coroutine.wrap(function() ${SPIN} coroutine.yield(1) end))`, 'true 1'],
  [`pcall(coroutine.wrap(function() ${SPIN} error('x', 0) end))`, 'false x'],
  [
    `xpcall(function() coroutine.wrap(function() ${SPIN} error('x', 0) end)() end, string.upper)`,
    'false USER_SCRIPT:1: X',
  ],
  [
    `coroutine.wrap(function() return pcall(function() ${SPIN} coroutine.yield() end) end)()`,
    'false attempt to yield across metamethod/C-call boundary',
  ],
  [
    `coroutine.wrap(function()
      local outer = coroutine.running()
      return coroutine.wrap(function()
        local inner = coroutine.running()
        return pcall(function()
          ${SPIN}
          return coroutine.running() == inner, coroutine.status(inner), coroutine.status(outer),
            coroutine.resume(outer)
        end)
      end)()
    end)()`,
    'true true running normal false cannot resume normal coroutine',
  ],
  [
    `(function()
      local next = coroutine.wrap(function(n) while true do ${SPIN} n = coroutine.yield(n * 2) end end)
      return next(1), next(2), next(3), coroutine.running()
    end)()`,
    '2 4 6 nil',
  ],
])('pauses in xpcall and coroutines do not change the result of %s', (call, expected) => {
  const { host, lua, reply, run } = start();
  const script = `local function show(...) local all = {} for i = 1, select('#', ...) do all[i] = tostring((select(i, ...))) end return table.concat(all, ' ') end return show(${call})`;
  const bulk = `$${expected.length}\r\n${expected}\r\n`;
  expect(run(script)).toBe(bulk);
  host.answer = 'pause';
  let result = run(script);
  expect(result).toBe('paused');
  while (result === 'paused') result = reply(lua.resume());
  expect(result).toBe(bulk);
});

test('a coroutine that a library keeps is dead after the function that ran it was abandoned', () => {
  const { host, lua, reply } = start();
  lua.load(
    utf8(`local kept
      redis.register_function('spin', function()
        kept = coroutine.create(function() while true do end end) coroutine.resume(kept) end)
      redis.register_function('status', function() return coroutine.status(kept) end)`),
  );
  const [spin, status] = lua.registered;
  host.answer = 'pause';
  expect(lua.run(spin.handle, Arguments.of(), 0, 0, 2)).toBe('paused');
  lua.abandon();
  host.answer = 'go-on';
  expect(reply(lua.run(status.handle, Arguments.of(), 0, 0, 2))).toBe('$4\r\ndead\r\n');
});

test('pcall, error handlers and coroutines cannot catch a kill', () => {
  const { host, run } = start();
  host.answer = 'kill';
  const endless = 'while true do end';
  for (const script of [
    endless,
    `while true do pcall(function() ${endless} end) end`,
    `pcall(function() ${endless} end)`,
    `xpcall(function() ${endless} end, function() ${endless} end)`,
    `local f = coroutine.wrap(function() ${endless} end) while true do pcall(f) end`,
    `while true do redis.call('x') end`,
  ]) {
    expect(run(script)).toMatch(/^-ERR Script killed by user with SCRIPT KILL\.\.\./);
  }
  host.answer = 'go-on';
  expect(run('return 1')).toBe(':1\r\n');
});

test('C code that ignores a kill is aborted', () => {
  const { host, run } = start();
  host.answer = 'kill';
  expect(() => run("return ('x'):rep(3000):match('.-.-.-.-b')")).toThrow('unreachable');
});

test('C functions respect the memory limit', () => {
  const { host, lua, run } = start();
  const nested = "local t = {('x'):rep(1e4)} for i = 1, 60 do t = {t, t, t} end";
  expect(run(`${nested} return cjson.encode(t)`)).toMatch(/^-ERR user_script:1: not enough memory/);
  expect(run("return cjson.encode(('\\1'):rep(4e6))")).toMatch(/^-ERR user_script:1: not enough/);
  expect(run(`${nested} return t`)).toMatch(/^-ERR not enough memory/);
  expect(run("return (''):rep(2e9)")).toBe('$0\r\n\r\n');
  host.asked = 0;
  expect(run("for i = 1, 200 do redis.call('x') end return 1")).toBe(':1\r\n');
  expect(host.asked).toBeGreaterThanOrEqual(10);
  run('collectgarbage()');
  expect(lua.usedBytes).toBeLessThan(1024 * 1024);
});

test('the garbage of a script that catches a memory error is collected, so that new scripts compile', () => {
  const { lua, run } = start();
  for (let round = 0; round < 3; round++) {
    expect(
      run('pcall(function() local t = {} for i = 1, 1e9 do t[i] = {i} end end) return 1'),
    ).toBe(':1\r\n');
    expect(lua.usedBytes).toBeLessThan(1024 * 1024);
    expect(run(`return ${round}`)).toBe(`:${round}\r\n`);
  }
});

test('the memory limit counts live data but not garbage, and the engine survives reaching it', () => {
  const { lua, run } = start();
  expect(run('local s = "x" while true do s = s .. s end')).toMatch(/^-ERR not enough memory/);
  expect(run('local t = {} for i = 1, 1e8 do t[i] = {} end')).toMatch(/^-ERR not enough memory/);
  expect(
    run('local t, s = {} for i = 1, 5e4 do t[i] = {} end for i = 1, 5e5 do s = {i} end return #t'),
  ).toBe(':50000\r\n');
  expect(run(`return {pcall(function() return ('x'):rep(1e8) end)}`)).toBe(
    '*2\r\n$-1\r\n$17\r\nnot enough memory\r\n',
  );
  expect(run('return 1')).toBe(':1\r\n');
  expect(lua.usedBytes).toBeLessThan(16 * 1024 * 1024);
});

test('a stack overflow throws and leaves the interpreter unusable', () => {
  const { lua, run } = start();
  expect(() => run("return ('x'):rep(1e5):match(('x?'):rep(1e5))")).toThrow('Maximum call stack');
  expect(() => lua.compile(utf8('return 1'), 'abc')).toThrow('a script is running');
});

test('a library registers functions, and the full redis API is available only while they run', () => {
  const { host, lua, reply } = start();
  const load = (source: string): string => (lua.load(utf8(source)) ? 'loaded' : reply('failed'));
  expect(
    load(`redis.register_function('f', function(keys, args) return {keys, args, redis.call('x')} end)
      redis.register_function{function_name = 'g', description = 'why', flags = {'no-writes', 'allow-stale'},
        callback = function() error('no') end}`),
  ).toBe('loaded');
  const [f, g] = lua.registered;
  expect([f.name, f.description, f.flags]).toEqual(['f', null, 0]);
  expect([g.name, g.description, g.flags]).toEqual(['g', utf8('why'), 5]);
  expect(reply(lua.run(f.handle, Arguments.of('EVAL', 'k', 'a'), 1, 1, 2))).toBe(
    '*3\r\n*1\r\n$1\r\nk\r\n*1\r\n$1\r\na\r\n*1\r\n$1\r\nx\r\n',
  );
  expect(reply(lua.run(g.handle, Arguments.of(), 0, 0, 2))).toBe(
    '-ERR user_function:3: no script: g, on @user_function:3.\r\n',
  );
  expect(load("redis.call('x')")).toMatch(/nonexistent global variable 'call'/);
  expect(lua.registered).toEqual([]);
  host.answer = 'kill';
  expect(load('while true do end')).toBe(
    '-ERR Error registering functions: ERR FUNCTION LOAD timeout\r\n',
  );
});
