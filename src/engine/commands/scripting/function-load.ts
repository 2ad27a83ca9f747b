/** Implements FUNCTION LOAD, which adds a function library or replaces an existing one. */
import { optionalToken, scriptingCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run({ args, node, reply }: CommandContext): void {
  const last = args.count - 1;
  for (let i = 2; i < last; i++) {
    if (args.equalsIgnoreCase(i, 'REPLACE')) continue;
    reply.error(ERRORS.unknownOption(args.text(i)));
    return;
  }
  const added = node.functions.add([args.slice(last)], last > 2 ? 'replace' : 'load');
  if (typeof added === 'string') reply.error(added);
  else reply.bulkLatin1(added[0].library.name);
}

export const functionLoad = scriptingCommand({
  name: 'load',
  arity: -3,
  since: '7.0.0',
  summary: 'Stores a function library in the shard.',
  complexity: 'O(1), plus the code that the library runs while it loads',
  flags: ['write', 'denyoom', 'noscript'],
  categories: ['scripting', 'write'],
  scope: 'keys',
  arguments: [optionalToken('REPLACE'), { name: 'function-code', type: 'string' }],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  run,
});
