/** Implements PUBSUB, which reports the subscriptions of this member's connections. */
import { latin1 } from '#base/bytes.ts';
import { globMatches } from '#base/glob.ts';
import { pubsubCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { SubscriptionKind } from '#engine/pubsub/subscriptions.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function listChannels(kind: SubscriptionKind, { args, node, reply }: CommandContext): void {
  if (args.count > 3) {
    reply.error(ERRORS.subcommandSyntax(args.text(1), 'PUBSUB'));
    return;
  }
  const at = reply.beginArray();
  let count = 0;
  for (const { name } of node.publisher.subscriptions.topics(kind)) {
    if (args.count === 3) {
      const { bytes } = args;
      if (!globMatches(bytes, args.start(2), args.end(2), name, 0, name.length)) continue;
    }
    reply.bulk(name);
    count++;
  }
  reply.endArray(at, count);
}

function countSubscribers(kind: SubscriptionKind, { args, node, reply }: CommandContext): void {
  reply.array((args.count - 2) * 2);
  for (let at = 2; at < args.count; at++) {
    const name = args.view(at);
    reply.bulk(name);
    const topic = node.publisher.subscriptions.topic(kind, latin1(name));
    reply.integer(topic?.subscribers.size ?? 0);
  }
}

const channels = pubsubCommand({
  name: 'channels',
  arity: -2,
  since: '2.8.0',
  summary: 'Lists the channels that have subscribers on this member.',
  complexity: 'O(N), N = channels in use',
  flags: ['pubsub', 'loading', 'stale'],
  arguments: [{ name: 'pattern', type: 'pattern', flags: ['optional'] }],
  run: (context) => listChannels('channel', context),
});

const numpat = pubsubCommand({
  name: 'numpat',
  arity: 2,
  since: '2.8.0',
  summary: 'Counts the distinct patterns that have subscribers on this member.',
  complexity: 'O(1)',
  flags: ['pubsub', 'loading', 'stale'],
  run: ({ node, reply }) => reply.integer(node.publisher.subscriptions.count('pattern')),
});

const numsub = pubsubCommand({
  name: 'numsub',
  arity: -2,
  since: '2.8.0',
  summary:
    'Counts the subscribers of each given channel on this member, excluding pattern subscriptions.',
  complexity: 'O(N), N = channels given',
  flags: ['pubsub', 'loading', 'stale'],
  arguments: [{ name: 'channel', type: 'string', flags: ['optional', 'multiple'] }],
  run: (context) => countSubscribers('channel', context),
});

const shardchannels = pubsubCommand({
  name: 'shardchannels',
  arity: -2,
  since: '7.0.0',
  summary: 'Lists the shard channels that have subscribers on this member.',
  complexity: 'O(N), N = shard channels in use',
  flags: ['pubsub', 'loading', 'stale'],
  arguments: [{ name: 'pattern', type: 'pattern', flags: ['optional'] }],
  run: (context) => listChannels('shard-channel', context),
});

const shardnumsub = pubsubCommand({
  name: 'shardnumsub',
  arity: -2,
  since: '7.0.0',
  summary: 'Counts the subscribers of each given shard channel on this member.',
  complexity: 'O(N), N = shard channels given',
  flags: ['pubsub', 'loading', 'stale'],
  arguments: [{ name: 'shardchannel', type: 'string', flags: ['optional', 'multiple'] }],
  run: (context) => countSubscribers('shard-channel', context),
});

const help = helpOf({
  container: 'pubsub',
  group: 'pubsub',
  since: '6.2.0',
  categories: [],
  lines: [
    'CHANNELS [<pattern>]',
    '    List the channels that have subscribers.',
    'NUMPAT',
    '    Count the distinct patterns that have subscribers.',
    'NUMSUB [<channel> ...]',
    '    Count the subscribers of each channel, excluding pattern subscriptions.',
    'SHARDCHANNELS [<pattern>]',
    '    List the shard channels that have subscribers.',
    'SHARDNUMSUB [<shardchannel> ...]',
    '    Count the subscribers of each shard channel.',
  ],
});

export const pubsub = pubsubCommand({
  name: 'pubsub',
  arity: -2,
  since: '2.8.0',
  summary: 'Groups the subcommands that report the subscriptions on this member.',
  complexity: 'varies by subcommand',
  flags: [],
  categories: [],
  subcommands: [channels, help, numpat, numsub, shardchannels, shardnumsub],
});
