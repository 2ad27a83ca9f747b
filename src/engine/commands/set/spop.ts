/** Implements SPOP, which removes and returns random members of a set. */
import { KEY, oneKey, setCommand } from '#engine/commands/define.ts';
import { replyIsLost } from '#engine/commands/memory-limits.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import { findSet, replyAllMembers } from './find-set.ts';

function run(context: CommandContext): void {
  const { args, reply } = context;
  if (args.count > 3) {
    reply.error(ERRORS.syntax);
    return;
  }
  if (args.count === 3) {
    popMembers(context);
    return;
  }
  const found = findSet(context, 1);
  if (found === 'refused') return;
  if (found === 'found') {
    popMember(context);
    raiseShrunk(context, 'spop');
  } else {
    reply.null();
  }
}

function popMembers(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const count = args.clampedInteger(2);
  if (count === undefined || count < 0) {
    reply.error(ERRORS.outOfRangePositive);
    return;
  }
  const found = findSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none' || count === 0) {
    reply.set(0);
    return;
  }
  if (count >= keyspace.sets.size) {
    replyAllMembers(context);
    if (replyIsLost(context)) return;
    keyspace.delete(args.bytes, args.start(1), args.end(1));
    raiseShrunk(context, 'spop');
    return;
  }
  // Members are drawn at random, so their mean size is a good estimate.
  const bytes = count > 1 ? (keyspace.memoryOfFound() * count) / keyspace.sets.size : 0;
  const { replyBytes } = context.session.limits;
  if (bytes > replyBytes) {
    reply.limitError(MEMORY_ERRORS.reply(replyBytes));
    return;
  }
  reply.set(count);
  for (let left = count; left > 0; left--) popMember(context);
  raiseShrunk(context, 'spop');
}

/** Pops one random member of the most recently found set, which must not be empty. */
function popMember(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const { random, scratch, sets } = keyspace;
  const { member } = sets;
  sets.random(random);
  scratch.clear();
  scratch.raw(member.bytes, member.start, member.end);
  reply.bulk(scratch.bytes, 0, scratch.length);
  if (replyIsLost(context)) return;
  sets.remove(args.bytes, args.start(1), args.end(1), scratch.bytes, 0, scratch.length);
  scratch.clear();
}

export const spop = setCommand({
  name: 'spop',
  arity: -2,
  since: '1.0.0',
  summary: 'Removes and returns random members of a set.',
  complexity: 'O(N), N = members popped',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'delete'])],
  arguments: [KEY, { name: 'count', since: '3.2.0', type: 'integer', flags: ['optional'] }],
  tips: ['nondeterministic_output'],
  run,
});
