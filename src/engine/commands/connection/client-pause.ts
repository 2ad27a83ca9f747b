/** Implements CLIENT PAUSE and CLIENT UNPAUSE. A pause delays commands that access keys; other commands still run. */
import { timeoutArgument } from '#engine/commands/blocked-command.ts';
import { connectionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

const SHARED = {
  complexity: 'O(1)',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous', 'connection'],
} as const;

function run(context: CommandContext): void {
  const { args, node, reply } = context;
  if (args.count > 4) {
    reply.error(ERRORS.subcommandSyntax(args.text(1), 'CLIENT'));
    return;
  }
  const all = args.count === 3 || args.equalsIgnoreCase(3, 'ALL');
  if (!all && !args.equalsIgnoreCase(3, 'WRITE')) {
    reply.error(ERRORS.pauseMode);
    return;
  }
  const durationMs = timeoutArgument(context, args, 2);
  if (durationMs === undefined) return;
  node.pauseClients(durationMs, all);
  reply.ok();
}

export const clientPause = connectionCommand({
  ...SHARED,
  name: 'pause',
  arity: -3,
  since: '3.0.0',
  summary: 'Delays commands that access keys, or only writes, for a given time.',
  arguments: [
    { name: 'timeout', type: 'integer' },
    {
      name: 'mode',
      type: 'oneof',
      since: '6.2.0',
      flags: ['optional'],
      arguments: [
        { name: 'write', token: 'WRITE', type: 'pure-token' },
        { name: 'all', token: 'ALL', type: 'pure-token' },
      ],
    },
  ],
  run,
});

export const clientUnpause = connectionCommand({
  ...SHARED,
  name: 'unpause',
  arity: 2,
  since: '6.2.0',
  summary: 'Ends a pause that CLIENT PAUSE started.',
  complexity: 'O(N), N = paused connections',
  run: ({ node, reply }) => {
    node.unpauseClients();
    reply.ok();
  },
});
