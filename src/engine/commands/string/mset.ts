/** Implements MSET, which stores strings at several keys atomically. */
import { KEY, stringCommand } from '#engine/commands/define.ts';
import { countKeys } from '#engine/commands/each-key.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { setToArgument } from './find-string.ts';

function run(context: CommandContext): void {
  const { args, reply } = context;
  if (args.count % 2 === 0) {
    reply.error(ERRORS.wrongArity('mset'));
    return;
  }
  countKeys(context, 2, setPair);
  reply.ok();
}

/** Sets the key in argument `i` to the next argument. */
export function setPair(context: CommandContext, i: number): true {
  setToArgument(context, i, i + 1, 0);
  raise(context, 'set', i);
  return true;
}

export const mset = stringCommand({
  name: 'mset',
  arity: -3,
  since: '1.0.1',
  summary: 'Stores strings at several keys atomically.',
  complexity: 'O(N), N = keys',
  flags: ['write', 'denyoom'],
  keys: [{ flags: ['OW', 'update'], begin: { index: 1 }, find: { last: -1, step: 2, limit: 0 } }],
  arguments: [
    {
      name: 'data',
      type: 'block',
      flags: ['multiple'],
      arguments: [KEY, { name: 'value', type: 'string' }],
    },
  ],
  tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
  run,
});
