/** Implements MULTI, which starts a transaction: the following commands are queued until EXEC. */
import { transactionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run({ reply, session }: CommandContext): void {
  if (session.inTransaction) {
    reply.error(ERRORS.nestedMulti);
    return;
  }
  session.beginTransaction();
  reply.ok();
}

export const multi = transactionCommand({
  name: 'multi',
  arity: 1,
  since: '1.2.0',
  summary: 'Begins a transaction, in which commands are queued until EXEC.',
  complexity: 'O(1)',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  run,
});
