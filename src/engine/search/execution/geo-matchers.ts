/** Matches the conditions on GEO and GEOSHAPE fields. */
import { distanceBetween, toDegrees } from '#engine/geo/distance.ts';
import { MAX_LONGITUDE } from '#engine/geo/position-score.ts';
import { cellOf, centerOf } from '#engine/search/geo/points.ts';
import {
  type ChargePairs,
  intersects,
  isWithin,
  parseShape,
  type Shape,
} from '#engine/search/geo/shapes.ts';
import { BYTES_PER_UNIT } from '#engine/search/limits.ts';
import type { Bound, RadiusNode, ShapeNode } from '#engine/search/query/query.ts';
import type { Matcher } from './matcher.ts';
import type { QueryContext } from './query-context.ts';
import { numericMatcher } from './range-matchers.ts';

/** The work units of comparing each vertex of one shape with one of another. */
const VERTEX_PAIR_UNITS = 0.5;

function inclusive(value: number): Bound {
  return { value, isExclusive: false };
}

/**
 * Reads the cells between the circle's lowest and highest latitude. A point in the center's own cell always matches.
 */
export function radiusMatcher(
  context: QueryContext,
  { field, center, meters }: RadiusNode,
): Matcher {
  const degrees = toDegrees(meters);
  const min = inclusive(cellOf({ longitude: -MAX_LONGITUDE, latitude: center.latitude - degrees }));
  const max = inclusive(cellOf({ longitude: MAX_LONGITUDE, latitude: center.latitude + degrees }));
  const ownCell = cellOf(center);
  return numericMatcher(context, { field, min, max }, (cell) => {
    const { longitude, latitude } = centerOf(cell);
    return (
      cell === ownCell ||
      distanceBetween(center.longitude, center.latitude, longitude, latitude) <= meters
    );
  });
}

interface Relation {
  /** The bounds of a matching shape's lowest x coordinate. */
  lowestX(given: Shape): readonly [min: number, max: number];
  holds(stored: Shape, given: Shape, charge: ChargePairs): boolean;
}

const RELATIONS: Readonly<Record<ShapeNode['relation'], Relation>> = {
  WITHIN: { lowestX: ({ minX, maxX }) => [minX, maxX], holds: isWithin },
  CONTAINS: {
    lowestX: ({ minX }) => [-Infinity, minX],
    holds: (stored, given, charge) => isWithin(given, stored, charge),
  },
  INTERSECTS: { lowestX: ({ maxX }) => [-Infinity, maxX], holds: intersects },
  DISJOINT: {
    lowestX: () => [-Infinity, Infinity],
    holds: (stored, given) => !intersects(stored, given),
  },
};

/** The index has only the lowest x coordinate of each shape, so candidates are read from their keys. */
export function shapeMatcher(
  context: QueryContext,
  { field, relation, shape }: ShapeNode,
): Matcher {
  const { contents, budget } = context;
  const [min, max] = RELATIONS[relation].lowestX(shape).map(inclusive);
  const candidates = numericMatcher(context, { field, min, max });
  const charge: ChargePairs = (pairs) => budget.chargeBounded(pairs * VERTEX_PAIR_UNITS);
  const holdsFor = (text: string): boolean => {
    budget.chargeBounded(8 + (4 * text.length) / BYTES_PER_UNIT);
    const stored = parseShape(text);
    if (stored === null) return false;
    charge(stored.vertices.length * shape.vertices.length);
    return RELATIONS[relation].holds(stored, shape, charge);
  };
  return {
    ...candidates,
    test: (doc) =>
      candidates.test(doc) && (contents.openIndexed(doc).strings(field) ?? []).some(holdsFor),
  };
}
