/** Converts the compact text of a value for search indexes. A reader returns null or false for any other type. */
import { latin1 } from '#base/bytes.ts';
import { kindOf, valueEnd } from './text/scan.ts';
import { unquote } from './text/strings.ts';

const ZERO = 0x30;
const MINUS = 0x2d;
const POINT = 0x2e;
/** The powers of ten that a double represents exactly. */
const POWERS_OF_TEN = Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));

/** Returns the string's UTF-8 bytes as a Latin-1 string. */
export function readString(text: Uint8Array): string | null {
  return kindOf(text[0]) === 'string' ? latin1(unquote(text)) : null;
}

export function readNumber(text: Uint8Array): number | null {
  return kindOf(text[0]) === 'number' ? Number(latin1(text)) : null;
}

/** Reads an array of exactly `into.length` numbers. */
export function readNumbers(text: Uint8Array, into: Float32Array): boolean {
  if (kindOf(text[0]) !== 'array') return false;
  let count = 0;
  for (let at = 1; at < text.length - 1; count++) {
    if (count === into.length || kindOf(text[at]) !== 'number') return false;
    const end = valueEnd(text, at, text.length);
    into[count] = text[at] === MINUS ? -approximate(text, at + 1, end) : approximate(text, at, end);
    at = end + 1;
  }
  return count === into.length;
}

/** Reads an unsigned number. The last bits of the double may be wrong, but a 32-bit float does not have them. */
function approximate(text: Uint8Array, start: number, end: number): number {
  if (end - start > POWERS_OF_TEN.length) return Number(latin1(text, start, end));
  let digits = 0;
  let decimals = 0;
  for (let at = start; at < end; at++) {
    if (text[at] === POINT) decimals = end - at - 1;
    else if (text[at] <= ZERO + 9) digits = digits * 10 + (text[at] - ZERO);
    else return Number(latin1(text, start, end));
  }
  return digits / POWERS_OF_TEN[decimals];
}

/** Returns the text of each element of an array. */
export function readElements(text: Uint8Array): Iterable<Uint8Array> | null {
  return kindOf(text[0]) === 'array' ? elementsOf(text) : null;
}

function* elementsOf(text: Uint8Array): Generator<Uint8Array> {
  for (let at = 1; at < text.length - 1;) {
    const end = valueEnd(text, at, text.length);
    yield text.subarray(at, end);
    at = end + 1;
  }
}
