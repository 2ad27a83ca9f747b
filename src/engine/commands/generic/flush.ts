/** Contains the parts that FLUSHALL and FLUSHDB share. */
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/**
 * Both options behave the same, because memory is always freed incrementally. Writes an error and returns false if the
 * arguments are invalid.
 */
export function readFlushMode({ args, reply }: CommandContext): boolean {
  const mode = args.count === 2 ? 1 : 0;
  const known = args.equalsIgnoreCase(mode, 'SYNC') || args.equalsIgnoreCase(mode, 'ASYNC');
  if (args.count > 2 || (mode === 1 && !known)) {
    reply.error(ERRORS.syntax);
    return false;
  }
  return true;
}

/** In cluster mode, indexes stay defined, because a flush affects only one of the shards that they span. */
export function dropIndexes({ node }: CommandContext): void {
  if (!node.clusterMode) node.search.dropAll();
}
