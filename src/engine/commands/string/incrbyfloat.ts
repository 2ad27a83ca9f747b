/**
 * Implements INCRBYFLOAT, which adds a floating-point amount to the number stored at a key. The arithmetic is in
 * data/long-double.ts.
 */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import {
  addLongDouble,
  formatLongDouble,
  LONG_DOUBLE_ZERO,
  parseLongDouble,
} from '#storage/data/long-double.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findString } from './find-string.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findString(context, 1);
  if (found === 'refused') return;
  const { value, expiresAtMs } = keyspace;
  const old =
    found === 'none'
      ? LONG_DOUBLE_ZERO
      : parseLongDouble(latin1(value.bytes, value.start, value.end));
  const by = parseLongDouble(args.latin1(2));
  if (old === undefined || by === undefined) {
    reply.error(ERRORS.notFloat);
    return;
  }
  const sum = old.infinite || by.infinite ? null : addLongDouble(old, by);
  if (sum === null || sum.infinite) {
    reply.error(ERRORS.notFinite);
    return;
  }
  const text = fromLatin1(formatLongDouble(sum));
  const expiry = found === 'none' ? 0 : expiresAtMs;
  keyspace.setString(args.bytes, args.start(1), args.end(1), text, 0, text.length, expiry, 'text');
  raise(context, 'incrbyfloat');
  reply.bulk(text);
}

export const incrbyfloat = stringCommand({
  name: 'incrbyfloat',
  arity: 3,
  since: '2.6.0',
  summary: 'Adds a floating-point amount to the number stored at a key; a missing key counts as 0.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, { name: 'increment', type: 'double' }],
  run,
});
