/** Implements SPUBLISH, which sends a message to the subscribers of a shard channel on the members of its shard. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';

function run({ args, reply, node }: CommandContext): void {
  reply.integer(node.publisher.publish(args.view(1), args.view(2), true));
}

export const spublish: CommandSpec = {
  name: 'spublish',
  arity: 3,
  group: 'pubsub',
  since: '7.0.0',
  summary:
    'Sends a message to the subscribers of a shard channel and returns the number of receivers on this member.',
  complexity: 'O(N), N = subscribers',
  flags: ['pubsub', 'loading', 'stale', 'fast', 'may_replicate'],
  categories: ['pubsub'],
  keys: [{ flags: ['not_key'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  channels: { first: 1, toEnd: false, arePatterns: false },
  scope: 'none',
  arguments: [
    { name: 'shardchannel', type: 'string' },
    { name: 'message', type: 'string' },
  ],
  run,
};
