/** Implements SPUBLISH, which sends a message to the subscribers of a shard channel on the members of its shard. */
import { oneKey, pubsubCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ args, reply, node }: CommandContext): void {
  reply.integer(node.publisher.publish(args.view(1), args.view(2), true));
}

export const spublish = pubsubCommand({
  name: 'spublish',
  arity: 3,
  since: '7.0.0',
  summary:
    'Sends a message to the subscribers of a shard channel and returns the number of receivers on this member.',
  complexity: 'O(N), N = subscribers',
  flags: ['pubsub', 'loading', 'stale', 'fast', 'may_replicate'],
  keys: [oneKey(1, ['not_key'])],
  channels: { first: 1, toEnd: false, arePatterns: false },
  arguments: [
    { name: 'shardchannel', type: 'string' },
    { name: 'message', type: 'string' },
  ],
  run,
});
