/*
 * Shared declarations of the shim, the C layer between Lua and its TypeScript host. engine.c has the exports that the
 * host calls, api.c implements the `redis` table, threads.c pauses and kills scripts, and values.c converts between
 * RESP and Lua values.
 *
 * The host and the shim exchange bytes in one buffer, `border`. The host fills it before a call and reads it
 * afterwards.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "lua.h"

#define IMPORT(name) __attribute__((import_module("host"), import_name(#name)))
#define EXPORT(name) __attribute__((export_name(#name)))

/* The byte range [start, end) in WebAssembly memory or in the `border` buffer. */
typedef struct {
  int32_t start, end;
} Range;

/* ---- functions imported from the host (documented in engine.ts) ---- */

/*
 * Runs a command and leaves its zero-terminated reply in the `border` buffer. Returns 1 if the shim must call
 * host_check immediately.
 */
IMPORT(call) int host_call(int count, const Range *arguments, int protocol);
/* Returns 1 if the ACL allows the command, 0 if it does not, and -1 if the command is unknown. */
IMPORT(mayRun) int host_may_run(int count, const Range *arguments);
/* Returns GO_ON, KILL or PAUSE. */
IMPORT(check) int host_check(void);
enum { GO_ON, KILL, PAUSE };
/* Does not return if the stack is too full for a command. It takes far longer than most commands. */
IMPORT(requireStack) void host_require_stack(void);
IMPORT(log) void host_log(int level, const char *text, size_t length);
/* Writes the SHA-1 hash to `digits` as 40 hexadecimal digits. */
IMPORT(sha1) void host_sha1(const char *bytes, size_t length, char *digits);
/* Returns the value of os.clock, in seconds. */
IMPORT(clock) double host_clock(void);
/* Formats a double as in a reply, in at most 32 bytes. Returns the length. */
IMPORT(double) int host_double(double value, char *text);
/* Registers a library function; `description` may be NULL. Returns 0 if the name is already registered. */
IMPORT(register) int host_register(const char *name, size_t name_length, const char *description,
                                   size_t description_length, int flags, int handle);

/* ---- values.c ---- */

/* The buffer shared with the host. The host reads this struct directly, which saves one call for each field. */
typedef struct {
  char *bytes;
  size_t capacity, length; /* `length` is the length of the reply. */
} Border;
extern Border border;

/* Grows the `border` buffer to at least `size` bytes, keeping its content, and returns it. */
char *reserve(size_t size);
/* Frees the buffer if it is large. */
void trim_border(void);
/* Starts a reply of at most `most` bytes in the `border` buffer, for a client that uses `protocol`. */
void begin_reply(int protocol, size_t most);
/* Writes the value on top of the stack, and pops it. `protocol` is the script's. */
void put_value(lua_State *L, int protocol);
/* Writes a one-line error: `-` followed by the text. */
void put_error(const char *text, size_t length);
/* Ends the reply. A reply that exceeds the size limit is replaced with an error. */
int end_reply(void);
/* Pushes the reply that the host left in the `border` buffer. */
void push_reply(lua_State *L);
/* Writes the decimal digits of `value` so that they end just before `end`. Returns their start. */
char *digits(char *end, int64_t value);

/* ---- api.c ---- */

/* The state of the current run that api.c needs. */
typedef struct {
  int running;  /* A script or function is running, so commands are allowed. */
  int starved;  /* The memory limit has refused an allocation, even if the script caught the error. */
  int loading;  /* A library is loading, so functions can be registered. */
  int protocol; /* The RESP version (2 or 3) of the replies that redis.call converts. */
} Run;
extern Run current;

/* Pushes a table of all functions that are written in C, for boot.lua. */
void push_api(lua_State *L);
/* Pushes {err = 'ERR <message>'}. */
void push_error(lua_State *L, const char *message);

/* ---- threads.c ---- */

enum { SCRIPTS, FUNCTIONS };
/* True if the host has killed the current run. */
extern int killed;

void open_threads(lua_State *main);
/* Returns the thread for a new run. The previous run must have ended. */
lua_State *begin(lua_State *main, int what);
/*
 * Starts or resumes the function on that thread's stack. Returns LUA_YIELD if it was paused, or else its final status.
 */
int advance(int arguments);
/* Makes that thread call host_check before it executes anything else. */
void ask_first(void);
/* Aborts the run if the stack is too full for a command or a log message. */
void require_stack(lua_State *L);
/* Cleans up after a run that ended with `status`. */
void leave(int status);
/* Discards the threads of a paused run. */
void drop_threads(void);

int base_pcall(lua_State *L);
int base_xpcall(lua_State *L);
int coroutine_resume(lua_State *L);
int coroutine_wrap(lua_State *L);
int coroutine_status(lua_State *L);
int coroutine_yield(lua_State *L);
int coroutine_running(lua_State *L);

/* ---- engine.c ---- */

/* The current limit of the Lua heap. During a run, it is the configured limit plus the size of the arguments. */
extern size_t allowed;

/* Pops a script, or the callback of a library function if `is_function` is set, stores it and returns its handle. */
int keep(lua_State *L, const char *name, size_t name_length, int is_function);
void forget(int handle);
