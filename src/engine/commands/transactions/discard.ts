/** Implements DISCARD, which drops the commands queued since MULTI and unwatches all keys. */
import { transactionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run({ reply, session }: CommandContext): void {
  if (!session.inTransaction) {
    reply.error(ERRORS.discardWithoutMulti);
    return;
  }
  session.discardTransaction();
  reply.ok();
}

export const discard = transactionCommand({
  name: 'discard',
  arity: 1,
  since: '2.0.0',
  summary: 'Drops the commands queued since MULTI and unwatches all keys.',
  complexity: 'O(N), N = queued commands',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  run,
});
