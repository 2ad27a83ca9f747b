/** Implements SINTERCARD, which counts the members that are in all the given sets, up to an optional limit. */
import { countedKeys, KEYS, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { countShared } from './operations.ts';

function run(context: CommandContext): void {
  const { args, reply } = context;
  const keyCount = args.clampedInteger(1);
  if (keyCount === undefined || keyCount < 1) {
    reply.error(ERRORS.numKeysNotPositive);
    return;
  }
  if (keyCount > args.count - 2) {
    reply.error(ERRORS.moreKeysThanArguments);
    return;
  }
  let limit = 0;
  for (let i = 2 + keyCount; i < args.count; i += 2) {
    if (i + 1 === args.count || !args.equalsIgnoreCase(i, 'LIMIT')) {
      reply.error(ERRORS.syntax);
      return;
    }
    const given = args.clampedInteger(i + 1);
    if (given === undefined || given < 0) {
      reply.error(ERRORS.negativeLimit);
      return;
    }
    limit = given;
  }
  const count = countShared(context, 2, 2 + keyCount, limit);
  if (count >= 0) reply.integer(count);
}

export const sintercard = setCommand({
  name: 'sintercard',
  arity: -3,
  since: '7.0.0',
  summary: 'Counts the members that are in all the given sets, up to an optional limit.',
  complexity: 'O(N*M), N = members of the smallest set, M = sets',
  flags: ['readonly'],
  keys: [countedKeys(1, ['RO', 'access'])],
  arguments: [
    { name: 'numkeys', type: 'integer' },
    KEYS,
    { name: 'limit', type: 'integer', token: 'LIMIT', flags: ['optional'] },
  ],
  run,
});
