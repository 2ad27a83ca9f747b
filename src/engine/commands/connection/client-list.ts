/** Implements CLIENT LIST, which returns one line for each connection on this member. */
import { connectionCommand } from '#engine/commands/define.ts';
import type { ClientFilter } from '#engine/commands/node-port.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { clientType } from './client-type.ts';

/** Parses the arguments into a filter. Returns an error message if they are invalid. */
function filterOf(args: Arguments): ClientFilter | string {
  if (args.count === 2) return {};
  if (args.count === 4 && args.equalsIgnoreCase(2, 'TYPE')) {
    const type = clientType(args.text(3));
    return type === null ? ERRORS.unknownClientType(args.text(3)) : { type };
  }
  if (args.count > 3 && args.equalsIgnoreCase(2, 'ID')) {
    const ids = new Set<number>();
    for (let at = 3; at < args.count; at++) {
      const id = args.clampedInteger(at);
      if (id === undefined) return ERRORS.invalidClientId;
      ids.add(id);
    }
    return { ids };
  }
  return ERRORS.syntax;
}

function run({ args, reply, node }: CommandContext): void {
  const filter = filterOf(args);
  if (typeof filter === 'string') {
    reply.error(filter);
    return;
  }
  let out = '';
  for (const client of node.clients(filter)) out += `${client.describe()}\n`;
  reply.verbatim('txt', out);
}

export const clientList = connectionCommand({
  name: 'list',
  arity: -2,
  since: '2.4.0',
  summary: 'Returns one line of text for each connection on this member.',
  complexity: 'O(N), N = connections',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous', 'connection'],
  tips: ['nondeterministic_output'],
  arguments: [
    {
      name: 'client-type',
      since: '5.0.0',
      token: 'TYPE',
      type: 'oneof',
      flags: ['optional'],
      arguments: [
        { name: 'normal', token: 'NORMAL', type: 'pure-token' },
        { name: 'master', token: 'MASTER', type: 'pure-token' },
        { name: 'replica', token: 'REPLICA', type: 'pure-token' },
        { name: 'pubsub', token: 'PUBSUB', type: 'pure-token' },
      ],
    },
    {
      name: 'client-id',
      since: '6.2.0',
      token: 'ID',
      type: 'integer',
      flags: ['optional', 'multiple'],
    },
  ],
  run,
});
