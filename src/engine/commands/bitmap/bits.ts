/**
 * Counts, finds and combines bits in byte ranges, 32 bits at a time. Bit 0 is the most significant bit of the first
 * byte. A range may start at any offset, because values in the arena are not aligned.
 */

/** The number of bytes counted in one loop iteration. */
const GROUP_BYTES = 16;

/** Counts the 1 bits in view[start, end). */
export function countBits(view: DataView, start: number, end: number): number {
  let count = 0;
  let at = start;
  for (const last = end - GROUP_BYTES; at <= last; at += GROUP_BYTES) {
    // The partial sums cannot overflow: at most 8 per nibble, 32 per byte and 128 in total.
    const first = nibbles(view.getInt32(at, true)) + nibbles(view.getInt32(at + 4, true));
    const second = nibbles(view.getInt32(at + 8, true)) + nibbles(view.getInt32(at + 12, true));
    count += (Math.imul(bytewise(first) + bytewise(second), 0x01010101) >>> 24) | 0;
  }
  for (; at < end; at++) count += countInByte(view.getUint8(at));
  return count;
}

/** Replaces each nibble of `word` with the number of 1 bits in it. */
function nibbles(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555);
  return (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
}

function bytewise(sums: number): number {
  return (sums & 0x0f0f0f0f) + ((sums >>> 4) & 0x0f0f0f0f);
}

export function countInByte(byte: number): number {
  const sums = nibbles(byte);
  return (sums & 0xf) + (sums >>> 4);
}

/** Returns the offset, relative to `start`, of the first bit in view[start, end) that equals `bit`, or -1. */
export function findBit(view: DataView, start: number, end: number, bit: number): number {
  // The 32-bit word that does not contain the wanted bit.
  const without = bit === 1 ? 0 : -1;
  let at = start;
  for (const last = end - 4; at <= last; at += 4) {
    if (view.getInt32(at, true) !== without) break;
  }
  for (; at < end; at++) {
    const byte = view.getUint8(at);
    const wanted = bit === 1 ? byte : byte ^ 0xff;
    if (wanted !== 0) return (at - start) * 8 + Math.clz32(wanted) - 24;
  }
  return -1;
}

export type BitOperation = 'AND' | 'OR' | 'XOR' | 'NOT';

/** Combines from[start, start + count) into to[0, count) with `operation`. NOT ignores the old content of `to`. */
export function combineBits(
  operation: BitOperation,
  to: DataView,
  from: DataView,
  start: number,
  count: number,
): void {
  const words = count & ~3;
  // Each operation has its own loop, which avoids a branch per word.
  if (operation === 'AND') {
    for (let at = 0; at < words; at += 4) {
      to.setInt32(at, to.getInt32(at, true) & from.getInt32(start + at, true), true);
    }
    for (let at = words; at < count; at++) {
      to.setInt8(at, to.getInt8(at) & from.getInt8(start + at));
    }
  } else if (operation === 'OR') {
    for (let at = 0; at < words; at += 4) {
      to.setInt32(at, to.getInt32(at, true) | from.getInt32(start + at, true), true);
    }
    for (let at = words; at < count; at++) {
      to.setInt8(at, to.getInt8(at) | from.getInt8(start + at));
    }
  } else if (operation === 'XOR') {
    for (let at = 0; at < words; at += 4) {
      to.setInt32(at, to.getInt32(at, true) ^ from.getInt32(start + at, true), true);
    }
    for (let at = words; at < count; at++) {
      to.setInt8(at, to.getInt8(at) ^ from.getInt8(start + at));
    }
  } else {
    for (let at = 0; at < words; at += 4) to.setInt32(at, ~from.getInt32(start + at, true), true);
    for (let at = words; at < count; at++) to.setInt8(at, ~from.getInt8(start + at));
  }
}
