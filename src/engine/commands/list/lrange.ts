/** Implements LRANGE, which returns the list elements between two indexes. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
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

export const lrange: CommandSpec = {
  name: 'lrange',
  arity: 4,
  group: 'list',
  since: '1.0.0',
  summary: 'Returns the list elements between two indexes.',
  complexity: 'O(S+N), S = distance of the start from the nearer end, N = elements returned',
  flags: ['readonly'],
  categories: ['list', 'read'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'start', type: 'integer' },
    { name: 'stop', type: 'integer' },
  ],
  run,
};
