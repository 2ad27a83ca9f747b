/** Implements GETEX, which returns the string stored at a key and can change its expiry. */
import { KEY, stringCommand } from '#engine/commands/define.ts';
import { expirationArgument, readTime, TIME_FORMS } from '#engine/commands/expiry.ts';
import { expireAt } from '#engine/commands/generic/expire.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findString, replyValue } from './find-string.ts';
import { readSetOptions, type SetOptions } from './set-options.ts';
import { replyIsLost } from '#engine/commands/memory-limits.ts';

function run(context: CommandContext): void {
  const options = readSetOptions(context.args, 2, 'getex');
  if (options === null) {
    context.reply.error(ERRORS.syntax);
    return;
  }
  context.keyspace.countsLookUps = true;
  const found = findString(context, 1);
  if (found === 'none') context.reply.null();
  if (found === 'found') replyAndChangeExpiry(context, options);
}

function replyAndChangeExpiry(context: CommandContext, options: SetOptions): void {
  const { args, keyspace } = context;
  if (options.timeForm !== null) {
    const form = TIME_FORMS[options.timeForm];
    const expiresAtMs = readTime(context, options.timeAt, form, 'getex', true);
    if (expiresAtMs === undefined) return;
    replyValue(context);
    if (!replyIsLost(context)) expireAt(context, expiresAtMs);
    return;
  }
  replyValue(context);
  if (!options.persist || keyspace.expiresAtMs === 0 || replyIsLost(context)) return;
  keyspace.setExpiry(args.bytes, args.start(1), args.end(1), 0);
  raise(context, 'persist');
}

export const getex = stringCommand({
  name: 'getex',
  arity: -2,
  since: '6.2.0',
  summary: 'Returns the string stored at a key and optionally sets or removes its expiry.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [
    {
      flags: ['RW', 'access', 'update'],
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
      notes: 'only the expiry is written',
    },
  ],
  arguments: [KEY, expirationArgument('PERSIST')],
  run,
});
