/*
 * What the parts of the shim share. The shim is all that stands between Lua and its host: engine.c has what the host
 * calls, api.c what scripts find in `redis`, threads.c how they are stopped, values.c turns RESP into Lua values and back.
 *
 * Bytes cross the border in one buffer (`border`). The host fills it before a call and reads it after one.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "lua.h"

#define IMPORT(name) __attribute__((import_module("host"), import_name(#name)))
#define EXPORT(name) __attribute__((export_name(#name)))

/* Bytes [start, end) of the memory, or of the border's buffer. */
typedef struct {
  int32_t start, end;
} Range;

/* ---- what the host does (engine.ts says more) ---- */

/* Runs a command. Its reply is in the border's buffer afterwards, with a zero behind it. Returns 1 if the host wants to be
 * asked at once whether to continue. */
IMPORT(call) int host_call(int count, const Range *arguments, int protocol);
/* 0 no, 1 yes, -1 no such command. */
IMPORT(mayRun) int host_may_run(int count, const Range *arguments);
/* One of the three below. */
IMPORT(check) int host_check(void);
enum { GO_ON, KILL, PAUSE };
IMPORT(log) void host_log(int level, const char *text, size_t length);
/* Writes 40 digits to `digits`. */
IMPORT(sha1) void host_sha1(const char *bytes, size_t length, char *digits);
/* Writes a double as replies have it, in at most 32 bytes; how many. */
IMPORT(double) int host_double(double value, char *text);
/* A function of a library; `description` may be NULL. 0 when there is one of this name already. */
IMPORT(register) int host_register(const char *name, size_t name_length, const char *description,
                                   size_t description_length, int flags, int handle);

/* ---- values.c ---- */

/* The border's buffer. The host reads this as well: so it need not ask for each of them. */
typedef struct {
  char *bytes;
  size_t capacity, length; /* length is that of a reply */
} Border;
extern Border border;

/* The border's buffer with room for `size` bytes; its content is kept. */
char *reserve(size_t size);
/* Lets the buffer go when it is large. */
void trim_border(void);
/* Begins a reply in the border's buffer, for a client of this protocol, of at most `most` bytes. */
void begin_reply(int protocol, size_t most);
/* Writes the value on top of the stack, and pops it. `protocol` is the script's. */
void put_value(lua_State *L, int protocol);
/* Writes an error of one line: `-` and the text. */
void put_error(const char *text, size_t length);
/* Whether what was written is more than was allowed: then it is an error instead. */
void end_reply(void);
/* Pushes the reply that the host has left in the border's buffer. */
void push_reply(lua_State *L);
/* The decimal digits of `value`, ending before `end`; where they start. */
char *digits(char *end, int64_t value);

/* ---- api.c ---- */

/* What api.c must know of the run that goes on. */
typedef struct {
  int running;  /* a script or function runs, so there is somebody to run commands for */
  int loading;  /* the text of a library runs: functions can be registered */
  int protocol; /* of the replies that redis.call turns into values: 2 or 3 */
} Run;
extern Run current;

/* Pushes a table of all functions that are written in C, for boot.lua. */
void push_api(lua_State *L);
/* Pushes {err = 'ERR <message>'}. */
void push_error(lua_State *L, const char *message);

/* ---- threads.c ---- */

enum { SCRIPTS, FUNCTIONS };
/* The host has ended what runs. */
extern int killed;

void open_threads(lua_State *main);
/* The thread to run something in; what ran before must be over. */
lua_State *begin(lua_State *main, int what);
/* Runs what is on that thread's stack, or goes on with it: LUA_YIELD when it was paused, or else how it ended. */
int advance(int arguments);
/* The host is asked before anything else happens on that thread. */
void ask_first(void);
/* After a run that has ended with `status`. */
void leave(int status);
/* Forgets what was paused. */
void drop_threads(void);

int base_pcall(lua_State *L);
int base_xpcall(lua_State *L);
int coroutine_resume(lua_State *L);
int coroutine_wrap(lua_State *L);
int coroutine_status(lua_State *L);
int coroutine_yield(lua_State *L);
int coroutine_running(lua_State *L);

/* ---- engine.c ---- */

/* What Lua's heap may have: while something runs the limit, and what its arguments take. */
extern size_t allowed;

/* Pops a script, or (is_function) the callback of a library's function, and keeps it by the handle that is returned. */
int keep(lua_State *L, const char *name, size_t name_length, int is_function);
void forget(int handle);
