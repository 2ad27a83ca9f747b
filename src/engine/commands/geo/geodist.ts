/** Implements GEODIST, which returns the distance between two members. */
import { geoCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { findSortedSet } from '#engine/commands/sorted-set/find-sorted-set.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { distanceBetween } from '#engine/geo/distance.ts';
import { findPosition, metersOfUnit, replyDistance, UNIT_ARGUMENT } from './position-arguments.ts';
import type { Position } from '#engine/geo/position-score.ts';

const one: Position = { longitude: 0, latitude: 0 };
const other: Position = { longitude: 0, latitude: 0 };

function run(context: CommandContext): void {
  const { args, reply } = context;
  if (args.count > 5) {
    reply.error(ERRORS.syntax);
    return;
  }
  const meters = args.count === 5 ? metersOfUnit(context, 4) : 1;
  if (meters === 0) return;
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none' || !findPosition(context, 2, one) || !findPosition(context, 3, other)) {
    reply.null();
    return;
  }
  const { longitude, latitude } = one;
  const distance = distanceBetween(longitude, latitude, other.longitude, other.latitude);
  replyDistance(context, distance / meters);
}

export const geodist = geoCommand({
  name: 'geodist',
  arity: -4,
  since: '3.2.0',
  summary: 'Returns the distance between the positions of two members.',
  complexity: 'O(1)',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'member1', type: 'string' },
    { name: 'member2', type: 'string' },
    { ...UNIT_ARGUMENT, flags: ['optional'] },
  ],
  run,
});
