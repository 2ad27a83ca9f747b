/* Implements the `redis` table for scripts, and the few standard Lua functions that behave differently in Redis. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lauxlib.h"
#include "lstate.h"
#include "shim.h"

/* The host checks at least once every 20 commands whether the script may continue. */
#define COMMAND_STEPS (CHECK_STEPS / 20)

Run current;

/* ---- errors ---- */

void push_error(lua_State *L, const char *message) {
  lua_createtable(L, 0, 1);
  lua_pushfstring(L, "ERR %s", message);
  lua_setfield(L, -2, "err");
}

static int fail(lua_State *L, const char *message) {
  push_error(L, message);
  return lua_error(L);
}

/* ---- commands ---- */

/*
 * Returns the memory ranges of the arguments on the stack, with numbers converted to text. On failure, pushes an error
 * and returns NULL.
 */
static const Range *collect(lua_State *L, int count) {
  static Range *ranges;
  static char(*numbers)[32];
  static int room;
  if (count == 0) {
    push_error(L, "Please specify at least one argument for this redis lib call");
    return NULL;
  }
  if (count > room) {
    room = count + 16;
    ranges = realloc(ranges, (size_t)room * sizeof *ranges);
    numbers = realloc(numbers, (size_t)room * sizeof *numbers);
    if (!ranges || !numbers) abort();
  }
  for (int i = 0; i < count; i++) {
    size_t length;
    const char *bytes;
    switch (lua_type(L, i + 1)) {
      case LUA_TSTRING: bytes = lua_tolstring(L, i + 1, &length); break;
      case LUA_TNUMBER: {
        double number = lua_tonumber(L, i + 1);
        char *end = numbers[i] + sizeof numbers[i];
        /* Same output as printf with %.17g, but faster. */
        if (fabs(number) < 1e15 && number == trunc(number) && !(number == 0 && signbit(number))) {
          bytes = digits(end, (int64_t)number);
          length = (size_t)(end - bytes);
        } else {
          bytes = numbers[i];
          length = (size_t)snprintf(numbers[i], sizeof numbers[i], "%.17g", number);
        }
        break;
      }
      default: push_error(L, "Lua redis lib command arguments must be strings or integers"); return NULL;
    }
    ranges[i].start = (int32_t)(uintptr_t)bytes;
    ranges[i].end = ranges[i].start + (int32_t)length;
  }
  return ranges;
}

static int run_command(lua_State *L, int raising) {
  if (!current.running) return fail(L, "redis.call/pcall can only be called inside a script invocation");
  int count = lua_gettop(L);
  const Range *arguments = collect(L, count);
  if (!arguments) return raising ? lua_error(L) : 1;
  require_stack(L);
  spend(host_call(count, arguments, current.protocol) ? CHECK_STEPS : COMMAND_STEPS);
  int failed = *border.bytes == '-';
  lua_settop(L, 0);
  push_reply(L);
  return raising && failed ? lua_error(L) : 1;
}

static int api_call(lua_State *L) { return run_command(L, 1); }
static int api_pcall(lua_State *L) { return run_command(L, 0); }

static int api_acl_check_cmd(lua_State *L) {
  if (!current.running) return fail(L, "redis.acl_check_cmd can only be called inside a script invocation");
  int count = lua_gettop(L);
  const Range *arguments = collect(L, count);
  if (!arguments) return lua_error(L);
  int answer = host_may_run(count, arguments);
  spend(COMMAND_STEPS);
  if (answer < 0) return fail(L, "Invalid command passed to redis.acl_check_cmd()");
  lua_pushboolean(L, answer);
  return 1;
}

/* ---- replies ---- */

static int is_one_string(lua_State *L) { return lua_gettop(L) == 1 && lua_type(L, 1) == LUA_TSTRING; }

static int api_status_reply(lua_State *L) {
  if (!is_one_string(L)) {
    push_error(L, "wrong number or type of arguments");
    return 1;
  }
  lua_createtable(L, 0, 1);
  lua_pushvalue(L, 1);
  lua_setfield(L, -2, "ok");
  return 1;
}

/* The argument is 'CODE text', with an optional leading `-`. A single word is not treated as a code. */
static int api_error_reply(lua_State *L) {
  if (!is_one_string(L)) {
    push_error(L, "wrong number or type of arguments");
    return 1;
  }
  const char *text = lua_tostring(L, 1);
  if (*text == '-') text++;
  const char *space = strchr(text, ' ');
  const char *message = space ? space + 1 : text;
  const char *end = message + strlen(message);
  while (message < end && (*message == '\r' || *message == '\n')) message++;
  while (message < end && (end[-1] == '\r' || end[-1] == '\n')) end--;
  lua_createtable(L, 0, 1);
  if (space) lua_pushlstring(L, text, (size_t)(space - text));
  else lua_pushliteral(L, "ERR");
  lua_pushliteral(L, " ");
  lua_pushlstring(L, message, (size_t)(end - message));
  lua_concat(L, 3);
  lua_setfield(L, -2, "err");
  return 1;
}

/* ---- per-run settings, and functions kept for old scripts ---- */

static int api_setresp(lua_State *L) {
  if (!current.running) return fail(L, "redis.setresp can only be called inside a script invocation");
  if (lua_gettop(L) != 1) return fail(L, "redis.setresp() requires one argument.");
  int protocol = (int)lua_tonumber(L, 1);
  if (protocol != 2 && protocol != 3) return fail(L, "RESP version must be 2 or 3.");
  current.protocol = protocol;
  return 0;
}

/* Effects are always replicated, so the flags are validated but ignored. */
static int api_set_repl(lua_State *L) {
  if (!current.running) return fail(L, "redis.set_repl can only be called inside a script invocation");
  if (lua_gettop(L) != 1) return fail(L, "redis.set_repl() requires two arguments.");
  if ((int)lua_tonumber(L, 1) & ~3)
    return fail(L, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  return 0;
}

static int api_replicate_commands(lua_State *L) {
  lua_pushboolean(L, 1);
  return 1;
}

/* Holdfast has no Lua debugger. */
static int api_breakpoint(lua_State *L) {
  lua_pushboolean(L, 0);
  return 1;
}

static int api_debug(lua_State *L) {
  (void)L;
  return 0;
}

static int api_log(lua_State *L) {
  int count = lua_gettop(L);
  if (count < 2) return fail(L, "redis.log() requires two arguments or more.");
  if (!lua_isnumber(L, 1)) return fail(L, "First argument must be a number (log level).");
  int level = (int)lua_tonumber(L, 1);
  if (level < 0 || level > 3) return fail(L, "Invalid debug level.");
  luaL_Buffer text;
  luaL_buffinit(L, &text);
  for (int i = 2; i <= count; i++) {
    if (!lua_isstring(L, i)) continue;
    if (i > 2) luaL_addchar(&text, ' ');
    lua_pushvalue(L, i);
    luaL_addvalue(&text);
  }
  luaL_pushresult(&text);
  size_t length;
  const char *bytes = lua_tolstring(L, -1, &length);
  require_stack(L);
  host_log(level, bytes, length);
  spend(COMMAND_STEPS);
  return 0;
}

static int api_sha1hex(lua_State *L) {
  if (lua_gettop(L) != 1) return fail(L, "wrong number of arguments");
  size_t length = 0;
  const char *bytes = lua_tolstring(L, 1, &length);
  char text[40];
  host_sha1(bytes, length, text);
  lua_pushlstring(L, text, sizeof text);
  return 1;
}

/* ---- library functions ---- */

/* The valid function flags. engine.ts has the same list. */
static const char *const FLAGS[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"};
#define FLAG_COUNT (int)(sizeof FLAGS / sizeof *FLAGS)

/* The stack indexes of the arguments of redis.register_function; 0 if an argument is absent. */
typedef struct {
  int name, description, callback, flags;
} Registration;

/* Converts a list of flag names to a bit mask. Returns -1 if a name is unknown. */
static int read_flags(lua_State *L, int list) {
  int flags = 0;
  for (int i = 1;; i++) {
    lua_pushinteger(L, i);
    lua_gettable(L, list);
    const char *name = lua_tostring(L, -1);
    if (!name) return lua_isnil(L, -1) ? flags : -1;
    int flag = 0;
    while (flag < FLAG_COUNT && strcasecmp(name, FLAGS[flag]) != 0) flag++;
    if (flag == FLAG_COUNT) return -1;
    flags |= 1 << flag;
    lua_pop(L, 1);
  }
}

/* Reads the named arguments. Returns an error message, or NULL on success. */
static const char *read_named(lua_State *L, Registration *given, int *flags) {
  if (!lua_istable(L, 1))
    return "calling redis.register_function with a single argument is only applicable to Lua table (representing named "
           "arguments).";
  lua_settop(L, 4); /* Stack indexes: 2 name, 3 description, 4 callback. */
  for (lua_pushnil(L); lua_next(L, 1); lua_settop(L, 5)) {
    if (!lua_isstring(L, 5)) return "named argument key given to redis.register_function is not a string";
    lua_pushvalue(L, 5); /* Copy the key, because lua_tostring converts a number in place. */
    const char *key = lua_tostring(L, -1);
    lua_pushvalue(L, 6);
    if (strcasecmp(key, "function_name") == 0) {
      if (!lua_isstring(L, -1)) return "function_name argument given to redis.register_function must be a string";
      lua_replace(L, given->name = 2);
    } else if (strcasecmp(key, "description") == 0) {
      if (!lua_isstring(L, -1)) return "description argument given to redis.register_function must be a string";
      lua_replace(L, given->description = 3);
    } else if (strcasecmp(key, "callback") == 0) {
      if (!lua_isfunction(L, -1)) return "callback argument given to redis.register_function must be a function";
      lua_replace(L, given->callback = 4);
    } else if (strcasecmp(key, "flags") == 0) {
      if (!lua_istable(L, -1))
        return "flags argument to redis.register_function must be a table representing function flags";
      if ((*flags = read_flags(L, lua_gettop(L))) < 0) return "unknown flag given";
    } else {
      return "unknown argument given to redis.register_function";
    }
  }
  if (!given->name) return "redis.register_function must get a function name argument";
  if (!given->callback) return "redis.register_function must get a callback argument";
  return NULL;
}

static int is_name(const char *text, size_t length) {
  for (size_t i = 0; i < length; i++) {
    char letter = text[i];
    if (!((letter | 32) >= 'a' && (letter | 32) <= 'z') && !(letter >= '0' && letter <= '9') && letter != '_') return 0;
  }
  return length > 0;
}

static int api_register_function(lua_State *L) {
  if (!current.loading) return fail(L, "redis.register_function can only be called on FUNCTION LOAD command");
  Registration given = {0, 0, 0, 0};
  int flags = 0, count = lua_gettop(L);
  if (count < 1 || count > 2) return fail(L, "wrong number of arguments to redis.register_function");
  if (count == 1) {
    const char *problem = read_named(L, &given, &flags);
    if (problem) return fail(L, problem);
  } else {
    if (!lua_isstring(L, 1)) return fail(L, "first argument to redis.register_function must be a string");
    if (!lua_isfunction(L, 2)) return fail(L, "second argument to redis.register_function must be a function");
    given = (Registration){.name = 1, .callback = 2};
  }
  size_t name_length, description_length = 0;
  const char *name = lua_tolstring(L, given.name, &name_length);
  const char *description = given.description ? lua_tolstring(L, given.description, &description_length) : NULL;
  if (!is_name(name, name_length))
    return fail(L, "Library names can only contain letters, numbers, or underscores(_) and must be at least one "
                   "character long");
  lua_pushvalue(L, given.callback);
  int handle = keep(L, name, name_length, 1);
  if (!host_register(name, name_length, description, description_length, flags, handle)) {
    forget(handle);
    return fail(L, "Function already exists in the library");
  }
  return 0;
}

/* ---- standard Lua functions that differ in Redis ---- */

/* The state of the POSIX lrand48 generator, which produces the same numbers on every machine. */
static uint64_t random_state = 0x1234ABCD330E;

static int math_random(lua_State *L) {
  if (!current.running) return luaL_error(L, "math.random can only be called inside a script invocation");
  random_state = (random_state * 0x5DEECE66D + 0xB) & 0xFFFFFFFFFFFF;
  int32_t drawn = (int32_t)(random_state >> 17);
  double part = (double)(drawn % INT32_MAX) / INT32_MAX;
  int least = 1, most;
  switch (lua_gettop(L)) {
    case 0: lua_pushnumber(L, part); return 1;
    case 1:
      most = (int)luaL_checkinteger(L, 1);
      luaL_argcheck(L, 1 <= most, 1, "interval is empty");
      break;
    case 2:
      least = (int)luaL_checkinteger(L, 1);
      most = (int)luaL_checkinteger(L, 2);
      luaL_argcheck(L, least <= most, 2, "interval is empty");
      break;
    default: return luaL_error(L, "wrong number of arguments");
  }
  lua_pushnumber(L, floor(part * (int32_t)((uint32_t)most - (uint32_t)least + 1)) + least);
  return 1;
}

static int math_randomseed(lua_State *L) {
  if (!current.running) return luaL_error(L, "math.randomseed can only be called inside a script invocation");
  random_state = (uint64_t)(uint32_t)luaL_checkinteger(L, 1) << 16 | 0x330E;
  return 0;
}

/* The __index metamethod that raises an error when a script reads an undefined field. */
static int missing(lua_State *L) {
  if (lua_gettop(L) != 2) return luaL_error(L, "Wrong number of arguments to luaProtectedTableError");
  if (!lua_isstring(L, 2)) return luaL_error(L, "Second argument to luaProtectedTableError must be a string or number");
  return luaL_error(L, "Script attempted to access nonexistent global variable '%s'", lua_tostring(L, 2));
}

static int os_clock(lua_State *L) {
  lua_pushnumber(L, host_clock());
  return 1;
}

/* freeze(table) makes the table read-only, a feature of Redis' Lua. Returns false if it was already read-only. */
static int freeze(lua_State *L) {
  lua_pushboolean(L, !lua_isreadonlytable(L, 1));
  lua_enablereadonlytable(L, 1, 1);
  return 1;
}

void push_api(lua_State *L) {
  static const luaL_Reg functions[] = {{"call", api_call},
                                       {"pcall", api_pcall},
                                       {"acl_check_cmd", api_acl_check_cmd},
                                       {"status_reply", api_status_reply},
                                       {"error_reply", api_error_reply},
                                       {"setresp", api_setresp},
                                       {"set_repl", api_set_repl},
                                       {"replicate_commands", api_replicate_commands},
                                       {"breakpoint", api_breakpoint},
                                       {"debug", api_debug},
                                       {"log", api_log},
                                       {"sha1hex", api_sha1hex},
                                       {"register_function", api_register_function},
                                       {"base_pcall", base_pcall},
                                       {"xpcall", base_xpcall},
                                       {"resume", coroutine_resume},
                                       {"wrap", coroutine_wrap},
                                       {"status", coroutine_status},
                                       {"yield", coroutine_yield},
                                       {"running", coroutine_running},
                                       {"random", math_random},
                                       {"randomseed", math_randomseed},
                                       {"clock", os_clock},
                                       {"missing", missing},
                                       {"freeze", freeze},
                                       {NULL, NULL}};
  lua_newtable(L);
  luaL_register(L, NULL, functions);
}
