/*
 * Accounting for work that is done in C, which Lua's count hook does not see. A step is roughly 10 ns. Every source file
 * includes this one through luaconf.h; threads.c implements it.
 */
#pragma once

#include <stddef.h>

/* The host is asked after this many steps. */
#define CHECK_STEPS 10000

struct lua_State;

extern int steps_left;
void steps_spent(void);

/* Never raises a Lua error, so it is safe anywhere. It does not return if the script was killed and ignores that. */
static inline void spend(int steps) {
  if (__builtin_expect((steps_left -= steps) <= 0, 0)) steps_spent();
}

/* The error handlers on the stack. One that fails stays counted until the run ends. */
extern int running_handlers;

/* Accounts for a call of a C function whose arguments are on the stack. */
void spend_on_call(struct lua_State *L);
/* Raises an error if a buffer outside Lua's heap has outgrown the memory limit. */
void check_buffer(struct lua_State *L, size_t bytes);
