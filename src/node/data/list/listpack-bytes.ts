/**
 * How many bytes an element takes in Redis' listpacks. A list is named after what it would take in one (OBJECT
 * ENCODING), and nodes of streams are full when they would be there, so that trimming by whole nodes (`~`) takes
 * as many entries away.
 */
import { isInt64 } from '#node/data/int64.ts';

const MINUS = 0x2d;
const ZERO = 0x30;
const NINE = 0x39;

/** A listpack without entries: its header and its end. */
export const EMPTY_LISTPACK_BYTES = 7;

/** Of an integer. */
export function listpackIntegerBytes(value: number): number {
  if (value >= 0 && value < 2 ** 7) return 2;
  const magnitude = value < 0 ? -value - 1 : value;
  if (magnitude < 2 ** 12) return 3;
  if (magnitude < 2 ** 15) return 4;
  if (magnitude < 2 ** 23) return 5;
  return magnitude < 2 ** 31 ? 6 : 10;
}

/** Of a string; what is an integer in its shortest form is kept as one. */
export function listpackEntryBytes(bytes: Uint8Array, start: number, end: number): number {
  const length = end - start;
  if (length <= 20 && bytes[start] <= NINE && isInt64(bytes, start, end)) {
    // more than 32 bits
    if (length > 11) return 10;
    const isNegative = bytes[start] === MINUS;
    let value = 0;
    for (let at = isNegative ? start + 1 : start; at < end; at++) {
      value = value * 10 + bytes[at] - ZERO;
    }
    return listpackIntegerBytes(isNegative ? -value : value);
  }
  const whole = length + (length < 2 ** 6 ? 1 : length < 2 ** 12 ? 2 : 5);
  return whole + backwardBytes(whole);
}

/** Of the length behind an element, by which it is read from its end. */
function backwardBytes(length: number): number {
  if (length < 2 ** 7) return 1;
  if (length < 2 ** 14 - 1) return 2;
  if (length < 2 ** 21 - 1) return 3;
  return length < 2 ** 28 - 1 ? 4 : 5;
}
