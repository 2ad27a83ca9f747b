/** Implements WATCH, which makes the next EXEC abort if one of the given keys changes first. */
import { KEYS, remainingKeys, transactionCommand } from '#engine/commands/define.ts';
import { HEAP_BYTES_PER_KEY, mayHoldKeys } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';

/** A connection can always watch this much, which is about ten keys. */
const GUARANTEED_BYTES = 4096;

/** Writes an error and returns false if the keys do not fit. */
function mayWatch(context: CommandContext): boolean {
  const { args, reply, session } = context;
  if (!mayHoldKeys(context, args.count - 1, session.watchBytes)) return false;
  const bytes = session.watchBytes + (args.count - 1) * HEAP_BYTES_PER_KEY + args.totalBytes;
  if (bytes <= GUARANTEED_BYTES || session.mayWatchMany) return true;
  reply.limitError(MEMORY_ERRORS.watches);
  return false;
}

function run(context: CommandContext): void {
  const { args, reply, session } = context;
  if (session.inTransaction) {
    reply.error(ERRORS.watchInsideMulti);
    return;
  }
  if (!mayWatch(context)) {
    // The client may have sent its transaction without waiting for this reply.
    session.abortWatch();
    return;
  }
  for (let at = 1; at < args.count; at++) session.watch(args.bytes, args.start(at), args.end(at));
  reply.ok();
}

export const watch = transactionCommand({
  name: 'watch',
  arity: -2,
  since: '2.2.0',
  summary: 'Makes the next EXEC abort if any of the given keys changes first.',
  complexity: 'O(1) per key',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  keys: [remainingKeys(1, ['RO'])],
  ignoresValues: true,
  scope: 'keys',
  arguments: [KEYS],
  run,
});
