/** Implements LRANGE, which returns the list elements between two indexes. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findList, rangeStart, rangeStop, replyElements } from './find-list.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const start = args.clampedInteger(2);
  const stop = args.clampedInteger(3);
  if (start === undefined || stop === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const found = findList(context, 1);
  if (found === 'refused') return;
  const size = found === 'none' ? 0 : keyspace.lists.size;
  const from = rangeStart(start, size);
  const count = rangeStop(stop, size) - from + 1;
  if (count <= 0) {
    reply.array(0);
    return;
  }
  reply.array(count);
  replyElements(context, from, count, false);
}

export const lrange = listCommand({
  name: 'lrange',
  arity: 4,
  since: '1.0.0',
  summary: 'Returns the list elements between two indexes.',
  complexity: 'O(S+N), S = distance of the start from the nearer end, N = elements returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'start', type: 'integer' }, { name: 'stop', type: 'integer' }],
  run,
});
