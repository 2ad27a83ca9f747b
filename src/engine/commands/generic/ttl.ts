/** Implements TTL, which returns the seconds until a key expires. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyExpiry } from './expiry-reply.ts';

function run(context: CommandContext): void {
  replyExpiry(context, 'seconds', true);
}

export const ttl: CommandSpec = {
  name: 'ttl',
  arity: 2,
  group: 'generic',
  since: '1.0.0',
  summary: 'Returns the seconds until a key expires.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  categories: ['keyspace', 'read'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0 }],
  tips: ['nondeterministic_output'],
  run,
};
