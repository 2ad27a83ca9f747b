/** Lua scripts for tests that run practically forever, each in a different way. */
const LOOP = 'while true do end';
const LARGE = "local s = ('1'):rep(1e6)";

/** The interpreter can pause these. */
export const PAUSABLE_SCRIPTS: Readonly<Record<string, string>> = {
  'a loop': LOOP,
  pcall: `while true do pcall(function() ${LOOP} end) end`,
  xpcall: `while true do xpcall(function() ${LOOP} end, function() ${LOOP} end) end`,
  'coroutine.resume': `while true do coroutine.resume(coroutine.create(function() ${LOOP} end)) end`,
  'coroutine.wrap': `pcall(coroutine.wrap(function() pcall(function() ${LOOP} end) end))`,
  'many short coroutines':
    'local function f(n) for i = 1, 500 do if n > 0 then coroutine.wrap(f)(n - 1) end end end f(9)',
  'string concatenation': `${LARGE} while true do local t = s .. s end`,
  'string comparison': `${LARGE} local t = s .. 'x' while true do local less = s < t end`,
  'string arithmetic': "local s = (' '):rep(1e6) .. 1 while true do local n = s + 1 end",
  'string.rep': "while true do string.rep('x', 1e6) end",
  'table.concat': `${LARGE} while true do table.concat({s, s}) end`,
  'cjson.decode': "local s = (' '):rep(1e6) .. 1 while true do cjson.decode(s) end",
  'cmsgpack.pack': `${LARGE} while true do cmsgpack.unpack(cmsgpack.pack(s)) end`,
  'struct.size': "local s = ('b'):rep(1e5) while true do struct.size(s) end",
  'redis.sha1hex': `${LARGE} while true do redis.sha1hex(s) end`,
  collectgarbage: 'local t = {} for i = 1, 1e4 do t[i] = {} end while true do collectgarbage() end',
};

/** The interpreter cannot pause these. */
export const UNPAUSABLE_SCRIPTS: Readonly<Record<string, string>> = {
  'an error handler': `xpcall(error, function() ${LOOP} end)`,
  'a sort comparator': `while true do pcall(table.sort, {1, 2}, function() ${LOOP} end) end`,
  'a gsub callback': `string.gsub('x', 'x', function() ${LOOP} end)`,
  'a metamethod': `return setmetatable({}, {__index = function() ${LOOP} end}).x`,
  'an iterator': `for x in coroutine.wrap(function() ${LOOP} end) do end`,
  'the reader of load': "load(function() return ' ' end)",
  'a pattern': "return string.find(string.rep('a', 3000), '.-.-.-.-b')",
  'a balanced pattern': "return string.find(('('):rep(1e6), '%b()')",
  'a large character class': `${LARGE} return s:find('[' .. ('a'):rep(1e6) .. '1]*b')`,
  'a plain search': `${LARGE} return (s .. s):find(s .. 'x', 1, true)`,
  'a gsub replacement': `${LARGE} return s:gsub('', ('%0'):rep(1e5))`,
  'table.insert': 'table.insert({}, -2e9, 1)',
  'table.sort': `${LARGE} local t = {} for i = 1, 1e4 do t[i] = s end table.sort(t)`,
  'the compiler': "loadstring(('x = ' .. ('a or '):rep(3e4) .. 'a '):rep(10))",
};
