/** Implements CLIENT UNBLOCK, which ends the blocking command of another connection on this member. */
import { connectionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run({ args, reply, node }: CommandContext): void {
  const withError = args.count > 3 && args.equalsIgnoreCase(3, 'ERROR');
  if (args.count > 4) {
    reply.error(ERRORS.subcommandSyntax(args.text(1), 'CLIENT'));
  } else if (args.count > 3 && !withError && !args.equalsIgnoreCase(3, 'TIMEOUT')) {
    reply.error(ERRORS.unblockReason);
  } else {
    const id = args.integer(2);
    if (id === undefined) reply.error(ERRORS.notInteger);
    else reply.integer(node.unblockClient(Number(id), withError) ? 1 : 0);
  }
}

export const clientUnblock = connectionCommand({
  name: 'unblock',
  arity: -3,
  since: '5.0.0',
  summary: 'Ends the blocking command of another connection with a timeout or an error.',
  complexity: 'O(log N), N = blocked connections',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous', 'connection'],
  arguments: [
    { name: 'client-id', type: 'integer' },
    {
      name: 'unblock-type',
      type: 'oneof',
      flags: ['optional'],
      arguments: [
        { name: 'timeout', token: 'TIMEOUT', type: 'pure-token' },
        { name: 'error', token: 'ERROR', type: 'pure-token' },
      ],
    },
  ],
  run,
});
