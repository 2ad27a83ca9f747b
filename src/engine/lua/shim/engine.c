/*
 * Holds one Lua interpreter and exports the functions that the host calls to compile a script, load a library, run a
 * script or function, and resume a paused run.
 *
 * Scripts and library functions have different globals, so each kind has its own threads (threads.c).
 */
#include <stdlib.h>
#include <string.h>

#include "lauxlib.h"
#include "lstate.h"
#include "lualib.h"
#include "shim.h"

enum { DONE, FAILED, PAUSED, OUT_OF_MEMORY, RECOVERED };

int luaopen_cjson(lua_State *L), luaopen_struct(lua_State *L), luaopen_cmsgpack(lua_State *L), luaopen_bit(lua_State *L);

static const char boot[] = {
#embed "boot.lua"
};

static lua_State *state;      /* The main thread. Its stack is used only briefly. */
static int names;             /* Registry reference: the name of each script and function, for errors. */
static int environment;       /* The globals of functions: an empty table whose __index is one of the next two. */
static int library_api;       /* The globals while a library is loading. */
static int function_api;      /* The globals while a library function runs. */

/* The KEYS or ARGV table, with its layout at creation, which is used to detect changes. */
typedef struct {
  const char *name;
  int reference;
  const Node *no_fields;
} Given;
static Given given_keys = {.name = "KEYS"}, given_others = {.name = "ARGV"};

/* ---- memory ---- */

static size_t heap_used;
static size_t heap_limit;
/* A run may exceed the limit by this much. Compiled code may not, because it stays. */
static size_t borrowed;
size_t allowed = SIZE_MAX;
static size_t pressure = SIZE_MAX; /* Usage above this triggers an immediate collection. */
static int collecting;

/*
 * Lua 5.1 collects incrementally and lets garbage grow as large as the live data, so it could reach the limit while
 * most of the heap is garbage. When usage is high, this turns the next step into a full collection.
 */
static void collect_soon(void) {
  global_State *lua = G(state);
  if (!collecting) {
    collecting = 1;
    lua->GCthreshold = 0;
    lua->gcstepmul = 0; /* The step runs until the cycle ends. */
  } else if (lua->GCthreshold != 0) {
    size_t limit = heap_limit + (current.running ? borrowed : 0);
    size_t left = heap_used < limit ? limit - heap_used : 0;
    pressure = heap_used + (left / 2 > heap_limit / 16 ? left / 2 : heap_limit / 16);
    lua->gcstepmul = LUAI_GCMUL;
    collecting = 0;
  }
}

/*
 * Most Lua allocations are small and short-lived. Some freed blocks are kept in a free list for each size, which avoids
 * a search in malloc.
 */
typedef struct Spare {
  struct Spare *next;
} Spare;
#define SPARE_STEP 16
#define LARGEST_SPARE 128
#define MOST_SPARE_BYTES (256 << 10)
static Spare *spares[LARGEST_SPARE / SPARE_STEP + 1];
static size_t spare_bytes;

static size_t size_class(size_t size) { return (size + SPARE_STEP - 1) / SPARE_STEP; }

static void release(void *block, size_t size) {
  size_t class = size_class(size);
  if (!block || size > LARGEST_SPARE || spare_bytes >= MOST_SPARE_BYTES) {
    free(block);
    return;
  }
  Spare *spare = block;
  spare->next = spares[class];
  spares[class] = spare;
  spare_bytes += class * SPARE_STEP;
}

/* Like realloc, but rounds small blocks up to their size class so that they can be reused. */
static void *resize(void *block, size_t old, size_t size) {
  if (size > LARGEST_SPARE) return realloc(block, size);
  size_t class = size_class(size);
  if (block && old <= LARGEST_SPARE && size_class(old) == class) return block;
  Spare *spare = spares[class];
  if (block || !spare) return realloc(block, class * SPARE_STEP);
  spares[class] = spare->next;
  spare_bytes -= class * SPARE_STEP;
  return spare;
}

/* Lua's allocator. An allocation above the limit fails, and the script gets the error "not enough memory". */
static void *allocate(void *unused, void *block, size_t old, size_t size) {
  (void)unused;
  if (size == 0) {
    release(block, old);
    heap_used -= old;
    return NULL;
  }
  if (size > old) {
    spend((int)(size >> 5));
    if (heap_used + (size - old) > pressure) collect_soon();
    if (heap_used + (size - old) > allowed) {
      current.starved = 1;
      return NULL;
    }
  }
  void *moved = resize(block, old, size);
  if (moved) heap_used += size - old;
  return moved;
}

/* ---- handles of scripts and functions ---- */

int keep(lua_State *L, const char *name, size_t name_length, int is_function) {
  int reference = luaL_ref(L, LUA_REGISTRYINDEX);
  lua_rawgeti(L, LUA_REGISTRYINDEX, names);
  lua_pushlstring(L, name, name_length);
  lua_rawseti(L, -2, reference);
  lua_pop(L, 1);
  return reference * 2 + is_function;
}

EXPORT(forget) void forget(int handle) {
  size_t limit = allowed;
  allowed = SIZE_MAX; /* A run may be paused. */
  lua_rawgeti(state, LUA_REGISTRYINDEX, names);
  lua_pushnil(state);
  lua_rawseti(state, -2, handle / 2);
  lua_pop(state, 1);
  luaL_unref(state, LUA_REGISTRYINDEX, handle / 2);
  allowed = limit;
}

/* ---- exports that the host calls ---- */

EXPORT(reserve) char *export_reserve(size_t size) { return reserve(size); }
EXPORT(border) const Border *export_border(void) { return &border; }
EXPORT(used) size_t used(void) { return heap_used; }

static int open_libraries(lua_State *L) {
  static const lua_CFunction libraries[] = {luaopen_base,  luaopen_table,  luaopen_string,   luaopen_math, luaopen_debug,
                                            luaopen_cjson, luaopen_struct, luaopen_cmsgpack, luaopen_bit};
  for (size_t i = 0; i < sizeof libraries / sizeof *libraries; i++) {
    lua_pushcfunction(L, libraries[i]);
    lua_pushliteral(L, "");
    lua_call(L, 1, 0);
  }
  return 0;
}

/* Creates the interpreter. The `border` buffer holds `identity` for boot.lua. Returns 0 on success. */
EXPORT(start) int start(size_t identity_length, size_t limit) {
  state = lua_newstate(allocate, NULL);
  open_threads(state);
  lua_newtable(state);
  names = luaL_ref(state, LUA_REGISTRYINDEX);
  if (lua_cpcall(state, (lua_CFunction)open_libraries, NULL) != 0) return 1;
  if (luaL_loadbuffer(state, boot, sizeof boot, "@boot") != 0) return 2;
  push_api(state);
  lua_pushlstring(state, border.bytes, identity_length);
  if (lua_pcall(state, 2, 3, 0) != 0) return 3;
  function_api = luaL_ref(state, LUA_REGISTRYINDEX);
  library_api = luaL_ref(state, LUA_REGISTRYINDEX);
  environment = luaL_ref(state, LUA_REGISTRYINDEX);
  lua_newtable(state);
  given_keys.reference = luaL_ref(state, LUA_REGISTRYINDEX);
  lua_newtable(state);
  given_others.reference = luaL_ref(state, LUA_REGISTRYINDEX);
  heap_limit = limit;
  pressure = limit / 2;
  return 0;
}

/* Returns the thread for scripts or for functions, with the matching globals. */
static lua_State *enter(int kind) {
  lua_State *L = begin(state, kind);
  if (kind == FUNCTIONS) {
    lua_rawgeti(L, LUA_REGISTRYINDEX, environment);
    lua_replace(L, LUA_GLOBALSINDEX);
  }
  return L;
}

/* Returns the error on top of L's stack as reply text; for a table, its `err` field. Also works on the main stack. */
static const char *describe(lua_State *L) {
  switch (lua_type(L, -1)) {
    case LUA_TSTRING:
    case LUA_TNUMBER: return lua_pushfstring(state, "ERR %s", lua_tostring(L, -1));
    case LUA_TNIL: return lua_pushfstring(state, "ERR nil");
    case LUA_TBOOLEAN: return lua_pushfstring(state, "ERR %s", lua_toboolean(L, -1) ? "true" : "false");
    case LUA_TTABLE:
      lua_pushliteral(L, "err");
      lua_rawget(L, -2);
      return lua_pushfstring(state, "%s", lua_isstring(L, -1) ? lua_tostring(L, -1) : "ERR unknown error");
    default: return lua_pushfstring(state, "ERR %s: %p", luaL_typename(L, -1), lua_topointer(L, -1));
  }
}

/*
 * Compiles a script. The `border` buffer holds the source and then the name. Returns a handle, or 0 with the error as
 * the reply.
 */
EXPORT(compile) int compile(size_t source_length, size_t name_length) {
  lua_State *L = enter(SCRIPTS);
  allowed = heap_limit;
  int status = luaL_loadbuffer(L, border.bytes, source_length, "@user_script");
  allowed = SIZE_MAX;
  if (status == 0) return keep(L, border.bytes + source_length, name_length, 0);
  const char *text = lua_pushfstring(state, "ERR Error compiling script (new function): %s", lua_tostring(L, -1));
  begin_reply(2, SIZE_MAX);
  put_error(text, strlen(text));
  lua_settop(L, 0);
  lua_settop(state, 0);
  return 0;
}

/* Selects the globals that libraries and their functions can access. */
static void show(int api) {
  lua_rawgeti(state, LUA_REGISTRYINDEX, environment);
  lua_getmetatable(state, -1);
  lua_enablereadonlytable(state, -1, 0);
  lua_rawgeti(state, LUA_REGISTRYINDEX, api);
  lua_setfield(state, -2, "__index");
  lua_enablereadonlytable(state, -1, 1);
  lua_settop(state, 0);
}

/*
 * Runs the library source in the `border` buffer, which registers its functions. Returns 0 on success; otherwise the
 * reply holds the error.
 */
EXPORT(load) int load(size_t source_length) {
  lua_State *L = enter(FUNCTIONS);
  allowed = heap_limit;
  current = (Run){.loading = 1};
  show(library_api);
  const char *stage = "ERR Error compiling function: %s";
  int status = luaL_loadbuffer(L, border.bytes, source_length, "@user_function");
  if (status == 0) {
    stage = "ERR Error registering functions: %s";
    status = lua_pcall(L, 0, 0, 0);
  }
  allowed = SIZE_MAX;
  current = (Run){0};
  show(function_api);
  if (status == 0) return 0;
  const char *text = lua_pushfstring(state, stage, stage[10] == 'c' ? lua_tostring(L, -1) : describe(L));
  begin_reply(2, SIZE_MAX);
  put_error(text, strlen(text));
  lua_settop(state, 0);
  lua_settop(L, 0);
  leave(0);
  return 1;
}

static lua_State *running;
static int running_handle, running_protocol;

/*
 * Writes the error on top of the stack with its source position. If a C function raised the error, the position is that
 * of its caller.
 */
static void put_failure(lua_State *L) {
  lua_Debug place;
  int found = lua_getstack(L, 0, &place) && lua_getinfo(L, "S", &place);
  if (found && *place.what == 'C') found = lua_getstack(L, 1, &place);
  const char *text = describe(L);
  if (found) {
    lua_getinfo(L, "Sl", &place);
    lua_rawgeti(state, LUA_REGISTRYINDEX, names);
    lua_rawgeti(state, -1, running_handle / 2);
    text = lua_pushfstring(state, "%s script: %s, on %s:%d.", text, lua_tostring(state, -1), place.source,
                           place.currentline);
  }
  put_error(text, strlen(text));
  lua_settop(state, 0);
}

static int proceed(int arguments) {
  lua_State *L = running;
  int status = advance(arguments);
  if (status == LUA_YIELD) return PAUSED;
  size_t most_reply_bytes = allowed;
  allowed = SIZE_MAX;
  int protocol = current.protocol;
  int starved = current.starved || status == LUA_ERRMEM;
  current = (Run){0};
  if (status == 0 && killed) {
    /* The script caught the kill in its last line. */
    push_error(L, "Script killed by user with SCRIPT KILL...");
    status = LUA_ERRRUN;
  }
  begin_reply(running_protocol, most_reply_bytes);
  if (status == 0) {
    lua_settop(L, 1);
    put_value(L, protocol);
  } else {
    put_failure(L);
  }
  leave(status);
  int fits = end_reply();
  /* A script that caught the memory error also leaves a full heap, in which nothing could be compiled. */
  if (starved) lua_gc(state, LUA_GCCOLLECT, 0);
  if (!fits) return OUT_OF_MEMORY;
  if (status == 0) return starved ? RECOVERED : DONE;
  return starved ? OUT_OF_MEMORY : FAILED;
}

/* Stores the strings at ranges[0, count) of the `border` buffer in the table on top of the stack. */
static void fill(lua_State *L, const Range *ranges, int count) {
  for (int i = 0; i < count; i++) {
    lua_pushlstring(L, border.bytes + ranges[i].start, (size_t)(ranges[i].end - ranges[i].start));
    lua_rawseti(L, -2, i + 1);
  }
}

/*
 * Sets KEYS or ARGV. A script cannot keep a reference after it ends, so the next script reuses the table with new
 * strings, unless the size differs or the previous script changed the table into more than a list.
 */
static void give(lua_State *L, Given *given, const Range *ranges, int count) {
  lua_rawgeti(L, LUA_REGISTRYINDEX, given->reference);
  const Table *last = lua_topointer(L, -1);
  if (!last || last->sizearray != count || last->node != given->no_fields || last->metatable) {
    lua_createtable(L, count, 0);
    given->no_fields = ((const Table *)lua_topointer(L, -1))->node;
    lua_pushvalue(L, -1);
    lua_rawseti(L, LUA_REGISTRYINDEX, given->reference);
    lua_pushvalue(L, -1);
    lua_enablereadonlytable(L, LUA_GLOBALSINDEX, 0);
    lua_setglobal(L, given->name);
    lua_enablereadonlytable(L, LUA_GLOBALSINDEX, 1);
  }
  fill(L, ranges, count);
  lua_settop(L, 1);
}

/*
 * Runs a script or function. The `border` buffer starts with one range for each key and each other argument, as offsets
 * from the start of the buffer. Afterwards the buffer holds the reply, unless the run is paused.
 */
EXPORT(run) int run(int handle, int keys, int others, int protocol) {
  int is_function = handle & 1;
  lua_State *L = running = enter(is_function ? FUNCTIONS : SCRIPTS);
  size_t before = heap_used;
  const Range *ranges = (const Range *)border.bytes;
  lua_rawgeti(L, LUA_REGISTRYINDEX, handle / 2);
  if (is_function) {
    lua_createtable(L, keys, 0);
    fill(L, ranges, keys);
    lua_createtable(L, others, 0);
    fill(L, ranges + keys, others);
  } else {
    give(L, &given_keys, ranges, keys);
    give(L, &given_others, ranges + keys, others);
  }
  running_handle = handle;
  running_protocol = protocol;
  current = (Run){.running = 1, .protocol = 2};
  allowed = heap_limit + borrowed + (heap_used > before ? heap_used - before : 0);
  trim_border();
  return proceed(is_function ? 2 : 0);
}

EXPORT(borrow) void borrow(size_t bytes) {
  borrowed = bytes;
  if (pressure > heap_limit / 2) pressure = heap_limit / 2;
}

/* Resumes the paused run, unless the host kills it. */
EXPORT(resume) int resume(void) {
  ask_first();
  return proceed(0);
}

/* Discards the paused run. */
EXPORT(abandon) void abandon(void) {
  current = (Run){0};
  allowed = SIZE_MAX;
  drop_threads();
}
