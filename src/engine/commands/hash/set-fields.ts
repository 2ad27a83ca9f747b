/** Shared implementation of HSET and its deprecated form HMSET, which set hash fields. */
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { hasValidVectors } from './check-vectors.ts';
import { findHash, setField } from './find-hash.ts';

/**
 * Sets the fields in arguments 2, 4 and so on. Returns the number of new fields, or undefined after writing an error.
 */
export function setFields(context: CommandContext, command: string): number | undefined {
  const { args, reply } = context;
  if (args.count % 2 === 1) {
    reply.error(ERRORS.wrongArity(command));
    return undefined;
  }
  if (findHash(context) === 'refused' || !hasValidVectors(context, 2)) return undefined;
  let created = 0;
  for (let i = 2; i < args.count; i += 2) if (setField(context, i, i + 1)) created++;
  raise(context, 'hset');
  return created;
}
