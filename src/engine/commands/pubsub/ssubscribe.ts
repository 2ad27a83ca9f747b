/** Implements SSUBSCRIBE, which subscribes to shard channels. */
import { pubsubCommand, remainingKeys } from '#engine/commands/define.ts';
import { subscribeTo } from './change-subscriptions.ts';

export const ssubscribe = pubsubCommand({
  name: 'ssubscribe',
  arity: -2,
  since: '7.0.0',
  summary: 'Subscribes the connection to shard channels whose slot this shard owns.',
  complexity: 'O(N), N = shard channels',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  keys: [remainingKeys(1, ['not_key'])],
  channels: { first: 1, toEnd: true, arePatterns: false },
  arguments: [{ name: 'shardchannel', type: 'string', flags: ['multiple'] }],
  run: (context) => subscribeTo('shard-channel', context),
});
