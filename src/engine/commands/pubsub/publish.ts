/** Implements PUBLISH, which sends a message to the subscribers of a channel on all members. */
import { pubsubCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ args, reply, node }: CommandContext): void {
  reply.integer(node.publisher.publish(args.view(1), args.view(2), false));
}

export const publish = pubsubCommand({
  name: 'publish',
  arity: 3,
  since: '2.0.0',
  summary:
    'Sends a message to the subscribers of a channel and returns the number of receivers on this member.',
  complexity: 'O(N+M), N = subscribers, M = patterns in use',
  flags: ['pubsub', 'loading', 'stale', 'fast', 'may_replicate'],
  channels: { first: 1, toEnd: false, arePatterns: false },
  arguments: [
    { name: 'channel', type: 'string' },
    { name: 'message', type: 'string' },
  ],
  run,
});
