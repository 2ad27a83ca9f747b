/** Implements HINCRBY, which adds an integer to the value of a hash field. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { putInteger } from '#engine/commands/integer-text.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { addInt64, type Int64, parseInt64 } from '#protocol/resp/number.ts';
import { findField, findHash, setFieldTo } from './find-hash.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const by = args.integer(3);
  if (by === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const found = findHash(context);
  if (found === 'refused') return;
  let old: Int64 | undefined = 0;
  let expiresAtMs = 0;
  if (found === 'found' && findField(context, 2)) {
    const { value } = keyspace.hashes;
    old = parseInt64(value.bytes, value.start, value.end);
    ({ expiresAtMs } = keyspace.hashes);
  }
  if (old === undefined) {
    reply.error(ERRORS.hashValueNotInteger);
    return;
  }
  const sum = addInt64(old, by);
  if (sum === undefined) {
    reply.error(ERRORS.overflow);
    return;
  }
  const { scratch } = keyspace;
  putInteger(scratch, sum);
  setFieldTo(context, 2, scratch.bytes, 0, scratch.length, expiresAtMs);
  raise(context, 'hincrby');
  reply.integer(sum);
}

export const hincrby = hashCommand({
  name: 'hincrby',
  arity: 4,
  since: '2.0.0',
  summary: 'Adds an integer to the value of a hash field; a missing field counts as 0.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, { name: 'field', type: 'string' }, { name: 'increment', type: 'integer' }],
  run,
});
