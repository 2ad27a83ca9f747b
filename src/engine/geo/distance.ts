/** Computes distances on Earth in meters with the haversine formula on a sphere, as Redis does. */
import type { Position } from './position-score.ts';

export const METERS_PER_UNIT = { M: 1, KM: 1000, FT: 0.3048, MI: 1609.34 } as const;

const RADIUS = 6372797.560856;
const DEGREE = Math.PI / 180;
/** A factor slightly above 1 that allows for rounding errors. */
const ROUNDING_MARGIN = 1 + 1e-9;

export function toDegrees(meters: number): number {
  return meters / RADIUS / DEGREE;
}

/** Converts meters to degrees of longitude at the given latitude. */
export function toLongitude(meters: number, latitude: number): number {
  return meters / RADIUS / Math.cos(latitude * DEGREE) / DEGREE;
}

/** Returns the distance between two positions with the same longitude. */
export function latitudeDistance(one: number, other: number): number {
  return RADIUS * Math.abs(other * DEGREE - one * DEGREE);
}

/** Caches the cosine of the last latitude, because a search computes many distances from one center. */
let cachedLatitude = 0;
let cachedCosine = 1;

export function distanceBetween(
  longitude1: number,
  latitude1: number,
  longitude2: number,
  latitude2: number,
): number {
  const v = Math.sin((longitude2 * DEGREE - longitude1 * DEGREE) / 2);
  if (v === 0) return latitudeDistance(latitude1, latitude2);
  const radians1 = latitude1 * DEGREE;
  const radians2 = latitude2 * DEGREE;
  const u = Math.sin((radians2 - radians1) / 2);
  if (latitude1 !== cachedLatitude) {
    cachedLatitude = latitude1;
    cachedCosine = Math.cos(radians1);
  }
  const a = u * u + cachedCosine * Math.cos(radians2) * v * v;
  // Rounding may push the argument of asin above 1.
  return 2 * RADIUS * Math.asin(Math.min(1, Math.sqrt(a)));
}

/** The search area: a circle or rectangle around a center. Multiply a length by `meters` to get meters. */
export interface Shape extends Position {
  isBox: boolean;
  /** Used only for a circle. */
  radius: number;
  width: number;
  height: number;
  meters: number;
}

/**
 * Returns the distance in meters from the center of the shape to a position, or -1 if the position is outside the
 * shape.
 */
export function distanceWithin(shape: Shape, position: Position): number {
  const { longitude, latitude, meters } = shape;
  const up = latitudeDistance(position.latitude, latitude);
  // The north-south distance is a lower bound on the distance, apart from rounding errors.
  if (!shape.isBox && up > shape.radius * meters * ROUNDING_MARGIN + ROUNDING_MARGIN) return -1;
  if (shape.isBox) {
    if (up > (shape.height * meters) / 2) return -1;
    const across = distanceBetween(
      position.longitude,
      position.latitude,
      longitude,
      position.latitude,
    );
    if (across > (shape.width * meters) / 2) return -1;
  }
  const distance = distanceBetween(longitude, latitude, position.longitude, position.latitude);
  return shape.isBox || distance <= shape.radius * meters ? distance : -1;
}
