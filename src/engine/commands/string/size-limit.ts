/** Enforces the maximum string length for commands that can extend a string. */
import { mayWrite } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';

/** Redis' default `proto-max-bulk-len`, in bytes. */
export const MAX_STRING_BYTES = 512 * 1024 * 1024;

/**
 * Checks that a string of `oldLength` bytes may be written up to offset `end`. Writes an error and returns false
 * otherwise. The memory budget limits only growth, so a string created on a larger member can still be changed.
 */
export function sizeAllowed(context: CommandContext, end: number, oldLength: number): boolean {
  const { node, reply, session } = context;
  if (end > node.settings.maxStringBytes) {
    reply.limitError(ERRORS.stringTooLong, 'parameter');
    return false;
  }
  if (end <= oldLength) return true;
  const { bulkBytes } = session.limits;
  if (end <= bulkBytes) return mayWrite(context, end - oldLength);
  reply.limitError(MEMORY_ERRORS.string(bulkBytes));
  return false;
}
