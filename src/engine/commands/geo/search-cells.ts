/**
 * Computes the score ranges that a geo search must scan: the cell that contains the center, and those of its eight
 * adjacent cells that the shape's bounding box may overlap. The cells are in the same order as in Redis, because that
 * order determines an unsorted reply.
 */
import { type Shape, toDegrees, toLongitude } from '#engine/geo/distance.ts';
import {
  FULL_DEPTH,
  MAX_LATITUDE,
  MAX_LONGITUDE,
  scoreOfSteps,
  stepOf,
  stepStart,
} from '#engine/geo/position-score.ts';

/** Half of the Earth's circumference in Web Mercator, in meters. */
const HALF_CIRCUMFERENCE = 20037726.37;

/** The offsets of the center cell and its adjacent cells, in steps east and north. */
const EAST = [0, 0, 0, 1, -1, 1, -1, 1, -1] as const;
const NORTH = [0, 1, -1, 0, 0, 1, 1, -1, -1] as const;

export class SearchCells {
  count = 0;
  /** The scores of cell i: from[i] <= score < to[i]. */
  readonly from = new Float64Array(EAST.length);
  readonly to = new Float64Array(EAST.length);
  #west = 0;
  #south = 0;
  #east = 0;
  #north = 0;

  /** Finds the cells for a shape. */
  cover(shape: Shape): void {
    const { longitude, latitude, isBox, meters } = shape;
    const height = meters * (isBox ? shape.height / 2 : shape.radius);
    const width = meters * (isBox ? shape.width / 2 : shape.radius);
    const up = toDegrees(height);
    // The side nearer to a pole spans more degrees of longitude.
    const across = toLongitude(width, latitude < 0 ? latitude - up : latitude + up);
    this.#west = longitude - across;
    this.#east = longitude + across;
    this.#south = latitude - up;
    this.#north = latitude + up;
    const reach = isBox
      ? Math.sqrt((shape.width / 2) * (shape.width / 2) + (shape.height / 2) * (shape.height / 2))
      : shape.radius;
    let depth = depthFor(reach * meters, latitude);
    if (depth > 1 && !this.#adjacentCellsCover(longitude, latitude, depth)) depth--;
    this.#list(longitude, latitude, depth);
  }

  /** Returns true if the center cell and its adjacent cells cover the whole shape. */
  #adjacentCellsCover(longitude: number, latitude: number, depth: number): boolean {
    const steps = 2 ** depth;
    const x = stepOf(longitude, MAX_LONGITUDE, steps);
    const y = stepOf(latitude, MAX_LATITUDE, steps);
    // The map wraps around at its edges, as in Redis.
    const north = stepStart(adjacentStep(y, 1, steps) + 1, MAX_LATITUDE, steps);
    const south = stepStart(adjacentStep(y, -1, steps), MAX_LATITUDE, steps);
    const east = stepStart(adjacentStep(x, 1, steps) + 1, MAX_LONGITUDE, steps);
    const west = stepStart(adjacentStep(x, -1, steps), MAX_LONGITUDE, steps);
    return north >= this.#north && south <= this.#south && east >= this.#east && west <= this.#west;
  }

  #list(longitude: number, latitude: number, depth: number): void {
    const steps = 2 ** depth;
    const x = stepOf(longitude, MAX_LONGITUDE, steps);
    const y = stepOf(latitude, MAX_LATITUDE, steps);
    // Skip the adjacent cells on each side that the shape does not cross.
    const isDeep = depth >= 2;
    const notSouth = isDeep && stepStart(y, MAX_LATITUDE, steps) < this.#south;
    const notNorth = isDeep && stepStart(y + 1, MAX_LATITUDE, steps) > this.#north;
    const notWest = isDeep && stepStart(x, MAX_LONGITUDE, steps) < this.#west;
    const notEast = isDeep && stepStart(x + 1, MAX_LONGITUDE, steps) > this.#east;
    const unit = 2 ** (FULL_DEPTH - depth);
    this.count = 0;
    for (let i = 0; i < EAST.length; i++) {
      if ((notSouth && NORTH[i] < 0) || (notNorth && NORTH[i] > 0)) continue;
      if ((notWest && EAST[i] < 0) || (notEast && EAST[i] > 0)) continue;
      const cellX = adjacentStep(x, EAST[i], steps);
      const cellY = adjacentStep(y, NORTH[i], steps);
      const from = scoreOfSteps(cellX * unit, cellY * unit);
      // For very large shapes, two adjacent cells can be the same cell.
      if (this.count > 1 && this.from[this.count - 1] === from) continue;
      this.from[this.count] = from;
      this.to[this.count++] = from + unit * unit;
    }
  }
}

/**
 * Returns the adjacent step, wrapping from the last step to the first. The upper edge of the map is a separate step.
 */
function adjacentStep(step: number, by: number, steps: number): number {
  return by === 0 ? step : (step + by + steps) % steps;
}

/** Estimates the greatest depth at which a circle of this radius usually fits in one cell. */
function depthFor(meters: number, latitude: number): number {
  if (meters === 0) return FULL_DEPTH;
  let depth = -1;
  for (let reach = meters; reach < HALF_CIRCUMFERENCE; reach *= 2) depth++;
  // Cells are narrower near the poles.
  const north = Math.abs(latitude);
  if (north > 66) depth--;
  if (north > 80) depth--;
  return Math.min(FULL_DEPTH, Math.max(1, depth));
}
