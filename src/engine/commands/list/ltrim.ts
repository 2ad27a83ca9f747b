/** Implements LTRIM, which removes the list elements outside an index range. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findList, rangeStart, rangeStop } from './find-list.ts';

function run(context: CommandContext): void {
  const { args, reply } = context;
  const start = args.clampedInteger(2);
  const stop = args.clampedInteger(3);
  if (start === undefined || stop === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'found') {
    trim(context, start, stop);
    raiseShrunk(context, 'ltrim');
  }
  reply.ok();
}

function trim({ args, keyspace }: CommandContext, start: number, stop: number): void {
  const { lists } = keyspace;
  const { size } = lists;
  const first = rangeStart(start, size);
  const last = rangeStop(stop, size);
  const { bytes } = args;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  if (first > last) {
    keyspace.delete(bytes, keyStart, keyEnd);
    return;
  }
  // Trim the tail first, so that the earlier indexes stay valid.
  if (last < size - 1) lists.removeRange(bytes, keyStart, keyEnd, last + 1, size - 1 - last);
  if (first > 0) lists.removeRange(bytes, keyStart, keyEnd, 0, first);
}

export const ltrim = listCommand({
  name: 'ltrim',
  arity: 4,
  since: '1.0.0',
  summary: 'Removes the list elements outside an index range.',
  complexity: 'O(N), N = elements removed',
  flags: ['write'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'start', type: 'integer' }, { name: 'stop', type: 'integer' }],
  run,
});
