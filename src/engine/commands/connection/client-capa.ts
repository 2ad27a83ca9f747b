/**
 * Implements CLIENT CAPA. The only capability that Valkey defines, `redirect`, lets a replica answer with the address
 * of its primary. A member proxies the connection instead, so it ignores every capability.
 */
import { connectionCommand } from '#engine/commands/define.ts';

export const clientCapa = connectionCommand({
  name: 'capa',
  arity: -3,
  since: '8.0.0',
  summary:
    'Accepts the capabilities that a client declares. They have no effect, because members never reply with REDIRECT.',
  complexity: 'O(1)',
  flags: ['noscript', 'loading', 'stale', 'allow_busy'],
  arguments: [{ name: 'capability', type: 'string', flags: ['multiple'] }],
  run: ({ reply }) => reply.ok(),
});
