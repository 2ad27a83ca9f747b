/**
 * Implements MurmurHash64A (Appleby, public domain), which Redis uses for HyperLogLogs and Bloom filters. 64-bit
 * integers are held as two 32-bit halves and multiplied in 16-bit pieces, so that all values stay small integers in V8.
 */
import { viewOf } from '#base/copy.ts';

/** The multiplier 0xc6a4a7935bd1e995, as 32-bit halves and 16-bit pieces. */
const M_HIGH = 0xc6a4a793 | 0;
const M_LOW = 0x5bd1e995;
const M_LOW_1 = 0x5bd1;
const M_LOW_0 = 0xe995;

/** Hashes bytes[start, end). `state` holds the seed before and the hash afterward, each with the low half first. */
export function murmurHash64(
  bytes: Uint8Array,
  start: number,
  end: number,
  state: Int32Array,
): void {
  const view = viewOf(bytes);
  const length = end - start;
  const whole = start + (length & ~7);
  let high = timesHigh(0, length) ^ state[1];
  let low = Math.imul(length, M_LOW) ^ state[0];
  for (let at = start; at < whole; at += 8) {
    const dataLow = view.getInt32(at, true);
    const dataHigh = timesHigh(view.getInt32(at + 4, true), dataLow);
    const mixedLow = Math.imul(dataLow, M_LOW) ^ (dataHigh >>> 15);
    high ^= timesHigh(dataHigh, mixedLow);
    low ^= Math.imul(mixedLow, M_LOW);
    high = timesHigh(high, low);
    low = Math.imul(low, M_LOW);
  }
  if (whole < end) {
    for (let at = whole; at < end; at++) {
      const position = at - whole;
      if (position < 4) low ^= bytes[at] << (8 * position);
      else high ^= bytes[at] << (8 * (position - 4));
    }
    high = timesHigh(high, low);
    low = Math.imul(low, M_LOW);
  }
  low ^= high >>> 15;
  high = timesHigh(high, low);
  low = Math.imul(low, M_LOW);
  state[0] = low ^ (high >>> 15);
  state[1] = high;
}

/**
 * Returns the upper half of (high, low) times the multiplier. The lower half is the low 32 bits of `low` times M_LOW.
 */
function timesHigh(high: number, low: number): number {
  const low0 = low & 0xffff;
  const low1 = low >>> 16;
  // Each of these sums fits in an unsigned 32-bit integer.
  const middle = (Math.imul(low1, M_LOW_0) + (Math.imul(low0, M_LOW_0) >>> 16)) | 0;
  const carried = (Math.imul(low0, M_LOW_1) + (middle & 0xffff)) | 0;
  const upper = Math.imul(low1, M_LOW_1) + (middle >>> 16) + (carried >>> 16);
  return (upper + Math.imul(high, M_LOW) + Math.imul(low, M_HIGH)) | 0;
}
