/** Implements BLPOP and BRPOP, which pop an element from the first non-empty list and block while all are empty. */
import { answerWithin } from '#engine/commands/blocked-command.ts';
import { listCommand } from '#engine/commands/define.ts';
import {
  KEYS_THEN_TIMEOUT,
  KEYS_THEN_TIMEOUT_ARGUMENTS,
} from '#engine/commands/keys-then-timeout.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findList } from './find-list.ts';
import { replyIsLost } from '#engine/commands/memory-limits.ts';

function blockingPop(context: CommandContext, atHead: boolean): void {
  const end = context.args.count - 1;
  const awaits = { from: 1, end, type: 'list', wakeOnDelete: false } as const;
  answerWithin(context, awaits, end, atHead ? popHead : popTail);
}

function popHead(context: CommandContext): boolean {
  return popFirst(context, true);
}

function popTail(context: CommandContext): boolean {
  return popFirst(context, false);
}

function popFirst(context: CommandContext, atHead: boolean): boolean {
  const { args, given, keyspace, reply } = context;
  const { bytes } = args;
  for (let keyAt = 1; keyAt < args.count - 1; keyAt++) {
    const found = findList(context, keyAt);
    if (found === 'refused') return true;
    if (found === 'none') continue;
    const { lists } = keyspace;
    const start = args.start(keyAt);
    const end = args.end(keyAt);
    reply.array(2);
    reply.bulk(given.bytes, given.start(keyAt), given.end(keyAt));
    lists.seek(atHead ? 0 : lists.size - 1);
    reply.bulkRange(lists.element);
    if (replyIsLost(context)) return true;
    lists.pop(bytes, start, end, atHead);
    raiseShrunk(context, atHead ? 'lpop' : 'rpop', keyAt);
    return true;
  }
  return false;
}

const POPS = {
  since: '2.0.0',
  complexity: 'O(N), N = keys',
  flags: ['write', 'blocking'],
  keys: KEYS_THEN_TIMEOUT,
  arguments: KEYS_THEN_TIMEOUT_ARGUMENTS,
} as const;

export const blpop = listCommand({
  ...POPS,
  name: 'blpop',
  arity: -3,
  summary: 'Pops the head of the first non-empty list, blocking while all the lists are empty.',
  run: (context) => blockingPop(context, true),
});

export const brpop = listCommand({
  ...POPS,
  name: 'brpop',
  arity: -3,
  summary: 'Pops the tail of the first non-empty list, blocking while all the lists are empty.',
  run: (context) => blockingPop(context, false),
});
