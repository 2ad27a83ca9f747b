/** Implements the commands that clients send to the Sentinel port. */
import { fromLatin1 } from '#base/bytes.ts';
import { nodeIdOf } from '#protocol/slots/descriptor.ts';
import { writeConfirmation } from '#engine/pubsub/message.ts';
import { type SubscriptionKind, Subscriptions } from '#engine/pubsub/subscriptions.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { unknownCommand, unknownSubcommand } from '#node/session/checks.ts';
import { ABOUT_MASTER, infoText, writeAddress, writeMasters, writeRole } from './answers.ts';
import type { SentinelClient } from './sentinel-client.ts';

interface Request {
  /** The arity as in Redis, including the command name. A negative value is a minimum. */
  readonly arity: number;
  readonly run: (client: SentinelClient, args: Arguments) => void;
  /** True if the command is allowed on a subscribed RESP2 connection. */
  readonly whileSubscribed?: true;
}

/** All commands that Redis client libraries were observed to send to a Sentinel. */
const REQUESTS: Readonly<Record<string, Request>> = {
  ping: { arity: -1, whileSubscribed: true, run: ping },
  // Any password is accepted, as for the `default` user of a Redis without passwords.
  auth: { arity: -2, run: ({ reply }) => reply.ok() },
  hello: { arity: -1, run: hello },
  info: {
    arity: -1,
    run: ({ reply, sentinel }, args) => {
      const sections = textsFrom(args, 1).map((section) => section.toLowerCase());
      reply.verbatim('txt', infoText(sentinel.view, sentinel.options.server, sections));
    },
  },
  role: { arity: 1, run: ({ reply, sentinel }) => writeRole(reply, sentinel.view) },
  subscribe: { arity: -2, whileSubscribed: true, run: subscribe('channel') },
  psubscribe: { arity: -2, whileSubscribed: true, run: subscribe('pattern') },
  unsubscribe: { arity: -1, whileSubscribed: true, run: unsubscribe('channel') },
  punsubscribe: { arity: -1, whileSubscribed: true, run: unsubscribe('pattern') },
  quit: {
    arity: -1,
    whileSubscribed: true,
    run: (client) => {
      client.reply.ok();
      client.leave();
    },
  },
  'client|id': { arity: 2, run: ({ reply, connection }) => reply.integer(connection.id) },
  'client|getname': {
    arity: 2,
    run: ({ reply, name }) => (name === '' ? reply.null() : reply.bulkText(name)),
  },
  'client|setname': {
    arity: 3,
    run: (client, args) => {
      client.name = args.text(2);
      client.reply.ok();
    },
  },
  'client|setinfo': { arity: 4, run: ({ reply }) => reply.ok() },
  'sentinel|myid': {
    arity: 2,
    run: ({ reply, sentinel }) => reply.bulkText(nodeIdOf(sentinel.options.server.self)),
  },
  'sentinel|masters': {
    arity: 2,
    run: ({ reply, sentinel }) => writeMasters(reply, sentinel.view),
  },
  'sentinel|get-master-addr-by-name': {
    arity: 3,
    run: ({ reply, sentinel: { view, hasPrimary } }, args) => {
      writeAddress(reply, hasPrimary && args.text(2) === view.name ? view.master : null);
    },
  },
  ...Object.fromEntries(
    Object.entries(ABOUT_MASTER).map(([name, write]): [string, Request] => [
      `sentinel|${name}`,
      {
        arity: 3,
        run: ({ reply, sentinel: { view } }, args) => {
          const isKnown = view.master !== null && args.text(2) === view.name;
          if (isKnown) write(reply, view, view.master);
          else reply.error(ERRORS.noSuchMaster);
        },
      },
    ]),
  ),
  'sentinel|help': {
    arity: 2,
    run: ({ reply }) => {
      const names = Object.keys(REQUESTS).filter((name) => name.startsWith('sentinel|'));
      reply.array(names.length);
      for (const name of names) {
        const text = name.replace('|', ' ').toUpperCase();
        reply.simple(REQUESTS[name].arity === 3 ? `${text} <cluster>` : text);
      }
    },
  },
};
const CONTAINERS = ['client', 'sentinel'];

/** Returns true if the request concerns the primary and should wait while there is none. */
export function needsPrimary(args: Arguments): boolean {
  if (!args.equalsIgnoreCase(0, 'SENTINEL') || args.count < 2) return false;
  return !args.equalsIgnoreCase(1, 'MYID') && !args.equalsIgnoreCase(1, 'CKQUORUM');
}

export function answer(client: SentinelClient, args: Arguments): void {
  const { reply } = client;
  const command = args.text(0).toLowerCase();
  const isContainer = CONTAINERS.includes(command);
  if (isContainer && args.count === 1) {
    reply.error(ERRORS.wrongArity(command));
    return;
  }
  const name = isContainer ? `${command}|${args.text(1).toLowerCase()}` : command;
  const request = Object.hasOwn(REQUESTS, name) ? REQUESTS[name] : undefined;
  if (request === undefined) {
    reply.error(isContainer ? unknownSubcommand(args, command) : unknownCommand(args));
    return;
  }
  const { arity } = request;
  if (arity < 0 ? args.count < -arity : args.count !== arity) {
    reply.error(ERRORS.wrongArity(name));
    return;
  }
  if (client.protocol === 2 && !client.subscribed.empty && request.whileSubscribed !== true) {
    reply.error(ERRORS.onlySubscribing(name));
    return;
  }
  request.run(client, args);
}

function ping({ reply, protocol, subscribed }: SentinelClient, args: Arguments): void {
  if (args.count > 2) {
    reply.error(ERRORS.wrongArity('ping'));
    return;
  }
  const text = args.count === 2 ? args.slice(1) : null;
  if (protocol === 2 && !subscribed.empty) {
    reply.array(2);
    reply.bulkText('pong');
    reply.bulk(text ?? new Uint8Array(0));
  } else if (text === null) reply.simple('PONG');
  else reply.bulk(text);
}

function hello(client: SentinelClient, args: Arguments): void {
  const { reply, sentinel, connection } = client;
  const { engine } = sentinel.options.server;
  const protocol = args.count === 1 ? reply.protocol : args.integer(1);
  if (protocol !== 2 && protocol !== 3) {
    reply.error(protocol === undefined ? ERRORS.protocolNotInteger : ERRORS.noProtocol);
    return;
  }
  let { name } = client;
  for (let at = 2; at < args.count; at++) {
    const more = args.count - 1 - at;
    if (more >= 2 && args.equalsIgnoreCase(at, 'AUTH')) at += 2;
    else if (more >= 1 && args.equalsIgnoreCase(at, 'SETNAME')) name = args.text(++at);
    else {
      reply.error(ERRORS.helloSyntax(args.text(at)));
      return;
    }
  }
  client.name = name;
  reply.protocol = protocol;
  reply.map(6);
  for (const [field, value] of [
    ['server', engine.name],
    ['version', engine.version],
  ]) {
    reply.bulkText(field);
    reply.bulkText(value);
  }
  reply.bulkText('proto');
  reply.integer(protocol);
  reply.bulkText('id');
  reply.integer(connection.id);
  reply.bulkText('mode');
  reply.bulkText('sentinel');
  reply.bulkText('modules');
  reply.array(0);
}

function subscribe(kind: SubscriptionKind): Request['run'] {
  return (client, args) => {
    const { reply, sentinel, subscribed } = client;
    const { subscriptions, options } = sentinel;
    const more = Subscriptions.bytesOf(args.count - 1, args.totalBytes);
    if (subscriptions.bytes + more > options.maxSubscriptionBytes) {
      reply.error(ERRORS.tooManySubscriptions);
      return;
    }
    for (let i = 1; i < args.count; i++) {
      subscriptions.subscribe(client, kind, args.latin1(i));
      writeConfirmation(reply, kind, true, args.slice(i), subscribed.countFor(kind));
    }
  };
}

function unsubscribe(kind: SubscriptionKind): Request['run'] {
  return (client, args) => {
    const { reply, sentinel, subscribed } = client;
    const given = Array.from({ length: args.count - 1 }, (_, i) => args.latin1(i + 1));
    const names = given.length > 0 ? given : [...subscribed.names(kind)];
    if (names.length === 0) {
      writeConfirmation(reply, kind, false, null, subscribed.countFor(kind));
    }
    for (const name of names) {
      sentinel.subscriptions.unsubscribe(client, kind, name);
      writeConfirmation(reply, kind, false, fromLatin1(name), subscribed.countFor(kind));
    }
  };
}

function textsFrom(args: Arguments, first: number): string[] {
  return Array.from({ length: args.count - first }, (_, i) => args.text(first + i));
}
