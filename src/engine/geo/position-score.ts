/**
 * Encodes geographic positions as sorted-set scores. Longitude and latitude are each quantized to 2^26 steps, and their
 * bits are interleaved into a 52-bit number, longitude first. Positions with the same leading bits are therefore in one
 * rectangle, called a cell, and each cell is a range of scores. The arithmetic follows Redis operation by operation, so
 * scores and printed digits are identical.
 */

export const MAX_LONGITUDE = 180;
/** The latitude limit of the Web Mercator projection, at which the map is a square. */
export const MAX_LATITUDE = 85.05112878;
/** The number of bits per coordinate in a score. */
export const FULL_DEPTH = 26;
const FULL_STEPS = 2 ** FULL_DEPTH;
const HALF_BITS = 13;
const HALF_MASK = 0x1fff;
const WORD = 2 ** 32;
/** Geohash strings cover the full latitude range. */
const GEOHASH_MAX_LATITUDE = 90;
const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz';
const STRING_CHARACTERS = 11;

export interface Position {
  longitude: number;
  latitude: number;
}

/** Divides the range from `-most` to `most` into `steps` steps and returns the step that contains `degrees`. */
export function stepOf(degrees: number, most: number, steps: number): number {
  return Math.floor(((degrees + most) / (most + most)) * steps);
}

/** Returns the lower bound of a step, in degrees. */
export function stepStart(step: number, most: number, steps: number): number {
  return -most + (step / steps) * (most + most);
}

/** Interleaves two step numbers of {@link FULL_DEPTH} bits into a score. */
export function scoreOfSteps(x: number, y: number): number {
  const high = spread(y >>> HALF_BITS) | (spread(x >>> HALF_BITS) << 1);
  const low = spread(y & HALF_MASK) | (spread(x & HALF_MASK) << 1);
  return high * FULL_STEPS + low;
}

export function scoreOfPosition(longitude: number, latitude: number): number {
  return scoreOfSteps(
    stepOf(longitude, MAX_LONGITUDE, FULL_STEPS),
    stepOf(latitude, MAX_LATITUDE, FULL_STEPS),
  );
}

/** Decodes the center of a score's cell into `position`. Accepts any score. */
export function positionOfScore(score: number, position: Position): void {
  let x: number;
  let y: number;
  if (score >= 0 && score < FULL_STEPS * FULL_STEPS) {
    const high = Math.floor(score / FULL_STEPS);
    const low = score - high * FULL_STEPS;
    x = (gather(high >>> 1) << HALF_BITS) | gather(low >>> 1);
    y = (gather(high) << HALF_BITS) | gather(low);
  } else {
    // No position encodes to this score, but ZADD can store any number.
    const bits = toUint64(score);
    const high = Number(bits >> 32n) | 0;
    const low = Number(bits & 0xffff_ffffn) | 0;
    x = ((gather(high >>> 1) << 16) | gather(low >>> 1)) >>> 0;
    y = ((gather(high) << 16) | gather(low)) >>> 0;
  }
  position.longitude = centerOf(x, MAX_LONGITUDE);
  position.latitude = centerOf(y, MAX_LATITUDE);
}

function centerOf(step: number, most: number): number {
  const start = stepStart(step, most, FULL_STEPS);
  const end = stepStart((step + 1) % WORD, most, FULL_STEPS);
  return Math.min(most, Math.max(-most, (start + end) / 2));
}

/** Converts a double to an unsigned 64-bit integer as x86-64 does. */
function toUint64(value: number): bigint {
  const limit = 2 ** 63;
  if (value >= limit) return value < limit * 2 ? BigInt(value) : 0n;
  return value < -limit ? 1n << 63n : BigInt.asUintN(64, BigInt(Math.trunc(value)));
}

/** Moves the bits of `value` (up to 16) to the even bit positions of a word. */
function spread(value: number): number {
  let bits = (value | (value << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** The inverse of {@link spread}. Ignores the odd bit positions. */
function gather(word: number): number {
  let bits = word & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}

/** Returns the standard geohash string: 50 bits in ten characters, followed by `0`. */
export function geohashString({ longitude, latitude }: Position): string {
  const bits = scoreOfSteps(
    stepOf(longitude, MAX_LONGITUDE, FULL_STEPS),
    stepOf(latitude, GEOHASH_MAX_LATITUDE, FULL_STEPS),
  );
  let text = '';
  for (let i = 1; i < STRING_CHARACTERS; i++) {
    text += ALPHABET[Math.floor(bits / 2 ** (2 * FULL_DEPTH - 5 * i)) % 32];
  }
  return `${text}0`;
}
