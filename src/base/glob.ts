/**
 * Matches glob patterns against bytes, such as key names, hash fields, set members, and parameter and command names,
 * for commands and ACL rules. The syntax is that of Redis (util.c: stringmatchlen): `*`, `?`, `[a-z]`, `[^a]`, and `\`
 * to escape a character. The quirks are also those of Redis: an empty text matches only an empty pattern, an unclosed
 * `[` extends to the end of the pattern, ranges compare bytes as signed, and a pattern with too many `*` matches
 * nothing.
 *
 * The matcher backtracks only to the last `*`, which could still take pattern length × text length steps. Backtracking
 * therefore has a budget that is linear in those lengths. If the budget runs out, the result is neither a match nor a
 * mismatch: `globMatches` throws and `tryGlob` returns null.
 */

const STAR = 0x2a;
const QUESTION = 0x3f;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const CARET = 0x5e;
const BACKSLASH = 0x5c;
const DASH = 0x2d;

/** A pattern does not match if it has text after more than this many `*`. */
const MAX_STARS = 1000;

/** Bytes of the pattern that backtracking may read again, for each byte of the text. */
const MAX_RETRIED_BYTES = 128;

/** The command runner turns this into an error reply. */
export class PatternTooCostlyError extends Error {
  readonly code = 'PATTERN_TOO_COSTLY';
}

/** As {@link tryGlob}, but throws {@link PatternTooCostlyError} if it gives up. */
export function globMatches(
  pattern: Uint8Array,
  patternStart: number,
  patternEnd: number,
  text: Uint8Array,
  textStart: number,
  textEnd: number,
  ignoreCase = false,
): boolean {
  const matches = tryGlob(pattern, patternStart, patternEnd, text, textStart, textEnd, ignoreCase);
  if (matches === null) throw new PatternTooCostlyError();
  return matches;
}

/** Returns whether the text range matches the pattern range, or null if that takes too much backtracking. */
export function tryGlob(
  pattern: Uint8Array,
  patternStart: number,
  patternEnd: number,
  text: Uint8Array,
  textStart: number,
  textEnd: number,
  ignoreCase = false,
): boolean | null {
  if (textStart === textEnd) return patternStart === patternEnd;
  let at = patternStart;
  let from = textStart;
  let starAt = -1;
  let starFrom = 0;
  let stars = 0;
  let budget = MAX_RETRIED_BYTES * (textEnd - textStart) + (patternEnd - patternStart);
  while (from < textEnd) {
    if (at < patternEnd && pattern[at] === STAR) {
      while (at < patternEnd && pattern[at] === STAR) at++;
      if (at === patternEnd) return true;
      if (++stars > MAX_STARS) return false;
      starAt = at;
      starFrom = from;
      continue;
    }
    const next = at < patternEnd ? matchOne(pattern, at, patternEnd, text[from], ignoreCase) : -1;
    if (next >= 0) {
      at = next;
      from++;
    } else {
      if (starAt < 0) return false;
      budget -= at - starAt - next;
      if (budget < 0) return null;
      at = starAt;
      from = ++starFrom;
    }
  }
  while (at < patternEnd && pattern[at] === STAR) at++;
  return at === patternEnd;
}

/**
 * Returns the next pattern offset if the element at `at` matches `byte`, otherwise the negated number of bytes read.
 */
function matchOne(
  pattern: Uint8Array,
  at: number,
  end: number,
  byte: number,
  ignoreCase: boolean,
): number {
  switch (pattern[at]) {
    case QUESTION:
      return at + 1;
    case OPEN:
      return matchClass(pattern, at + 1, end, byte, ignoreCase);
    case BACKSLASH: {
      const escaped = at + 1 < end ? at + 1 : at;
      return same(pattern[escaped], byte, ignoreCase) ? escaped + 1 : -1;
    }
    default:
      return same(pattern[at], byte, ignoreCase) ? at + 1 : -1;
  }
}

/** Like {@link matchOne}, for the character class after a `[`. */
function matchClass(
  pattern: Uint8Array,
  start: number,
  end: number,
  byte: number,
  ignoreCase: boolean,
): number {
  let at = start;
  const negated = at < end && pattern[at] === CARET;
  if (negated) at++;
  let found = false;
  for (; at < end && pattern[at] !== CLOSE; at++) {
    if (pattern[at] === BACKSLASH && at + 1 < end) {
      at++;
      // Redis compares an escaped byte exactly, even when ignoring case.
      if (pattern[at] === byte) found = true;
    } else if (at + 2 < end && pattern[at + 1] === DASH) {
      if (inRange(pattern[at], pattern[at + 2], byte, ignoreCase)) found = true;
      at += 2;
    } else if (same(pattern[at], byte, ignoreCase)) {
      found = true;
    }
  }
  if (found === negated) return start - at - 1;
  return at < end ? at + 1 : end;
}

function inRange(first: number, last: number, byte: number, ignoreCase: boolean): boolean {
  let [low, high] = [signed(first), signed(last)];
  if (low > high) [low, high] = [high, low];
  let value = signed(byte);
  if (ignoreCase) [low, high, value] = [lowerInC(low), lowerInC(high), lowerInC(value)];
  return value >= low && value <= high;
}

function same(a: number, b: number, ignoreCase: boolean): boolean {
  return a === b || (ignoreCase && lower(a) === lower(b));
}

function lower(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte;
}

/** Emulates C's tolower on a signed byte: bytes above 0x7f become unsigned, except for 0xff. */
function lowerInC(byte: number): number {
  return byte < -1 ? byte + 0x100 : lower(byte);
}

function signed(byte: number): number {
  return (byte << 24) >> 24;
}
