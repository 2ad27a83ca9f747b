/** Implements SUNSUBSCRIBE, which ends shard channel subscriptions. */
import { pubsubCommand, remainingKeys } from '#engine/commands/define.ts';
import { unsubscribeFrom } from './change-subscriptions.ts';

export const sunsubscribe = pubsubCommand({
  name: 'sunsubscribe',
  arity: -1,
  since: '7.0.0',
  summary: 'Unsubscribes the connection from the given shard channels, or from all shard channels.',
  complexity: 'O(N), N = shard channels',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  keys: [remainingKeys(1, ['not_key'])],
  arguments: [{ name: 'shardchannel', type: 'string', flags: ['optional', 'multiple'] }],
  run: (context) => unsubscribeFrom('shard-channel', context),
});
