/** Distances on earth in metres, by the haversine formula on a ball, as Redis reckons them. */
import type { Place } from './position-score.ts';

const RADIUS = 6372797.560856;
const DEGREE = Math.PI / 180;
/** A little more than 1. */
const ROUNDED = 1 + 1e-9;

export function toDegrees(metres: number): number {
  return metres / RADIUS / DEGREE;
}

/** Degrees of longitude that so many metres are at a latitude. */
export function toLongitude(metres: number, latitude: number): number {
  return metres / RADIUS / Math.cos(latitude * DEGREE) / DEGREE;
}

/** Between two places of the same longitude. */
export function latitudeDistance(one: number, other: number): number {
  return RADIUS * Math.abs(other * DEGREE - one * DEGREE);
}

/** A search asks for distances from one place again and again. */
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
  // rounding may lead beyond the other side of the earth
  return 2 * RADIUS * Math.asin(Math.min(1, Math.sqrt(a)));
}

/** What a search looks for: a circle or a rectangle about a place. Lengths are in a unit of `metres` each. */
export interface Shape extends Place {
  isBox: boolean;
  /** Of a circle. */
  radius: number;
  width: number;
  height: number;
  metres: number;
}

/** How far a place is from the middle of the shape; -1 when it is outside. */
export function distanceWithin(shape: Shape, place: Place): number {
  const { longitude, latitude, metres } = shape;
  const up = latitudeDistance(place.latitude, latitude);
  // no place is nearer than that, but for what rounding does
  if (!shape.isBox && up > shape.radius * metres * ROUNDED + ROUNDED) return -1;
  if (shape.isBox) {
    if (up > (shape.height * metres) / 2) return -1;
    const across = distanceBetween(place.longitude, place.latitude, longitude, place.latitude);
    if (across > (shape.width * metres) / 2) return -1;
  }
  const distance = distanceBetween(longitude, latitude, place.longitude, place.latitude);
  return shape.isBox || distance <= shape.radius * metres ? distance : -1;
}
