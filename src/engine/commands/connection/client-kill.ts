/** Implements CLIENT KILL, which closes client connections on this member. */
import { connectionCommand, defineCommand } from '#engine/commands/define.ts';
import type { ClientFilter } from '#engine/commands/node-port.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { clientType } from './client-type.ts';

/** Parses `option value` pairs into a filter. Returns an error message if they are invalid. */
function filterOf(
  { args, node, session }: CommandContext,
  acceptsAge: boolean,
): ClientFilter | string {
  let filter: ClientFilter = {};
  let skipSelf = true;
  for (let at = 2; at < args.count; at += 2) {
    const value = at + 1;
    if (value >= args.count) return ERRORS.syntax;
    if (args.equalsIgnoreCase(at, 'ID')) {
      const id = args.integer(value);
      if (id === undefined) return ERRORS.clientIdNotPositive;
      if (id < 1) return ERRORS.clientIdNotPositive;
      filter = { ...filter, ids: new Set([Number(id)]) };
    } else if (args.equalsIgnoreCase(at, 'TYPE')) {
      const type = clientType(args.text(value));
      if (type === null) return ERRORS.unknownClientType(args.text(value));
      filter = { ...filter, type };
    } else if (args.equalsIgnoreCase(at, 'ADDR')) {
      filter = { ...filter, address: args.text(value) };
    } else if (args.equalsIgnoreCase(at, 'LADDR')) {
      filter = { ...filter, localAddress: args.text(value) };
    } else if (args.equalsIgnoreCase(at, 'USER')) {
      const userName = args.text(value);
      if (node.users.find(userName) === undefined) return ERRORS.noSuchUser(userName);
      filter = { ...filter, userName };
    } else if (args.equalsIgnoreCase(at, 'SKIPME')) {
      skipSelf = args.equalsIgnoreCase(value, 'YES');
      if (!skipSelf && !args.equalsIgnoreCase(value, 'NO')) return ERRORS.syntax;
    } else if (acceptsAge && args.equalsIgnoreCase(at, 'MAXAGE')) {
      const seconds = args.clampedInteger(value);
      if (seconds === undefined) return ERRORS.maxAgeNotInteger;
      if (seconds < 1) return ERRORS.maxAgeNotPositive;
      filter = { ...filter, minAgeMs: seconds * 1000 };
    } else {
      return ERRORS.syntax;
    }
  }
  return skipSelf ? { ...filter, skipId: session.id } : filter;
}

function kill(context: CommandContext, acceptsAge: boolean): void {
  const { args, reply, node } = context;
  if (args.count === 3) {
    // The old syntax takes one address and may close the caller's own connection.
    if (node.killClients({ address: args.text(2) }) === 0) reply.error(ERRORS.noSuchClient);
    else reply.ok();
    return;
  }
  const filter = filterOf(context, acceptsAge);
  if (typeof filter === 'string') reply.error(filter);
  else reply.integer(node.killClients(filter));
}

export const clientKill = connectionCommand({
  name: 'kill',
  arity: -3,
  since: '2.4.0',
  summary: 'Closes the connections that match a filter.',
  complexity: 'O(N), N = connections',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous', 'connection'],
  arguments: [
    {
      name: 'filter',
      type: 'oneof',
      arguments: [
        { name: 'old-format', displayText: 'ip:port', deprecatedSince: '2.8.12', type: 'string' },
        {
          name: 'new-format',
          type: 'oneof',
          flags: ['multiple'],
          arguments: [
            {
              name: 'client-id',
              since: '2.8.12',
              token: 'ID',
              type: 'integer',
              flags: ['optional'],
            },
            {
              name: 'client-type',
              since: '2.8.12',
              token: 'TYPE',
              type: 'oneof',
              flags: ['optional'],
              arguments: [
                { name: 'normal', token: 'NORMAL', type: 'pure-token' },
                { name: 'master', since: '3.2.0', token: 'MASTER', type: 'pure-token' },
                { name: 'slave', token: 'SLAVE', type: 'pure-token' },
                { name: 'replica', since: '5.0.0', token: 'REPLICA', type: 'pure-token' },
                { name: 'pubsub', token: 'PUBSUB', type: 'pure-token' },
              ],
            },
            { name: 'username', token: 'USER', type: 'string', flags: ['optional'] },
            {
              name: 'addr',
              displayText: 'ip:port',
              token: 'ADDR',
              type: 'string',
              flags: ['optional'],
            },
            {
              name: 'laddr',
              displayText: 'ip:port',
              since: '6.2.0',
              token: 'LADDR',
              type: 'string',
              flags: ['optional'],
            },
            {
              name: 'skipme',
              token: 'SKIPME',
              type: 'oneof',
              flags: ['optional'],
              arguments: [
                { name: 'yes', token: 'YES', type: 'pure-token' },
                { name: 'no', token: 'NO', type: 'pure-token' },
              ],
            },
          ],
        },
      ],
    },
  ],
  run: (context) => kill(context, false),
});

const MAX_AGE: ArgumentDoc = {
  name: 'maxage',
  since: '7.4.0',
  token: 'MAXAGE',
  type: 'integer',
  flags: ['optional'],
};

function withMaxAge(argument: ArgumentDoc): ArgumentDoc {
  const inner = argument.arguments;
  if (inner === undefined) return argument;
  const isFilterList = argument.name === 'new-format';
  return { ...argument, arguments: isFilterList ? [...inner, MAX_AGE] : inner.map(withMaxAge) };
}

/** The variant that accepts MAXAGE, which Redis 7.4 added. */
export const clientKillWithMaxAge = defineCommand({
  ...clientKill,
  arguments: (clientKill.arguments ?? []).map(withMaxAge),
  run: (context) => kill(context, true),
});
