/** Implements EXPIRETIME, which returns a key's expiry time as a Unix time in seconds. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyExpiry } from './expiry-reply.ts';

function run(context: CommandContext): void {
  replyExpiry(context, 'seconds', false);
}

export const expiretime: CommandSpec = {
  name: 'expiretime',
  arity: 2,
  group: 'generic',
  since: '7.0.0',
  summary: 'Returns the Unix time in seconds at which a key expires.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  categories: ['keyspace', 'read'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0 }],
  run,
};
