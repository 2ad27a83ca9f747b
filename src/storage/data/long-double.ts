/**
 * Emulates the x86 `long double` (64-bit mantissa) for INCRBYFLOAT and HINCRBYFLOAT. Redis computes with that type and
 * prints 17 decimals, so a JavaScript double would produce different digits (3 + 1.1 would not be 4.1).
 *
 * A value is an exact integer times a power of two, rounded to 64 bits (to nearest, ties to even) whenever a `long
 * double` would be. On every machine, results therefore match Redis on x86. Too slow for hot paths.
 */
import { invariant } from '#base/invariant.ts';

/** sign × mantissa × 2^exponent, mantissa below 2^64; or an infinity of that sign. */
export interface LongDouble {
  readonly negative: boolean;
  readonly infinite: boolean;
  readonly mantissa: bigint;
  readonly exponent: number;
}

const MANTISSA_BITS = 64;
/** Values are below 2^16384. */
const MAX_BITS = 16384;
/** Decimal exponents outside this range overflow or underflow, regardless of the digits. */
const MAX_DECIMAL = 4933;
const MIN_DECIMAL = -4951;
/** The length limit for parsed text (Redis: MAX_LONG_DOUBLE_CHARS). */
const MAX_CHARACTERS = 5 * 1024;
const DECIMALS = 17;

export const LONG_DOUBLE_ZERO: LongDouble = {
  negative: false,
  infinite: false,
  mantissa: 0n,
  exponent: 0,
};

/** The highest finite value (LDBL_MAX). */
export const LONG_DOUBLE_MAX: LongDouble = {
  ...LONG_DOUBLE_ZERO,
  mantissa: 2n ** BigInt(MANTISSA_BITS) - 1n,
  exponent: MAX_BITS - MANTISSA_BITS,
};

const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/;
const HEXADECIMAL = /^([+-]?)0[xX]([0-9a-fA-F]*)(?:\.([0-9a-fA-F]*))?(?:[pP]([+-]?\d+))?$/;
const INFINITE = /^([+-]?)inf(?:inity)?$/i;

/**
 * Parses `text` like string2ld in Redis. Returns undefined if strtold would not consume all of it, and for NaN,
 * overflow and underflow.
 */
export function parseLongDouble(text: string): LongDouble | undefined {
  if (text.length === 0 || text.length >= MAX_CHARACTERS) return undefined;
  const infinite = INFINITE.exec(text);
  if (infinite !== null) {
    return { ...LONG_DOUBLE_ZERO, negative: infinite[1] === '-', infinite: true };
  }
  const decimal = DECIMAL.exec(text);
  if (decimal !== null) return fromDigits(decimal, 10);
  const hexadecimal = HEXADECIMAL.exec(text);
  return hexadecimal === null ? undefined : fromDigits(hexadecimal, 16);
}

/** a + b, rounded; an infinity on overflow. Neither may be infinite. */
export function addLongDouble(a: LongDouble, b: LongDouble): LongDouble {
  invariant(!a.infinite && !b.infinite, 'cannot add an infinite long double');
  const exponent = Math.min(a.exponent, b.exponent);
  const sum = aligned(a, exponent) + aligned(b, exponent);
  return roundRatio(sum < 0n, sum < 0n ? -sum : sum, 1n, exponent);
}

/** Formats a finite value like Redis, with up to 17 decimals and no trailing zeros. */
export function formatLongDouble(value: LongDouble): string {
  invariant(!value.infinite, 'cannot format an infinite long double');
  const { mantissa, exponent } = value;
  const scaled = mantissa * 10n ** BigInt(DECIMALS);
  const digits = exponent >= 0 ? scaled << BigInt(exponent) : shiftRight(scaled, -exponent, false);
  const text = digits.toString().padStart(DECIMALS + 1, '0');
  const whole = text.slice(0, -DECIMALS);
  const fraction = text.slice(-DECIMALS).replace(/0+$/, '');
  const unsigned = fraction === '' ? whole : `${whole}.${fraction}`;
  return value.negative && unsigned !== '0' ? `-${unsigned}` : unsigned;
}

export function negateLongDouble(value: LongDouble): LongDouble {
  return { ...value, negative: !value.negative };
}

/** Returns true if `a` is less than `b`. Either may be infinite. */
export function isLongDoubleBelow(a: LongDouble, b: LongDouble): boolean {
  if (a.infinite) return a.negative && !(b.infinite && b.negative);
  if (b.infinite) return !b.negative;
  const exponent = Math.min(a.exponent, b.exponent);
  return aligned(a, exponent) < aligned(b, exponent);
}

function fromDigits(match: RegExpExecArray, base: 10 | 16): LongDouble | undefined {
  const [, sign, whole, fraction = '', exponentText = '0'] = match;
  const digits = whole + fraction;
  if (digits === '') return undefined;
  const negative = sign === '-';
  const number = BigInt(base === 10 ? digits : `0x${digits}`);
  if (number === 0n) return { ...LONG_DOUBLE_ZERO, negative };
  const perDigit = base === 10 ? 1 : 4;
  const exponent = Number(exponentText) - perDigit * fraction.length;
  const value = base === 10 ? fromDecimal(negative, number, exponent) : undefined;
  if (base === 10) return value;
  if (Math.abs(exponent) > 4 * MAX_BITS) return undefined;
  const rounded = roundRatio(negative, number, 1n, exponent);
  return rounded.infinite ? undefined : rounded;
}

function fromDecimal(negative: boolean, digits: bigint, exponent: number): LongDouble | undefined {
  const magnitude = exponent + digits.toString().length - 1;
  if (magnitude > MAX_DECIMAL || magnitude < MIN_DECIMAL) return undefined;
  const scale = 10n ** BigInt(Math.abs(exponent));
  const value =
    exponent >= 0
      ? roundRatio(negative, digits * scale, 1n, 0)
      : roundRatio(negative, digits, scale, 0);
  return value.infinite ? undefined : value;
}

/** numerator / denominator × 2^exponent, rounded to 64 bits. */
function roundRatio(
  negative: boolean,
  numerator: bigint,
  denominator: bigint,
  exponent: number,
): LongDouble {
  if (numerator === 0n) return { ...LONG_DOUBLE_ZERO, negative: false };
  // Compute two more bits than the mantissa has, and whether there is a remainder below them.
  const shift = MANTISSA_BITS + 2 - (bitLength(numerator) - bitLength(denominator));
  const dividend = shift > 0 ? numerator << BigInt(shift) : numerator;
  const divisor = shift > 0 ? denominator : denominator << BigInt(-shift);
  const quotient = dividend / divisor;
  const rest = dividend % divisor !== 0n;
  const extra = Math.max(0, bitLength(quotient) - MANTISSA_BITS);
  const mantissa = shiftRight(quotient, extra, rest);
  const scale = exponent - shift + extra;
  const infinite = bitLength(mantissa) + scale > MAX_BITS;
  return { negative, infinite, mantissa, exponent: scale };
}

/**
 * Returns value / 2^bits, rounded to nearest, ties to even. `rest` means that there is a remainder below the last bit
 * of `value`.
 */
function shiftRight(value: bigint, bits: number, rest: boolean): bigint {
  if (bits === 0) return value;
  const floor = value >> BigInt(bits);
  const below = value - (floor << BigInt(bits));
  const half = 1n << BigInt(bits - 1);
  if (below > half || (below === half && (rest || (floor & 1n) === 1n))) return floor + 1n;
  return floor;
}

function aligned(value: LongDouble, exponent: number): bigint {
  const magnitude = value.mantissa << BigInt(value.exponent - exponent);
  return value.negative ? -magnitude : magnitude;
}

function bitLength(value: bigint): number {
  return value.toString(2).length;
}
