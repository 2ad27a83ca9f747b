/** Shared implementation of INCR, DECR, INCRBY and DECRBY, which add to the integer stored at a key. */
import { putInteger } from '#engine/commands/integer-text.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { addInt64, type Int64, parseInt64 } from '#protocol/resp/number.ts';
import { findString } from './find-string.ts';

/** Adds `by` to the integer in the key in argument 1 (0 if the key does not exist) and replies with the result. */
export function increment(context: CommandContext, by: Int64): void {
  const { args, keyspace, reply } = context;
  const found = findString(context, 1);
  if (found === 'refused') return;
  let old: Int64 | undefined = 0;
  let expiresAtMs = 0;
  if (found === 'found') {
    const { value } = keyspace;
    old = parseInt64(value.bytes, value.start, value.end);
    expiresAtMs = keyspace.expiresAtMs;
  }
  if (old === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const sum = addInt64(old, by);
  if (sum === undefined) {
    reply.error(ERRORS.overflow);
    return;
  }
  const { scratch } = keyspace;
  putInteger(scratch, sum);
  const { bytes, length } = scratch;
  keyspace.setString(args.bytes, args.start(1), args.end(1), bytes, 0, length, expiresAtMs);
  raise(context, 'incrby');
  reply.integer(sum);
}
