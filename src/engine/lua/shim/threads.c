/*
 * The threads (coroutines) that scripts run in, and how the host pauses or ends a script.
 *
 * Lua's count hook asks the host at intervals whether to continue. The hook can pause a script by yielding, but only in
 * a thread with no C function in progress. pcall, xpcall and coroutine.resume are C functions, so each runs its callee
 * in another thread. These threads form the `chain`, of which only the last runs. A pause suspends the whole chain, and
 * `advance` resumes it from the end.
 *
 * A script cannot be paused below any other C function (table.sort, string.gsub), a metamethod, an iterator or an error
 * handler. It can always be ended: C code reports its work through `spend`, which also asks the host.
 */
#include <stdint.h>

#include "lauxlib.h"
#include "ldo.h"
#include "lfunc.h"
#include "lstate.h"
#include "shim.h"

/* The host is asked after this many Lua instructions. */
#define HOOK_INSTRUCTIONS 10000
/* C code that is still running this many checks after a kill is aborted. */
#define MOST_CHECKS_AFTER_KILL 2
/* Deeper calls nest as in standard Lua, up to its limit of 200, and cannot be paused. */
#define MOST_LEVELS 100
/* The chain and this many C calls above it leave enough stack for any command. */
#define MOST_UNCHECKED_CALLS 32

/* The function that started a thread of the chain. The script's own thread counts as PCALL. */
typedef enum { PCALL, XPCALL, RESUME, WRAP } Caller;

static struct {
  lua_State *thread;
  Caller caller;
} chain[MOST_LEVELS];

static lua_State *pool[2][MOST_LEVELS]; /* threads for the script, pcall and xpcall, created on demand */
static lua_State *main_thread;
static int anchors; /* reference to a table that keeps the pool from being collected */
static int kind;    /* SCRIPTS or FUNCTIONS */
static int depth;   /* index of the last thread in the chain */
static int pausing; /* the current yield is a pause, not a coroutine.yield */
static int checks_after_kill;
int killed;
int steps_left = CHECK_STEPS;
int running_handlers;

/* ---- asking the host ---- */

static int is_coroutine(int level) { return chain[level].caller >= RESUME; }

static int can_pause(lua_State *L) { return current.running && L == chain[depth].thread && L->nCcalls == L->baseCcalls; }

static int can_extend_chain(lua_State *L) { return can_pause(L) && depth + 1 < MOST_LEVELS; }

static void interrupt(lua_State *L, lua_Debug *unused);

/* From now on every line fails, so that neither a pcall nor an error handler (which hooks skip) survives the kill. */
static void stop(lua_State *L) {
  killed = 1;
  lua_sethook(L, interrupt, LUA_MASKLINE | LUA_MASKCOUNT, 1000);
  L->allowhook = 1;
  push_error(L, current.loading ? "FUNCTION LOAD timeout" : "Script killed by user with SCRIPT KILL...");
  lua_error(L);
}

static void interrupt(lua_State *L, lua_Debug *unused) {
  (void)unused;
  int answer = killed ? KILL : host_check();
  if (answer == KILL) stop(L);
  if (answer == PAUSE && can_pause(L)) {
    pausing = 1;
    lua_yield(L, 0);
  }
}

void ask_first(void) {
  if (chain[depth].thread) chain[depth].thread->hookcount = 1;
}

/*
 * This runs where a Lua error is unsafe (in the allocator, the collector or a table resize), so the hook acts on the
 * answer at the next instruction. If the C code does not return, a trap unwinds it and the host drops the interpreter.
 */
__attribute__((noinline)) void steps_spent(void) {
  steps_left = CHECK_STEPS;
  int answer = host_check();
  if (answer == GO_ON) return;
  if (answer == KILL && ++checks_after_kill > MOST_CHECKS_AFTER_KILL) __builtin_trap();
  ask_first();
}

/* A C function may read its string arguments once without reporting that work itself. */
void spend_on_call(lua_State *L) {
  size_t bytes = 0;
  for (StkId argument = L->base; argument < L->top; argument++)
    if (ttisstring(argument)) bytes += tsvalue(argument)->len >> 7;
  spend(bytes < CHECK_STEPS ? (int)bytes + 1 : CHECK_STEPS);
}

void check_buffer(lua_State *L, size_t bytes) {
  if (bytes > allowed) {
    current.starved = 1;
    luaL_error(L, "not enough memory");
  }
  spend(1);
}

/*
 * An error handler can start at any depth of recursive C code. So could a finalizer, but scripts lack `newproxy` to
 * create one. Other callbacks add little to the stack, and a coroutine continues the `nCcalls` of its caller.
 */
void require_stack(lua_State *L) {
  if (can_pause(L)) return;
  if (running_handlers > 0 || L->nCcalls > depth + MOST_UNCHECKED_CALLS) host_require_stack();
}

/* ---- the pool ---- */

static lua_State *pooled_thread(lua_State *L, int level) {
  if (pool[kind][level]) return pool[kind][level];
  lua_rawgeti(L, LUA_REGISTRYINDEX, anchors);
  lua_State *made = lua_newthread(L);
  lua_rawseti(L, -2, kind * MOST_LEVELS + level + 1);
  lua_pop(L, 1);
  lua_sethook(made, interrupt, LUA_MASKCOUNT, HOOK_INSTRUCTIONS);
  return pool[kind][level] = made;
}

static void drop_thread(int level) {
  pool[kind][level] = NULL;
  if (level == 0) chain[0].thread = NULL;
  lua_rawgeti(main_thread, LUA_REGISTRYINDEX, anchors);
  lua_pushnil(main_thread);
  lua_rawseti(main_thread, -2, kind * MOST_LEVELS + level + 1);
  lua_pop(main_thread, 1);
}

void open_threads(lua_State *main) {
  main_thread = main;
  lua_newtable(main);
  anchors = luaL_ref(main, LUA_REGISTRYINDEX);
}

lua_State *begin(lua_State *main, int what) {
  kind = what;
  depth = 0;
  killed = checks_after_kill = running_handlers = 0;
  return chain[0].thread = pooled_thread(main, 0);
}

/* Makes a pooled thread reusable after an error. */
static void reset_thread(int level) {
  lua_State *L = pool[kind][level];
  if (killed || L->size_ci > LUAI_MAXCALLS) {
    drop_thread(level);
    return;
  }
  luaF_close(L, L->stack);
  L->ci = L->base_ci;
  L->base = L->top = L->ci->base;
  L->ci->top = L->base + LUA_MINSTACK;
  L->status = 0;
  L->nCcalls = 0;
  L->errfunc = 0;
  L->allowhook = 1;
}

void leave(int status) {
  if (killed) drop_threads();
  else if (status != 0) reset_thread(0);
}

void drop_threads(void) {
  /* A library may still refer to a coroutine that was paused: it must be dead, not resumable. */
  for (; depth > 0; depth--)
    if (is_coroutine(depth)) chain[depth].thread->status = LUA_ERRRUN;
  for (int level = 0; level < MOST_LEVELS; level++)
    if (pool[kind][level]) drop_thread(level);
}

/* ---- the chain ---- */

/* Replaces an error table on top of the stack by its text, as older versions of Redis did. */
static void simplify(lua_State *L) {
  if (!lua_istable(L, -1)) return;
  lua_pushliteral(L, "err");
  lua_rawget(L, -2);
  if (lua_isstring(L, -1)) lua_replace(L, -2);
  else lua_pop(L, 1);
}

/* Runs `callee`, which has its arguments. It continues the caller's instruction count, so short threads are counted. */
static int enter_thread(lua_State *L, lua_State *callee, int arguments) {
  lua_setlevel(L, callee);
  callee->hookcount = L->hookcount;
  return lua_resume(callee, arguments);
}

static int extend_chain(lua_State *L, lua_State *callee, Caller caller, int arguments) {
  depth++;
  chain[depth].thread = callee;
  chain[depth].caller = caller;
  return enter_thread(L, callee, arguments);
}

/*
 * `from` has returned, yielded or failed with `status`. Moves the results of `caller` to `to` and returns their number,
 * or -1 if coroutine.wrap must raise the error that is now on top of `to`.
 */
static int move_results(lua_State *from, lua_State *to, Caller caller, int status) {
  size_t limit = allowed;
  allowed = SIZE_MAX; /* `to` may be suspended, and then cannot fail */
  to->hookcount = killed ? 1 : from->hookcount;
  int succeeded = status == 0 || status == LUA_YIELD;
  int count = succeeded ? lua_gettop(from) - (caller == XPCALL) : 1;
  if (!lua_checkstack(to, count + 3)) {
    lua_settop(from, 0);
    lua_pushstring(from, caller >= RESUME ? "too many results to resume" : "stack overflow");
    succeeded = 0;
    count = 1;
  }
  if (caller != WRAP) lua_pushboolean(to, succeeded);
  lua_xmove(from, to, count);
  if (caller == PCALL && !succeeded) simplify(to);
  allowed = limit;
  if (caller != WRAP) return count + 1;
  return succeeded ? count : -1;
}

/* Removes the last thread from the chain; the result is that of move_results. */
static int shorten_chain(int status) {
  int level = depth;
  int count = move_results(chain[level].thread, chain[level - 1].thread, chain[level].caller, status);
  depth--;
  if (!is_coroutine(level) && (status != 0 || chain[level].caller == XPCALL)) reset_thread(level);
  return count;
}

/* Raises the error of a wrapped coroutine in its caller. */
static void rethrow(lua_State *L, void *unused) {
  (void)unused;
  if (lua_isstring(L, -1)) {
    luaL_where(L, 1);
    lua_insert(L, -2);
    lua_concat(L, 2);
  }
  lua_error(L);
}

/* As lua_resume, for a thread that was paused in a wrapped coroutine which then failed. */
static int resume_with_error(lua_State *L) {
  L->status = 0;
  L->base = L->ci->base;
  L->baseCcalls = ++L->nCcalls;
  int status = luaD_rawrunprotected(L, rethrow, NULL);
  L->status = (lu_byte)status;
  luaD_seterrorobj(L, status, L->top);
  L->ci->top = L->top;
  L->nCcalls--;
  return status;
}

/* Continues a thread that was paused in one of the functions below, whose `count` results are now on its stack. */
static int resume_caller(lua_State *L, int count) {
  if (count < 0) return resume_with_error(L);
  if (L->ci > L->base_ci + 1) return lua_resume(L, count);
  /* As in pcall(pcall, f): the C function is the thread's whole body, and lua_resume needs a Lua function below it. */
  L->status = 0;
  luaD_poscall(L, L->top - count);
  return 0;
}

int advance(int arguments) {
  pausing = 0;
  int status = lua_resume(chain[depth].thread, arguments);
  while (!pausing && depth > 0) {
    int count = shorten_chain(status);
    status = resume_caller(chain[depth].thread, count);
  }
  return status;
}

/* ---- Lua functions that depend on threads ---- */

int base_pcall(lua_State *L) {
  luaL_checkany(L, 1);
  int count = lua_gettop(L);
  if (can_extend_chain(L) && count < LUA_MINSTACK) {
    lua_State *callee = pooled_thread(L, depth + 1);
    lua_xmove(L, callee, count);
    int status = extend_chain(L, callee, PCALL, count - 1);
    return pausing ? lua_yield(L, 0) : shorten_chain(status);
  }
  lua_pushboolean(L, 1);
  lua_insert(L, 1);
  if (lua_pcall(L, count - 1, LUA_MULTRET, 0) != 0) {
    simplify(L);
    lua_pushboolean(L, 0);
    lua_replace(L, 1);
  }
  return lua_gettop(L);
}

int base_xpcall(lua_State *L) {
  luaL_checkany(L, 2);
  lua_settop(L, 2);
  lua_insert(L, 1); /* the handler goes below the function */
  if (can_extend_chain(L)) {
    lua_State *callee = pooled_thread(L, depth + 1);
    lua_xmove(L, callee, 2);
    callee->errfunc = savestack(callee, callee->base);
    int status = extend_chain(L, callee, XPCALL, 0);
    return pausing ? lua_yield(L, 0) : shorten_chain(status);
  }
  lua_pushboolean(L, lua_pcall(L, 0, LUA_MULTRET, 1) == 0);
  lua_replace(L, 1);
  return lua_gettop(L);
}

/* The coroutine that code in thread L belongs to, or NULL. Pooled threads are invisible to scripts. */
static lua_State *running_coroutine(lua_State *L) {
  if (L != chain[depth].thread) return L;
  for (int level = depth; level > 0; level--)
    if (is_coroutine(level)) return chain[level].thread;
  return NULL;
}

/* NULL if the coroutine is suspended. */
static const char *why_not_resumable(lua_State *L, lua_State *coroutine) {
  if (coroutine == running_coroutine(L)) return "running";
  for (int level = depth; level > 0; level--)
    if (chain[level].thread == coroutine) return "normal";
  if (coroutine->status == LUA_YIELD) return NULL;
  if (coroutine->status != 0) return "dead";
  if (coroutine->ci != coroutine->base_ci) return "normal";
  return lua_gettop(coroutine) == 0 ? "dead" : NULL;
}

static int resume_coroutine(lua_State *L, lua_State *coroutine, Caller caller, int arguments) {
  const char *state = why_not_resumable(L, coroutine);
  if (state) {
    lua_pushboolean(L, 0);
    lua_pushfstring(L, "cannot resume %s coroutine", state);
    if (caller == WRAP) rethrow(L, NULL);
    return 2;
  }
  size_t limit = allowed;
  allowed = SIZE_MAX; /* a suspended thread cannot fail */
  int fits = lua_checkstack(coroutine, arguments);
  allowed = limit;
  if (!fits) return luaL_error(L, "too many arguments to resume");
  lua_xmove(L, coroutine, arguments);
  int count;
  if (can_extend_chain(L)) {
    int status = extend_chain(L, coroutine, caller, arguments);
    if (pausing) return lua_yield(L, 0);
    count = shorten_chain(status);
  } else {
    count = move_results(coroutine, L, caller, enter_thread(L, coroutine, arguments));
  }
  if (count < 0) rethrow(L, NULL);
  return count;
}

static lua_State *check_coroutine(lua_State *L) {
  lua_State *coroutine = lua_tothread(L, 1);
  luaL_argcheck(L, coroutine, 1, "coroutine expected");
  return coroutine;
}

int coroutine_resume(lua_State *L) { return resume_coroutine(L, check_coroutine(L), RESUME, lua_gettop(L) - 1); }

static int call_wrapped(lua_State *L) {
  return resume_coroutine(L, lua_tothread(L, lua_upvalueindex(1)), WRAP, lua_gettop(L));
}

int coroutine_wrap(lua_State *L) {
  luaL_argcheck(L, lua_isfunction(L, 1) && !lua_iscfunction(L, 1), 1, "Lua function expected");
  lua_State *coroutine = lua_newthread(L);
  lua_pushvalue(L, 1);
  lua_xmove(L, coroutine, 1);
  lua_pushcclosure(L, call_wrapped, 1);
  return 1;
}

int coroutine_status(lua_State *L) {
  const char *state = why_not_resumable(L, check_coroutine(L));
  lua_pushstring(L, state ? state : "suspended");
  return 1;
}

int coroutine_yield(lua_State *L) {
  if (L == running_coroutine(L)) return lua_yield(L, lua_gettop(L));
  lua_pushliteral(L, "attempt to yield across metamethod/C-call boundary");
  return lua_error(L);
}

int coroutine_running(lua_State *L) {
  lua_State *coroutine = running_coroutine(L);
  lua_pushnil(L);
  if (coroutine) setthvalue(L, L->top - 1, coroutine);
  return 1;
}
