/**
 * Implements HINCRBYFLOAT, which adds a floating-point number to the value of a hash field. The arithmetic is in
 * data/long-double.ts.
 */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import {
  addLongDouble,
  formatLongDouble,
  LONG_DOUBLE_ZERO,
  type LongDouble,
  parseLongDouble,
} from '#storage/data/long-double.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findField, findHash, setFieldTo } from './find-hash.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const by = parseLongDouble(args.latin1(3));
  if (by === undefined || by.infinite) {
    reply.error(by === undefined ? ERRORS.notFloat : ERRORS.notFiniteIncrement);
    return;
  }
  const found = findHash(context);
  if (found === 'refused') return;
  let old: LongDouble | undefined = LONG_DOUBLE_ZERO;
  let expiresAtMs = 0;
  if (found === 'found' && findField(context, 2)) {
    const { value } = keyspace.hashes;
    old = parseLongDouble(latin1(value.bytes, value.start, value.end));
    ({ expiresAtMs } = keyspace.hashes);
  }
  if (old === undefined) {
    reply.error(ERRORS.hashValueNotFloat);
    return;
  }
  const sum = old.infinite ? old : addLongDouble(old, by);
  if (sum.infinite) {
    reply.error(ERRORS.notFinite);
    return;
  }
  const text = fromLatin1(formatLongDouble(sum));
  setFieldTo(context, 2, text, 0, text.length, expiresAtMs);
  raise(context, 'hincrbyfloat');
  reply.bulk(text);
}

export const hincrbyfloat = hashCommand({
  name: 'hincrbyfloat',
  arity: 4,
  since: '2.6.0',
  summary:
    'Adds a floating-point number to the value of a hash field; a missing field counts as 0.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, { name: 'field', type: 'string' }, { name: 'increment', type: 'double' }],
  run,
});
