/*
 * Converts between numbers and text with the same results as strtod and `%.14g`. The C library uses 128-bit arithmetic,
 * which WebAssembly must emulate. Most numbers in scripts are integers, which take a fast path without it.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shim.h"

/* A double represents every integer with this many digits exactly. */
#define MOST_DIGITS 15

double number_of_text(const char *text, char **end) {
  const char *first = text + (*text == '-'), *at = first;
  int64_t value = 0;
  while (*at >= '0' && *at <= '9' && at - first < MOST_DIGITS) value = value * 10 + (*at++ - '0');
  int is_digit = *at >= '0' && *at <= '9';
  if (at == first || is_digit || *at == '.' || (*at | 32) == 'e' || (*at | 32) == 'x') return strtod(text, end);
  *end = (char *)at;
  return *text == '-' ? -(double)value : (double)value;
}

int text_of_number(char *text, double number) {
  if (!(fabs(number) < 1e14) || number != trunc(number) || (number == 0 && signbit(number)))
    return sprintf(text, "%.14g", number);
  char backwards[24], *end = backwards + sizeof backwards;
  char *start = digits(end, (int64_t)number);
  size_t length = (size_t)(end - start);
  memcpy(text, start, length);
  text[length] = 0;
  return (int)length;
}
