/** Implements SUNSUBSCRIBE, which ends shard channel subscriptions. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { unsubscribeFrom } from './change-subscriptions.ts';

export const sunsubscribe: CommandSpec = {
  name: 'sunsubscribe',
  arity: -1,
  group: 'pubsub',
  since: '7.0.0',
  summary: 'Unsubscribes the connection from the given shard channels, or from all shard channels.',
  complexity: 'O(N), N = shard channels',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  categories: ['pubsub'],
  keys: [{ flags: ['not_key'], begin: { index: 1 }, find: { last: -1, step: 1, limit: 0 } }],
  scope: 'none',
  arguments: [{ name: 'shardchannel', type: 'string', flags: ['optional', 'multiple'] }],
  run: (context) => unsubscribeFrom('shard-channel', context),
};
