/** Implements WATCH, which makes the next EXEC abort if one of the given keys changes first. */
import { mayHoldKeys } from '#engine/commands/memory-limits.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run(context: CommandContext): void {
  const { args, reply, session } = context;
  if (session.inTransaction) {
    reply.error(ERRORS.watchInsideMulti);
    return;
  }
  if (!mayHoldKeys(context, args.count - 1, session.watchBytes)) return;
  for (let at = 1; at < args.count; at++) session.watch(args.bytes, args.start(at), args.end(at));
  reply.ok();
}

export const watch: CommandSpec = {
  name: 'watch',
  arity: -2,
  group: 'transactions',
  since: '2.2.0',
  summary: 'Makes the next EXEC abort if any of the given keys changes first.',
  complexity: 'O(1) per key',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  categories: ['transaction'],
  keys: [{ flags: ['RO'], begin: { index: 1 }, find: { last: -1, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] }],
  run,
};
