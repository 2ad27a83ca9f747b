/** Implements ECHO, which returns its argument. */
import { connectionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ args, reply }: CommandContext): void {
  reply.bulk(args.bytes, args.start(1), args.end(1));
}

export const echo = connectionCommand({
  name: 'echo',
  arity: 2,
  since: '1.0.0',
  summary: 'Returns its argument unchanged.',
  complexity: 'O(1)',
  flags: ['loading', 'stale', 'fast'],
  arguments: [{ name: 'message', type: 'string' }],
  run,
});
