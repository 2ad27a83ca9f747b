/** Parses points and polygons in well-known text (WKT), and tests their relations in a plane. */
import { parseNumber } from '#engine/search/text/numbers.ts';

type Point = readonly [x: number, y: number];
type Edge = readonly [from: Point, to: Point];

/** A point has one vertex and no edges. The edges of a polygon include those of its holes. */
export interface Shape {
  readonly vertices: readonly Point[];
  readonly edges: readonly Edge[];
  readonly minX: number;
  readonly maxX: number;
}

/** Accounts for comparisons beyond one for each pair of vertices. Throws if there are too many. */
export type ChargePairs = (pairs: number) => void;

export const MAX_VERTICES = 4096;
const MAX_SHAPE_BYTES = 64 * MAX_VERTICES;
/** A point is on an edge if its distance is below this fraction of the coordinates, which allows for rounding. */
const TOLERANCE = 1e-13;

function parseVertex(text: string): Point {
  const numbers = text.trim().split(/\s+/).map(parseNumber);
  return [numbers[0], numbers.length === 2 ? numbers[1] : Number.NaN];
}

/** Returns null unless the text is a point, or a polygon whose rings are closed. */
export function parseShape(text: string): Shape | null {
  const compact =
    text.length > MAX_SHAPE_BYTES
      ? ''
      : text
          .replace(/\s+/g, ' ')
          .replace(/ ?([(),]) ?/g, '$1')
          .trim();
  const point = /^POINT\(([^(),]*)\)$/i.exec(compact)?.[1];
  const body = point ?? /^POLYGON\(\((.*)\)\)$/i.exec(compact)?.[1];
  if (body === undefined) return null;
  const rings = body.split('),(').map((ring) => ring.split(',').map(parseVertex));
  const vertices = rings.flat();
  if (vertices.length > MAX_VERTICES || !vertices.flat().every(Number.isFinite)) return null;
  if (
    point === undefined &&
    !rings.every((ring) => ring.length >= 4 && areEqual(ring[0], ring[ring.length - 1]))
  )
    return null;
  const edges = rings.flatMap((ring) => ring.slice(1).map((to, i): Edge => [ring[i], to]));
  const xs = vertices.map(([x]) => x);
  return { vertices, edges, minX: Math.min(...xs), maxX: Math.max(...xs) };
}

function areEqual(a: Point, b: Point): boolean {
  return a[0] === b[0] && a[1] === b[1];
}

/** Returns the position of the point's projection on the edge, from 0 to 1. */
function fractionAlong([[x1, y1], [x2, y2]]: Edge, [x, y]: Point): number {
  const fraction =
    ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / ((x2 - x1) ** 2 + (y2 - y1) ** 2);
  return Math.max(0, Math.min(1, fraction || 0));
}

function pointAt([[x1, y1], [x2, y2]]: Edge, fraction: number): Point {
  return [x1 + (x2 - x1) * fraction, y1 + (y2 - y1) * fraction];
}

function isOn(edge: Edge, point: Point): boolean {
  const from = edge[0];
  const to = edge[1];
  const margin =
    (Math.abs(from[0]) + Math.abs(from[1]) + Math.abs(to[0]) + Math.abs(to[1])) * TOLERANCE;
  for (let axis = 0; axis < 2; axis++) {
    if (point[axis] < Math.min(from[axis], to[axis]) - margin) return false;
    if (point[axis] > Math.max(from[axis], to[axis]) + margin) return false;
  }
  const [x, y] = pointAt(edge, fractionAlong(edge, point));
  return Math.abs(x - point[0]) + Math.abs(y - point[1]) <= margin;
}

/** Returns the x coordinates at which a horizontal line crosses the edges. */
function crossingsAt({ edges }: Shape, y: number): number[] {
  return edges
    .filter(([from, to]) => from[1] > y !== to[1] > y)
    .map(([[x1, y1], [x2, y2]]) => x1 + ((y - y1) / (y2 - y1)) * (x2 - x1));
}

/** The interior of a point is the point itself. */
function locate(point: Point, shape: Shape): 'inside' | 'boundary' | 'outside' {
  if (shape.edges.length === 0) return areEqual(point, shape.vertices[0]) ? 'inside' : 'outside';
  if (shape.edges.some((edge) => isOn(edge, point))) return 'boundary';
  return crossingsAt(shape, point[1]).filter((x) => x > point[0]).length % 2 === 1
    ? 'inside'
    : 'outside';
}

function side([[x1, y1], [x2, y2]]: Edge, [x, y]: Point): number {
  return (x2 - x1) * (y - y1) - (y2 - y1) * (x - x1);
}

/** True if each edge has the ends of the other on its two sides. */
function cross(a: Edge, b: Edge): boolean {
  if (side(a, b[0]) * side(a, b[1]) >= 0 || side(b, a[0]) * side(b, a[1]) >= 0) return false;
  return !a.some((end) => isOn(b, end)) && !b.some((end) => isOn(a, end));
}

function edgesCross(a: Shape, b: Shape): boolean {
  return a.edges.some((one) => b.edges.some((other) => cross(one, other)));
}

/** Splits the edges at the vertices of `other` that lie on them, and returns the middle of each piece. */
function middlesOf({ edges }: Shape, other: Shape, charge: ChargePairs): Point[] {
  return edges.flatMap((edge) => {
    const touching = other.vertices.filter((vertex) => isOn(edge, vertex));
    // Each further piece is compared with all of `other`. Overlapping edges can have very many.
    const inner = touching.filter((vertex) => !edge.some((end) => areEqual(end, vertex)));
    charge(inner.length * other.vertices.length);
    const cuts = [0, ...inner.map((vertex) => fractionAlong(edge, vertex)), 1].sort(
      (a, b) => a - b,
    );
    return cuts.slice(1).map((cut, i) => pointAt(edge, (cuts[i] + cut) / 2));
  });
}

function interiorPointOf(shape: Shape): Point {
  const [lowest, next] = [...new Set(shape.vertices.map(([, y]) => y))].sort((a, b) => a - b);
  const y = (lowest + next) / 2;
  const xs = crossingsAt(shape, y).sort((a, b) => a - b);
  return xs.length < 2 ? shape.vertices[0] : [(xs[0] + xs[1]) / 2, y];
}

/** Shapes that only touch intersect too. */
export function intersects(a: Shape, b: Shape): boolean {
  return (
    a.vertices.some((vertex) => locate(vertex, b) !== 'outside') ||
    b.vertices.some((vertex) => locate(vertex, a) !== 'outside') ||
    edgesCross(a, b)
  );
}

/** `inner` may touch the boundary of `outer`, but a point on that boundary is not within it. */
export function isWithin(inner: Shape, outer: Shape, charge: ChargePairs): boolean {
  return (
    locate(interiorPointOf(inner), outer) === 'inside' &&
    !edgesCross(inner, outer) &&
    middlesOf(inner, outer, charge).every((point) => locate(point, outer) !== 'outside') &&
    (inner.edges.length === 0 ||
      middlesOf(outer, inner, charge).every((point) => locate(point, inner) !== 'inside'))
  );
}
