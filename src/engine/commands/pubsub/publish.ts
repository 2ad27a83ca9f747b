/** Implements PUBLISH, which sends a message to the subscribers of a channel on all members. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';

function run({ args, reply, node }: CommandContext): void {
  reply.integer(node.publisher.publish(args.view(1), args.view(2), false));
}

export const publish: CommandSpec = {
  name: 'publish',
  arity: 3,
  group: 'pubsub',
  since: '2.0.0',
  summary:
    'Sends a message to the subscribers of a channel and returns the number of receivers on this member.',
  complexity: 'O(N+M), N = subscribers, M = patterns in use',
  flags: ['pubsub', 'loading', 'stale', 'fast', 'may_replicate'],
  categories: ['pubsub'],
  keys: [],
  channels: { first: 1, toEnd: false, arePatterns: false },
  scope: 'none',
  arguments: [
    { name: 'channel', type: 'string' },
    { name: 'message', type: 'string' },
  ],
  run,
};
