/** Implements GETRANGE and its older name SUBSTR, which return a part of a string. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findString } from './find-string.ts';

/** Replies with a byte range of a string. Both offsets are inclusive, and negative offsets count from the end. */
function replyRange(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const first = args.clampedInteger(2);
  const last = args.clampedInteger(3);
  if (first === undefined || last === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const found = findString(context, 1);
  if (found === 'refused') return;
  const length = found === 'none' ? 0 : keyspace.value.length;
  const from = Math.max(0, first < 0 ? length + first : first);
  const to = Math.min(length - 1, Math.max(0, last < 0 ? length + last : last));
  const crossed = first < 0 && last < 0 && first > last;
  if (crossed || from > to || length === 0) {
    reply.bulkLatin1('');
    return;
  }
  const { value } = keyspace;
  reply.bulk(value.bytes, value.start + from, value.start + to + 1);
}

const READS_RANGE = {
  complexity: 'O(N), N = bytes returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'start', type: 'integer' }, { name: 'end', type: 'integer' }],
  run: replyRange,
} as const;

export const getrange = stringCommand({
  ...READS_RANGE,
  name: 'getrange',
  arity: 4,
  since: '2.4.0',
  summary: 'Returns the bytes of a string between two offsets.',
});

export const substr = stringCommand({
  ...READS_RANGE,
  name: 'substr',
  arity: 4,
  since: '1.0.0',
  deprecated: { since: '2.0.0', replacedBy: '`GETRANGE`' },
  summary: 'Returns the bytes of a string between two offsets, like GETRANGE.',
});
