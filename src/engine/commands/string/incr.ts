/** Implements INCR, DECR, INCRBY and DECRBY, which change the integer stored at a key. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { putInteger } from '#engine/commands/integer-text.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { addInt64, type Int64, INT64_MIN, parseInt64 } from '#protocol/resp/number.ts';
import { findString } from './find-string.ts';

/** Adds `by` to the integer in the key in argument 1 (0 if the key does not exist) and replies with the result. */
function increment(context: CommandContext, by: Int64): void {
  const { args, keyspace, reply } = context;
  const found = findString(context, 1);
  if (found === 'refused') return;
  let old: Int64 | undefined = 0;
  let expiresAtMs = 0;
  if (found === 'found') {
    const { value } = keyspace;
    old = parseInt64(value.bytes, value.start, value.end);
    expiresAtMs = keyspace.expiresAtMs;
  }
  if (old === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const sum = addInt64(old, by);
  if (sum === undefined) {
    reply.error(ERRORS.overflow);
    return;
  }
  const { scratch } = keyspace;
  putInteger(scratch, sum);
  const { bytes, length } = scratch;
  keyspace.setString(args.bytes, args.start(1), args.end(1), bytes, 0, length, expiresAtMs);
  raise(context, 'incrby');
  reply.integer(sum);
}

function runIncrby(context: CommandContext): void {
  const by = context.args.integer(2);
  if (by === undefined) context.reply.error(ERRORS.notInteger);
  else increment(context, by);
}

function runDecrby(context: CommandContext): void {
  const by = context.args.integer(2);
  // The minimum 64-bit integer cannot be negated.
  if (by === undefined) context.reply.error(ERRORS.notInteger);
  else if (by === INT64_MIN) context.reply.error(ERRORS.decrementOverflow);
  else increment(context, -by);
}

const CHANGES_INTEGER = {
  since: '1.0.0',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
} as const;

export const incr = stringCommand({
  ...CHANGES_INTEGER,
  name: 'incr',
  arity: 2,
  summary: 'Adds 1 to the integer stored at a key; a missing key counts as 0.',
  arguments: [KEY],
  run: (context) => increment(context, 1),
});

export const decr = stringCommand({
  ...CHANGES_INTEGER,
  name: 'decr',
  arity: 2,
  summary: 'Subtracts 1 from the integer stored at a key; a missing key counts as 0.',
  arguments: [KEY],
  run: (context) => increment(context, -1),
});

export const incrby = stringCommand({
  ...CHANGES_INTEGER,
  name: 'incrby',
  arity: 3,
  summary: 'Adds an amount to the integer stored at a key; a missing key counts as 0.',
  arguments: [KEY, { name: 'increment', type: 'integer' }],
  run: runIncrby,
});

export const decrby = stringCommand({
  ...CHANGES_INTEGER,
  name: 'decrby',
  arity: 3,
  summary: 'Subtracts an amount from the integer stored at a key; a missing key counts as 0.',
  arguments: [KEY, { name: 'decrement', type: 'integer' }],
  run: runDecrby,
});
