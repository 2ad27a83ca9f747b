/** Parses the values of GEO fields, and encodes them as numbers that are ordered by latitude. */
import {
  FULL_DEPTH,
  MAX_LATITUDE,
  MAX_LONGITUDE,
  type Position,
  stepOf,
  stepStart,
} from '#engine/geo/position-score.ts';
import { parseNumber } from '#engine/search/text/numbers.ts';

const STEPS = 2 ** FULL_DEPTH;
const POINT = /^ *([^ ,]{1,64})(?: *, *| +)([^ ,]{1,64}) *$/;
const MAX_POINT_BYTES = 256;

/** Returns null if a coordinate is out of range or NaN. */
export function positionOf(longitude: number, latitude: number): Position | null {
  const isValid = Math.abs(longitude) <= MAX_LONGITUDE && Math.abs(latitude) <= MAX_LATITUDE;
  return isValid ? { longitude, latitude } : null;
}

/** Parses `longitude,latitude`. Returns null for any other text. */
export function parsePoint(text: string): Position | null {
  const match = text.length > MAX_POINT_BYTES ? null : POINT.exec(text);
  return match === null ? null : positionOf(parseNumber(match[1]), parseNumber(match[2]));
}

function clampedStep(degrees: number, most: number): number {
  return Math.max(0, Math.min(STEPS - 1, stepOf(degrees, most, STEPS)));
}

/** Returns the number of the cell that contains a position. Cells have the size that GEOADD uses. */
export function cellOf({ longitude, latitude }: Position): number {
  return clampedStep(latitude, MAX_LATITUDE) * STEPS + clampedStep(longitude, MAX_LONGITUDE);
}

export function centerOf(cell: number): Position {
  return {
    longitude: stepStart((cell % STEPS) + 0.5, MAX_LONGITUDE, STEPS),
    latitude: stepStart(Math.floor(cell / STEPS) + 0.5, MAX_LATITUDE, STEPS),
  };
}
