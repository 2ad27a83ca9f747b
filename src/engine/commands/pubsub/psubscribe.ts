/** Implements PSUBSCRIBE, which subscribes to all channels that match a pattern. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { subscribeTo } from './change-subscriptions.ts';

export const psubscribe: CommandSpec = {
  name: 'psubscribe',
  arity: -2,
  group: 'pubsub',
  since: '2.0.0',
  summary: 'Subscribes the connection to all channels that match the given patterns.',
  complexity: 'O(N), N = patterns',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  categories: ['pubsub'],
  keys: [],
  channels: { first: 1, toEnd: true, arePatterns: true },
  scope: 'none',
  arguments: [{ name: 'pattern', type: 'pattern', flags: ['multiple'] }],
  run: (context) => subscribeTo('pattern', context),
};
