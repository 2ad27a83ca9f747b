/**
 * Recognizes text that Redis stores as a 64-bit integer, which has a compact encoding in sets, listpacks and strings.
 */

/** The digits of 2^63. */
const LIMIT = '9223372036854775808';

/** Whether bytes[start, end) is a signed 64-bit integer in canonical decimal form (Redis: string2ll). */
export function isInt64(bytes: Uint8Array, start: number, end: number): boolean {
  const length = end - start;
  if (length === 0 || length > 20) return false;
  const negative = bytes[start] === 0x2d;
  const first = negative ? start + 1 : start;
  const digits = end - first;
  if (digits === 0 || digits > 19) return false;
  if (bytes[first] === 0x30) return digits === 1 && !negative;
  for (let at = first; at < end; at++) {
    const digit = bytes[at] - 0x30;
    if (digit < 0 || digit > 9) return false;
  }
  if (digits < 19) return true;
  for (let i = 0; i < 19; i++) {
    const difference = bytes[first + i] - LIMIT.charCodeAt(i);
    if (difference !== 0) return difference < 0;
  }
  return negative;
}
