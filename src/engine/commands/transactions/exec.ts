/**
 * Implements EXEC, which runs the commands queued since MULTI as one execution unit, so that their effects are applied
 * completely or not at all (rule W4 in docs/internals/write-path.md).
 */
import { transactionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run(context: CommandContext): void {
  if (context.session.inTransaction) context.runQueued();
  else context.reply.error(ERRORS.execWithoutMulti);
}

export const exec = transactionCommand({
  name: 'exec',
  arity: 1,
  since: '1.2.0',
  summary: 'Runs the commands queued since MULTI atomically.',
  complexity: 'the sum of the queued commands',
  flags: ['noscript', 'loading', 'stale', 'skip_slowlog'],
  scope: 'keys',
  run,
});
