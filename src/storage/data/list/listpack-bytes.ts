/**
 * Computes how many bytes an element would use in a Redis listpack. That size determines what OBJECT ENCODING returns
 * for a list. It also determines when a stream node is full, so that approximate trimming (`~`) removes as many entries
 * as in Redis.
 */
import { isInt64 } from '#storage/data/int64.ts';

const MINUS = 0x2d;
const ZERO = 0x30;
const NINE = 0x39;

/** The size of an empty listpack: its header and terminator. */
export const EMPTY_LISTPACK_BYTES = 7;

/** Returns the listpack size of an integer. */
export function listpackIntegerBytes(value: number): number {
  if (value >= 0 && value < 2 ** 7) return 2;
  const magnitude = value < 0 ? -value - 1 : value;
  if (magnitude < 2 ** 12) return 3;
  if (magnitude < 2 ** 15) return 4;
  if (magnitude < 2 ** 23) return 5;
  return magnitude < 2 ** 31 ? 6 : 10;
}

/** Returns the listpack size of a string. A string that is a canonical integer is stored as an integer. */
export function listpackEntryBytes(bytes: Uint8Array, start: number, end: number): number {
  const length = end - start;
  if (length <= 20 && bytes[start] <= NINE && isInt64(bytes, start, end)) {
    // The value needs more than 32 bits.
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

/** Returns the size of the trailing length field, which allows reading an element backward. */
function backwardBytes(length: number): number {
  if (length < 2 ** 7) return 1;
  if (length < 2 ** 14 - 1) return 2;
  if (length < 2 ** 21 - 1) return 3;
  return length < 2 ** 28 - 1 ? 4 : 5;
}
