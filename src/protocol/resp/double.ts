/**
 * Parses and prints doubles as Redis 7.2 does (util.c: string2d, d2string; fpconv's layout). Integers and short
 * decimals, which most scores and increments are, are handled without creating strings.
 *
 * An integer of at most 15 digits and a power of ten up to 10^22 are exact doubles, so their quotient is the double
 * nearest to the decimal. No other decimal of at most 15 digits maps to the same double, so a decimal found by division
 * is the shortest one that round-trips.
 */
import { formatDouble } from './number.ts';

const MINUS = 0x2d;
const PLUS = 0x2b;
const DOT = 0x2e;
const ZERO = 0x30;

/** The maximum digits of a decimal that is the quotient of two exact doubles. */
const EXACT_DIGITS = 15;
/** Numbers below this are printed digit by digit. */
const PLAIN_LIMIT = 2 ** 52;
const MAX_SMALL_INTEGER = 0x3fff_ffff;
/** A decimal is printed by division if its digits form an integer below this. */
const SHORT_LIMIT = 1e15;
/** The maximum decimal places on the fast path. Redis sometimes prints longer decimals with an exponent. */
const SHORT_PLACES = 6;
const POWERS_OF_TEN = new Float64Array(EXACT_DIGITS + 1);
for (let power = 0; power <= EXACT_DIGITS; power++) POWERS_OF_TEN[power] = 10 ** power;

/** The maximum length of the text that {@link writeDouble} writes. */
export const DOUBLE_BYTES = 32;

const reversed = new Uint8Array(DOUBLE_BYTES);

/**
 * Parses bytes[start, end) if it is a plain decimal of at most 15 digits. Otherwise returns NaN, and the caller must
 * parse it as text.
 */
export function parseShortDecimal(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  const first = at < end ? bytes[at] : 0;
  if (first === MINUS || first === PLUS) at++;
  let places = -1;
  let digits = 0;
  let value = 0;
  for (; at < end; at++) {
    const byte = bytes[at];
    if (byte === DOT && places < 0) {
      places = 0;
      continue;
    }
    const digit = byte - ZERO;
    if (digit < 0 || digit > 9) return Number.NaN;
    value = value * 10 + digit;
    digits++;
    if (places >= 0) places++;
  }
  if (digits === 0 || digits > EXACT_DIGITS) return Number.NaN;
  if (places > 0) value /= POWERS_OF_TEN[places];
  return first === MINUS ? -value : value;
}

/** Writes `value` in the Redis 7.2 format starting at `out[at]`, and returns the end offset. */
export function writeDouble(out: Uint8Array, at: number, value: number): number {
  const magnitude = value < 0 ? -value : value;
  // -0, infinities and NaN also take the slow path.
  if (!(magnitude < PLAIN_LIMIT) || (value === 0 && 1 / value < 0)) {
    return writeText(out, at, formatDouble(value));
  }
  let places = 0;
  let digits = magnitude;
  if (Math.floor(magnitude) !== magnitude) {
    for (places = 1; places <= SHORT_PLACES; places++) {
      digits = Math.round(magnitude * POWERS_OF_TEN[places]);
      if (digits >= SHORT_LIMIT) return writeText(out, at, formatDouble(value));
      if (digits / POWERS_OF_TEN[places] === magnitude) break;
    }
    if (places > SHORT_PLACES) return writeText(out, at, formatDouble(value));
  }
  return writeDigits(out, value < 0 ? writeMinus(out, at) : at, digits, places);
}

function writeMinus(out: Uint8Array, at: number): number {
  out[at] = MINUS;
  return at + 1;
}

/** Writes the integer `digits` with a point before its last `places` digits. */
function writeDigits(out: Uint8Array, at: number, digits: number, places: number): number {
  // Write at least one digit before the decimal point.
  const least = places > 0 ? places + 2 : 1;
  let count = 0;
  let rest = digits;
  while (rest > MAX_SMALL_INTEGER) {
    if (count === places && places > 0) reversed[count++] = DOT;
    const quotient = Math.floor(rest / 10);
    reversed[count++] = ZERO + rest - quotient * 10;
    rest = quotient;
  }
  // Division is faster on small integers.
  for (let small = rest | 0; small > 0 || count < least;) {
    if (count === places && places > 0) reversed[count++] = DOT;
    const quotient = (small / 10) | 0;
    reversed[count++] = ZERO + small - quotient * 10;
    small = quotient;
  }
  let to = at;
  while (count > 0) out[to++] = reversed[--count];
  return to;
}

function writeText(out: Uint8Array, at: number, text: string): number {
  for (let i = 0; i < text.length; i++) out[at + i] = text.charCodeAt(i);
  return at + text.length;
}
