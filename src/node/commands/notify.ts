/**
 * How a command tells what it did to a key, for those who listen to keyspace events: at the moment at which Redis
 * tells it, which is after the change. While nobody listens that costs one comparison.
 */
import type { KeyEvent } from '#node/keyspace/key-events.ts';
import type { CommandContext } from './spec.ts';

/** The key of argument `keyAt` was changed. */
export function raise({ args, keyspace }: CommandContext, event: KeyEvent, keyAt = 1): void {
  const { events } = keyspace;
  if (events.classes === 0) return;
  events.raise(event, args.bytes, args.start(keyAt), args.end(keyAt));
}

/** The same of a key that no argument names. */
export function raiseOn({ keyspace }: CommandContext, event: KeyEvent, key: Uint8Array): void {
  const { events } = keyspace;
  if (events.classes !== 0) events.raise(event, key, 0, key.length);
}

/** Elements were taken out of the key of argument `keyAt`; `del` follows if those were the last. */
export function raiseShrunk(context: CommandContext, event: KeyEvent, keyAt = 1): void {
  const { args, keyspace } = context;
  if (keyspace.events.classes === 0) return;
  raise(context, event, keyAt);
  const type = keyspace.peek(args.bytes, args.start(keyAt), args.end(keyAt));
  if (type === 'none') raise(context, 'del', keyAt);
}

/** A result, of `count` elements, was stored in the key of argument `keyAt`, which was there before or not. */
export function raiseStored(
  context: CommandContext,
  event: KeyEvent,
  count: number,
  wasThere: boolean,
  keyAt = 1,
): void {
  context.keyspace.events.replacing = false;
  if (count > 0) raise(context, event, keyAt);
  else if (wasThere) raise(context, 'del', keyAt);
}
