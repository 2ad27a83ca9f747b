/** Implements SUBSCRIBE, which subscribes to channels. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { subscribeTo } from './change-subscriptions.ts';

export const subscribe: CommandSpec = {
  name: 'subscribe',
  arity: -2,
  group: 'pubsub',
  since: '2.0.0',
  summary: 'Subscribes the connection to the given channels.',
  complexity: 'O(N), N = channels',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  categories: ['pubsub'],
  keys: [],
  channels: { first: 1, toEnd: true, arePatterns: false },
  scope: 'none',
  arguments: [{ name: 'channel', type: 'string', flags: ['multiple'] }],
  run: (context) => subscribeTo('channel', context),
};
