/**
 * Implements the CLIENT container command and its simple subcommands. CLIENT lists and closes only the connections of
 * the member that runs it.
 */
import { connectionCommand } from '#engine/commands/define.ts';
import { helpOf, withSubcommands } from '#engine/commands/help.ts';
import type { AclCategory, CommandContext, CommandFlag } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { clientCapa } from './client-capa.ts';
import { clientKill, clientKillWithMaxAge } from './client-kill.ts';
import { clientList } from './client-list.ts';
import { isClientName } from './client-name.ts';
import { clientPause, clientUnpause } from './client-pause.ts';
import {
  clientCaching,
  clientGetRedirect,
  clientTracking,
  clientTrackingInfo,
} from './client-tracking.ts';
import { clientUnblock } from './client-unblock.ts';

const FLAGS: readonly CommandFlag[] = ['noscript', 'loading', 'stale'];
const CATEGORIES: readonly AclCategory[] = ['connection'];

const id = connectionCommand({
  name: 'id',
  arity: 2,
  since: '5.0.0',
  summary: 'Returns the ID of this connection.',
  complexity: 'O(1)',
  flags: FLAGS,
  run: ({ reply, session }) => reply.integer(session.id),
});

const getName = connectionCommand({
  name: 'getname',
  arity: 2,
  since: '2.6.9',
  summary: 'Returns the name of this connection, or null if it has none.',
  complexity: 'O(1)',
  flags: FLAGS,
  run: ({ reply, session }) => {
    if (session.clientName === '') reply.null();
    else reply.bulkLatin1(session.clientName);
  },
});

const setName = connectionCommand({
  name: 'setname',
  arity: 3,
  since: '2.6.9',
  summary: 'Sets the name that CLIENT LIST shows for this connection.',
  complexity: 'O(1)',
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  flags: FLAGS,
  arguments: [{ name: 'connection-name', type: 'string' }],
  run: ({ args, reply, session }) => {
    const name = args.latin1(2);
    if (!isClientName(name)) {
      reply.error(ERRORS.invalidClientName);
      return;
    }
    session.setClientName(name);
    reply.ok();
  },
});

const setInfo = connectionCommand({
  name: 'setinfo',
  arity: 4,
  since: '7.2.0',
  summary: 'Records the name or version of the client library for this connection.',
  complexity: 'O(1)',
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  flags: FLAGS,
  arguments: [
    {
      name: 'attr',
      type: 'oneof',
      arguments: [
        { name: 'libname', token: 'LIB-NAME', type: 'string' },
        { name: 'libver', token: 'LIB-VER', type: 'string' },
      ],
    },
  ],
  run: ({ args, reply, session }) => {
    const attribute = args.text(2).toLowerCase();
    if (attribute !== 'lib-name' && attribute !== 'lib-ver') {
      reply.error(ERRORS.unrecognizedOption(args.text(2)));
      return;
    }
    const value = args.latin1(3);
    if (!isClientName(value)) {
      reply.error(ERRORS.invalidLibraryInfo(attribute));
      return;
    }
    session.setLibrary(attribute, value);
    reply.ok();
  },
});

const info = connectionCommand({
  name: 'info',
  arity: 2,
  since: '6.2.0',
  summary: 'Returns the CLIENT LIST line for this connection.',
  complexity: 'O(1)',
  tips: ['nondeterministic_output'],
  flags: FLAGS,
  run: ({ reply, session }) => reply.verbatim('txt', `${session.describe()}\n`),
});

/** Runs a subcommand whose argument is ON or OFF. */
function onOff(context: CommandContext, set: (on: boolean) => void): void {
  const { args, reply } = context;
  const on = args.equalsIgnoreCase(2, 'ON');
  if (!on && !args.equalsIgnoreCase(2, 'OFF')) {
    reply.error(ERRORS.syntax);
    return;
  }
  set(on);
  reply.ok();
}

const ON_OFF = [
  {
    name: 'enabled',
    type: 'oneof',
    arguments: [
      { name: 'on', token: 'ON', type: 'pure-token' },
      { name: 'off', token: 'OFF', type: 'pure-token' },
    ],
  },
] as const;

const noEvict = connectionCommand({
  name: 'no-evict',
  arity: 3,
  since: '7.0.0',
  summary:
    'Sets whether this connection is among the last to be closed when clients exceed their memory limit.',
  complexity: 'O(1)',
  flags: ['admin', ...FLAGS],
  categories: ['admin', 'dangerous', ...CATEGORIES],
  arguments: ON_OFF,
  run: (context) => onOff(context, (on) => context.session.setNoEvict(on)),
});

const noTouch = connectionCommand({
  name: 'no-touch',
  arity: 3,
  since: '7.2.0',
  summary: "Controls whether this connection's commands update the access times of keys.",
  complexity: 'O(1)',
  flags: FLAGS,
  arguments: ON_OFF,
  run: (context) => onOff(context, (on) => context.session.setNoTouch(on)),
});

const replyMode = connectionCommand({
  name: 'reply',
  arity: 3,
  since: '3.2.0',
  summary: 'Turns replies on or off for this connection, or skips the next reply.',
  complexity: 'O(1)',
  flags: FLAGS,
  arguments: [
    {
      name: 'action',
      type: 'oneof',
      arguments: [
        { name: 'on', token: 'ON', type: 'pure-token' },
        { name: 'off', token: 'OFF', type: 'pure-token' },
        { name: 'skip', token: 'SKIP', type: 'pure-token' },
      ],
    },
  ],
  run: ({ args, reply, session }) => {
    if (args.equalsIgnoreCase(2, 'ON')) {
      session.setReplyMode('on');
      reply.ok();
    } else if (args.equalsIgnoreCase(2, 'OFF')) {
      session.setReplyMode('off');
    } else if (args.equalsIgnoreCase(2, 'SKIP')) {
      session.setReplyMode('skip');
    } else {
      reply.error(ERRORS.syntax);
    }
  },
});

const help = helpOf({
  container: 'client',
  group: 'connection',
  since: '5.0.0',
  categories: CATEGORIES,
  lines: [
    'CACHING (YES|NO)',
    '    Select whether TRACKING tracks the keys that the next command reads.',
    'GETNAME',
    '    Return the name of this connection.',
    'GETREDIR',
    '    Return the ID of the client that receives invalidations, or -1 if TRACKING is off.',
    'ID',
    '    Return the ID of this connection.',
    'INFO',
    '    Return the CLIENT LIST line for this connection.',
    'KILL <ip:port>',
    '    Close the connection from this address.',
    'KILL <option> <value> [<option> <value> [...]]',
    '    Close all connections that match every option:',
    '    * ADDR <ip:port>: the remote address.',
    '    * LADDR <ip:port>: the local address.',
    '    * TYPE NORMAL|MASTER|REPLICA|PUBSUB: the client type.',
    '    * USER <username>: the authenticated user.',
    '    * SKIPME YES|NO: whether to keep this connection open (default: YES).',
    '    * ID <client-id>: the client ID.',
    'LIST [options ...]',
    '    Return one line for each connection, optionally filtered by:',
    '    * TYPE NORMAL|MASTER|REPLICA|PUBSUB: the client type.',
    '    * ID <client-id> [<client-id> ...]: the client IDs.',
    'NO-EVICT (ON|OFF)',
    '    Close this connection last if clients exceed their memory limit.',
    'NO-TOUCH (ON|OFF)',
    '    With ON, commands on this connection do not update the access times of keys.',
    'PAUSE <timeout> [WRITE|ALL]',
    '    Delay commands that access keys, or only writes, for <timeout> milliseconds.',
    'REPLY (ON|OFF|SKIP)',
    '    Turn replies on or off for this connection, or skip the next reply.',
    'SETINFO <option> <value>',
    '    Record the name (LIB-NAME) or version (LIB-VER) of the client library.',
    'SETNAME <name>',
    '    Set the name of this connection.',
    'UNBLOCK <clientid> [TIMEOUT|ERROR]',
    "    End a client's blocking command with a timeout or an error.",
    'TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]',
    '         [OPTIN] [OPTOUT] [NOLOOP]',
    '    Send invalidation messages to this or another connection when cached keys change.',
    'TRACKINGINFO',
    '    Return the tracking settings of this connection.',
    'UNPAUSE',
    '    End a CLIENT PAUSE.',
  ],
});

export const client = connectionCommand({
  name: 'client',
  arity: -2,
  since: '2.4.0',
  summary: 'Groups the subcommands that inspect and manage the connections on this member.',
  complexity: 'varies by subcommand',
  flags: [],
  categories: [],
  subcommands: [
    id,
    getName,
    setName,
    setInfo,
    info,
    clientList,
    clientKill,
    noEvict,
    noTouch,
    replyMode,
    clientPause,
    clientUnpause,
    clientUnblock,
    clientCaching,
    clientGetRedirect,
    clientTracking,
    clientTrackingInfo,
    help,
  ],
});

/** The variant with the subcommands and options that came after Redis 7.2. */
export const laterClient = withSubcommands(
  client,
  [clientCapa, clientKillWithMaxAge],
  [
    'CAPA <capability> [<capability> ...]',
    '    Declare capabilities of the client. They have no effect.',
    'KILL MAXAGE <seconds> [<option> <value> [...]]',
    '    Close the matching connections that have been open for at least <seconds>.',
  ],
);
