/** Helpers for the source and destination keys of RENAME, RENAMENX and COPY. */
import { equalBytes } from '#base/bytes.ts';
import { mayGrow } from '#engine/commands/memory-limits.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** Returns whether arguments 1 and 2 are the same key. */
export function sameKey({ args }: CommandContext): boolean {
  const { bytes } = args;
  return equalBytes(bytes, args.start(1), args.end(1), bytes, args.start(2), args.end(2));
}

/** Returns whether the key in argument `i` exists. The lookup counts as an access. */
export function keyExists({ args, keyspace }: CommandContext, i: number): boolean {
  return keyspace.findKey(args.bytes, args.start(i), args.end(i)) !== 'none';
}

/**
 * Runs RENAME or RENAMENX. Returns 'kept' if the names are equal or, with `nx`, if the new name exists. Returns
 * 'refused' after writing an error.
 */
export function renameKey(context: CommandContext, nx: boolean): 'renamed' | 'kept' | 'refused' {
  const { args, keyspace, reply } = context;
  if (!keyExists(context, 1)) {
    reply.error(ERRORS.noSuchKey);
    return 'refused';
  }
  if (sameKey(context)) return 'kept';
  const taken = keyExists(context, 2);
  if (nx && taken) return 'kept';
  if (args.length(2) > args.length(1) && !mayGrow(context)) return 'refused';
  const { bytes } = args;
  keyspace.rename(bytes, args.start(1), args.end(1), bytes, args.start(2), args.end(2));
  raise(context, 'rename_from');
  raise(context, 'rename_to', 2);
  return 'renamed';
}
