/** Implements PUNSUBSCRIBE, which ends pattern subscriptions. */
import { pubsubCommand } from '#engine/commands/define.ts';
import { unsubscribeFrom } from './change-subscriptions.ts';

export const punsubscribe = pubsubCommand({
  name: 'punsubscribe',
  arity: -1,
  since: '2.0.0',
  summary: 'Unsubscribes the connection from the given patterns, or from all patterns.',
  complexity: 'O(N), N = patterns',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  arguments: [{ name: 'pattern', type: 'pattern', flags: ['optional', 'multiple'] }],
  run: (context) => unsubscribeFrom('pattern', context),
});
