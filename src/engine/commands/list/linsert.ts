/** Implements LINSERT, which inserts an element before or after the first list element that equals a pivot. */
import { equalBytes } from '#base/bytes.ts';
import { KEY, listCommand, oneKey, pureToken } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findList } from './find-list.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const before = args.equalsIgnoreCase(2, 'BEFORE');
  if (!before && !args.equalsIgnoreCase(2, 'AFTER')) {
    reply.error(ERRORS.syntax);
    return;
  }
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const pivotPosition = positionOf(context, 3);
  if (pivotPosition < 0) {
    reply.integer(-1);
    return;
  }
  const { bytes } = args;
  const position = before ? pivotPosition : pivotPosition + 1;
  const size = keyspace.lists.size + 1;
  keyspace.lists.insert(
    bytes,
    args.start(1),
    args.end(1),
    position,
    bytes,
    args.start(4),
    args.end(4),
  );
  raise(context, 'linsert');
  reply.integer(size);
}

/** Returns the index of the first element that equals argument `i`, or -1. */
function positionOf({ args, keyspace }: CommandContext, i: number): number {
  const { lists } = keyspace;
  const { element } = lists;
  const { bytes } = args;
  const start = args.start(i);
  const end = args.end(i);
  let position = 0;
  for (let more = lists.seek(0); more; more = lists.next()) {
    if (equalBytes(bytes, start, end, element.bytes, element.start, element.end)) return position;
    position++;
  }
  return -1;
}

export const linsert = listCommand({
  name: 'linsert',
  arity: 5,
  since: '2.2.0',
  summary: 'Inserts an element before or after the first list element that equals a pivot.',
  complexity: 'O(N), N = elements before the pivot',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RW', 'insert'])],
  arguments: [
    KEY,
    {
      name: 'where',
      type: 'oneof',
      arguments: [pureToken('BEFORE'), pureToken('AFTER')],
    },
    { name: 'pivot', type: 'string' },
    { name: 'element', type: 'string' },
  ],
  run,
});
