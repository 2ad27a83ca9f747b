/** Implements SSUBSCRIBE, which subscribes to shard channels. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { subscribeTo } from './change-subscriptions.ts';

export const ssubscribe: CommandSpec = {
  name: 'ssubscribe',
  arity: -2,
  group: 'pubsub',
  since: '7.0.0',
  summary: 'Subscribes the connection to shard channels whose slot this shard owns.',
  complexity: 'O(N), N = shard channels',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  categories: ['pubsub'],
  keys: [{ flags: ['not_key'], begin: { index: 1 }, find: { last: -1, step: 1, limit: 0 } }],
  channels: { first: 1, toEnd: true, arePatterns: false },
  scope: 'none',
  arguments: [{ name: 'shardchannel', type: 'string', flags: ['multiple'] }],
  run: (context) => subscribeTo('shard-channel', context),
};
