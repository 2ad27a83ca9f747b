-- Runs once in a new interpreter: puts together what scripts see, and locks it. `native` has the functions of the shim.
-- `identity` is the Redis version to report. If the server's name and own version follow it, separated by spaces,
-- scripts also get `server` and `os.clock`. Returns the globals of functions, and the tables behind them while a
-- library is loaded and while its functions run.
local native, identity = ...
local version, server_name, server_version = identity:match('^(%S+) ?(%S*) ?(%S*)$')
local has_server = server_name ~= ''
local debug, freeze = debug, native.freeze

local function number_of(text)
  local number = 0
  for part in text:gmatch('%d+') do number = number * 256 + part end
  return number
end

local told = {
  REDIS_VERSION = version,
  REDIS_VERSION_NUM = number_of(version),
  LOG_DEBUG = 0,
  LOG_VERBOSE = 1,
  LOG_NOTICE = 2,
  LOG_WARNING = 3,
  log = native.log,
}
if has_server then told.SERVER_NAME = server_name end
if server_name == 'valkey' then
  told.VALKEY_VERSION, told.VALKEY_VERSION_NUM = server_version, number_of(server_version)
end

local function copy(table, into)
  for name, value in next, table do into[name] = value end
  return into
end

-- Other names than those that it has are errors.
local function strict(table)
  return setmetatable(table, { __index = native.missing })
end

local function lock(value)
  if type(value) ~= 'table' or not freeze(value) then return end
  for _, inner in next, value do lock(inner) end
  lock(debug.getmetatable(value))
end

local shared = copy(told, {
  REPL_NONE = 0,
  REPL_AOF = 1,
  REPL_SLAVE = 2,
  REPL_REPLICA = 2,
  REPL_ALL = 3,
})
for _, name in ipairs({ 'call', 'pcall', 'acl_check_cmd', 'status_reply', 'error_reply', 'setresp', 'set_repl', 'sha1hex' }) do
  shared[name] = native[name]
end

pcall, xpcall = native.base_pcall, native.xpcall
coroutine.resume, coroutine.wrap, coroutine.status = native.resume, native.wrap, native.status
coroutine.yield, coroutine.running = native.yield, native.running
math.random, math.randomseed = native.random, native.randomseed
for _, name in ipairs({ 'debug', 'dofile', 'loadfile', 'print', 'newproxy', 'setfenv', 'getfenv' }) do _G[name] = nil end

if has_server then os = { clock = native.clock } end

local functions = copy(_G, { redis = shared })
functions._G = functions

redis = copy(shared, {})
for _, name in ipairs({ 'replicate_commands', 'breakpoint', 'debug' }) do redis[name] = native[name] end

local library = { redis = strict(copy(told, { register_function = native.register_function })) }
if has_server then server, functions.server, library.server = redis, shared, library.redis end
local environment = setmetatable({}, { __index = functions })

for _, table in ipairs({ strict(_G), strict(functions), strict(library), environment }) do lock(table) end
lock(debug.getmetatable(''))
return environment, library, functions
