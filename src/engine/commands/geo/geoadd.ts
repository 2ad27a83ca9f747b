/** Implements GEOADD, which stores the positions of members as scores in a sorted set. */
import { geoCommand, KEY, oneKey, pureToken } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import { findMember } from '#engine/commands/sorted-set/find-sorted-set.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { readPosition } from './position-arguments.ts';
import { type Position, scoreOfPosition } from '#engine/geo/position-score.ts';

const NX = 1;
const XX = 2;
const CH = 4;

const position: Position = { longitude: 0, latitude: 0 };

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  let options = 0;
  let from = 2;
  for (; from < args.count; from++) {
    const option = optionAt(args, from);
    if (option === 0) break;
    options |= option;
  }
  const isExclusive = (options & NX) !== 0 && (options & XX) !== 0;
  if ((args.count - from) % 3 !== 0 || isExclusive) {
    reply.error(ERRORS.syntax);
    return;
  }
  // Validate every position before changing anything.
  for (let i = from; i < args.count; i += 3) if (!readPosition(context, i, position)) return;
  if (from === args.count) {
    reply.error(ERRORS.syntax);
    return;
  }
  const type = keyspace.find(args.bytes, args.start(1), args.end(1));
  if (type !== 'zset' && type !== 'none') reply.error(ERRORS.wrongType);
  else addPositions(context, from, options);
}

/** Returns the option flag for argument `i`, or 0 if it is not an option. */
function optionAt(args: Arguments, i: number): number {
  if (args.length(i) !== 2) return 0;
  if (args.equalsIgnoreCase(i, 'NX')) return NX;
  if (args.equalsIgnoreCase(i, 'XX')) return XX;
  return args.equalsIgnoreCase(i, 'CH') ? CH : 0;
}

function addPositions(context: CommandContext, from: number, options: number): void {
  const { args, keyspace, reply } = context;
  const { bytes } = args;
  const start = args.start(1);
  const end = args.end(1);
  let added = 0;
  let updated = 0;
  for (let i = from; i < args.count; i += 3) {
    if ((options & (NX | XX)) !== 0) {
      const isThere = keyspace.peek(bytes, start, end) === 'zset' && findMember(context, i + 2);
      if (isThere === ((options & NX) !== 0)) continue;
    }
    readPosition(context, i, position);
    const score = scoreOfPosition(position.longitude, position.latitude);
    const memberStart = args.start(i + 2);
    const memberEnd = args.end(i + 2);
    const outcome = keyspace.sortedSets.add(
      bytes,
      start,
      end,
      score,
      bytes,
      memberStart,
      memberEnd,
    );
    if (outcome === 'added') added++;
    else if (outcome === 'updated') updated++;
  }
  if (added + updated > 0) raise(context, 'zadd');
  reply.integer((options & CH) !== 0 ? added + updated : added);
}

export const geoadd = geoCommand({
  name: 'geoadd',
  arity: -5,
  since: '3.2.0',
  summary: 'Stores the longitude and latitude of members in a sorted set.',
  complexity: 'O(log(N)) per member, N = members of the key',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    {
      name: 'condition',
      since: '6.2.0',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('NX'), pureToken('XX')],
    },
    { name: 'change', since: '6.2.0', type: 'pure-token', token: 'CH', flags: ['optional'] },
    {
      name: 'data',
      type: 'block',
      flags: ['multiple'],
      arguments: [
        { name: 'longitude', type: 'double' },
        { name: 'latitude', type: 'double' },
        { name: 'member', type: 'string' },
      ],
    },
  ],
  run,
});
