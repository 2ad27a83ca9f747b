/** Implements FLUSHALL, which deletes all keys of the shard. */
import { serverCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { dropIndexes, readFlushMode } from './flush.ts';

function run(context: CommandContext): void {
  if (!readFlushMode(context)) return;
  context.keyspace.flushAll();
  dropIndexes(context);
  context.reply.ok();
}

export const flushall = serverCommand({
  name: 'flushall',
  arity: -1,
  since: '1.0.0',
  summary: 'Deletes all keys in all databases of this shard.',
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
  run,
});
