/** Implements SRANDMEMBER, which returns random members of a set. */
import { KEY, oneKey, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findSet } from './find-set.ts';
import { MemberBuffer } from './member-buffer.ts';

/**
 * The maximum count when repeats are allowed, so that one small command cannot exhaust memory (rule W9 in
 * docs/internals/write-path.md).
 */
const MAX_REPEATED = 2 ** 22;
const MIN_COUNT = -0x7fff_ffff_ffff_ffffn;
/** Below this fraction of the set, members are drawn one by one. Larger samples use one pass over all members. */
const SPARSE_SAMPLE_FRACTION = 1 / 3;

const drawn = new MemberBuffer();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (args.count > 3) {
    reply.error(ERRORS.syntax);
    return;
  }
  if (args.count === 3) {
    replyMembers(context);
    return;
  }
  const found = findSet(context, 1);
  if (found === 'refused') return;
  if (found === 'found' && keyspace.sets.random(keyspace.random)) {
    reply.bulkRange(keyspace.sets.member);
  } else {
    reply.null();
  }
}

function replyMembers(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const count = args.clampedInteger(2);
  if (count === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  if ((args.integer(2) ?? 0) < MIN_COUNT) {
    reply.error(ERRORS.outOfLongRange);
    return;
  }
  const found = findSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none' || count === 0) {
    reply.array(0);
    return;
  }
  const { size } = keyspace.sets;
  if (count < -MAX_REPEATED) reply.error(ERRORS.outOfRange);
  else if (count < 0) replyRepeated(context, -count);
  else if (count < size * SPARSE_SAMPLE_FRACTION) replyFew(context, count);
  else replyMany(context, count < size ? count : size);
}

function replyRepeated({ keyspace, reply }: CommandContext, count: number): void {
  const { random, sets } = keyspace;
  reply.array(count);
  for (let i = 0; i < count && !reply.overflowed; i++) {
    sets.random(random);
    reply.bulkRange(sets.member);
  }
}

/** Draws random members until there are `count` distinct ones. */
function replyFew(context: CommandContext, count: number): void {
  const { keyspace, reply } = context;
  const { random, sets } = keyspace;
  const { member } = sets;
  const from = reply.length;
  reply.array(count);
  drawn.clear(context);
  while (drawn.count < count && !drawn.overflowed) {
    sets.random(random);
    if (drawn.add(member.bytes, member.start, member.end)) reply.bulkRange(member);
  }
  if (!drawn.overflowed) return;
  reply.truncate(from);
  reply.limitError(ERRORS.resultTooLarge);
  drawn.release();
}

/** Selection sampling: takes each member with probability (members still needed) / (members remaining). */
function replyMany({ keyspace, reply }: CommandContext, count: number): void {
  const { random, sets } = keyspace;
  reply.array(count);
  let wanted = count;
  let left = sets.size;
  for (let more = sets.first(); more && wanted > 0; more = sets.next()) {
    if (random.below(left) < wanted) {
      reply.bulkRange(sets.member);
      wanted--;
    }
    left--;
  }
}

export const srandmember = setCommand({
  name: 'srandmember',
  arity: -2,
  since: '1.0.0',
  summary: 'Returns random members of a set without removing them.',
  complexity: 'O(N), N = members returned, or all members if the count is large',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'count', since: '2.6.0', type: 'integer', flags: ['optional'] }],
  tips: ['nondeterministic_output'],
  run,
});
