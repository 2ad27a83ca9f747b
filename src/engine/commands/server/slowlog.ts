/** Implements SLOWLOG, which reports the most recent slow commands on this member. */
import { serverCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

const COUNT_DEFAULT = 10;

const SHARED = {
  since: '2.2.12',
  flags: ['admin', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
} as const;

function runGet({ args, node, reply }: CommandContext): void {
  if (args.count > 3) {
    reply.error(ERRORS.subcommandSyntax(args.text(1), 'SLOWLOG'));
    return;
  }
  const count = args.count === 3 ? args.clampedInteger(2) : COUNT_DEFAULT;
  if (count === undefined || count < -1) {
    reply.error(ERRORS.slowlogCount);
    return;
  }
  const commands = node.slowCommands.log.newest(count === -1 ? Infinity : count);
  reply.array(commands.length);
  for (const { id, atSeconds, microseconds, argv, address, clientName } of commands) {
    reply.array(6);
    reply.integer(id);
    reply.integer(atSeconds);
    reply.integer(microseconds);
    reply.array(argv.length);
    for (const word of argv) reply.bulk(word, 0, word.length);
    reply.bulkText(address);
    reply.bulkLatin1(clientName);
  }
}

const get = serverCommand({
  ...SHARED,
  name: 'get',
  arity: -2,
  summary: 'Returns the most recent slow commands, newest first.',
  complexity: 'O(N), N = entries returned',
  tips: ['request_policy:all_nodes', 'nondeterministic_output'],
  arguments: [{ name: 'count', type: 'integer', flags: ['optional'] }],
  run: runGet,
});

const length = serverCommand({
  ...SHARED,
  name: 'len',
  arity: 2,
  summary: 'Counts the entries in the slow log.',
  complexity: 'O(1)',
  tips: ['request_policy:all_nodes', 'response_policy:agg_sum', 'nondeterministic_output'],
  run: ({ node, reply }) => reply.integer(node.slowCommands.log.length),
});

const reset = serverCommand({
  ...SHARED,
  name: 'reset',
  arity: 2,
  summary: 'Empties the slow log.',
  complexity: 'O(N), N = entries',
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  run: ({ node, reply }) => {
    node.slowCommands.log.clear();
    reply.ok();
  },
});

const help = helpOf({
  container: 'slowlog',
  group: 'server',
  since: '6.2.0',
  categories: [],
  lines: [
    'GET [<count>]',
    '    Return the most recent slow commands, newest first (default: 10; -1 for all). Each entry has',
    '    an ID, a timestamp, the duration in microseconds, the arguments, and the client address and name.',
    'LEN',
    '    Count the entries in the slow log.',
    'RESET',
    '    Empty the slow log.',
  ],
});

export const slowlog = serverCommand({
  name: 'slowlog',
  arity: -2,
  since: '2.2.12',
  summary: 'Groups the subcommands that read and clear the log of slow commands.',
  complexity: 'varies by subcommand',
  flags: [],
  subcommands: [get, help, length, reset],
});
