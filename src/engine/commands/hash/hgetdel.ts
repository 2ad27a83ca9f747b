/** Implements HGETDEL, which returns the values of hash fields and deletes the fields. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { FIELDS_ARGUMENT, findKeyAndField, firstFieldAt } from './field-arguments.ts';
import { findHash, replyFieldValue } from './find-hash.ts';
import { replyIsLost } from '#engine/commands/memory-limits.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const { bytes } = args;
  if (findHash(context) === 'refused') return;
  const first = firstFieldAt(context, 2);
  if (first === 0 || !replyFits(context, first)) return;
  reply.array(args.count - first);
  let deleted = 0;
  for (let i = first; i < args.count; i++) {
    if (!findKeyAndField(context, i)) {
      reply.null();
      continue;
    }
    replyFieldValue(context);
    keyspace.hashes.delete(bytes, args.start(1), args.end(1), bytes, args.start(i), args.end(i));
    deleted++;
  }
  if (deleted > 0) raiseShrunk(context, 'hdel');
}

/** Writes the reply as a trial, because the deletion of large values cannot be rolled back in memory. */
function replyFits(context: CommandContext, first: number): boolean {
  const { args, reply } = context;
  const { length } = reply;
  reply.array(args.count - first);
  for (let i = first; i < args.count; i++) {
    if (findKeyAndField(context, i)) replyFieldValue(context);
    else reply.null();
  }
  reply.truncate(length);
  return !replyIsLost(context);
}

export const hgetdel = hashCommand({
  name: 'hgetdel',
  arity: -5,
  since: '8.0.0',
  summary: 'Returns the values of hash fields and removes the fields.',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'delete'])],
  arguments: [KEY, FIELDS_ARGUMENT],
  run,
});
