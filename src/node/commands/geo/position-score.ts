/**
 * Places on earth as scores of a sorted set. Longitude and latitude are cut into 2^26 steps each, and the bits of the
 * two numbers stand in turn in one of 52 bits, longitude first. So places with the same leading bits are in one
 * rectangle, a cell, and a cell is a range of scores. The arithmetic is that of Redis, operation by operation: its
 * scores and digits are the same.
 */

export const MOST_LONGITUDE = 180;
/** Web maps end here: the earth is a square then. */
export const MOST_LATITUDE = 85.05112878;
/** Steps in a score, as a power of two. */
export const FULL_DEPTH = 26;
const FULL_STEPS = 2 ** FULL_DEPTH;
const HALF_BITS = 13;
const HALF_MASK = 0x1fff;
const WORD = 2 ** 32;
/** Geohash strings are of the whole earth. */
const WHOLE_LATITUDE = 90;
const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz';
const STRING_CHARACTERS = 11;

export interface Place {
  longitude: number;
  latitude: number;
}

/** In which of so many steps from -most to most is `degrees`? */
export function stepOf(degrees: number, most: number, steps: number): number {
  return Math.floor(((degrees + most) / (most + most)) * steps);
}

/** The lower end of one of so many steps, in degrees. */
export function stepStart(step: number, most: number, steps: number): number {
  return -most + (step / steps) * (most + most);
}

/** The score of steps of {@link FULL_DEPTH}. */
export function scoreOfSteps(x: number, y: number): number {
  const high = spread(y >>> HALF_BITS) | (spread(x >>> HALF_BITS) << 1);
  const low = spread(y & HALF_MASK) | (spread(x & HALF_MASK) << 1);
  return high * FULL_STEPS + low;
}

export function scoreOfPlace(longitude: number, latitude: number): number {
  return scoreOfSteps(
    stepOf(longitude, MOST_LONGITUDE, FULL_STEPS),
    stepOf(latitude, MOST_LATITUDE, FULL_STEPS),
  );
}

/** Puts the middle of a score's cell into `place`; any score has one. */
export function placeOfScore(score: number, place: Place): void {
  let x: number;
  let y: number;
  if (score >= 0 && score < FULL_STEPS * FULL_STEPS) {
    const high = Math.floor(score / FULL_STEPS);
    const low = score - high * FULL_STEPS;
    x = (gather(high >>> 1) << HALF_BITS) | gather(low >>> 1);
    y = (gather(high) << HALF_BITS) | gather(low);
  } else {
    // no place has this score, but any number may be one
    const bits = toUint64(score);
    const high = Number(bits >> 32n) | 0;
    const low = Number(bits & 0xffff_ffffn) | 0;
    x = ((gather(high >>> 1) << 16) | gather(low >>> 1)) >>> 0;
    y = ((gather(high) << 16) | gather(low)) >>> 0;
  }
  place.longitude = middleOf(x, MOST_LONGITUDE);
  place.latitude = middleOf(y, MOST_LATITUDE);
}

function middleOf(step: number, most: number): number {
  const start = stepStart(step, most, FULL_STEPS);
  const end = stepStart((step + 1) % WORD, most, FULL_STEPS);
  return Math.min(most, Math.max(-most, (start + end) / 2));
}

/** A double as x86-64 makes an unsigned 64-bit integer of it. */
function toUint64(value: number): bigint {
  const limit = 2 ** 63;
  if (value >= limit) return value < limit * 2 ? BigInt(value) : 0n;
  return value < -limit ? 1n << 63n : BigInt.asUintN(64, BigInt(Math.trunc(value)));
}

/** The bits of `value` (up to 16) at the even places of a word. */
function spread(value: number): number {
  let bits = (value | (value << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** Undoes {@link spread}; the bits at odd places do not count. */
function gather(word: number): number {
  let bits = word & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}

/** The usual geohash string: 50 bits in ten characters, and a `0`. */
export function geohashString({ longitude, latitude }: Place): string {
  const bits = scoreOfSteps(
    stepOf(longitude, MOST_LONGITUDE, FULL_STEPS),
    stepOf(latitude, WHOLE_LATITUDE, FULL_STEPS),
  );
  let text = '';
  for (let i = 1; i < STRING_CHARACTERS; i++) {
    text += ALPHABET[Math.floor(bits / 2 ** (2 * FULL_DEPTH - 5 * i)) % 32];
  }
  return `${text}0`;
}
