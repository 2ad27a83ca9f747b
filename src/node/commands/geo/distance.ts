/** Computes distances on Earth in meters with the haversine formula on a sphere, as Redis does. */
import type { Place } from './position-score.ts';

const RADIUS = 6372797.560856;
const DEGREE = Math.PI / 180;
/** A factor slightly above 1 that allows for rounding errors. */
const ROUNDED = 1 + 1e-9;

export function toDegrees(metres: number): number {
  return metres / RADIUS / DEGREE;
}

/** Converts meters to degrees of longitude at the given latitude. */
export function toLongitude(metres: number, latitude: number): number {
  return metres / RADIUS / Math.cos(latitude * DEGREE) / DEGREE;
}

/** Returns the distance between two positions with the same longitude. */
export function latitudeDistance(one: number, other: number): number {
  return RADIUS * Math.abs(other * DEGREE - one * DEGREE);
}

/** Caches the cosine of the last latitude, because a search computes many distances from one center. */
let latitudeBefore = 0;
let cosineBefore = 1;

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
  if (latitude1 !== latitudeBefore) {
    latitudeBefore = latitude1;
    cosineBefore = Math.cos(radians1);
  }
  const a = u * u + cosineBefore * Math.cos(radians2) * v * v;
  // Rounding may push the argument of asin above 1.
  return 2 * RADIUS * Math.asin(Math.min(1, Math.sqrt(a)));
}

/** The search area: a circle or rectangle around a center. Multiply a length by `metres` to get meters. */
export interface Shape extends Place {
  isBox: boolean;
  /** Used only for a circle. */
  radius: number;
  width: number;
  height: number;
  metres: number;
}

/**
 * Returns the distance in meters from the center of the shape to a position, or -1 if the position is outside the
 * shape.
 */
export function distanceWithin(shape: Shape, place: Place): number {
  const { longitude, latitude, metres } = shape;
  const up = latitudeDistance(place.latitude, latitude);
  // The north-south distance is a lower bound on the distance, apart from rounding errors.
  if (!shape.isBox && up > shape.radius * metres * ROUNDED + ROUNDED) return -1;
  if (shape.isBox) {
    if (up > (shape.height * metres) / 2) return -1;
    const across = distanceBetween(place.longitude, place.latitude, longitude, place.latitude);
    if (across > (shape.width * metres) / 2) return -1;
  }
  const distance = distanceBetween(longitude, latitude, place.longitude, place.latitude);
  return shape.isBox || distance <= shape.radius * metres ? distance : -1;
}
