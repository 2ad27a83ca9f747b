/*
 * Converts between RESP and Lua values by Redis' rules for scripts, and manages the `border` buffer that holds the
 * RESP.
 */
#include <stdlib.h>
#include <string.h>

#include "lauxlib.h"
#include "lobject.h"
#include "ltable.h"
#include "shim.h"

/* The maximum nesting of a reply. It is below Lua's own limit because a Node thread has a small stack. */
#define DEEPEST_REPLY 2000
/* A buffer larger than this is freed after use. */
#define KEPT_BORDER (1 << 20)
/* A reply of this size gets a buffer for the largest allowed reply at once. */
#define LARGE_REPLY (4 << 20)

Border border;

static int client_protocol;
static size_t most_bytes;
static int too_long;

char *reserve(size_t size) {
  if (size > border.capacity) {
    border.capacity = size < 4096 ? 4096 : size + size / 2;
    border.bytes = realloc(border.bytes, border.capacity);
    if (!border.bytes) abort();
  }
  return border.bytes;
}

void trim_border(void) {
  if (border.capacity <= KEPT_BORDER) return;
  free(border.bytes);
  border.bytes = NULL;
  border.capacity = 0;
}

/* ---- Lua to RESP ---- */

void begin_reply(int protocol, size_t most) {
  client_protocol = protocol;
  most_bytes = most;
  too_long = 0;
  border.length = 0;
}

static void put(const char *bytes, size_t count) {
  if (border.length + count > most_bytes) too_long = 1;
  if (too_long) return;
  /* Growing step by step would leave every smaller copy behind in memory; pages that are never written cost nothing. */
  if (border.length + count > LARGE_REPLY && most_bytes != SIZE_MAX) reserve(most_bytes);
  memcpy(reserve(border.length + count) + border.length, bytes, count);
  border.length += count;
}

char *digits(char *end, int64_t value) {
  uint64_t rest = value < 0 ? -(uint64_t)value : (uint64_t)value;
  do *--end = (char)('0' + rest % 10);
  while (rest /= 10);
  if (value < 0) *--end = '-';
  return end;
}

/* Writes a type byte and a number, such as `*3\r\n`. */
static void put_header(char type, int64_t value) {
  char text[24], *end = text + sizeof text;
  end[-2] = '\r';
  end[-1] = '\n';
  char *start = digits(end - 2, value);
  *--start = type;
  put(start, (size_t)(end - start));
}

/* Writes the text and a line ending. Characters that would end the line early become spaces. */
static void put_text(const char *text, size_t length) {
  put(text, length);
  if (too_long) return;
  for (char *at = border.bytes + border.length - length; at < border.bytes + border.length; at++)
    if (*at == '\r' || *at == '\n') *at = ' ';
  put("\r\n", 2);
}

static void put_line(char type, const char *text, size_t length) {
  put(&type, 1);
  put_text(text, length);
}

static void put_bulk(const char *bytes, size_t length) {
  put_header('$', (int64_t)length);
  put(bytes, length);
  put("\r\n", 2);
}

void put_error(const char *text, size_t length) { put_line('-', text, length); }

/* Returns 0 if the reply was too long and is now an error. */
int end_reply(void) {
  if (!too_long) return 1;
  begin_reply(client_protocol, most_bytes);
  put_error("ERR not enough memory for the reply", 35);
  return 0;
}

/* Pushes a field of the table on top of the stack if it has the given `type`; otherwise pushes nothing. */
static int push_field(lua_State *L, const char *name, int type) {
  lua_pushstring(L, name);
  lua_rawget(L, -2);
  if (lua_type(L, -1) == type) return 1;
  lua_pop(L, 1);
  return 0;
}

/* Writes the table on top of the stack as a map, or its keys as a set. */
static void put_pairs(lua_State *L, int protocol, int is_map) {
  int64_t count = 0;
  for (lua_pushnil(L); lua_next(L, -2); lua_pop(L, 1)) count++;
  if (client_protocol == 3) put_header(is_map ? '%' : '~', count);
  else put_header('*', is_map ? count * 2 : count);
  for (lua_pushnil(L); lua_next(L, -2);) {
    lua_pushvalue(L, -2);
    put_value(L, protocol);
    if (is_map) put_value(L, protocol);
    else lua_pop(L, 1);
  }
}

static void put_array(lua_State *L, int protocol) {
  int count = 0;
  for (;; count++) {
    lua_rawgeti(L, -1, count + 1);
    int ended = lua_isnil(L, -1);
    lua_pop(L, 1);
    if (ended) break;
  }
  put_header('*', count);
  for (int i = 1; i <= count && !too_long; i++) {
    lua_rawgeti(L, -1, i);
    put_value(L, protocol);
  }
}

/*
 * Writes {verbatim_string = {format = ..., string = ...}}, whose inner table is on top of the stack. Returns whether it
 * has both fields.
 */
static int put_verbatim(lua_State *L) {
  if (!push_field(L, "format", LUA_TSTRING)) return 0;
  lua_insert(L, -2);
  int fine = push_field(L, "string", LUA_TSTRING);
  if (fine) {
    size_t length;
    const char *text = lua_tolstring(L, -1, &length);
    if (client_protocol == 3) {
      char format[4] = "   ";
      strncpy(format, lua_tostring(L, -3), 3);
      format[3] = ':';
      put_header('=', (int64_t)length + 4);
      put(format, 4);
      put(text, length);
      put("\r\n", 2);
    } else {
      put_bulk(text, length);
    }
    lua_pop(L, 1);
  }
  lua_remove(L, -2);
  return fine;
}

/*
 * Writes a table that has a special field, such as `err` or `ok`, and returns whether it had one. The table stays on
 * the stack.
 */
static int put_named(lua_State *L, int protocol) {
  size_t length;
  if (push_field(L, "err", LUA_TSTRING)) {
    const char *text = lua_tostring(L, -1);
    put_error(text, strlen(text));
  } else if (push_field(L, "ok", LUA_TSTRING)) {
    const char *text = lua_tostring(L, -1);
    put_line('+', text, strlen(text));
  } else if (push_field(L, "double", LUA_TNUMBER)) {
    char text[32];
    length = (size_t)host_double(lua_tonumber(L, -1), text);
    if (client_protocol == 3) put_line(',', text, length);
    else put_bulk(text, length);
  } else if (push_field(L, "big_number", LUA_TSTRING)) {
    const char *text = lua_tolstring(L, -1, &length);
    if (client_protocol == 3) put("(", 1);
    else put_header('$', (int64_t)length);
    put_text(text, length);
  } else if (push_field(L, "verbatim_string", LUA_TTABLE)) {
    if (!put_verbatim(L)) {
      lua_pop(L, 1);
      return 0;
    }
  } else if (push_field(L, "map", LUA_TTABLE)) {
    put_pairs(L, protocol, 1);
  } else if (push_field(L, "set", LUA_TTABLE)) {
    put_pairs(L, protocol, 0);
  } else {
    return 0;
  }
  lua_pop(L, 1);
  return 1;
}

/* Returns whether the table has named fields. Most tables are arrays, which need no lookup of special fields. */
static int has_names(lua_State *L) {
  const Table *table = lua_topointer(L, -1);
  return table->lsizenode != 0 || !ttisnil(gkey(gnode(table, 0)));
}

void put_value(lua_State *L, int protocol) {
  size_t length;
  spend(1);
  if (too_long) {
    /* Skip the rest, which may be endless. */
  } else if (lua_gettop(L) > DEEPEST_REPLY || !lua_checkstack(L, 6)) {
    put_error("ERR reached lua stack limit", 27);
  } else {
    switch (lua_type(L, -1)) {
      case LUA_TSTRING: {
        const char *bytes = lua_tolstring(L, -1, &length);
        put_bulk(bytes, length);
        break;
      }
      case LUA_TNUMBER: put_header(':', (int64_t)lua_tonumber(L, -1)); break;
      case LUA_TTABLE:
        if (!has_names(L) || !put_named(L, protocol)) put_array(L, protocol);
        break;
      case LUA_TBOOLEAN:
        if (protocol == 3 && client_protocol == 3) {
          put(lua_toboolean(L, -1) ? "#t\r\n" : "#f\r\n", 4);
          break;
        }
        if (protocol == 3 || lua_toboolean(L, -1)) {
          put_header(':', lua_toboolean(L, -1));
          break;
        }
        [[fallthrough]];
      default:
        if (client_protocol == 3) put("_\r\n", 3);
        else put("$-1\r\n", 5);
    }
  }
  lua_pop(L, 1);
}

/* ---- RESP to Lua ---- */

/* Returns the number in a RESP header and advances `at` past the `\r\n`. */
static int64_t read_number(const char **at) {
  const char *digit = *at;
  int negative = *digit == '-';
  int64_t value = 0;
  for (digit += negative; *digit != '\r'; digit++) value = value * 10 + (*digit - '0');
  *at = digit + 2;
  return negative ? -value : value;
}

/* Wraps the value on top of the stack in a new table with the single field `name`. */
static void name_it(lua_State *L, const char *name) {
  lua_createtable(L, 0, 1);
  lua_insert(L, -2);
  lua_setfield(L, -2, name);
}

/* Pushes an error table whose text starts with an error code, with a flag that the error was already counted. */
static void push_error_reply(lua_State *L, const char *text, size_t length) {
  lua_createtable(L, 0, 2);
  if (memchr(text, ' ', length)) {
    lua_pushlstring(L, text, length);
  } else {
    lua_pushliteral(L, "ERR ");
    lua_pushlstring(L, text, length);
    lua_concat(L, 2);
  }
  lua_setfield(L, -2, "err");
  lua_pushboolean(L, 1);
  lua_setfield(L, -2, "ignore_error_stats_update");
}

/*
 * Pushes the value that starts at `at` and returns the start of the next one. The host wrote it, so it is not
 * validated.
 */
static const char *push_one(lua_State *L, const char *at) {
  luaL_checkstack(L, 5, "too deep a reply");
  char type = *at++;
  if (type == '$' || type == ':' || type == '*' || type == '%' || type == '~' || type == '=') {
    int64_t number = read_number(&at);
    if (type == ':') {
      lua_pushnumber(L, (lua_Number)number);
    } else if (number < 0) {
      lua_pushboolean(L, 0);
    } else if (type == '$') {
      lua_pushlstring(L, at, (size_t)number);
      at += number + 2;
    } else if (type == '=') {
      lua_createtable(L, 0, 2);
      lua_pushlstring(L, at + 4, (size_t)number - 4);
      lua_setfield(L, -2, "string");
      lua_pushlstring(L, at, 3);
      lua_setfield(L, -2, "format");
      name_it(L, "verbatim_string");
      at += number + 2;
    } else if (type == '*') {
      lua_createtable(L, (int)number, 0);
      for (int i = 1; i <= number; i++) {
        at = push_one(L, at);
        lua_rawseti(L, -2, i);
      }
    } else {
      lua_createtable(L, 0, (int)number);
      for (int64_t i = 0; i < number; i++) {
        at = push_one(L, at);
        if (type == '%') at = push_one(L, at);
        else lua_pushboolean(L, 1);
        lua_rawset(L, -3);
      }
      name_it(L, type == '%' ? "map" : "set");
    }
    return at;
  }
  const char *end = strchr(at, '\r');
  size_t length = (size_t)(end - at);
  if (type == '-') {
    push_error_reply(L, at, length);
  } else if (type == '#') {
    lua_pushboolean(L, *at == 't');
  } else if (type == '_') {
    lua_pushnil(L);
  } else if (type == ',') {
    lua_pushnumber(L, strtod(at, NULL));
    name_it(L, "double");
  } else {
    lua_pushlstring(L, at, length);
    name_it(L, type == '+' ? "ok" : "big_number");
  }
  return end + 2;
}

void push_reply(lua_State *L) { push_one(L, border.bytes); }
