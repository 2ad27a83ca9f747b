/**
 * Chooses between the reply formats of the Redis and Valkey modules for JSON and search. They differ in RESP3, and
 * client libraries accept only the format of the server that they were written for.
 */
import type { CommandContext } from './spec.ts';

export type ReplyDialect = 'redis' | 'valkey';

const VALKEY_LIBRARY = /glide/i;

export function replyDialect({
  node,
  session,
}: Pick<CommandContext, 'node' | 'session'>): ReplyDialect {
  const setting = node.settings.get('module-reply-dialect');
  if (setting === 'redis' || setting === 'valkey') return setting;
  return VALKEY_LIBRARY.test(session.libraryName) ? 'valkey' : 'redis';
}
