/** Implements TYPE, which returns the data type of a key's value. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ args, keyspace, reply }: CommandContext): void {
  reply.simple(keyspace.findKey(args.bytes, args.start(1), args.end(1), false));
}

export const type = genericCommand({
  name: 'type',
  arity: 2,
  since: '1.0.0',
  summary: 'Returns the data type of the value of a key.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  ignoresValues: true,
  arguments: [KEY],
  run,
});
