/** Helpers for string commands that look up, compare, return and set a string value. */
import { equalBytes } from '#base/bytes.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** Looks up the string named by argument `i`. Writes an error and returns 'refused' if the key has another type. */
export function findString(context: CommandContext, i: number): 'found' | 'none' | 'refused' {
  const { args, keyspace } = context;
  const type = keyspace.find(args.bytes, args.start(i), args.end(i));
  if (type === 'string') return 'found';
  if (type === 'none') return 'none';
  context.reply.error(ERRORS.wrongType);
  return 'refused';
}

/** Returns true if the most recently found string equals argument `i`. */
export function equalsValue({ args, keyspace }: CommandContext, i: number): boolean {
  const { bytes, start, end } = keyspace.value;
  return equalBytes(bytes, start, end, args.bytes, args.start(i), args.end(i));
}

/** Writes the most recently found value as a bulk string. */
export function replyValue({ keyspace, reply }: CommandContext): void {
  reply.bulkRange(keyspace.value);
}

/** Sets the key in argument `keyAt` to argument `valueAt`. See {@link Keyspace.setString} for the expiry. */
export function setToArgument(
  { args, keyspace }: CommandContext,
  keyAt: number,
  valueAt: number,
  expiresAtMs: number,
): void {
  const { bytes } = args;
  const keyStart = args.start(keyAt);
  const keyEnd = args.end(keyAt);
  keyspace.setString(
    bytes,
    keyStart,
    keyEnd,
    bytes,
    args.start(valueAt),
    args.end(valueAt),
    expiresAtMs,
  );
}
