/** Implements DISCARD, which drops the commands queued since MULTI and unwatches all keys. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run({ reply, session }: CommandContext): void {
  if (!session.inTransaction) {
    reply.error(ERRORS.discardWithoutMulti);
    return;
  }
  session.discardTransaction();
  reply.ok();
}

export const discard: CommandSpec = {
  name: 'discard',
  arity: 1,
  group: 'transactions',
  since: '2.0.0',
  summary: 'Drops the commands queued since MULTI and unwatches all keys.',
  complexity: 'O(N), N = queued commands',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  categories: ['transaction'],
  keys: [],
  scope: 'none',

  run,
};
