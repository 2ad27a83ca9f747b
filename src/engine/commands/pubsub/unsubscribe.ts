/** Implements UNSUBSCRIBE, which ends channel subscriptions. */
import { pubsubCommand } from '#engine/commands/define.ts';
import { unsubscribeFrom } from './change-subscriptions.ts';

export const unsubscribe = pubsubCommand({
  name: 'unsubscribe',
  arity: -1,
  since: '2.0.0',
  summary: 'Unsubscribes the connection from the given channels, or from all channels.',
  complexity: 'O(N), N = channels',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  arguments: [{ name: 'channel', type: 'string', flags: ['optional', 'multiple'] }],
  run: (context) => unsubscribeFrom('channel', context),
});
