/** The longest string, and the refusal of longer ones. */
import { mayWrite } from '#node/commands/memory-limits.ts';
import type { CommandContext } from '#node/commands/spec.ts';
import { ERRORS, MEMORY_ERRORS } from '#node/resp/errors.ts';

/** Redis' default `proto-max-bulk-len`, in bytes. */
export const LONGEST_STRING_BYTES = 512 * 1024 * 1024;

/**
 * May a string of `oldLength` bytes be written up to `end`? Returns false with the error written. The budget only
 * limits growth, so a string from a larger member can still be changed.
 */
export function sizeAllowed(context: CommandContext, end: number, oldLength: number): boolean {
  const { node, reply, session } = context;
  if (end > node.settings.longestStringBytes) {
    reply.error(ERRORS.stringTooLong);
    return false;
  }
  if (end <= oldLength) return true;
  const { bulkBytes } = session.limits;
  if (end <= bulkBytes) return mayWrite(context, end - oldLength);
  reply.error(MEMORY_ERRORS.string(bulkBytes));
  return false;
}
