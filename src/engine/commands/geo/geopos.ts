/** Implements GEOPOS, which returns the longitude and latitude of members. */
import { geoCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { findSortedSet } from '#engine/commands/sorted-set/find-sorted-set.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findPosition, replyPosition } from './position-arguments.ts';
import type { Position } from '#engine/geo/position-score.ts';

const position: Position = { longitude: 0, latitude: 0 };

function run(context: CommandContext): void {
  const { args, reply } = context;
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) {
    if (found === 'none' || !findPosition(context, i, position)) reply.nullArray();
    else replyPosition(context, position);
  }
}

export const geopos = geoCommand({
  name: 'geopos',
  arity: -2,
  since: '3.2.0',
  summary: 'Returns the longitude and latitude of each given member.',
  complexity: 'O(1) per member',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'member', type: 'string', flags: ['optional', 'multiple'] }],
  run,
});
