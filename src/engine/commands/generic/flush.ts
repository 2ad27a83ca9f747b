/** Implements FLUSHALL and FLUSHDB, which delete all keys of the shard or of the selected database. */
import { serverCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { CAPTURE_ERRORS } from '#protocol/resp/capture-errors.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/**
 * Both options behave the same, because memory is always freed incrementally. Writes an error and returns false if the
 * arguments are invalid.
 */
function readFlushMode({ args, reply }: CommandContext): boolean {
  const mode = args.count === 2 ? 1 : 0;
  const known = args.equalsIgnoreCase(mode, 'SYNC') || args.equalsIgnoreCase(mode, 'ASYNC');
  if (args.count > 2 || (mode === 1 && !known)) {
    reply.error(ERRORS.syntax);
    return false;
  }
  return true;
}

/** In cluster mode, indexes stay defined, because a flush affects only one of the shards that they span. */
function dropIndexes({ node }: CommandContext): void {
  if (!node.clusterMode) node.search.dropAll();
}

function runFlushall(context: CommandContext): void {
  if (!readFlushMode(context)) return;
  context.keyspace.flushAll();
  dropIndexes(context);
  context.reply.ok();
}

function runFlushdb(context: CommandContext): void {
  if (!readFlushMode(context)) return;
  const { keyspace, physicalDb, reply, session } = context;
  if (!keyspace.isReplicating && keyspace.captures.usesDatabase(physicalDb)) {
    reply.limitError(CAPTURE_ERRORS.flush, 'capture');
    return;
  }
  keyspace.flush(physicalDb);
  if (session.database === 0) dropIndexes(context);
  reply.ok();
}

const FLUSHES = {
  since: '1.0.0',
  complexity: 'O(1); memory is freed incrementally afterward',
  flags: ['write'],
  categories: ['dangerous', 'keyspace', 'write'],
  scope: 'keys',
  arguments: [
    {
      name: 'flush-type',
      type: 'oneof',
      flags: ['optional'],
      arguments: [
        { name: 'async', since: '4.0.0', type: 'pure-token', token: 'ASYNC' },
        { name: 'sync', since: '6.2.0', type: 'pure-token', token: 'SYNC' },
      ],
    },
  ],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
} as const;

export const flushall = serverCommand({
  ...FLUSHES,
  name: 'flushall',
  arity: -1,
  summary: 'Deletes all keys in all databases of this shard.',
  run: runFlushall,
});

export const flushdb = serverCommand({
  ...FLUSHES,
  name: 'flushdb',
  arity: -1,
  summary: 'Deletes all keys in the selected database of this shard.',
  run: runFlushdb,
});
