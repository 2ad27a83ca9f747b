/**
 * Implements the commands that subscribe to and unsubscribe from channels, patterns and shard channels. Each name gets
 * a confirmation, which is a push in RESP3.
 */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { pubsubCommand, remainingKeys } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { writeConfirmation } from '#engine/pubsub/message.ts';
import type { SubscriptionKind } from '#engine/pubsub/subscriptions.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** Subscribes to all arguments. */
function subscribeTo(kind: SubscriptionKind, context: CommandContext): void {
  const { args, node, reply, session } = context;
  if (!node.publisher.hasCapacity(args.count - 1, args.byteLength)) {
    reply.error(ERRORS.tooManySubscriptions);
    return;
  }
  session.orderPushes();
  session.answerAlways();
  for (let at = 1; at < args.count; at++) {
    const name = args.view(at);
    session.subscribe(kind, latin1(name));
    confirm(context, kind, true, name);
  }
}

/** Unsubscribes from the arguments or, if there are none, from all subscriptions of this kind. */
function unsubscribeFrom(kind: SubscriptionKind, context: CommandContext): void {
  const { args, session } = context;
  session.orderPushes();
  session.answerAlways();
  for (let at = 1; at < args.count; at++) {
    const name = args.view(at);
    session.unsubscribe(kind, latin1(name));
    confirm(context, kind, false, name);
  }
  if (args.count > 1) return;
  const names = [...session.subscribed.names(kind)];
  if (names.length === 0) confirm(context, kind, false, null);
  for (const name of names) {
    session.unsubscribe(kind, name);
    confirm(context, kind, false, fromLatin1(name));
  }
}

function confirm(
  { reply, session }: CommandContext,
  kind: SubscriptionKind,
  subscribed: boolean,
  name: Uint8Array | null,
): void {
  writeConfirmation(reply, kind, subscribed, name, session.subscribed.countFor(kind));
}

const FLAGS = ['pubsub', 'noscript', 'loading', 'stale'] as const;

export const subscribe = pubsubCommand({
  name: 'subscribe',
  arity: -2,
  since: '2.0.0',
  summary: 'Subscribes the connection to the given channels.',
  complexity: 'O(N), N = channels',
  flags: FLAGS,
  channels: { first: 1, toEnd: true, arePatterns: false },
  arguments: [{ name: 'channel', type: 'string', flags: ['multiple'] }],
  run: (context) => subscribeTo('channel', context),
});

export const psubscribe = pubsubCommand({
  name: 'psubscribe',
  arity: -2,
  since: '2.0.0',
  summary: 'Subscribes the connection to all channels that match the given patterns.',
  complexity: 'O(N), N = patterns',
  flags: FLAGS,
  channels: { first: 1, toEnd: true, arePatterns: true },
  arguments: [{ name: 'pattern', type: 'pattern', flags: ['multiple'] }],
  run: (context) => subscribeTo('pattern', context),
});

export const ssubscribe = pubsubCommand({
  name: 'ssubscribe',
  arity: -2,
  since: '7.0.0',
  summary: 'Subscribes the connection to shard channels whose slot this shard owns.',
  complexity: 'O(N), N = shard channels',
  flags: FLAGS,
  keys: [remainingKeys(1, ['not_key'])],
  channels: { first: 1, toEnd: true, arePatterns: false },
  arguments: [{ name: 'shardchannel', type: 'string', flags: ['multiple'] }],
  run: (context) => subscribeTo('shard-channel', context),
});

export const unsubscribe = pubsubCommand({
  name: 'unsubscribe',
  arity: -1,
  since: '2.0.0',
  summary: 'Unsubscribes the connection from the given channels, or from all channels.',
  complexity: 'O(N), N = channels',
  flags: FLAGS,
  arguments: [{ name: 'channel', type: 'string', flags: ['optional', 'multiple'] }],
  run: (context) => unsubscribeFrom('channel', context),
});

export const punsubscribe = pubsubCommand({
  name: 'punsubscribe',
  arity: -1,
  since: '2.0.0',
  summary: 'Unsubscribes the connection from the given patterns, or from all patterns.',
  complexity: 'O(N), N = patterns',
  flags: FLAGS,
  arguments: [{ name: 'pattern', type: 'pattern', flags: ['optional', 'multiple'] }],
  run: (context) => unsubscribeFrom('pattern', context),
});

export const sunsubscribe = pubsubCommand({
  name: 'sunsubscribe',
  arity: -1,
  since: '7.0.0',
  summary: 'Unsubscribes the connection from the given shard channels, or from all shard channels.',
  complexity: 'O(N), N = shard channels',
  flags: FLAGS,
  keys: [remainingKeys(1, ['not_key'])],
  arguments: [{ name: 'shardchannel', type: 'string', flags: ['optional', 'multiple'] }],
  run: (context) => unsubscribeFrom('shard-channel', context),
});
