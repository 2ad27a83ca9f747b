/**
 * Implements SAVE, BGSAVE and BGREWRITEAOF as no-ops, because the transaction log already stores writes on disk. They
 * exist only for test suites written for Redis (process option `enable-test-commands`).
 */
import { serverCommand } from '#engine/commands/define.ts';

const SHARED = {
  since: '1.0.0',
  complexity: 'O(1)',
  categories: ['admin', 'dangerous'],
  forTests: true,
} as const;

export const save = serverCommand({
  ...SHARED,
  name: 'save',
  arity: 1,
  summary: 'Does nothing and replies with OK, because acknowledged writes are already on disk.',
  flags: ['no_async_loading', 'admin', 'noscript', 'no_multi'],
  run: ({ reply }) => reply.ok(),
});

export const bgsave = serverCommand({
  ...SHARED,
  name: 'bgsave',
  arity: -1,
  summary:
    'Does nothing and replies that a save has started, because acknowledged writes are already on disk.',
  flags: ['no_async_loading', 'admin', 'noscript'],
  arguments: [
    {
      name: 'schedule',
      token: 'SCHEDULE',
      type: 'pure-token',
      since: '3.2.2',
      flags: ['optional'],
    },
  ],
  run: ({ reply }) => reply.simple('Background saving started'),
});

export const bgrewriteaof = serverCommand({
  ...SHARED,
  name: 'bgrewriteaof',
  arity: 1,
  summary:
    'Does nothing and replies that a rewrite has started, because acknowledged writes are already on disk.',
  flags: ['no_async_loading', 'admin', 'noscript'],
  run: ({ reply }) => reply.simple('Background append only file rewriting started'),
});
