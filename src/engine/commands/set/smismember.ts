/** Implements SMISMEMBER, which checks whether a set contains each of several members. */
import { KEY, oneKey, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSet, hasMember } from './find-set.ts';

function run(context: CommandContext): void {
  const { args, reply } = context;
  const found = findSet(context, 1);
  if (found === 'refused') return;
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) {
    reply.integer(found === 'found' && hasMember(context, i) ? 1 : 0);
  }
}

export const smismember = setCommand({
  name: 'smismember',
  arity: -3,
  since: '6.2.0',
  summary: 'Checks whether a set contains each of the given members.',
  complexity: 'O(N), N = members given',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'member', type: 'string', flags: ['multiple'] }],
  run,
});
