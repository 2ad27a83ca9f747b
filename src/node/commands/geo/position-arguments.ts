/** Places and units as arguments, and what is written of places. */
import { findMember } from '#node/commands/sorted-set/find-sorted-set.ts';
import type { ArgumentDoc, CommandContext } from '#node/commands/spec.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { MOST_LATITUDE, MOST_LONGITUDE, type Place, placeOfScore } from './position-score.ts';

const UNITS = { M: 1, KM: 1000, FT: 0.3048, MI: 1609.34 } as const;

/** As COMMAND DOCS describes it. */
export const UNIT_ARGUMENT: ArgumentDoc = {
  name: 'unit',
  type: 'oneof',
  arguments: [
    { name: 'm', type: 'pure-token', token: 'M' },
    { name: 'km', type: 'pure-token', token: 'KM' },
    { name: 'ft', type: 'pure-token', token: 'FT' },
    { name: 'mi', type: 'pure-token', token: 'MI' },
  ],
};

/** Metres in the unit that argument `i` names; 0 when there is none, and the error has been written. */
export function metresOfUnit({ args, reply }: CommandContext, i: number): number {
  for (const unit of ['M', 'KM', 'FT', 'MI'] as const) {
    if (args.equalsIgnoreCase(i, unit)) return UNITS[unit];
  }
  reply.error(ERRORS.geoUnit);
  return 0;
}

/** Reads longitude and latitude from argument `i` on; false when they are none, and the error has been written. */
export function readPlace({ args, reply }: CommandContext, i: number, place: Place): boolean {
  const longitude = args.float(i);
  const latitude = longitude === undefined ? undefined : args.float(i + 1);
  if (longitude === undefined || latitude === undefined) {
    reply.error(ERRORS.notFloat);
    return false;
  }
  if (Math.abs(longitude) > MOST_LONGITUDE || Math.abs(latitude) > MOST_LATITUDE) {
    reply.error(ERRORS.geoPlace(sixPlaces(longitude), sixPlaces(latitude)));
    return false;
  }
  place.longitude = longitude;
  place.latitude = latitude;
  return true;
}

/** Puts the place of the member that argument `i` names, in the sorted set found last, into `place`; false for none. */
export function findPlace(context: CommandContext, i: number, place: Place): boolean {
  if (!findMember(context, i)) return false;
  placeOfScore(context.keyspace.sortedSets.score, place);
  return true;
}

/** As C prints it by `%f`. */
function sixPlaces(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  return Math.abs(value) < 1e21 ? value.toFixed(6) : `${BigInt(value)}.000000`;
}

/** Replies with a distance, with four digits behind the point. */
export function replyDistance({ reply }: CommandContext, distance: number): void {
  const scaled = distance * 10_000;
  let digits = Math.round(scaled);
  // what is in the middle of two goes to the even one
  if (digits - scaled === 0.5 && digits % 2 === 1) digits--;
  const fraction = String(digits % 10_000).padStart(4, '0');
  reply.bulkLatin1(`${Math.floor(digits / 10_000)}.${fraction}`);
}

/** Replies with a place as a pair. */
export function replyPlace({ reply }: CommandContext, { longitude, latitude }: Place): void {
  reply.array(2);
  reply.longDouble(longitude);
  reply.longDouble(latitude);
}
