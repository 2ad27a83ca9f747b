/** Implements UNSUBSCRIBE, which ends channel subscriptions. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { unsubscribeFrom } from './change-subscriptions.ts';

export const unsubscribe: CommandSpec = {
  name: 'unsubscribe',
  arity: -1,
  group: 'pubsub',
  since: '2.0.0',
  summary: 'Unsubscribes the connection from the given channels, or from all channels.',
  complexity: 'O(N), N = channels',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  categories: ['pubsub'],
  keys: [],
  scope: 'none',
  arguments: [{ name: 'channel', type: 'string', flags: ['optional', 'multiple'] }],
  run: (context) => unsubscribeFrom('channel', context),
};
