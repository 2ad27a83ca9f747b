/** Parses the conditions on GEO and GEOSHAPE fields. */
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { SearchError } from '#engine/search/errors.ts';
import { MAX_LATITUDE, MAX_LONGITUDE } from '#engine/geo/position-score.ts';
import { METERS_PER_UNIT } from '#engine/geo/distance.ts';
import { MAX_VERTICES, parseShape } from '#engine/search/geo/shapes.ts';
import type { GeoField, ShapeField } from '#engine/search/schema/schema.ts';
import { type RadiusNode, RELATIONS, type ShapeNode } from './query.ts';
import type { QueryScanner } from './query-scanner.ts';

/** Reads `longitude latitude radius unit`. */
export function readRadius(reader: ArgumentReader, field: GeoField): RadiusNode {
  const longitude = reader.number('the longitude', -MAX_LONGITUDE, MAX_LONGITUDE);
  const latitude = reader.number('the latitude', -MAX_LATITUDE, MAX_LATITUDE);
  const radius = reader.number('the radius', 0, Number.MAX_VALUE);
  const meters = radius * METERS_PER_UNIT[reader.oneOf('the unit', ['M', 'KM', 'MI', 'FT'])];
  return { kind: 'radius', field, center: { longitude, latitude }, meters };
}

/** Parses `[longitude latitude radius unit]`. */
export function parseRadius(scanner: QueryScanner, field: GeoField): RadiusNode {
  scanner.expect('[');
  const values = Array.from({ length: 4 }, () => {
    const value = scanner.value();
    scanner.accept(',');
    return value;
  });
  scanner.expect(']');
  return readRadius(new ArgumentReader(values), field);
}

/** Parses `[relation $shape]`. */
export function parseRelation(scanner: QueryScanner, field: ShapeField): ShapeNode {
  scanner.expect('[');
  const relation = new ArgumentReader([scanner.name()]).oneOf('the relation', RELATIONS);
  const text = scanner.parameter();
  if (text === null) throw scanner.error('expected a parameter that holds the shape');
  scanner.expect(']');
  const shape = parseShape(text);
  if (shape !== null) return { kind: 'shape', field, relation, shape };
  throw new SearchError(
    `ERR the shape is not a POINT or a closed POLYGON of at most ${MAX_VERTICES} vertices`,
  );
}
