/**
 * Shared implementation of the subscribe and unsubscribe commands. Each name gets a confirmation, which is a push in
 * RESP3.
 */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { writeConfirmation } from '#engine/pubsub/message.ts';
import type { SubscriptionKind } from '#engine/pubsub/subscriptions.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** Subscribes to all arguments. */
export function subscribeTo(kind: SubscriptionKind, context: CommandContext): void {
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
export function unsubscribeFrom(kind: SubscriptionKind, context: CommandContext): void {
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
