/** Implements HRANDFIELD, which returns random fields of a hash. */
import { hashCommand, KEY, oneKey, optionalToken } from '#engine/commands/define.ts';
import { MemberBuffer } from '#engine/commands/set/member-buffer.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findHash, replyField, replyFieldValue } from './find-hash.ts';

/**
 * The maximum count when repeats are allowed, so that one small command cannot exhaust memory (rule W9 in
 * docs/internals/write-path.md).
 */
const MAX_REPEATED = 2 ** 22;
/** Below this fraction of the hash, fields are drawn one by one. Larger samples use one pass over all fields. */
const SPARSE_SAMPLE_FRACTION = 1 / 3;

const drawn = new MemberBuffer();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (args.count === 2) {
    const found = findHash(context);
    if (found === 'refused') return;
    if (found === 'found' && keyspace.hashes.random(keyspace.random)) replyField(context);
    else reply.null();
    return;
  }
  const count = args.integer(2);
  if (count === undefined) reply.error(ERRORS.notInteger);
  else if (count < -0x7fff_ffff_ffff_ffffn) reply.error(ERRORS.outOfLongRange);
  else if (args.count > 4 || (args.count === 4 && !args.equalsIgnoreCase(3, 'WITHVALUES'))) {
    reply.error(ERRORS.syntax);
  } else {
    const withValues = args.count === 4;
    const most = withValues ? 2n ** 62n - 1n : 2n ** 63n;
    if (count > most || count < -most) reply.error(ERRORS.outOfRange);
    else replyFields(context, Number(count), withValues);
  }
}

function replyFields(context: CommandContext, count: number, withValues: boolean): void {
  const { keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  if (found === 'none' || count === 0 || keyspace.hashes.size === 0) {
    reply.array(0);
    return;
  }
  if (count < -MAX_REPEATED) {
    reply.error(ERRORS.outOfRange);
    return;
  }
  const { hashes } = keyspace;
  const replies = count < 0 ? -count : Math.min(count, hashes.size);
  const from = reply.length;
  reply.array(withValues && reply.protocol === 2 ? replies * 2 : replies);
  if (count < 0) {
    for (let i = 0; i < replies && !reply.overflowed; i++) {
      hashes.random(keyspace.random);
      replyOne(context, withValues);
    }
    return;
  }
  if (replies < hashes.size * SPARSE_SAMPLE_FRACTION) replyFew(context, replies, withValues);
  else replyMany(context, replies, withValues);
  if (!drawn.overflowed) return;
  reply.truncate(from);
  reply.limitError(ERRORS.resultTooLarge);
  drawn.release();
}

/** Draws random fields until there are `count` distinct ones. */
function replyFew(context: CommandContext, count: number, withValues: boolean): void {
  const { hashes, random } = context.keyspace;
  const { field } = hashes;
  drawn.clear(context);
  while (drawn.count < count && !drawn.overflowed) {
    hashes.random(random);
    if (drawn.add(field.bytes, field.start, field.end)) replyOne(context, withValues);
  }
}

/** Selection sampling: takes each field with probability (fields still needed) / (fields remaining). */
function replyMany(context: CommandContext, count: number, withValues: boolean): void {
  const { hashes, random } = context.keyspace;
  let wanted = count;
  let left = hashes.size;
  for (let more = hashes.first(); more && wanted > 0; more = hashes.next()) {
    if (random.below(left) < wanted) {
      replyOne(context, withValues);
      wanted--;
    }
    left--;
  }
}

function replyOne(context: CommandContext, withValues: boolean): void {
  if (withValues && context.reply.protocol === 3) context.reply.array(2);
  replyField(context);
  if (withValues) replyFieldValue(context);
}

export const hrandfield = hashCommand({
  name: 'hrandfield',
  arity: -2,
  since: '6.2.0',
  summary: 'Returns random fields of a hash, optionally with their values.',
  complexity: 'O(N), N = fields returned, or all fields if the count is large',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    {
      name: 'options',
      type: 'block',
      flags: ['optional'],
      arguments: [{ name: 'count', type: 'integer' }, optionalToken('WITHVALUES')],
    },
  ],
  tips: ['nondeterministic_output'],
  run,
});
