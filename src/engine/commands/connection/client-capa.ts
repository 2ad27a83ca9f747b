/**
 * Implements CLIENT CAPA. The only capability that Valkey defines, `redirect`, lets a replica answer with the address
 * of its primary. A member proxies the connection instead, so it ignores every capability.
 */
import type { CommandSpec } from '#engine/commands/spec.ts';

export const clientCapa: CommandSpec = {
  name: 'capa',
  arity: -3,
  group: 'connection',
  since: '8.0.0',
  summary:
    'Accepts the capabilities that a client declares. They have no effect, because members never reply with REDIRECT.',
  complexity: 'O(1)',
  flags: ['noscript', 'loading', 'stale', 'allow_busy'],
  categories: ['connection'],
  keys: [],
  scope: 'none',
  arguments: [{ name: 'capability', type: 'string', flags: ['multiple'] }],
  run: ({ reply }) => reply.ok(),
};
