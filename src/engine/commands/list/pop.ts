/** Implements LPOP and RPOP, which remove and return elements from one end of a list. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import { replyIsLost } from '#engine/commands/memory-limits.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findList, replyElements } from './find-list.ts';

/** Pops one element, or the count in argument 2, from one end of the list. */
function popElements(context: CommandContext, atHead: boolean, command: string): void {
  const { args, reply } = context;
  if (args.count === 2) {
    popElement(context, atHead);
    return;
  }
  if (args.count > 3) {
    reply.error(ERRORS.wrongArity(command));
    return;
  }
  const count = args.clampedInteger(2);
  if (count === undefined || count < 0) {
    reply.error(ERRORS.outOfRangePositive);
    return;
  }
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'none') reply.nullArray();
  else if (count === 0) reply.array(0);
  else popRange(context, 1, atHead, count);
}

function popElement(context: CommandContext, atHead: boolean): void {
  const { args, keyspace, reply } = context;
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.null();
    return;
  }
  const { lists } = keyspace;
  lists.seek(atHead ? 0 : lists.size - 1);
  reply.bulkRange(lists.element);
  if (replyIsLost(context)) return;
  lists.pop(args.bytes, args.start(1), args.end(1), atHead);
  raiseShrunk(context, atHead ? 'lpop' : 'rpop');
}

/**
 * Pops up to `count` elements (at least one) from the most recently found list, whose key is argument `keyAt`. Writes
 * them as an array in the order in which they were popped.
 */
export function popRange(
  context: CommandContext,
  keyAt: number,
  atHead: boolean,
  count: number,
): void {
  const { args, keyspace, reply } = context;
  const { lists } = keyspace;
  const { size } = lists;
  const taken = count < size ? count : size;
  reply.array(taken);
  replyElements(context, atHead ? 0 : size - 1, taken, !atHead);
  if (replyIsLost(context)) return;
  const { bytes } = args;
  const from = atHead ? 0 : size - taken;
  if (taken === size) keyspace.delete(bytes, args.start(keyAt), args.end(keyAt));
  else lists.removeRange(bytes, args.start(keyAt), args.end(keyAt), from, taken);
  raiseShrunk(context, atHead ? 'lpop' : 'rpop', keyAt);
}

const POPS = {
  since: '1.0.0',
  complexity: 'O(N), N = elements popped',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'delete'])],
  arguments: [KEY, { name: 'count', since: '6.2.0', type: 'integer', flags: ['optional'] }],
} as const;

export const lpop = listCommand({
  ...POPS,
  name: 'lpop',
  arity: -2,
  summary: 'Removes and returns elements from the head of a list.',
  run: (context) => popElements(context, true, 'lpop'),
});

export const rpop = listCommand({
  ...POPS,
  name: 'rpop',
  arity: -2,
  summary: 'Removes and returns elements from the tail of a list.',
  run: (context) => popElements(context, false, 'rpop'),
});
