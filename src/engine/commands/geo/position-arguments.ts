/** Parses the position and unit arguments of geo commands, and writes positions and distances to replies. */
import { pureToken } from '#engine/commands/define.ts';
import { findMember } from '#engine/commands/sorted-set/find-sorted-set.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { METERS_PER_UNIT } from '#engine/geo/distance.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import {
  MAX_LATITUDE,
  MAX_LONGITUDE,
  type Position,
  positionOfScore,
} from '#engine/geo/position-score.ts';

/** The unit argument, for COMMAND DOCS. */
export const UNIT_ARGUMENT: ArgumentDoc = {
  name: 'unit',
  type: 'oneof',
  arguments: [pureToken('M'), pureToken('KM'), pureToken('FT'), pureToken('MI')],
};

/** Returns the meters per unit for the unit in argument `i`. Writes an error and returns 0 if the unit is unknown. */
export function metersOfUnit({ args, reply }: CommandContext, i: number): number {
  for (const unit of ['M', 'KM', 'FT', 'MI'] as const) {
    if (args.equalsIgnoreCase(i, unit)) return METERS_PER_UNIT[unit];
  }
  reply.error(ERRORS.geoUnit);
  return 0;
}

/**
 * Parses longitude and latitude from arguments `i` and `i + 1`. Writes an error and returns false if they are invalid.
 */
export function readPosition(
  { args, reply }: CommandContext,
  i: number,
  position: Position,
): boolean {
  const longitude = args.float(i);
  const latitude = longitude === undefined ? undefined : args.float(i + 1);
  if (longitude === undefined || latitude === undefined) {
    reply.error(ERRORS.notFloat);
    return false;
  }
  if (Math.abs(longitude) > MAX_LONGITUDE || Math.abs(latitude) > MAX_LATITUDE) {
    reply.error(ERRORS.geoPosition(formatSixDecimals(longitude), formatSixDecimals(latitude)));
    return false;
  }
  position.longitude = longitude;
  position.latitude = latitude;
  return true;
}

/**
 * Finds the member named by argument `i` in the most recently found sorted set and decodes its position into
 * `position`.
 * Returns false if the member does not exist.
 */
export function findPosition(context: CommandContext, i: number, position: Position): boolean {
  if (!findMember(context, i)) return false;
  positionOfScore(context.keyspace.sortedSets.score, position);
  return true;
}

/** Formats a number like `%f` in C. */
function formatSixDecimals(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  return Math.abs(value) < 1e21 ? value.toFixed(6) : `${BigInt(value)}.000000`;
}

/** Writes a distance with four decimal places. */
export function replyDistance({ reply }: CommandContext, distance: number): void {
  const scaled = distance * 10_000;
  let digits = Math.round(scaled);
  // Round half to even.
  if (digits - scaled === 0.5 && digits % 2 === 1) digits--;
  const fraction = String(digits % 10_000).padStart(4, '0');
  reply.bulkLatin1(`${Math.floor(digits / 10_000)}.${fraction}`);
}

/** Writes a position as a longitude and latitude pair. */
export function replyPosition({ reply }: CommandContext, { longitude, latitude }: Position): void {
  reply.array(2);
  reply.longDouble(longitude);
  reply.longDouble(latitude);
}
