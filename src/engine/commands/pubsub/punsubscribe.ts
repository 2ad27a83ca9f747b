/** Implements PUNSUBSCRIBE, which ends pattern subscriptions. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { unsubscribeFrom } from './change-subscriptions.ts';

export const punsubscribe: CommandSpec = {
  name: 'punsubscribe',
  arity: -1,
  group: 'pubsub',
  since: '2.0.0',
  summary: 'Unsubscribes the connection from the given patterns, or from all patterns.',
  complexity: 'O(N), N = patterns',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  categories: ['pubsub'],
  keys: [],
  scope: 'none',
  arguments: [{ name: 'pattern', type: 'pattern', flags: ['optional', 'multiple'] }],
  run: (context) => unsubscribeFrom('pattern', context),
};
