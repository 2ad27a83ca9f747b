/** Implements SUBSCRIBE, which subscribes to channels. */
import { pubsubCommand } from '#engine/commands/define.ts';
import { subscribeTo } from './change-subscriptions.ts';

export const subscribe = pubsubCommand({
  name: 'subscribe',
  arity: -2,
  since: '2.0.0',
  summary: 'Subscribes the connection to the given channels.',
  complexity: 'O(N), N = channels',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  channels: { first: 1, toEnd: true, arePatterns: false },
  arguments: [{ name: 'channel', type: 'string', flags: ['multiple'] }],
  run: (context) => subscribeTo('channel', context),
});
