/**
 * Helpers that commands call to emit keyspace notifications. As in Redis, a command emits the event after the change.
 * If notifications are off, a call costs one comparison.
 */
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import type { CommandContext } from './spec.ts';

/** Emits `event` for the key in argument `keyAt`. */
export function raise({ args, keyspace }: CommandContext, event: KeyEvent, keyAt = 1): void {
  const { events } = keyspace;
  if (events.classes === 0) return;
  events.raise(event, args.bytes, args.start(keyAt), args.end(keyAt));
}

/** Emits `event` for a key that is not an argument. */
export function raiseOn({ keyspace }: CommandContext, event: KeyEvent, key: Uint8Array): void {
  const { events } = keyspace;
  if (events.classes !== 0) events.raise(event, key, 0, key.length);
}

/**
 * Emits `event` after elements were removed from the key in argument `keyAt`, followed by `del` if the key is now gone.
 */
export function raiseShrunk(context: CommandContext, event: KeyEvent, keyAt = 1): void {
  const { args, keyspace } = context;
  if (keyspace.events.classes === 0) return;
  raise(context, event, keyAt);
  const type = keyspace.peek(args.bytes, args.start(keyAt), args.end(keyAt));
  if (type === 'none') raise(context, 'del', keyAt);
}

/**
 * Emits `event` after a result of `count` elements was stored in the key in argument `keyAt`. If the result is empty
 * and the key existed, emits `del` instead.
 */
export function raiseStored(
  context: CommandContext,
  event: KeyEvent,
  count: number,
  keyExisted: boolean,
  keyAt = 1,
): void {
  context.keyspace.events.replacing = false;
  if (count > 0) raise(context, event, keyAt);
  else if (keyExisted) raise(context, 'del', keyAt);
}
