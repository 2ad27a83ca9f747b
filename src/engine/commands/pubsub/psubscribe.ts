/** Implements PSUBSCRIBE, which subscribes to all channels that match a pattern. */
import { pubsubCommand } from '#engine/commands/define.ts';
import { subscribeTo } from './change-subscriptions.ts';

export const psubscribe = pubsubCommand({
  name: 'psubscribe',
  arity: -2,
  since: '2.0.0',
  summary: 'Subscribes the connection to all channels that match the given patterns.',
  complexity: 'O(N), N = patterns',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  channels: { first: 1, toEnd: true, arePatterns: true },
  arguments: [{ name: 'pattern', type: 'pattern', flags: ['multiple'] }],
  run: (context) => subscribeTo('pattern', context),
});
